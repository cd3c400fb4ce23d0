/** The outcome of a promise, for code that handles outcomes in its own order. */
export class Pending<T> {
  outcome: { readonly value: T } | { readonly error: unknown } | undefined;

  /** `onSettled` is called after `outcome` was set. */
  constructor(promise: Promise<T>, onSettled: () => void) {
    const settle = (outcome: Pending<T>['outcome']): void => {
      this.outcome = outcome;
      onSettled();
    };
    promise.then(
      (value) => settle({ value }),
      (error) => settle({ error }),
    );
  }
}

/** The maximum number of concurrent calls of an asynchronous serde, for each partition or task. */
export const serdeCallsMax = 256;

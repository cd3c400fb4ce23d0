import { types } from 'node:util';

type OnValue = (value: unknown) => void;

interface Subscribable {
  subscribe(observer: { next: OnValue; error(error: unknown): void; complete(): void }): { unsubscribe(): void };
}

/**
 * A function has returned a generator, whose body never runs. Every record would fail in the same way, so this error is
 * neither retried nor blamed on a record.
 */
export class ReturnedGeneratorError extends TypeError {}

/**
 * Starts the work that a function of the application has returned, and resolves when it has ended. Returns undefined if
 * there is none. `result` must have been awaited, and `subject` names the function, as in 'the handler'.
 */
export function returnedWork(
  result: unknown,
  subject: string,
  signal?: AbortSignal,
  onValue?: OnValue,
): Promise<void> | undefined {
  if (typeof result !== 'object' || result === null) return undefined;
  if (types.isGeneratorObject(result)) {
    const fix = "make it an async function, without '*' and 'yield'";
    throw new ReturnedGeneratorError(`${subject} returned a generator, so its work has not been done: ${fix}`);
  }
  // Other objects have `subscribe` too. The test with `in` spares proxies that throw for unknown properties.
  const name = [observableMethod(), '@@observable'].find((candidate) => candidate in result);
  return name === undefined ? undefined : completion(Reflect.get(result, name).call(result), signal, onValue);
}

/** Whether an object offers an Observable, as those of RxJS do. */
export function isObservable(result: object): boolean {
  return observableMethod() in result || '@@observable' in result;
}

/** The name under which libraries such as RxJS ask an object for its Observable. A polyfill may define the symbol. */
export function observableMethod(): symbol | string {
  return (Symbol as { observable?: symbol }).observable ?? '@@observable';
}

async function completion(observable: Subscribable, signal?: AbortSignal, onValue?: OnValue): Promise<void> {
  signal?.throwIfAborted();
  let onAbort = (): void => {};
  try {
    await new Promise<void>((resolve, reject) => {
      const subscription = observable.subscribe({
        next: (value) => onValue?.(value),
        error: reject,
        complete: resolve,
      });
      onAbort = () => {
        reject(signal?.reason);
        subscription.unsubscribe();
      };
      if (signal?.aborted) onAbort();
      else signal?.addEventListener('abort', onAbort, { once: true });
    });
  } finally {
    signal?.removeEventListener('abort', onAbort);
  }
}

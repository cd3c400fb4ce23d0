/** A handler that returns an Observable usually does so for every record. */
const logIntervalMs = 60_000;

/**
 * Reports functions of the application that return an Observable. Nobody subscribes to it, so its work has probably not
 * started. The record still counts, because the function may have subscribed itself.
 */
export class ObservableResults {
  /** For health checks. It never ends, because the records are not handled again. */
  reason: string | undefined;
  readonly #logger: { error(fields: object, message: string): void };
  readonly #nowMs: () => number;
  #records = 0;
  #loggedMs = Number.NEGATIVE_INFINITY;

  constructor(logger: { error(fields: object, message: string): void }, nowMs: () => number) {
    this.#logger = logger;
    this.#nowMs = nowMs;
  }

  /** `result` must have been awaited. `subject` names the function, as in 'the handler'. */
  check(result: unknown, subject: string): void {
    if (!isObservable(result)) return;
    this.#records++;
    if (this.#nowMs() < this.#loggedMs + logIntervalMs) return;
    this.#loggedMs = this.#nowMs();
    this.reason =
      `${subject} returned an Observable, to which nobody subscribes, so its work has probably not been done; ` +
      'await the result with lastValueFrom(observable, { defaultValue: undefined })';
    this.#logger.error({ records: this.#records }, this.reason);
  }
}

export function isObservable(result: unknown): boolean {
  // The test with `in` spares proxies that throw for unknown properties.
  return (
    typeof result === 'object' && result !== null && 'subscribe' in result && typeof result.subscribe === 'function'
  );
}

/**
 * Calls that are held back wait in line, as requests of a Kafka connection do: together they would exceed the quota
 * that each of them respects. Each API of a connection has a line of its own, so that heartbeats do not wait for
 * others.
 */
export class ThrottledCalls {
  readonly #tails = new WeakMap<object, Map<string, Promise<unknown>>>();

  isEmpty(connection: object, api: string): boolean {
    return !this.#tails.get(connection)?.has(api);
  }

  /** Waits for the calls before it, then for `wait`. The next call waits until this one has started. */
  async enter<Waited>(connection: object, api: string, wait: () => Promise<Waited>): Promise<Waited> {
    const queues = this.#tails.get(connection) ?? new Map<string, Promise<unknown>>();
    this.#tails.set(connection, queues);
    const before = queues.get(api);
    const started = (async () => {
      // A call that was cancelled leaves the line.
      await before?.catch(() => {});
      return wait();
    })();
    queues.set(api, started);
    try {
      return await started;
    } finally {
      if (queues.get(api) === started) queues.delete(api);
    }
  }
}

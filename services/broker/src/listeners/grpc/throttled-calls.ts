/**
 * Throttled calls are queued, like the requests of a Kafka connection. If they waited concurrently, they would together
 * exceed the quota that each of them respects. Each API of a connection has its own queue, so that heartbeats do not
 * wait for other calls.
 */
export class ThrottledCalls {
  readonly #tails = new WeakMap<object, Map<string, Promise<unknown>>>();

  isEmpty(connection: object, api: string): boolean {
    return !this.#tails.get(connection)?.has(api);
  }

  /** Waits for the preceding calls, then for `wait`. The next call waits until this call has started. */
  async enter<Waited>(connection: object, api: string, wait: () => Promise<Waited>): Promise<Waited> {
    const queues = this.#tails.get(connection) ?? new Map<string, Promise<unknown>>();
    this.#tails.set(connection, queues);
    const before = queues.get(api);
    const started = (async () => {
      // A cancelled call leaves the queue.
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

/**
 * Calls that are held back wait in line, as requests of a Kafka connection do: together they would exceed the quota
 * that each of them respects. Each API of a connection has a line of its own, so that heartbeats do not wait for
 * others.
 */
export class CallLines {
  readonly #ends = new WeakMap<object, Map<string, Promise<unknown>>>();

  isEmpty(connection: object, api: string): boolean {
    return !this.#ends.get(connection)?.has(api);
  }

  /** Waits for the calls before it, then for `wait`. The next call waits until this one has started. */
  async enter<Waited>(connection: object, api: string, wait: () => Promise<Waited>): Promise<Waited> {
    const lines = this.#ends.get(connection) ?? new Map<string, Promise<unknown>>();
    this.#ends.set(connection, lines);
    const before = lines.get(api);
    const turn = (async () => {
      // A call that was cancelled leaves the line.
      await before?.catch(() => {});
      return wait();
    })();
    lines.set(api, turn);
    try {
      return await turn;
    } finally {
      if (lines.get(api) === turn) lines.delete(api);
    }
  }
}

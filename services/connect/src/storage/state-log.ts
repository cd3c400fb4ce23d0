/** A key with a JSON value. Null deletes the key. */
export type Entry = readonly [key: string, value: object | null];

/** The state that the entries of a log describe. */
export interface LogState {
  /** Throws, and changes nothing, if the entry has an unknown format. */
  apply(key: string, value: unknown, offset: number): void;
}

/** A sequence of entries that all workers apply in the same order. */
export interface StateLog {
  write(entries: readonly Entry[]): Promise<void>;
  /**
   * Returns the `write` of a leader. With exactly-once sources, the first call of a term fences earlier leaders.
   * Otherwise the end of the leader's `session` in its group discards the entries that are not written yet.
   */
  claim(term: object, session: AbortSignal): Promise<StateLog['write']>;
  /** Applies all entries that were written before the call. Returns the offset after them. */
  catchUp(): Promise<number>;
}

/** The request should be repeated when the group has a leader that can be reached. */
export class NotLeaderError extends Error {
  override readonly name = 'NotLeaderError';
}

/** The log of a standalone worker, which keeps only the state. */
export function memoryLog(state: LogState, onChange: () => void): StateLog {
  let end = 0;
  const write = async (entries: readonly Entry[]): Promise<void> => {
    for (const [key, value] of entries) state.apply(key, value, end++);
    onChange();
  };
  return { write, claim: async () => write, catchUp: async () => end };
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

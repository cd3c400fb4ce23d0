/** Identifies a record that a consumer received. */
export interface Identity {
  /** Unique among all records that were produced. */
  readonly id: string;
  /** The scope in which order is guaranteed, such as a partition or a key. */
  readonly stream: string | number;
  /** Increases in the order in which the records of a stream were produced. */
  readonly sequence: number;
}

export interface Verdict<T> {
  /** The ids of acknowledged records that were not received. */
  readonly lost: readonly string[];
  /** Every delivery of a record after its first. */
  readonly duplicated: readonly T[];
  /** Records that were first received after a later record of their stream. */
  readonly reordered: readonly T[];
}

/**
 * Checks that every acknowledged record was received exactly once and in order. A record that was not acknowledged may
 * be missing.
 */
export function judgeDelivery<T>(
  acknowledged: Iterable<string>,
  received: Iterable<T>,
  identify: (record: T) => Identity,
): Verdict<T> {
  const seen = new Set<string>();
  const highest = new Map<string | number, number>();
  const duplicated: T[] = [];
  const reordered: T[] = [];
  for (const record of received) {
    const { id, stream, sequence } = identify(record);
    if (seen.has(id)) duplicated.push(record);
    else if (sequence < (highest.get(stream) ?? sequence)) reordered.push(record);
    else highest.set(stream, sequence);
    seen.add(id);
  }
  return { lost: [...acknowledged].filter((id) => !seen.has(id)), duplicated, reordered };
}

/** Returns one line for each kind of fault that occurred, with a count and a few examples, such as "2 lost: 7, 8". */
export function describeFaults(examplesByKind: Readonly<Record<string, readonly string[]>>): string[] {
  return Object.entries(examplesByKind)
    .filter(([, examples]) => examples.length > 0)
    .map(([kind, examples]) => `${examples.length} ${kind}: ${examples.slice(0, 5).join(', ')}`);
}

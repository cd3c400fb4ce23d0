/** A task, as the assignor sees it. */
export interface TaskToAssign {
  readonly id: string;
  /** The id of the task's sub-topology. */
  readonly group: number;
  /** True if the task has changelogs, so that a migration requires a restore. */
  readonly isStateful: boolean;
}

/** The tasks of a thread, by their ids. */
export interface ThreadTasks {
  readonly active: ReadonlySet<string>;
  /** Tasks whose changelogs the thread follows, warm-ups included. */
  readonly standby: ReadonlySet<string>;
  /** Tasks that will be active here once the thread has caught up and their owner has closed them. */
  readonly incoming: ReadonlySet<string>;
}

/** A member of the group with the tasks that it has before the rebalance. */
export interface ThreadState extends ThreadTasks {
  readonly id: string;
  readonly processId: string;
  /** The number of changelog records that the thread would have to restore. */
  lagOf(taskId: string): number;
}

/** Returns the first item with the lowest rank. Ranks are compared lexicographically. */
export function lowest<T>(items: Iterable<T>, rankOf: (item: T) => readonly number[]): T | undefined {
  let best: { item: T; rank: readonly number[] } | undefined;
  for (const item of items) {
    const rank = rankOf(item);
    if (best === undefined || isBefore(rank, best.rank)) best = { item, rank };
  }
  return best?.item;
}

function isBefore(rank: readonly number[], other: readonly number[]): boolean {
  const index = rank.findIndex((value, i) => value !== other[i]);
  return index >= 0 && (rank[index] as number) < (other[index] as number);
}

/** Counts by key. */
export class Tally<Key> {
  readonly #counts = new Map<Key, number>();

  of(key: Key): number {
    return this.#counts.get(key) ?? 0;
  }

  add(key: Key, amount = 1): void {
    this.#counts.set(key, this.of(key) + amount);
  }
}

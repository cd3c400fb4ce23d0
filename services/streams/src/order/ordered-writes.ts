import type { TaskRecord } from '../tasks/task-host.ts';
import type { ActiveTask } from '../worker/active-task.ts';
import type { Delivery } from '../worker/output.ts';

/** The records that one call of `take` has returned. */
interface Batch {
  readonly timestampMin: number;
  readonly timestampMax: number;
  unacknowledged: number;
}

/** Merges the records that the tasks of a sub-topology write to ordered topics, and tracks their acknowledgement. */
export class OrderedWrites {
  /** `topic-partition` → the offset after the last acknowledged record. */
  readonly ends: Map<string, number>;
  /** All records up to this timestamp have been acknowledged, provided that the input is in order. */
  acknowledgedUntil = Number.NEGATIVE_INFINITY;
  readonly #onProgress: () => void;
  readonly #batches: Batch[] = [];

  constructor(ends: Map<string, number>, onProgress: () => void) {
    this.ends = ends;
    this.#onProgress = onProgress;
  }

  /** Returns the lowest timestamp of the records that the tasks have processed and the brokers have not appended. */
  pendingTimestamp(tasks: readonly ActiveTask[]): number {
    const unsent = tasks.map(({ orderedOutbox, task, cachedSince }) =>
      Math.min(orderedOutbox[0]?.timestamp ?? Number.POSITIVE_INFINITY, task.unfinishedTimestamp, cachedSince),
    );
    return Math.min(this.#batches[0]?.timestampMin ?? Number.POSITIVE_INFINITY, ...unsent);
  }

  /**
   * Removes the records for ordered topics from the outboxes, up to a timestamp, and returns them in timestamp order.
   * The records of each task keep their order. Returns undefined if there are none.
   */
  take(tasks: readonly ActiveTask[], until: number): Delivery | undefined {
    const lists = tasks.map(({ orderedOutbox }) => orderedOutbox);
    const taken = tasks.map(() => 0);
    const [records, writers]: [TaskRecord[], ActiveTask[]] = [[], []];
    for (let index = earliestOf(lists, taken, until); index >= 0; index = earliestOf(lists, taken, until)) {
      records.push(lists[index]![taken[index]!++]!);
      writers.push(tasks[index]!);
    }
    if (records.length === 0) return undefined;
    for (const [index, task] of tasks.entries()) {
      task.hasSent ||= taken[index]! > 0;
      task.orderedOutbox = task.orderedOutbox.slice(taken[index]);
    }
    return { records, writerOf: (index) => writers[index]!, onSettled: this.#track(records) };
  }

  #track(records: readonly TaskRecord[]): NonNullable<Delivery['onSettled']> {
    const batch: Batch = {
      timestampMin: records[0]!.timestamp,
      timestampMax: records.at(-1)!.timestamp,
      unacknowledged: records.length,
    };
    this.#batches.push(batch);
    return (written) => {
      if (written !== undefined) this.ends.set(`${written.topic}-${written.partition}`, Number(written.offset) + 1);
      if (--batch.unacknowledged > 0) return;
      while (this.#batches[0]?.unacknowledged === 0)
        this.acknowledgedUntil = Math.max(this.acknowledgedUntil, this.#batches.shift()!.timestampMax);
      this.#onProgress();
    };
  }
}

/** Returns the index of the list whose next record has the lowest timestamp, or -1 if none is at or before `until`. */
function earliestOf(lists: readonly (readonly TaskRecord[])[], taken: readonly number[], until: number): number {
  let earliest = -1;
  let lowest = until;
  for (let index = lists.length - 1; index >= 0; index--) {
    const timestamp = lists[index]![taken[index]!]?.timestamp;
    if (timestamp === undefined || timestamp > lowest) continue;
    earliest = index;
    lowest = timestamp;
  }
  return earliest;
}

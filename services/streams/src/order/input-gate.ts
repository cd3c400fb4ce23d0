import type { SourceRecord } from '../tasks/record-queue.ts';
import type { TaskInput } from '../worker/task-input.ts';
import { Milestones } from './milestones.ts';

/** For each topic of a task, the offset before which its records existed at one moment. */
export type InputEnds = ReadonlyMap<string, number>;

const none: InputEnds = new Map();
const milestonesMax = 64;

/**
 * Delays the next record of a task while earlier input may exist that the task cannot read yet. Such input is behind
 * an open transaction, or in a new partition. A record waits only for what existed when the record was fetched, so a
 * producer that always has a transaction open does not stop the task.
 */
export class InputGate {
  /** What the next record waits for: the transaction in a partition, or a lookup of the topics. */
  obstacle: { readonly cause: TaskInput | 'topics'; readonly sinceMs: number } | undefined;
  readonly #inputs: readonly TaskInput[];
  /** The partitions with an open transaction, and the records that need not wait for it. */
  readonly #transactions = new Map<TaskInput, Milestones<InputEnds>>();
  /** Undefined if the task has a partition of every topic that it can ever read. */
  #confirmed: InputEnds | undefined;

  constructor(inputs: readonly TaskInput[], mayGainPartitions: boolean) {
    this.#inputs = inputs;
    this.#confirmed = mayGainPartitions ? none : undefined;
  }

  ends(): InputEnds {
    return new Map(this.#inputs.map((input) => [input.place.topic, input.knownEnd]));
  }

  /** Call this if a lookup that began after `ends` were taken has found no further partition for the task. */
  confirm(ends: InputEnds): void {
    if (this.#confirmed !== undefined) this.#confirmed = ends;
  }

  /** Call this before each turn of the task. */
  update(): void {
    let ends: InputEnds | undefined;
    for (const input of this.#inputs) {
      const { openTransactionOffset } = input;
      if (openTransactionOffset === undefined) {
        this.#transactions.delete(input);
        continue;
      }
      const released = this.#transactions.get(input) ?? new Milestones(none, milestonesMax);
      this.#transactions.set(input, released);
      ends ??= this.ends();
      released.add(input.knownEnd, ends);
      released.reach(openTransactionOffset);
    }
  }

  admits(record: SourceRecord | undefined, nowMs: number): boolean {
    const cause = record && this.#obstacleOf(record);
    if (cause !== this.obstacle?.cause) this.obstacle = cause && { cause, sinceMs: nowMs };
    return cause === undefined;
  }

  #obstacleOf({ topic, offset }: SourceRecord): TaskInput | 'topics' | undefined {
    if (this.#confirmed !== undefined && offset >= (this.#confirmed.get(topic) ?? 0)) return 'topics';
    for (const [input, released] of this.#transactions)
      if (input.isIncomplete && offset >= (released.value.get(topic) ?? 0)) return input;
    return undefined;
  }
}

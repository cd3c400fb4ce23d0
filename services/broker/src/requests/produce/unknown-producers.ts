import type { Deadlines, Expiring } from '@naru/runtime';
import type { Partition } from '../../replication/partition.ts';

/** How long to wait for preceding batches, in milliseconds. This allows Kafka clients several retries. */
const predecessorWaitMs = 500;
/** Maximum size of all waiting batches. Further batches are rejected. */
const waitingBytesMax = 8 * 1024 * 1024;

export interface UnknownProducerAppend {
  readonly records: Uint8Array;
  /** Set before `resume`. True if the preceding batches did not arrive, so that these may begin the sequence. */
  beginsSequence: boolean;
  resume(): void;
}

/** Batches that wait for preceding ones. */
class WaitingAppend implements Expiring {
  readonly append: UnknownProducerAppend;
  readonly partition: Partition;
  readonly #onExpired: (waiting: WaitingAppend) => void;
  slot = 0;
  isResumed = false;

  constructor(append: UnknownProducerAppend, partition: Partition, onExpired: (waiting: WaitingAppend) => void) {
    this.append = append;
    this.partition = partition;
    this.#onExpired = onExpired;
  }

  expired(): void {
    this.#onExpired(this);
  }
}

/**
 * Delays batches from Kafka clients that continue the sequence of a producer unknown to the log. There are two possible
 * causes:
 *
 * - The topic was deleted and recreated, or the producer's state has expired. Kafka accepts such batches (KIP-360), and
 *   some clients fail permanently if they are rejected.
 * - The first batch to a new partition was rejected, and the second batch has overtaken it. If the second batch were
 *   accepted, the first could never be appended (row 40, KAFKA-15591).
 *
 * In the second case the client is retrying the first batch. The batches therefore wait for it briefly, and are
 * accepted if it does not arrive.
 */
export class UnknownProducers {
  readonly #deadlines: Deadlines;
  readonly #waiting = new Map<Partition, WaitingAppend[]>();
  #bytes = 0;

  constructor(deadlines: Deadlines) {
    this.#deadlines = deadlines;
  }

  /** False if too many bytes are waiting already. */
  hasRoomFor({ records }: UnknownProducerAppend): boolean {
    return this.#bytes + records.length <= waitingBytesMax;
  }

  add(partition: Partition, append: UnknownProducerAppend): void {
    const waiting = new WaitingAppend(append, partition, this.#accept);
    const queue = this.#waiting.get(partition);
    if (queue === undefined) this.#waiting.set(partition, [waiting]);
    else queue.push(waiting);
    this.#bytes += append.records.length;
    waiting.slot = this.#deadlines.set(waiting, predecessorWaitMs);
  }

  /** Called after an append, which may be the one that batches wait for. */
  appended(partition: Partition): void {
    if (this.#waiting.size === 0) return;
    for (const waiting of [...(this.#waiting.get(partition) ?? [])]) {
      // An earlier append in this loop may already have resumed these batches, and released their records.
      if (waiting.isResumed) continue;
      const verdict = partition.log.producers.check(waiting.append.records);
      if (verdict.kind !== 'unknown-producer-id') this.#continue(waiting);
    }
  }

  readonly #accept = (waiting: WaitingAppend): void => this.#continue(waiting, true);

  #continue(waiting: WaitingAppend, beginsSequence = false): void {
    if (waiting.isResumed) return;
    const { append, partition, slot } = waiting;
    const queue = this.#waiting.get(partition) ?? [];
    waiting.isResumed = true;
    queue.splice(queue.indexOf(waiting), 1);
    if (queue.length === 0) this.#waiting.delete(partition);
    this.#bytes -= append.records.length;
    this.#deadlines.clear(waiting, slot);
    append.beginsSequence = beginsSequence;
    append.resume();
  }
}

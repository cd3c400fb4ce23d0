import { Fifo } from '@naru/runtime';

/** The result of waiting for the acks of an `acks=all` append. */
export type AckOutcome =
  | 'replicated'
  /** The ISR fell below `min.insync.replicas` after the append. The records may or may not survive (row 55). */
  | 'not-enough-replicas'
  /** This replica is no longer the leader. The next leader may have the records or truncate them (row 50). */
  | 'leadership-lost'
  | 'storage-failed';

export interface AckWaiter {
  /** A retry would store the records twice, so a replaced leader waits briefly for its successor to commit them. */
  readonly awaitsSuccessor?: boolean;
  /** Called once, synchronously. */
  acknowledged(outcome: AckOutcome): void;
}

export interface WaitingAck {
  /** Acknowledged once the high watermark is at least this offset. */
  readonly endOffset: number;
  readonly waiter: AckWaiter;
}

/**
 * Appends that wait for the high watermark, ordered by their end offset. This corresponds to Kafka's produce purgatory.
 */
export class AckQueue {
  readonly #queue = new Fifo<WaitingAck>();

  get size(): number {
    return this.#queue.length;
  }

  add(endOffset: number, waiter: AckWaiter): void {
    let index = this.#queue.length;
    // Only a duplicate batch (KIP-98) waits for a lower offset than the appends before it.
    while (index > 0 && this.#queue.at(index - 1).endOffset > endOffset) index--;
    if (index === this.#queue.length) this.#queue.push({ endOffset, waiter });
    else this.#queue.insert(index, { endOffset, waiter });
  }

  highWatermarkAdvanced(highWatermark: number): void {
    for (let first = this.#queue.first; first !== undefined; first = this.#queue.first) {
      if (first.endOffset > highWatermark) return;
      this.#queue.shift();
      first.waiter.acknowledged('replicated');
    }
  }

  failAll(outcome: Exclude<AckOutcome, 'replicated'>, except?: (ack: WaitingAck) => boolean): void {
    const waiting = [...this.#queue];
    this.#queue.clear();
    const failed: AckWaiter[] = [];
    for (const ack of waiting) {
      if (except?.(ack)) this.#queue.push(ack);
      else failed.push(ack.waiter);
    }
    for (const waiter of failed) waiter.acknowledged(outcome);
  }
}

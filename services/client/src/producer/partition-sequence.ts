import { isSequenceUpTo, sequenceAfter } from '@naru/record';

/** An epoch has 16 bits. After the last epoch, the producer needs a new id. */
export const epochMax = 0x7fff;

/** The id and epoch by which brokers recognize the producer. */
export interface ProducerIdentity {
  readonly producerId: number;
  readonly epoch: number;
}

/** The sequence numbers of a batch, which start at `firstSequence`. */
export interface Numbering extends ProducerIdentity {
  readonly firstSequence: number;
}

/** The sequence numbers of the batch's records from index `count` on. */
export function numberedFrom(numbering: Numbering, count: number): Numbering {
  return { ...numbering, firstSequence: sequenceAfter(numbering.firstSequence, count) };
}

/**
 * The sequence numbers of one partition. A batch receives its numbers when it is first sent. A broker accepts the batch
 * only once, and only after the batch with the preceding numbers. When a numbered batch is abandoned without an
 * acknowledgement, there are three cases:
 *
 * - The batch is certainly not in the log (`rewind`). Its numbers become available again, and later batches are
 *   renumbered.
 * - The batch may be in the log (`markUnknown`), so it is unknown whether its numbers are used. Batches that already
 *   have numbers keep them, and their acknowledgement proves that the abandoned batch is in the log too (`confirm`).
 *   Batches without numbers start a new epoch, which also makes the brokers reject the abandoned batch if it is still
 *   in flight (KIP-360).
 * - The broker does not know the producer, or lacks a batch whose outcome is unknown (`restart`). A new epoch starts.
 */
export class PartitionSequence {
  #identity: ProducerIdentity | undefined;
  #next = 0;
  #mustRestart = false;
  /** First sequence number of the last batch whose outcome is unknown. */
  #unknownFrom: number | undefined;

  get producerId(): number | undefined {
    return this.#identity?.producerId;
  }

  /** Whether the next batch needs a new producer id. */
  get needsIdentity(): boolean {
    return this.#identity === undefined || (this.#mustRestart && this.#identity.epoch >= epochMax);
  }

  /** Whether an abandoned batch may explain a gap in the sequence. */
  get hasUnknownOutcome(): boolean {
    return this.#mustRestart;
  }

  /**
   * Whether a new batch could share a request with a batch that has `numbering`. All batches of a request have the same
   * epoch.
   */
  continues(numbering: Numbering): boolean {
    return !this.#mustRestart && this.#isCurrent(numbering);
  }

  /** Starts with a new identity and sequence number 0. */
  identify(fresh: ProducerIdentity): void {
    this.#identity = fresh;
    this.#next = 0;
    this.#mustRestart = false;
    this.#unknownFrom = undefined;
  }

  /** Adopts the identity of a transaction. Each transaction has its own epoch, in which the sequence restarts. */
  follow(producer: ProducerIdentity): void {
    if (!this.#isCurrent(producer)) this.identify(producer);
  }

  /** Returns the sequence numbers of the next batch. `needsIdentity` must be false. */
  take(recordsCount: number): Numbering {
    let identity = this.#identity as ProducerIdentity;
    if (this.#mustRestart) {
      identity = { producerId: identity.producerId, epoch: identity.epoch + 1 };
      this.identify(identity);
    }
    const numbering = { ...identity, firstSequence: this.#next };
    this.#next = sequenceAfter(this.#next, recordsCount);
    return numbering;
  }

  /** Frees the numbers from this batch on, because none of them is in a log. */
  rewind(numbering: Numbering): void {
    // If several batches are abandoned together, the first one determines the next number.
    if (this.#isCurrent(numbering) && isSequenceUpTo(numbering.firstSequence, this.#next)) {
      this.#next = numbering.firstSequence;
    }
  }

  /** Records that a batch was abandoned and may be in the log. */
  markUnknown(numbering: Numbering): void {
    if (!this.#isCurrent(numbering)) return;
    this.#mustRestart = true;
    this.#unknownFrom = numbering.firstSequence;
  }

  /** Records that a batch was acknowledged, which proves that all earlier batches are in the log. */
  confirm(numbering: Numbering): void {
    if (this.#unknownFrom === undefined || !this.#isCurrent(numbering)) return;
    if (isSequenceUpTo(numbering.firstSequence, this.#unknownFrom)) return;
    this.#mustRestart = false;
    this.#unknownFrom = undefined;
  }

  /** Makes the next batch start a new epoch. */
  restart(): void {
    this.#mustRestart = true;
    this.#unknownFrom = undefined;
  }

  #isCurrent({ producerId, epoch }: ProducerIdentity): boolean {
    return producerId === this.#identity?.producerId && epoch === this.#identity.epoch;
  }
}

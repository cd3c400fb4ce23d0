import { isSequenceUpTo } from '@naru/record';
import { LazyMap } from '@naru/runtime';

/**
 * Permission to begin a transaction in a partition, tied to one verification request to the coordinator. Guards are
 * compared by identity. With a plain flag, a delayed confirmation for an aborted transaction would admit a batch into
 * the producer's next transaction.
 */
export type VerificationGuard = symbol;

interface ProducerIdentity {
  readonly id: number;
  readonly epoch: number;
}

interface Verification {
  readonly guard: VerificationGuard;
  readonly askedMs: number;
  /**
   * The lowest sequence number that requested verification, if the producer is unknown to the log. The sequence numbers
   * of a known producer are checked anyway.
   */
  lowestSequence: number | undefined;
}

/**
 * The maximum number of producers in verification per partition. Above this limit, the oldest verification is evicted
 * and must be repeated.
 */
export const verificationsMax = 10_000;

/**
 * The producers whose transaction is being verified (KIP-890). Before the first batch of a transaction is appended, the
 * leader asks the coordinator whether the partition belongs to the transaction. This state lasts for one leader epoch
 * and is not derived from the log. This class performs no I/O.
 */
export class Verifications {
  /** Keyed by producer id and then by epoch, so that a request cannot invalidate the guard of another epoch. */
  readonly #asked = new LazyMap<number, Map<number, Verification>>();

  get size(): number {
    return this.#asked.size;
  }

  /** Concurrent batches with the same producer id and epoch receive the same guard. */
  ask(producer: ProducerIdentity, sequence: number | undefined, nowMs: number): VerificationGuard {
    let epochs = this.#asked.get(producer.id);
    if (epochs === undefined) {
      epochs = new Map();
      this.#asked.set(producer.id, epochs);
      if (this.#asked.size > verificationsMax) this.#removeOldest();
    }
    const known = epochs.get(producer.epoch);
    if (known === undefined) {
      const guard = Symbol('verification');
      epochs.set(producer.epoch, { guard, askedMs: nowMs, lowestSequence: sequence });
      return guard;
    }
    const lowest = known.lowestSequence;
    if (sequence !== undefined && lowest !== undefined && isSequenceUpTo(sequence, lowest)) {
      known.lowestSequence = sequence;
    }
    return known.guard;
  }

  /** Whether the first batch of a transaction can be appended with this guard. */
  check(
    producer: ProducerIdentity,
    sequence: number,
    guard: VerificationGuard | undefined,
  ): 'verified' | 'not-verified' | 'overtaken' {
    const asked = this.#asked.get(producer.id)?.get(producer.epoch);
    if (guard === undefined || asked?.guard !== guard) return 'not-verified';
    const { lowestSequence = sequence } = asked;
    return isSequenceUpTo(sequence, lowestSequence) ? 'verified' : 'overtaken';
  }

  /**
   * Called when the producer has begun a transaction or received a marker. Invalidates its verifications for epochs
   * below `keptEpoch`.
   */
  forget(producerId: number, keptEpoch = Number.POSITIVE_INFINITY): void {
    const epochs = this.#asked.get(producerId);
    if (epochs === undefined) return;
    for (const epoch of epochs.keys()) if (epoch < keptEpoch) epochs.delete(epoch);
    if (epochs.size === 0) this.#asked.delete(producerId);
  }

  /** The coordinator has refused for good, so no retry can be overtaken. */
  refused({ id, epoch }: ProducerIdentity, guard: VerificationGuard): void {
    const epochs = this.#asked.get(id);
    if (epochs?.get(epoch)?.guard === guard) epochs.delete(epoch);
    if (epochs?.size === 0) this.#asked.delete(id);
  }

  clear(): void {
    this.#asked.clear();
  }

  expire(nowMs: number, expirationMs: number): void {
    for (const [producerId, epochs] of this.#asked) {
      for (const [epoch, { askedMs }] of epochs) if (nowMs - askedMs >= expirationMs) epochs.delete(epoch);
      if (epochs.size === 0) this.#asked.delete(producerId);
    }
  }

  #removeOldest(): void {
    for (const [producerId] of this.#asked) {
      this.#asked.delete(producerId);
      return;
    }
  }
}

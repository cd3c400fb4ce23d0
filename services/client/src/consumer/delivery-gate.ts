import type { Lifetime } from '../rules/lifetime.ts';
import type { TopicPartition } from '../topic-partition.ts';
import type { PartitionState } from './partition-state.ts';

export interface DeliveryGateParts {
  /** Whether the partition is being revoked, is lost, or belongs to a topic that is no longer subscribed to. */
  readonly isLeaving: (partition: TopicPartition) => boolean;
  readonly lifetime: Lifetime;
  /** Detects an expired session. After a handler has blocked the event loop, the next one would precede the timers. */
  readonly checkSession: () => void;
}

/**
 * Decides whether the records of a partition may reach the application. Every way to read passes this gate immediately
 * before the application receives a record.
 */
export class DeliveryGate<K, V> {
  readonly #parts: DeliveryGateParts;

  constructor(parts: DeliveryGateParts) {
    this.#parts = parts;
  }

  /** Whether the consumer keeps the partition. Otherwise, its records and errors are left to its next owner. */
  isOwned(state: PartitionState<K, V>): boolean {
    return state.isAssigned && !this.#parts.lifetime.isClosing && !this.#parts.isLeaving(state);
  }

  isOpen(state: PartitionState<K, V>): boolean {
    return !state.isPaused && this.isOwned(state);
  }

  /** A closed gate returns the partition's waiting records to its buffer. */
  admits(state: PartitionState<K, V>): boolean {
    this.#parts.checkSession();
    if (this.isOpen(state)) return true;
    state.putBack();
    return false;
  }

  /** Returns the partitions that are open and have moved over offsets without records for the application. */
  skipping(states: Iterable<PartitionState<K, V>>): PartitionState<K, V>[] {
    return [...states].filter((state) => state.hasSkipped && this.isOpen(state));
  }
}

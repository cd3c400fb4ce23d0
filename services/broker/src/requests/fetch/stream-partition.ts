import type { broker } from '@naru/rpc';
import type { Isolation, Partition } from '../../replication/partition.ts';
import type { Watcher } from '../../replication/watchers.ts';
import type { ReplicaSelector } from './replica-selector.ts';

/**
 * A partition in a fetch session, with the position that the client wants to read from. A new position gets a new
 * object.
 */
export class StreamPartition implements Watcher {
  readonly partition: Partition;
  readonly requested: broker.PartitionFetch;
  readonly isAtFollower: boolean;
  isDownloading = false;
  /** Why the object store could not be read. The next response reports it. */
  remoteFailure: string | undefined;
  readonly #leaderEpoch: number;
  readonly #selector: ReplicaSelector;
  readonly #onWake: (entry: StreamPartition) => void;

  constructor(
    partition: Partition,
    requested: broker.PartitionFetch,
    selector: ReplicaSelector,
    onWake: (entry: StreamPartition) => void,
  ) {
    this.partition = partition;
    this.requested = requested;
    this.isAtFollower = !partition.isLeader;
    this.#leaderEpoch = partition.leaderEpoch;
    this.#selector = selector;
    this.#onWake = onWake;
  }

  wake(): void {
    this.#onWake(this);
  }

  /**
   * This broker still serves the partition, in the role and the epoch in which the position was checked. In that epoch
   * the committed part of the log has only grown at its end.
   */
  get isServed(): boolean {
    if (this.partition.leaderEpoch !== this.#leaderEpoch) return false;
    return this.isAtFollower ? this.#selector.servesAsFollower(this.partition) : this.partition.isLeader;
  }

  get isRemote(): boolean {
    return this.partition.retained.isRemote(this.requested.fetchOffset);
  }

  hasRecords(isolation: Isolation): boolean {
    if (this.isDownloading || this.remoteFailure !== undefined) return false;
    return this.requested.fetchOffset < this.partition.endFor(isolation);
  }

  watch(): void {
    this.partition.highWatermarkWatchers.add(this);
  }

  release(): void {
    this.partition.highWatermarkWatchers.delete(this);
  }
}

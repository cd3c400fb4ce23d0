import type { broker } from '@naru/rpc';
import type { Lookup } from '../../replication/replica-lookup.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';

/**
 * Maximum size of all waiting records. Further records are rejected, because a client that produces to a nonexistent
 * partition could otherwise exhaust the memory for all requests.
 */
const waitingBytesMax = 8 * 1024 * 1024;

/**
 * Records that arrived before this broker became the leader (`LeadershipWait`). The records of a partition keep their
 * order: new records are queued after those that are already waiting. A client that expects no response cannot retry,
 * so its records may wait longer.
 */
export class LeadershipQueue {
  readonly #replicas: ReplicaManager;
  #bytes = 0;

  constructor(replicas: ReplicaManager) {
    this.#replicas = replicas;
  }

  shouldWait(
    { topic, partition, records }: broker.PartitionRecords,
    found: Lookup,
    expectsNoResponse: boolean,
  ): boolean {
    const { leadership } = this.#replicas;
    if (leadership.isIdle && found.kind === 'partition' && found.partition.isLeader) return false;
    return this.#bytes + records.length <= waitingBytesMax && leadership.isDue(topic, partition, expectsNoResponse);
  }

  /** Resumes `append` when this broker has become the leader, or is no longer expected to. */
  add(requested: broker.PartitionRecords, append: { resume(): void }, expectsNoResponse: boolean): void {
    const { length } = requested.records;
    this.#bytes += length;
    const resume = (): void => {
      this.#bytes -= length;
      append.resume();
    };
    this.#replicas.leadership.add(requested.topic, requested.partition, resume, expectsNoResponse);
  }
}

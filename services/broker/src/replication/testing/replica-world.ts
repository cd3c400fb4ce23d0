import { silentLogger } from '@naru/observability';
import { Deadlines, TurnEnd } from '@naru/runtime';
import { LogWorld, topicId } from '../../log/testing/log-world.ts';
import { permit } from '../../log/testing/permit.ts';
import { logStartOf } from '../../metadata/log-start.ts';
import type { PartitionState } from '../../metadata/partition-state.ts';
import { ReplicaTraffic } from '../../traffic/topic-traffic.ts';
import type { Registrations } from '../core/leader-state.ts';
import { LogSyncs } from '../log-syncs.ts';
import { Partition, type PartitionOptions } from '../partition.ts';
import { DeletedRecords } from '../removal/deleted-records.ts';
import type { RemovalGate } from '../removal/removal-gate.ts';

/** Broker 1 is the simulated machine, broker 2 the other replica. These are their broker epochs. */
export const epochOf: Registrations = new Map([
  [1, 101],
  [2, 102],
]);

/** Removes whatever a leader asks for. */
export const permissiveGate = {
  end: {
    truncate: (log, _, { to }) => log.lifecycle.truncateTo(permit, to).then(() => true),
    restart: (log, _, { to }) => log.lifecycle.truncateFullyAndStartAt(permit, to).then(() => true),
  },
  start: {
    deleteBefore: (log, offset, _) => log.lifecycle.deleteRecordsBefore(permit, offset).then(() => true),
    follow: (log, offset, _, onAdvanced): void =>
      void log.lifecycle.deleteRecordsBefore(permit, offset).then(onAdvanced),
    compare: (..._) => {},
    followerFetched: (..._) => {},
    deletionsOf: (_) => new DeletedRecords(),
    confirmedStart: (log, _) => log.logStartOffset,
  },
  removePredecessors: async (_) => {},
  comparison: { afterRestart: (..._) => undefined },
  repair: { inspect: (_) => {} },
} as RemovalGate;

/** Replicas with their logs on one simulated machine, without other brokers. */
export class ReplicaWorld extends LogWorld {
  readonly turnEnd = new TurnEnd(this.node.runtime.timers);
  readonly deadlines = new Deadlines(this.node.runtime.clock, this.node.runtime.timers);
  readonly #syncs = new LogSyncs({ turnEnd: this.turnEnd, clock: this.node.runtime.clock });
  readonly partitions = new Map<number, Partition>();
  flushBeforeAck = true;
  onFollowerProgress: (partition: Partition) => void = () => {};

  async replica(index: number): Promise<Partition> {
    const wanted = { topic: 'topic', topicId, partition: index, config: this.config };
    const partition = new Partition({
      log: await this.complete(this.manager.getOrCreate(wanted)),
      highWatermark: 0,
      ...this.partitionOptions(),
    });
    this.partitions.set(index, partition);
    return partition;
  }

  /** The options of a partition, except its log. */
  partitionOptions(): Omit<PartitionOptions, 'log' | 'highWatermark'> {
    return {
      rules: { minInSyncReplicas: 1, lagTimeMaxMs: 10_000, flushBeforeAck: this.flushBeforeAck },
      registrations: epochOf,
      clock: this.node.runtime.clock,
      syncs: this.#syncs,
      isrWriter: { changeIsr: () => new Promise(() => {}) },
      gate: permissiveGate,
      remote: {
        saved: { stateOf: (_) => undefined, startOf: (_) => logStartOf(undefined) },
      } as PartitionOptions['remote'],
      logger: silentLogger,
      traffic: new ReplicaTraffic(),
      onFollowerProgress: (flushed) => this.onFollowerProgress(flushed),
    };
  }

  /** Makes broker 1 the leader, with itself and broker 2 as replicas. */
  async lead(
    partition: Partition,
    leaderEpoch: number,
    isr: readonly number[] = [1, 2],
    uncleanEpoch?: number,
  ): Promise<void> {
    const members = isr.map((brokerId) => ({ brokerId, brokerEpoch: epochOf.get(brokerId) as number }));
    const state: PartitionState = { leader: 1, leaderEpoch, isr: members, elr: [], controllerEpoch: 1, uncleanEpoch };
    const self = { brokerId: 1, brokerEpoch: epochOf.get(1) as number };
    await this.complete(partition.replica.lead({ self, replicas: [1, 2], state, version: leaderEpoch }, () => true));
  }

  partitionById(id: string, index: number): Partition | undefined {
    return id === topicId ? this.partitions.get(index) : undefined;
  }
}

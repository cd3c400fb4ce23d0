import { type activity, RpcError } from '@naru/rpc';
import { Alarm, groupBy, type Timers } from '@naru/runtime';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import { topicById } from '../../metadata/metadata-image.ts';
import { retainedStart } from '../../metadata/partition-state.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { GroupShard } from '../coordinator/group-shard.ts';
import type { ShareProgress } from '../coordinator/share-progress.ts';
import { type Counts, type Loss, ShardLosses, type ShardLossesOptions } from './shard-losses.ts';

export interface DeletionAccess {
  /** Calls CountDeleted on this broker or another one. */
  readonly countDeleted: (
    brokerId: number,
    request: activity.CountDeletedRequest,
  ) => Promise<activity.CountDeletedResponse>;
}

interface LossMonitorOptions extends Omit<ShardLossesOptions, 'onUnsettled'>, DeletionAccess {
  readonly timers: Timers;
  readonly activeShards: () => readonly GroupShard[];
  readonly shareProgress: ShareProgress;
}

const roundIntervalMs = 1_000;

/** Finds the losses of the groups that this broker coordinates. It has no timer while nothing is unsettled. */
export class LossMonitor {
  readonly #options: LossMonitorOptions;
  readonly #byShard = new WeakMap<GroupShard, ShardLosses>();
  readonly #alarm: Alarm;
  #isAsking = false;

  constructor(options: LossMonitorOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.clock, options.timers, () => void this.#round());
  }

  get all(): Loss[] {
    return this.#shards.flatMap(({ all }) => all);
  }

  /** The first call, when the shard becomes active, starts to watch it. */
  of(shard: GroupShard): ShardLosses {
    const onUnsettled = (): void => this.#alarm.by(this.#options.clock.monotonicMs() + roundIntervalMs);
    const losses = this.#byShard.get(shard) ?? new ShardLosses(shard, { ...this.#options, onUnsettled });
    this.#byShard.set(shard, losses);
    return losses;
  }

  metadataChanged({ partitionsChanged, topicsDeleted }: MetadataDelta): void {
    for (const { topic, partition, before, after } of partitionsChanged) {
      const from = retainedStart(before?.state) ?? 0;
      if ((retainedStart(after.state) ?? 0) <= from) continue;
      for (const shard of this.#shards) shard.deletionRecorded(topic, partition, from);
    }
    if (topicsDeleted.length > 0) for (const shard of this.#shards) shard.topicsDeleted();
  }

  close(): void {
    this.#alarm.close();
  }

  get #shards(): ShardLosses[] {
    return this.#options.activeShards().map((shard) => this.of(shard));
  }

  async #round(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    // A leader that loads a share partition drops its deleted jobs, and stores their number in the head.
    const queues = this.#shards
      .flatMap((shard) => shard.unsettled.filter((place) => shard.hasDeletedJobs(place)))
      .map(({ group, topicId, partition }) => ({ groupId: group, topicId, partition }));
    const [counts] = await Promise.all([this.#askLeaders(), this.#options.shareProgress.askLeaders(queues, true)]);
    this.#isAsking = false;
    for (const shard of this.#shards) shard.settle(counts);
  }

  async #askLeaders(): Promise<Counts> {
    const { publisher, countDeleted, logger } = this.#options;
    const asked = this.#shards
      .flatMap(({ unsettled }) => unsettled)
      .flatMap(({ topicId, partition, spans }) => spans.map((span) => ({ ...span, topicId, partition, span })));
    const leaderOf = ({ topicId, partition }: activity.OffsetSpan): number =>
      topicById(publisher.image, topicId)?.partitions[partition]?.state?.leader ?? -1;
    const calls = Array.from(groupBy(asked, leaderOf), async ([leaderId, spans]) => {
      try {
        const { counts } = await countDeleted(leaderId, { spans });
        return spans.map(({ span, from }, i) => [span, { ...(counts[i] ?? notLeader), from }] as const);
      } catch (err) {
        if (!(err instanceof RpcError)) throw err;
        logger.debug({ err, leaderId }, 'a leader did not count its deleted records');
        return [];
      }
    });
    return new Map((await Promise.all(calls)).flat());
  }
}

const notLeader: activity.DeletedCount = { endOffset: -1, records: 0, missed: 0 };

/** Serves CountDeleted. */
export function countDeleted(
  replicas: ReplicaManager,
  { spans }: activity.CountDeletedRequest,
): activity.CountDeletedResponse {
  const counts = spans.map(({ topicId, partition, from, to }): activity.DeletedCount => {
    const found = replicas.partitionById(topicId, partition);
    if (!found?.isLeader) return notLeader;
    const { deletions } = found;
    const endOffset = Math.min(to, found.logStartOffset);
    const records = deletions.recordsIn(from, endOffset);
    if (deletions.knows(from, endOffset)) return { endOffset, records, missed: deletions.missedIn(from, endOffset) };
    // Without a survey, a single offset is most likely the marker after the last transaction that the group has read.
    const estimate = records === 1 ? 0 : records;
    return { endOffset, records: estimate, missed: estimate };
  });
  return { counts };
}

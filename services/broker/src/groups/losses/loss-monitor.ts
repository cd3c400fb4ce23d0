import type { Logger } from '@naru/observability';
import { type activity, RpcError, type shareState } from '@naru/rpc';
import { Alarm, longWorkOf, type Steps, type Timers, type TurnScheduler } from '@naru/runtime';
import { logStartOf } from '../../metadata/log-start.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import { topicById } from '../../metadata/metadata-image.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { GroupShard } from '../coordinator/group-shard.ts';
import type { ShareProgress } from '../coordinator/share-progress.ts';
import { LossRanking } from './loss-ranking.ts';
import { estimatedRecords, type OvertakenSpan } from './loss-rules.ts';
import type { Place } from './loss-table.ts';
import { type Counts, ShardLosses, type ShardLossesOptions } from './shard-losses.ts';

export interface DeletionAccess {
  /** Calls CountDeleted on this broker or another one. */
  readonly countDeleted: (
    brokerId: number,
    request: activity.CountDeletedRequest,
  ) => Promise<activity.CountDeletedResponse>;
}

interface LossMonitorOptions extends Pick<ShardLossesOptions, 'publisher' | 'clock'>, DeletionAccess {
  readonly logger: Logger;
  readonly timers: Timers;
  readonly activeShards: () => readonly GroupShard[];
  readonly shareProgress: ShareProgress;
}

/** What one leader is asked in a round. */
interface Questions {
  readonly spans: (activity.OffsetSpan & { readonly span: OvertakenSpan })[];
  readonly queues: shareState.SharePartitionKey[];
}

const roundIntervalMs = 1_000;
/** The interval while a sweep is incomplete. */
const sweepIntervalMs = 50;
/** Limits of `ShardLosses.load` over all shards. A sweep leaves half of the room to commits, which cannot wait. */
const loadMax = 60_000;
const loadPerRound = 4_000;
/** The time after which postponed partitions are swept again. */
const retryMs = 30_000;
const questionsPerCall = 500;
const loggedPerSweepMax = 200;

/** Finds the losses of the groups that this broker coordinates. It has no timer while nothing is unsettled. */
export class LossMonitor {
  readonly ranking: LossRanking;
  readonly #options: LossMonitorOptions;
  readonly #work: TurnScheduler;
  readonly #byShard = new WeakMap<GroupShard, ShardLosses>();
  readonly #alarm: Alarm;
  /** The deletions for the next sweep. Undefined if none is needed. */
  #deletions: Map<string, Set<number>> | undefined;
  readonly #postponed = new Map<string, Place>();
  readonly #retry: Alarm;
  #sweep: Steps | undefined;
  #load = 0;
  #found = { losses: 0, unloggedRecords: 0 };
  #isInRound = false;

  constructor(options: LossMonitorOptions) {
    this.#options = options;
    this.#work = longWorkOf(options);
    this.ranking = new LossRanking(options);
    this.#alarm = new Alarm(options.clock, options.timers, () => void this.#round());
    this.#retry = new Alarm(options.clock, options.timers, () => {
      for (const { topicId, partition } of this.#postponed.values()) this.#sweepLater(topicId, partition);
      this.#postponed.clear();
      this.#roundLater();
    });
  }

  /** The first call, when the shard becomes active, starts to watch it. */
  of(shard: GroupShard): ShardLosses {
    const known = this.#byShard.get(shard);
    if (known !== undefined) return known;
    const losses = new ShardLosses(shard, {
      ...this.#options,
      onUnsettled: (added) => {
        this.#load += added;
        this.#roundLater();
      },
      hasRoom: () => this.#load < loadMax,
      onLost: (loss) => {
        if (++this.#found.losses > loggedPerSweepMax) this.#found.unloggedRecords += loss.records;
        else this.#options.logger.warn(loss, 'a group has lost records to a deletion');
      },
      onStored: () => this.ranking.changed(),
    });
    this.#byShard.set(shard, losses);
    if (shard.committed.losses.topics.size > 0) this.ranking.changed();
    this.#roundLater();
    return losses;
  }

  metadataChanged({ partitionsChanged, topicsDeleted }: MetadataDelta): void {
    for (const { topic, partition, before, after } of partitionsChanged) {
      const isDeletion = logStartOf(after.state).retained > logStartOf(before?.state).retained;
      if (isDeletion) this.#sweepLater(topic.id, partition);
    }
    if (topicsDeleted.length > 0) this.#deletions ??= new Map();
    if (this.#deletions !== undefined) this.#roundLater();
  }

  close(): void {
    this.#alarm.close();
    this.#retry.close();
    this.ranking.close();
  }

  get #shards(): ShardLosses[] {
    return this.#options.activeShards().map((shard) => this.of(shard));
  }

  get #needsSweep(): boolean {
    return this.#deletions !== undefined || this.#shards.some(({ needsFullSweep }) => needsFullSweep);
  }

  readonly #postpone = (place: Place): void => {
    this.#postponed.set(`${place.topicId}/${place.partition}`, place);
    this.#retry.by(this.#options.clock.monotonicMs() + retryMs);
  };

  #sweepLater(topicId: string, partition: number): void {
    this.#deletions ??= new Map();
    this.#deletions.set(topicId, (this.#deletions.get(topicId) ?? new Set<number>()).add(partition));
  }

  #roundLater(delayMs = roundIntervalMs): void {
    if (!this.#isInRound) this.#alarm.by(this.#options.clock.monotonicMs() + delayMs);
  }

  async #round(): Promise<void> {
    this.#isInRound = true;
    await this.#work.run(this.#continueSweep());
    const questions = await this.#work.run(this.#questions());
    const counts: Counts = new Map();
    await Promise.all(Array.from(questions, ([leaderId, own]) => this.#ask(leaderId, own, counts)));
    for (const shard of this.#shards) await this.#work.run(shard.settle(counts, this.#sweep && this.#postpone));
    this.#isInRound = false;
    this.#measureLoad();
    if (this.#sweep === undefined) this.#logRest();
    else if (this.#load < 2 * loadPerRound) this.#roundLater(sweepIntervalMs);
    if (this.#load > 0 || this.#needsSweep) this.#roundLater();
  }

  #measureLoad(): void {
    this.#load = this.#shards.reduce((sum, { load }) => sum + load, 0);
  }

  *#continueSweep(): Steps {
    this.#measureLoad();
    if (this.#needsSweep) this.#sweep ??= this.#sweepShards();
    const loadLimit = Math.min(this.#load + loadPerRound, loadMax / 2);
    while (this.#sweep !== undefined && this.#load < loadLimit) {
      if (this.#sweep.next().done) this.#sweep = undefined;
      yield;
    }
  }

  *#sweepShards(): Steps {
    const deletions = this.#deletions ?? new Map();
    this.#deletions = undefined;
    // A sweep can take minutes, and must not keep the state of closed shards in memory.
    for (const index of this.#options.activeShards().map(({ partition }) => partition.index)) {
      const shard = this.#options.activeShards().find(({ partition }) => partition.index === index);
      if (shard !== undefined) yield* shard.whileActive(this.of(shard).sweep(deletions));
    }
  }

  *#questions(): Steps<ReadonlyMap<number, Questions>> {
    const byLeader = new Map<number, Questions>();
    for (const shard of this.#shards) {
      for (const place of shard.unsettled) {
        const { group: groupId, topicId, partition } = place;
        const leaderId = topicById(this.#options.publisher.image, topicId)?.partitions[partition]?.state?.leader ?? -1;
        const own = byLeader.get(leaderId) ?? { spans: [], queues: [] };
        byLeader.set(leaderId, own);
        for (const span of place.spans) own.spans.push({ topicId, partition, from: span.from, to: span.to, span });
        if (shard.hasDeletedJobs(place)) own.queues.push({ groupId, topicId, partition });
        yield;
      }
    }
    return byLeader;
  }

  async #ask(leaderId: number, { spans, queues }: Questions, counts: Counts): Promise<void> {
    const { countDeleted, shareProgress, logger } = this.#options;
    try {
      while (spans.length > 0) {
        const asked = spans.splice(0, questionsPerCall);
        const answers = (await countDeleted(leaderId, { spans: asked })).counts;
        for (const [i, { span, from }] of asked.entries()) counts.set(span, { from, ...(answers[i] ?? notLeader) });
        await this.#work.next();
      }
    } catch (err) {
      if (!(err instanceof RpcError)) throw err;
      logger.debug({ err, leaderId }, 'a leader did not count its deleted records');
    }
    // A leader that loads a share partition drops its deleted jobs, and stores their number in the head.
    while (queues.length > 0) {
      await shareProgress.askLeaders(queues.splice(0, questionsPerCall), true);
      await this.#work.next();
    }
  }

  #logRest(): void {
    const { losses, unloggedRecords: records } = this.#found;
    this.#found = { losses: 0, unloggedRecords: 0 };
    if (records === 0) return;
    const fields = { losses: losses - loggedPerSweepMax, records };
    this.#options.logger.warn(fields, 'groups have lost further records to a deletion; `naru losses` lists them');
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
    const estimate = estimatedRecords(records);
    return { endOffset, records: estimate, missed: estimate };
  });
  return { counts };
}

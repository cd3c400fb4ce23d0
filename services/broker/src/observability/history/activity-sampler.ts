import type { ReportedCondition } from '@naru/observability';
import type { activity } from '@naru/rpc';
import type { Clock, Steps, TurnScheduler } from '@naru/runtime';
import type { GroupCoordinator } from '../../groups/coordinator/group-coordinator.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { RequestMetrics } from '../../traffic/request-metrics.ts';
import type { TopicTraffic } from '../../traffic/topic-traffic.ts';
import { type CommittedTopic, committedTopics, hasMembers } from '../committed-topics.ts';
import { Foremost } from '../foremost.ts';
import { sharePositions } from '../share-positions.ts';
import { lagSeriesMax } from './cluster-history.ts';

export interface ActivitySources {
  readonly clock: Clock;
  readonly scheduler: TurnScheduler;
  readonly intervalMs: number;
  readonly publisher: MetadataPublisher;
  readonly replicas: ReplicaManager;
  readonly groups: GroupCoordinator;
  readonly requests: RequestMetrics;
  readonly conditions: { report(): ReportedCondition[] };
}

/** Derives rates from this broker's counters on request. All requests in one interval share one sample. */
export class ActivitySampler {
  readonly #sources: ActivitySources;
  /** The values of the counters in the previous sample, by their owner. */
  readonly #counted = new WeakMap<object, readonly number[]>();
  #sampledMs: number;
  #state = '';
  #last: { readonly interval: number; readonly sample: Promise<activity.SampleActivityResponse> } | undefined;
  #isMeasuring = false;
  #known: activity.ActivityPositions | undefined;

  constructor(sources: ActivitySources) {
    this.#sources = sources;
    this.#sampledMs = sources.clock.monotonicMs();
  }

  async sample({ positionsVersion }: activity.SampleActivityRequest): Promise<activity.SampleActivityResponse> {
    const { clock, intervalMs, scheduler } = this.#sources;
    const interval = Math.round(clock.wallMs() / intervalMs);
    if (this.#last === undefined || (this.#last.interval !== interval && !this.#isMeasuring)) {
      this.#isMeasuring = true;
      const sample = scheduler.run(this.#measure()).finally(() => {
        this.#isMeasuring = false;
      });
      this.#last = { interval, sample };
    }
    const sample = await this.#last.sample;
    return sample.positions?.version === positionsVersion ? { ...sample, positions: undefined } : sample;
  }

  *#measure(): Steps<activity.SampleActivityResponse> {
    const { clock, publisher, replicas, groups, requests } = this.#sources;
    const seconds = Math.max(1, clock.monotonicMs() - this.#sampledMs) / 1_000;
    this.#sampledMs = clock.monotonicMs();
    const ratesOf = (owner: object, counts: readonly number[]): number[] => {
      const before = this.#counted.get(owner);
      this.#counted.set(owner, counts);
      return counts.map((count, i) => (count - (before?.[i] ?? 0)) / seconds);
    };
    const trafficOf = (of: TopicTraffic): number[] =>
      ratesOf(of, [of.bytesIn.value, of.bytesOut.value, of.messagesIn.value, of.messagesOut.value]);
    const produce = [...requests.all].find(({ request }) => request === 'Produce')?.total;
    const [count = 0, durationMs = 0] = produce === undefined ? [] : ratesOf(produce, [produce.count, produce.sum]);
    const p99Ms = count === 0 ? 0 : (produce?.quantiles([0.99])[0] ?? 0);
    const traffic = trafficOf(replicas.traffic.all);
    const topics: activity.SampleActivityResponse['topics'] = [];
    for (const of of replicas.traffic.topics) {
      const rates = trafficOf(of);
      if (rates.some((rate) => rate > 0)) topics.push({ topic: of.topic, rates });
      yield;
    }
    let [diskBytes, leaders, offsetSum] = [0, 0, 0];
    for (const { partition } of replicas.hosted) {
      yield;
      diskBytes += partition?.log.sizeBytes ?? 0;
      if (!partition?.isLeader) continue;
      leaders++;
      offsetSum += partition.logStartOffset + partition.highWatermark;
    }
    // A commit advances a partition of the offsets topic, so the sum covers the offsets of groups as well. The
    // coordinator may apply a commit slightly later, so the positions are read once more after the last change.
    const state = [publisher.image.zxid, groups.shards.length, leaders, offsetSum].join();
    const version = `${this.#state} ${state}`;
    this.#state = state;
    if (this.#known?.version !== version) this.#known = yield* this.#positions(version);
    return {
      totals: [...traffic, count, durationMs, p99Ms, diskBytes],
      conditions: this.#sources.conditions.report().map((condition) => ({ groups: [], ...condition })),
      topics,
      positions: this.#known,
    };
  }

  *#positions(version: string): Steps<activity.ActivityPositions> {
    const { committed, isPartial } = yield* this.#committed();
    const [starts, ends] = [new Map<string, activity.TopicPositions>(), new Map<string, activity.TopicPositions>()];
    for (const { partition } of this.#sources.replicas.hosted) {
      yield;
      if (!partition?.isLeader) continue;
      const { topic, index, logStartOffset, highWatermark } = partition;
      if (logStartOffset > 0) addPosition(starts, topic, index, logStartOffset);
      addPosition(ends, topic, index, highWatermark);
    }
    return { version, starts: [...starts.values()], ends: [...ends.values()], committed, isPartial };
  }

  /** Of the consumer groups without members, only as many are included as the history can hold. */
  *#committed(): Steps<Pick<activity.ActivityPositions, 'committed' | 'isPartial'>> {
    const { groups, publisher } = this.#sources;
    const committed: activity.TopicPositions[] = [];
    const empty = new Foremost<{ one: CommittedTopic; timeMs: number }>(lagSeriesMax, (a, b) => a.timeMs > b.timeMs);
    for (const one of committedTopics(groups)) {
      if (hasMembers(one.shard, one.group)) committed.push(positionsOf(one));
      else empty.add({ one, timeMs: lastCommitMs(one) });
      yield;
    }
    for (const { one, timeMs } of empty.items) {
      committed.push({ ...positionsOf(one), committedMs: timeMs });
      yield;
    }
    for (const each of sharePositions(groups, publisher.image)) {
      committed.push({ ...each, isShare: true });
      yield;
    }
    return { committed, isPartial: empty.droppedCount > 0 };
  }
}

function addPosition(all: Map<string, activity.TopicPositions>, topic: string, index: number, offset: number): void {
  const positions = all.get(topic) ?? { group: '', topic, partitions: [], offsets: [] };
  all.set(topic, positions);
  positions.partitions.push(index);
  positions.offsets.push(offset);
}

function positionsOf({ group, topic, offsets }: CommittedTopic): activity.TopicPositions {
  return { group, topic, partitions: [...offsets.keys()], offsets: [...offsets.values()].map(({ offset }) => offset) };
}

function lastCommitMs({ offsets }: CommittedTopic): number {
  let lastMs = 0;
  for (const { commitTimestampMs } of offsets.values()) lastMs = Math.max(lastMs, commitTimestampMs);
  // Old clients choose the timestamp, and the sample could not be encoded with a larger one.
  return Math.min(lastMs, Number.MAX_SAFE_INTEGER);
}

import type { ReportedCondition } from '@naru/observability';
import type { activity } from '@naru/rpc';
import { type Clock, groupBy } from '@naru/runtime';
import type { GroupCoordinator } from '../../groups/coordinator/group-coordinator.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import { sharePositions } from '../share-positions.ts';
import type { RequestMetrics } from '../traffic/request-metrics.ts';
import type { TopicTraffic } from '../traffic/topic-traffic.ts';

export interface ActivitySources {
  readonly clock: Clock;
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
  #last: { readonly interval: number; readonly sample: activity.SampleActivityResponse } | undefined;

  constructor(sources: ActivitySources) {
    this.#sources = sources;
    this.#sampledMs = sources.clock.monotonicMs();
  }

  sample({ positionsVersion }: activity.SampleActivityRequest): activity.SampleActivityResponse {
    const interval = Math.round(this.#sources.clock.wallMs() / this.#sources.intervalMs);
    if (this.#last?.interval !== interval) this.#last = { interval, sample: this.#measure() };
    const { sample } = this.#last;
    return sample.positions?.version === positionsVersion ? { ...sample, positions: undefined } : sample;
  }

  #measure(): activity.SampleActivityResponse {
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
    let [diskBytes, leaders, offsetSum] = [0, 0, 0];
    for (const { partition } of replicas.hosted) {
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
    const known = this.#last?.sample.positions;
    const topics = Array.from(replicas.traffic.topics, (of) => ({ topic: of.topic, rates: trafficOf(of) }));
    return {
      totals: [...trafficOf(replicas.traffic.all), count, durationMs, p99Ms, diskBytes],
      conditions: this.#sources.conditions.report().map((condition) => ({ groups: [], ...condition })),
      topics: topics.filter(({ rates }) => rates.some((rate) => rate > 0)),
      positions: known?.version === version ? known : this.#positions(version),
    };
  }

  #positions(version: string): activity.ActivityPositions {
    const led = this.#sources.replicas.hosted.flatMap(({ partition }) => (partition?.isLeader ? partition : []));
    const offsetsOf = (some: typeof led, bound: 'logStartOffset' | 'highWatermark'): activity.TopicPositions[] =>
      [...groupBy(some, ({ topic }) => topic)].map(([topic, own]) => {
        return { group: '', topic, partitions: own.map(({ index }) => index), offsets: own.map((one) => one[bound]) };
      });
    const shortened = led.filter(({ logStartOffset }) => logStartOffset > 0);
    const [starts, ends] = [offsetsOf(shortened, 'logStartOffset'), offsetsOf(led, 'highWatermark')];
    return { version, starts, ends, committed: this.#committed() };
  }

  #committed(): activity.TopicPositions[] {
    const { groups, publisher } = this.#sources;
    const ofConsumers = groups.shards.flatMap(({ committed }) =>
      [...committed.groupsWithOffsets].flatMap((group) =>
        Array.from(committed.offsetsOf(group), ([topic, values]) => {
          const offsets = Array.from(values.values(), ({ offset }) => offset);
          return { group, topic, partitions: [...values.keys()], offsets };
        }),
      ),
    );
    const ofShares = Array.from(sharePositions(groups, publisher.image), (each) => ({ ...each, isShare: true }));
    return [...ofConsumers, ...ofShares];
  }
}

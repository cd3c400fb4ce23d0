import { HttpError } from '@naru/http';
import {
  type PartitionDetail,
  type TopicDetail,
  type TopicOrder,
  type TopicPage,
  type TopicSummary,
  topicOrders,
} from '../api-types.ts';
import type { BrokerView, PartitionImage, TopicImage } from '../broker-view.ts';
import type { Query } from '../query.ts';
import { sparklineOf } from './history.ts';
import { countHealth, healthOf, rankOf, worstOf } from './partition-health.ts';

const topicsMax = 1_000;
const partitionsMax = 1_000;

/** Returns one page of topics. Filtering and sorting happen here, so the page is equally fast with 10,000 topics. */
export function topicPage(
  view: BrokerView,
  query: Query,
  sizes: ReadonlyMap<string, number> | undefined,
  isInternal: (topic: string) => boolean,
): TopicPage {
  const search = query.text('search').trim().toLowerCase();
  const withInternal = query.flag('internal');
  const order = query.oneOf('sort', topicOrders);
  const from = query.count('from', { default: 0, max: Number.MAX_SAFE_INTEGER });
  const limit = query.count('limit', { default: 100, min: 1, max: topicsMax });
  const found: TopicSummary[] = [];
  for (const topic of view.cluster.topics.values()) {
    if (!withInternal && isInternal(topic.name) && !search.startsWith('_') && search !== topic.name) continue;
    if (topic.name.toLowerCase().includes(search))
      found.push({ ...summaryOf(view, topic, sizes), isInternal: isInternal(topic.name) });
  }
  found.sort(comparing(order, query.flag('descending')));
  const topics = found.slice(from, from + limit).map((topic) => {
    const bytesIn = view.history.ofTopic(topic.name, 'bytesIn');
    return bytesIn.some((rate) => rate > 0) ? { ...topic, bytesIn: sparklineOf(bytesIn) } : topic;
  });
  return { total: found.length, topics };
}

function summaryOf(
  view: BrokerView,
  topic: TopicImage,
  sizes: ReadonlyMap<string, number> | undefined,
): Omit<TopicSummary, 'isInternal'> {
  const counts = countHealth(view, topic);
  return {
    name: topic.name,
    partitions: topic.partitions.length,
    replicas: replicationFactorOf(topic),
    health: worstOf(counts),
    unhealthy: topic.partitions.length - counts.healthy,
    cleanup: topic.config.get('cleanup.policy') ?? '',
    isBeingDeleted: topic.markedForDeletion,
    sizeBytes: sizes === undefined ? null : (sizes.get(topic.name) ?? 0),
  };
}

export function replicationFactorOf({ partitions: [first] }: TopicImage): number {
  return first === undefined ? 0 : first.replicas.length - first.adding.length;
}

type Comparison = (a: TopicSummary, b: TopicSummary) => number;

const comparisons: Readonly<Record<TopicOrder, Comparison>> = {
  name: () => 0,
  partitions: (a, b) => a.partitions - b.partitions,
  replicas: (a, b) => a.replicas - b.replicas,
  health: (a, b) => rankOf(a.health) - rankOf(b.health) || b.unhealthy - a.unhealthy,
  size: (a, b) => (a.sizeBytes ?? 0) - (b.sizeBytes ?? 0),
};

/** Ties are ordered by name, regardless of the direction. */
function comparing(order: TopicOrder, isDescending: boolean): Comparison {
  const byName: Comparison = (a, b) => (a.name < b.name ? -1 : Number(a.name > b.name));
  const compare = order === 'name' ? byName : comparisons[order];
  const sign = isDescending ? -1 : 1;
  return (a, b) => sign * compare(a, b) || byName(a, b);
}

export function topicNamed({ cluster }: BrokerView, name: string): TopicImage {
  const topic = cluster.topics.get(name);
  if (topic === undefined) throw new HttpError(404, `there is no topic ${name}`);
  return topic;
}

export function topicDetail(
  view: BrokerView,
  name: string,
  query: Query,
  isInternal: (topic: string) => boolean,
): TopicDetail {
  const topic = topicNamed(view, name);
  const from = query.count('from', { default: 0, max: Number.MAX_SAFE_INTEGER });
  const minInsyncReplicas = view.minInsyncReplicas(topic);
  const ids = new Set(topic.partitions.flatMap(({ replicas }) => replicas));
  return {
    name,
    id: topic.id,
    isInternal: isInternal(name),
    isBeingDeleted: topic.markedForDeletion,
    minInsyncReplicas: Math.min(minInsyncReplicas, replicationFactorOf(topic)),
    brokers: [...ids].sort((a, b) => a - b).map((id) => ({ id, isRunning: view.cluster.brokers.has(id) })),
    counts: countHealth(view, topic),
    total: topic.partitions.length,
    partitions: topic.partitions
      .slice(from, from + partitionsMax)
      .map((partition, i) => partitionDetail(partition, from + i, minInsyncReplicas)),
  };
}

function partitionDetail(partition: PartitionImage, index: number, minInsyncReplicas: number): PartitionDetail {
  const { replicas, adding, removing, state } = partition;
  return {
    partition: index,
    health: healthOf(partition, minInsyncReplicas),
    leader: state === undefined || state.leader < 0 ? null : state.leader,
    leaderEpoch: state?.leaderEpoch ?? -1,
    replicas,
    // Without a leader, the metadata keeps the last ISR, but no replica is in sync.
    isr: state === undefined || state.leader < 0 ? [] : state.isr.map(({ brokerId }) => brokerId),
    adding,
    removing,
  };
}

import type { broker } from '@naru/rpc';
import type { Address } from '@naru/runtime';

export interface BrokerInfo extends Address {
  readonly id: number;
  readonly rack: string | undefined;
}

/** A partition according to the latest metadata. Replicas are broker ids. */
export interface PartitionInfo {
  readonly topic: string;
  readonly partition: number;
  /** Broker id of the leader; -1 while there is none. */
  readonly leaderId: number;
  readonly leaderEpoch: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly offlineReplicas: readonly number[];
}

/** A topic according to the latest metadata. */
export interface TopicInfo {
  readonly name: string;
  readonly topicId: string;
  readonly internal: boolean;
  /** Indexed by partition number, without gaps. */
  readonly partitions: readonly PartitionInfo[];
}

/** The cluster as one client knows it. An image is replaced, never changed. */
export interface MetadataImage {
  readonly clusterId: string;
  readonly controllerId: number;
  readonly brokers: ReadonlyMap<number, BrokerInfo>;
  readonly topics: ReadonlyMap<string, TopicInfo>;
  /** Error codes of requested topics that are not available. */
  readonly topicErrors: ReadonlyMap<string, number>;
}

export const emptyImage: MetadataImage = {
  clusterId: '',
  controllerId: -1,
  brokers: new Map(),
  topics: new Map(),
  topicErrors: new Map(),
};

/**
 * Returns the image after a metadata response. A partition never returns to an older leader epoch, because brokers
 * learn of an election at different times and the response may come from a lagging broker (KIP-320). A topic with a
 * different id is a new topic and starts with fresh partitions (row 18).
 */
export function applyMetadata(known: MetadataImage, response: broker.MetadataResponse): MetadataImage {
  // A restored cluster has the same topic ids, but its epochs may be lower.
  const image = known.clusterId === response.clusterId ? known : emptyImage;
  const topics = new Map(image.topics);
  const topicErrors = new Map(image.topicErrors);
  for (const topic of response.topics) {
    if (topic.errorCode !== 0) {
      topics.delete(topic.name);
      topicErrors.set(topic.name, topic.errorCode);
      continue;
    }
    topicErrors.delete(topic.name);
    topics.set(topic.name, mergeTopic(image.topics.get(topic.name), topic));
  }
  return {
    clusterId: response.clusterId,
    controllerId: response.controllerId,
    brokers: new Map(
      response.brokers.map((b) => [b.id, { id: b.id, host: b.host, port: b.port, rack: b.rack || undefined }]),
    ),
    topics,
    topicErrors,
  };
}

/**
 * Returns the image after a broker named the leader in an error response (KIP-951). Returns the same image if the hint
 * is not newer.
 */
export function applyLeaderHint(
  image: MetadataImage,
  hint: { readonly topic: string; readonly partition: number; readonly leaderId: number; readonly leaderEpoch: number },
): MetadataImage {
  const topic = image.topics.get(hint.topic);
  const partition = topic?.partitions[hint.partition];
  if (topic === undefined || partition === undefined) return image;
  if (hint.leaderId < 0 || hint.leaderEpoch <= partition.leaderEpoch || !image.brokers.has(hint.leaderId)) return image;
  const partitions = [...topic.partitions];
  partitions[hint.partition] = { ...partition, leaderId: hint.leaderId, leaderEpoch: hint.leaderEpoch };
  return { ...image, topics: new Map(image.topics).set(topic.name, { ...topic, partitions }) };
}

function mergeTopic(known: TopicInfo | undefined, response: broker.TopicMetadata): TopicInfo {
  const before = known?.topicId === response.topicId ? known : undefined;
  const partitions: PartitionInfo[] = [];
  for (const partition of [...response.partitions].sort((a, b) => a.partition - b.partition)) {
    const old = before?.partitions[partition.partition];
    partitions.push(
      old !== undefined && old.leaderEpoch > partition.leaderEpoch ? old : partitionInfo(response.name, partition),
    );
  }
  // A lagging broker may not know about added partitions yet. The number of partitions never decreases.
  for (const old of before?.partitions.slice(partitions.length) ?? []) partitions.push(old);
  return { name: response.name, topicId: response.topicId, internal: response.internal, partitions };
}

function partitionInfo(topic: string, response: broker.PartitionMetadata): PartitionInfo {
  const { partition, leaderId, leaderEpoch, replicas, isr, offlineReplicas } = response;
  return { topic, partition, leaderId, leaderEpoch, replicas, isr, offlineReplicas };
}

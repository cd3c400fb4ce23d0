import type { ZnodeFields } from './znode-fields.ts';

/** Encodes replica keys as partitions by topic id, so that all replicas of a data directory fit into a registration. */
export function encodeReplicaList(keys: Iterable<string>): Record<string, number[]> {
  const topics = new Map<string, number[]>();
  for (const key of keys) {
    const [topicId = '', partition] = key.split(':');
    const partitions = topics.get(topicId) ?? [];
    partitions.push(Number(partition));
    topics.set(topicId, partitions);
  }
  return Object.fromEntries(topics);
}

export function decodeReplicaList(fields: ZnodeFields): string[] {
  return fields.names().flatMap((topicId) => fields.integers(topicId).map((partition) => `${topicId}:${partition}`));
}

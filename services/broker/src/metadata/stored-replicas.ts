import type { CoordinatorSession } from '@naru/coordinator-client';
import { decodePartitionState } from './partition-state-codec.ts';
import { decodeDirectory, decodeTopic } from './znode-codecs.ts';
import { paths } from './znode-paths.ts';

const concurrentReadsMax = 64;

export interface StoredReplica {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /** The broker epoch with which the replica is in the ISR or the ELR, or -1. */
  readonly memberEpoch: number;
}

/** The replicas of a broker that may have records. A broker reads them before it registers, so it has no image yet. */
export async function readStoredReplicas(session: CoordinatorSession, brokerId: number): Promise<StoredReplica[]> {
  const assigned = await readAll((await session.getChildren(paths.topics)) ?? [], async (topic) => {
    const node = await session.getData(paths.topic(topic));
    if (node === undefined) return [];
    const { topicId, replicas } = decodeTopic(node.path, node.data);
    return replicas.flatMap((ids, partition) => (ids.includes(brokerId) ? [{ topic, topicId, partition }] : []));
  });
  return readAll(assigned, async (replica) => {
    const node = await session.getData(paths.partitionState(replica.topic, replica.partition));
    if (node === undefined) return [];
    const { isr, elr } = decodePartitionState(node.path, node.data);
    const member = [...isr, ...elr].find((each) => each.brokerId === brokerId);
    return [{ ...replica, memberEpoch: member?.brokerEpoch ?? -1 }];
  });
}

export async function readRegisteredDirectory(
  session: CoordinatorSession,
  brokerId: number,
): Promise<string | undefined> {
  const node = await session.getData(paths.brokerDirectory(brokerId));
  return node && decodeDirectory(node.path, node.data).directoryId;
}

async function readAll<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Promise<Result[]>,
): Promise<Result[]> {
  const results: Result[][] = [];
  for (let i = 0; i < items.length; i += concurrentReadsMax) {
    results.push(...(await Promise.all(items.slice(i, i + concurrentReadsMax).map(read))));
  }
  return results.flat();
}

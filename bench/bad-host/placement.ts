import { randomUUID } from 'node:crypto';
import type { Client } from '@naru/client';
import { partitionOf } from '../../services/broker/src/state-topics/key-partition.ts';
import { partitionsOf } from '../../tests/harness/topics.ts';
import { waitUntil } from '../../tests/harness/wait.ts';

/** Replicas on all three brokers. The leaders rotate, beginning with `host`. */
export function assignmentsFrom(host: number, partitions: number): number[][] {
  return Array.from({ length: partitions }, (_, partition) =>
    [0, 1, 2].map((i) => ((host - 1 + partition + i) % 3) + 1),
  );
}

/** Waits until the cluster has recovered from earlier faults, and returns the leader of its metadata quorum. */
export async function awaitBalance(client: Client): Promise<number> {
  const admin = client.admin();
  const isBalanced = async (): Promise<boolean> => {
    if ((await admin.describeCluster({ timeoutMs: 120_000 })).brokers.length < 3) return false;
    const names = (await admin.listTopics({ includeInternal: true })).map(({ name }) => name);
    if (names.length === 0) return true;
    await admin.electLeaders('preferred').settled();
    return (await admin.describeTopics(names).settled()).every(
      (topic) =>
        !('error' in topic) &&
        topic.partitions.every(({ leader, replicas, isr }) => leader === replicas[0] && isr.length === replicas.length),
    );
  };
  if (!(await waitUntil(isBalanced, 120_000, 500))) throw new Error('some brokers or replicas have not returned');
  return (await admin.describeMetadataQuorum()).leaderId;
}

export async function groupCoordinatorOf(client: Client, id: string): Promise<number | undefined> {
  return (await client.admin().describeGroups([id]).settled())[0]?.coordinator.id;
}

export async function transactionCoordinatorOf(client: Client, id: string): Promise<number | undefined> {
  await using producer = client.producer({ transactionalId: id });
  await producer.initTransactions();
  return (await client.admin().describeTransactions([id]).settled())[0]?.coordinator;
}

/** The internal topic must exist. */
export async function scheduleCoordinatorOf(client: Client, topic: string): Promise<number | undefined> {
  const partitions = await partitionsOf(client, '__naru_schedules');
  return partitions[partitionOf(topic, partitions.length)]?.replicas[0];
}

/** Finds a new group id, transactional id or topic name that `host` coordinates. */
export async function idOn(host: number, client: Client, coordinatorOf: typeof groupCoordinatorOf): Promise<string> {
  for (let attempt = 0; attempt < 100; attempt++) {
    const id = randomUUID();
    if ((await coordinatorOf(client, id)) === host) return id;
  }
  throw new Error(`broker ${host} coordinates none of 100 ids`);
}

/** What a cluster has stored before the fault. */

import { randomUUID } from 'node:crypto';
import type { Client } from '@naru/client';
import { createTopic } from '../../tests/harness/topics.ts';
import { waitUntil } from '../../tests/harness/wait.ts';
import { assignmentsFrom, idOn, transactionCoordinatorOf } from './placement.ts';

export interface State {
  /** Each commit has 60 offsets. The group is the measured one. */
  readonly commits?: number;
  /** Each commits an offset of the measured group. */
  readonly transactions?: number;
  readonly finishedJobs?: number;
  readonly deliveredRecords?: number;
  /** Groups with 60 offsets each, on all hosts. */
  readonly groups?: number;
  /** On all hosts. */
  readonly transactionalIds?: number;
  /** Scheduled for the next day. */
  readonly waitingRecords?: number;
  /** Further partitions, with one record each. */
  readonly partitions?: number;
}

/** The measured application, whose coordinators are all on `host`. */
export interface Owner {
  readonly host: number;
  readonly groupId: string;
  readonly jobsTopic: string;
  readonly scheduledTopic: string;
  /** The number of jobs and scheduled records with `fillerValue` that have arrived. */
  readonly fillersCount: () => number;
}

export const fillerValue = 'filler'.padEnd(100);
const width = 60;

async function repeat(
  count: number,
  lanes: number,
  step: (i: number, lane: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const run = async (_: unknown, lane: number): Promise<void> => {
    while (next < count) await step(next++, lane);
  };
  await Promise.all(Array.from({ length: lanes }, run));
}

export async function fill(client: Client, state: State, owner: Owner): Promise<void> {
  const { commits = 0, transactions = 0, finishedJobs = 0, deliveredRecords = 0 } = state;
  const { groups = 0, transactionalIds = 0, waitingRecords = 0, partitions = width } = state;
  const { host, groupId, jobsTopic, scheduledTopic } = owner;
  const [admin, topic, value] = [client.admin(), randomUUID(), fillerValue];
  await using producer = client.producer();
  await createTopic(client, { name: topic, assignments: assignmentsFrom(host, partitions) });
  await repeat(partitions, 200, (partition) => producer.send({ topic, partition, value }));
  const offsetsAt = (offset: number, length = width): { topic: string; partition: number; offset: bigint }[] =>
    Array.from({ length }, (_, partition) => ({ topic, partition, offset: BigInt(offset) }));

  await repeat(finishedJobs, 10, () => producer.send({ topic: jobsTopic, value }));
  await repeat(deliveredRecords, 500, () => producer.schedule({ topic: scheduledTopic, value }, { delayMs: 100 }));
  await repeat(waitingRecords, 500, () => producer.schedule({ topic: scheduledTopic, value }, { delayMs: 86_400_000 }));
  await using stack = new AsyncDisposableStack();
  const ids = Array.from({ length: Math.min(transactions, 10) }, () => idOn(host, client, transactionCoordinatorOf));
  const producers = (await Promise.all(ids)).map((transactionalId) => stack.use(client.producer({ transactionalId })));
  await repeat(transactions, producers.length, async (i, lane) =>
    producers[lane]?.transaction((open) => open.sendOffsets(offsetsAt(i, 1), { groupId })),
  );
  await repeat(transactionalIds, 20, async (i) => {
    await using once = client.producer({ transactionalId: `${topic}-${i}` });
    await once.initTransactions();
  });
  await repeat(groups, 20, (i) => admin.alterGroupOffsets(`${topic}-${i}`, offsetsAt(1)).orThrow());
  await repeat(commits, 20, (i) => admin.alterGroupOffsets(groupId, offsetsAt(i)).orThrow());
  if (!(await waitUntil(() => owner.fillersCount() >= finishedJobs + deliveredRecords, 120_000, 100)))
    throw new Error('the jobs and scheduled records before the fault have not all arrived');
}

import { apis } from '@naru/kafka-protocol';
import { BatchBuilder, batchesOf, decodeRecords } from '@naru/record';
import { expect, test } from 'vitest';
import { transactionRecords } from '../../../services/broker/src/transactions/records/transaction-record.ts';
import { call, cluster, start, topic } from './wire-world.ts';

/** The states in `__transaction_state`, with the count of their partitions. */
async function states(): Promise<readonly string[]> {
  const found = cluster.broker(1).replicas.find('__transaction_state', '', 0);
  if (found.kind !== 'partition') throw new Error(found.kind);
  const read = await cluster.sim.complete(found.partition.readForFollower(0, 1_000_000));
  if (read.kind !== 'batches') throw new Error(read.kind);
  const batches = read.records.flatMap((records) => [...batchesOf(records)]);
  return batches.flatMap(({ bytes }) =>
    [...decodeRecords(bytes)].map(({ key, value }) => {
      const state = transactionRecords.decode(key ?? new Uint8Array(), value)?.value;
      return `${state?.status} ${state?.topics.flatMap(({ partitions }) => partitions).length}`;
    }),
  );
}

const transactionalId = 'shop';

interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

async function startProducer(): Promise<Producer> {
  await start({ 'transaction.state.log.num.partitions': 1 });
  await call(apis.findCoordinator, 4, { keyType: 1, coordinatorKeys: [transactionalId] });
  return call(apis.initProducerId, 4, { transactionalId, transactionTimeoutMs: 10_000 });
}

/** Commits a record in two partitions. Returns the producer of the next transaction. */
async function commit({ producerId, producerEpoch }: Producer): Promise<Producer> {
  const partitions = [0, 1].map((index) => {
    const builder = new BatchBuilder({ producerId, producerEpoch, baseSequence: 0, isTransactional: true });
    builder.append(null, Buffer.from('v'), 1);
    return { index, records: Buffer.from(builder.close()) };
  });
  const topics = [{ name: topic, partitions }];
  const sent = await call(apis.produce, 12, { transactionalId, acks: -1, timeoutMs: 2_000, topics });
  expect(sent.topics[0]?.partitions.map(({ errorCode }) => errorCode)).toEqual([0, 0]);
  const end = { transactionalId, producerId, producerEpoch, committed: true };
  const next = await call(apis.endTxn, 5, end);
  expect(next.errorCode).toBe(0);
  return next;
}

test('partitions that are registered together cost one record', async () => {
  await commit(await startProducer());
  await cluster.sim.runFor(1_000);
  expect(await states()).toEqual(['empty 0', 'ongoing 2', 'prepare-commit 2', 'complete-commit 0']);
});

test('a transaction is complete before its completion is recorded, and the next transaction avoids that record', async () => {
  const next = await commit(await startProducer());
  await cluster.sim.runFor(100);
  expect(JSON.stringify(await call(apis.describeTransactions, 0, { transactionalIds: [transactionalId] }))).toContain(
    'CompleteCommit',
  );
  expect(JSON.stringify(await call(apis.listTransactions, 0, { stateFilters: [], producerIdFilters: [] }))).toContain(
    'CompleteCommit',
  );
  await commit(next);
  expect(await states()).toEqual(['empty 0', 'ongoing 2', 'prepare-commit 2', 'ongoing 2', 'prepare-commit 2']);
});

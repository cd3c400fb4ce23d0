// A transaction that is unknown to every coordinator blocks consumers until an operator aborts it.
import { Client } from '@naru/client';
import { BatchBuilder } from '@naru/record';
import { expect, test } from 'vitest';
import { openTransactions, transactionFates } from '../../../services/client/src/admin/hanging-transactions.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const at = { topic: 'orders', partition: 0 };

/** Appends records of a transaction without asking its coordinator, as brokers before KIP-890 did. */
async function appendUnverified(cluster: SimulatedCluster): Promise<void> {
  const found = cluster.broker(await cluster.untilLed(at.topic, 0)).replicas.find(at.topic, '', 0);
  if (found.kind !== 'partition') throw new Error(found.kind);
  const builder = new BatchBuilder({ isTransactional: true });
  builder.setProducer(7, 3, 0);
  builder.append(null, Buffer.from('late'), 1);
  const records = builder.close();
  const guard = found.partition.prepareVerification(records);
  expect(found.partition.append(records, true, guard)).toMatchObject({ kind: 'appended' });
}

test('a hanging transaction is found and aborted; a transaction known to a coordinator is not reported as hanging', async () => {
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 2, coordinators: 1 });
  await cluster.createTopic(at.topic, 1, 2);
  await appendUnverified(cluster);
  const { runtime } = cluster.client;
  const client = new Client({ bootstrapServers: 'b1:9092,b2:9092', runtime, logger: false });
  const producer = client.producer({ transactionalId: 'shop' });
  const admin = client.admin();
  const open = async () => openTransactions(await admin.describeProducers([at]).orThrow());
  const work = async (): Promise<void> => {
    const transaction = await producer.transaction();
    await transaction.send({ ...at, value: 'known' });
    const both = await open();
    expect(both.map(({ start }) => start)).toEqual([0n, 1n]);
    const fateOf = await transactionFates(admin, both);
    expect(both.map(fateOf)).toMatchObject([
      { kind: 'unknown' },
      { kind: 'running', owner: { transactionalId: 'shop' } },
    ]);
    await admin.abortTransaction({ ...at, producerId: 7, producerEpoch: 3 });
    expect((await open()).map(({ start }) => start)).toEqual([1n]);
    await transaction.commit();
  };
  await cluster.sim.complete(work());
  await cluster.sim.runFor(1_000);
  const ends = admin.listOffsets([{ ...at, spec: 'latest' }], { isolationLevel: 'read_committed' });
  expect(await cluster.sim.complete(ends)).toMatchObject([{ offset: 4n }]);
  await cluster.sim.complete(client.close());
});

// Row 48: a replica has the records of a transaction, and is offline for longer than `delete.retention.ms`.
import { batchesOf } from '@naru/record';
import { expect, test } from 'vitest';
import { TransactionStage } from './transaction-stage.ts';
import { committedValues } from './transactional-client.ts';

const topic = 'balances';
const configs = {
  'cleanup.policy': 'compact',
  'delete.retention.ms': '500',
  'segment.ms': '200',
  'min.cleanable.dirty.ratio': '0',
};

test('compaction keeps markers until all replicas have them', async () => {
  const stage = await TransactionStage.start({ 'log.cleaner.backoff.ms': 200 });
  const { cluster, controller, one, other } = stage;
  const { sim } = cluster;
  await cluster.createTopic(topic, 1, 3, configs);
  await stage.move(topic, [other, controller, one]);
  const producer = stage.client.producer({ transactionalId: 'bank' });
  const commitMany = async (): Promise<void> => {
    for (let i = 0; i < 20; i++) {
      await sim.complete(producer.transaction((transaction) => transaction.send({ topic, key: 'a', value: 'good' })));
      await sim.runFor(300);
    }
  };
  // The first batch of a leader epoch always stays, and so would its marker.
  const plain = stage.client.producer();
  const beginEpoch = () => sim.complete(plain.send({ topic, key: 'a', value: 'good' }));
  await beginEpoch();
  const aborted = await sim.complete(producer.transaction());
  await sim.complete(aborted.send({ topic, key: 'b', value: 'aborted' }));
  cluster.crashBroker(one);
  await beginEpoch();
  await sim.complete(aborted.abort());
  await commitMany();

  await cluster.restartBroker(one);
  await stage.move(topic, [one, other, controller]);
  expect(new Set(await committedValues(cluster, topic, 0))).toEqual(new Set(['good']));

  await commitMany();
  const read = await sim.complete(stage.replica(topic, other).readForFollower(0, 1_000_000));
  if (read.kind !== 'batches') throw new Error(read.kind);
  const markers = [...batchesOf(Buffer.concat(read.records))].filter(({ header }) => header.isControl);
  expect(read.nextOffset).toBeGreaterThan(40);
  expect(markers.length, 'now they are removed').toBeLessThan(10);
});

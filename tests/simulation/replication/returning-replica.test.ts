// Row 69: a replica has records whose ABORT marker or tombstone is compacted away while the replica is down.
import { expect, test } from 'vitest';
import { TransactionStage } from '../transactions/transaction-stage.ts';
import { committedValues } from '../transactions/transactional-client.ts';

const topic = 'balances';
const configs = {
  'cleanup.policy': 'compact',
  'delete.retention.ms': '500',
  'segment.ms': '200',
  'min.cleanable.dirty.ratio': '0',
};

/** `one` is down. It has an aborted record without its marker, and a deleted one without its tombstone. */
async function withReplicaDown() {
  const stage = await TransactionStage.start({ 'log.cleaner.backoff.ms': 200 });
  const { cluster, controller, one, other } = stage;
  const { sim } = cluster;
  await cluster.createTopic(topic, 1, 3, configs);
  await stage.move(topic, [other, controller, one]);
  const plain = stage.client.producer();
  const producer = stage.client.producer({ transactionalId: 'bank' });
  await sim.complete(plain.send({ topic, key: 'a', value: 'good' }));
  await sim.complete(plain.send({ topic, key: 'c', value: 'deleted' }));
  const aborted = await sim.complete(producer.transaction());
  await sim.complete(aborted.send({ topic, key: 'b', value: 'aborted' }));
  cluster.crashBroker(one);
  // The first batch of a leader epoch always stays.
  await sim.complete(plain.send({ topic, key: 'a', value: 'good' }));
  await sim.complete(plain.send({ topic, key: 'c', value: null }));
  await sim.complete(aborted.abort());
  const commitMany = async (): Promise<void> => {
    for (let i = 0; i < 12; i++) {
      await sim.complete(producer.transaction((transaction) => transaction.send({ topic, key: 'a', value: 'good' })));
      await sim.runFor(300);
    }
  };
  const valuesWhenItLeads = async (): Promise<Set<string>> => {
    await cluster.restartBroker(one);
    await stage.move(topic, [one, other, controller]);
    return new Set((await committedValues(cluster, topic, 0)).filter((value) => value !== ''));
  };
  const isQuarantined = (): boolean =>
    [...cluster.node(`b${one}`).disk.files().keys()].some((path) => /balances-0\..*-stray/.test(path));
  return { stage, commitMany, valuesWhenItLeads, isQuarantined };
}

test('a replica that was reassigned away and back fetches everything again, also from another leader', async () => {
  const { stage, commitMany, valuesWhenItLeads, isQuarantined } = await withReplicaDown();
  const { cluster, controller, one, other } = stage;
  await stage.move(topic, [other, controller]);
  await commitMany();
  await stage.move(topic, [controller, other]);
  const back = { topic, partition: 0, replicas: [controller, other, one] };
  await cluster.sim.complete(stage.admin.alterPartitionReassignments([back]).orThrow());
  expect(await valuesWhenItLeads()).toEqual(new Set(['good']));
  expect(isQuarantined()).toBe(true);
});

test('a replica that was only down finds its markers and tombstones, and keeps its log', async () => {
  const { commitMany, valuesWhenItLeads, isQuarantined } = await withReplicaDown();
  await commitMany();
  expect(await valuesWhenItLeads()).not.toContain('aborted');
  expect(isQuarantined()).toBe(false);
});

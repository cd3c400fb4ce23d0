// Rows 78 and 79: the cases that the faults of whole hosts in the damage sweep do not reach.

import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { Operator } from '../coordinators/operator.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const eightDaysMs = 8 * 86_400_000;
const settings = { 'log.retention.check.interval.ms': 1_000 };

test('with min.insync.replicas=1, a leader commits nothing alone while its last follower is eligible', async () => {
  const operator = await Operator.start(1);
  const { cluster } = operator;
  const [leader = 0, follower = 0] = cluster.brokerIds.filter((id) => cluster.broker(id).controller.term === undefined);
  await operator.create('t', [[leader, follower]], { 'min.insync.replicas': '1' });
  await operator.send('t', 'both');
  const stateOf = () => cluster.broker(leader).publisher.image.topics.get('t')?.partitions[0]?.state;
  cluster.crashBroker(follower);
  // The leader learns of the smaller ISR, but cannot write the partition state.
  for (const id of cluster.coordinatorIds) cluster.sim.network.cut(`b${leader}`, `c${id}`, { oneWay: true });
  let isAcknowledged = false;
  const sent = operator.client
    .producer({ 'enable.idempotence': false, acks: 'all' })
    .send({ topic: 't', value: 'alone' })
    .then(() => {
      isAcknowledged = true;
    });
  await cluster.sim.runUntil(() => stateOf()?.isr.length === 1);
  await cluster.sim.runFor(500);
  expect([stateOf()?.elr.length, cluster.logOf(leader, 't')?.logEndOffset, isAcknowledged]).toEqual([1, 2, false]);
  cluster.sim.network.healAll();
  await cluster.sim.complete(sent, 1_000);
  expect(stateOf()?.elr).toEqual([]);
});

test('the dead letters of a leader whose clock is behind do not expire early', async () => {
  const operator = await Operator.start(1, settings);
  const { cluster, client } = operator;
  for (const topic of ['jobs', 'dlq.jobs'])
    await operator.create(topic, [[1, 2, 3]], { 'errors.deadletterqueue.group.enable': 'true' });
  const set = { 'errors.deadletterqueue.topic.name': 'dlq.jobs' };
  await operator.admin((admin) =>
    admin.incrementalAlterConfigs([{ resource: { type: 'group', name: 'g' }, set }]).orThrow(),
  );
  cluster.node('b1').setWallOffset(-eightDaysMs);
  await operator.send('jobs', 'fails');
  client.worker({ groupId: 'g', topics: ['jobs'], retry: { attempts: 1 } }, () => Promise.reject(new Error('failed')));
  await cluster.sim.runUntil(() => cluster.logOf(2, 'dlq.jobs')?.logEndOffset === 1);
  await cluster.sim.runFor(5_000);
  expect(cluster.logOf(2, 'dlq.jobs')?.logStartOffset).toBe(0);
});

/** Broker 1 restarts with a clock that is behind, and reaches only the leading coordinator, which shares its host. */
async function withoutWitness() {
  let hostId = 'b1';
  const cluster = await SimulatedCluster.start({
    seed: 1,
    brokerConfig: settings,
    wrap: (runtime) => (runtime.network.hostName === 'b1' ? { ...runtime, machineId: hostId } : runtime),
  });
  const operator = new Operator(cluster);
  await operator.create('t', [[1]], { 'message.timestamp.type': 'LogAppendTime', 'retention.ms': '86400000' });
  await cluster.sim.complete(cluster.closeBroker(1));
  cluster.crashBroker(1);
  hostId = `c${cluster.coordinators.find((each) => each.status().role === 'leader')?.status().nodeId}`;
  for (const other of ['b2', 'b3', 'c1', 'c2', 'c3']) if (other !== hostId) cluster.sim.network.cut('b1', other);
  cluster.node('b1').setWallOffset(-eightDaysMs);
  cluster.restartLater(1);
  return operator;
}

test('a broker that reaches no other host gives no timestamps, and starts as soon as it reaches one', async () => {
  const operator = await withoutWitness();
  const { cluster, client } = operator;
  const sent = client.producer().send({ topic: 't', value: 'a' });
  await cluster.sim.runFor(40_000);
  cluster.sim.network.healAll();
  await cluster.sim.complete(sent, 10_000);
  await cluster.sim.runFor(5_000);
  expect([cluster.logOf(1, 't')?.logStartOffset, cluster.logOf(1, 't')?.logEndOffset]).toEqual([0, 1]);
  expect(cluster.notices.join()).toMatch('confirm the time');
});

/** The only record has a timestamp in the future, so only the age of its file shows when it expires. */
async function withoutAge(brokerConfig = {}): Promise<SimulatedCluster> {
  const operator = await Operator.start(1, { ...settings, ...brokerConfig });
  const { cluster, client } = operator;
  const limit = 'message.timestamp.after.max.ms';
  await operator.create('t', [[1, 2]], { 'retention.ms': '10000', [limit]: `${2 * eightDaysMs}` });
  const timestamp = cluster.client.runtime.clock.wallMs() + eightDaysMs;
  await cluster.sim.complete(client.producer().send({ topic: 't', value: 'future', timestamp }));
  await operator.admin((admin) =>
    admin.incrementalAlterConfigs([{ resource: { type: 'topic', name: 't' }, set: { [limit]: 1_000 } }]).orThrow(),
  );
  return cluster;
}

test('a replica on the same host confirms the age of a file if no other host has one', async () => {
  const cluster = await withoutAge({ 'host.id': 'c1' });
  await cluster.sim.runFor(14_000);
  expect(cluster.logOf(1, 't')?.logStartOffset).toBe(1);
});

test('a replica that cannot be reached confirms no age of a file', async () => {
  const cluster = await withoutAge();
  await cluster.sim.runFor(9_000);
  for (const other of ['b1', 'b3']) cluster.sim.network.cut(other, 'b2');
  await cluster.sim.runFor(9_000);
  expect([1, 2].map((id) => cluster.logOf(id, 't')?.logStartOffset)).toEqual([0, 0]);
});

test('without a second replica, records whose timestamps show no age stay for twice their retention', async () => {
  const cluster = await withoutAge();
  cluster.crashBroker(2);
  await cluster.sim.runFor(19_000);
  expect(cluster.logOf(1, 't')?.logStartOffset).toBe(0);
  await cluster.sim.runFor(5_000);
  expect(cluster.logOf(1, 't')?.logStartOffset).toBe(1);
});

test.each([
  ['one broker and its coordinator', { brokers: 1, coordinators: 1 }],
  ['three brokers and their coordinator', { brokers: 3, coordinators: 1 }],
  ['three brokers and one of three coordinators', { brokers: 3, coordinators: 3 }],
])('records expire by the default retention with %s on one host', async (_, nodes) => {
  const cluster = await SimulatedCluster.start({ seed: 1, ...nodes, brokerConfig: { ...settings, 'host.id': 'c1' } });
  await cluster.createTopic('t', 1, nodes.brokers);
  const client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime, logger: false });
  await cluster.sim.complete(client.producer().send({ topic: 't', value: 'old' }));
  for (const node of cluster.sim.nodes) node.setWallOffset(eightDaysMs);
  await cluster.sim.runFor(4_000);
  expect([cluster.logOf(1, 't')?.logStartOffset, cluster.broker(1).conditions]).toEqual([1, []]);
});

import { brokerMethods, unary } from '@naru/rpc';
import { expect, test } from 'vitest';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';

test('a call to a frozen controller is repeated at its successor, with the same content', async () => {
  const asked: { brokerId: number; topicId: string | undefined }[] = [];
  const cluster = await ScriptedCluster.start(2, 1, (brokerId) => [
    unary(brokerMethods.createTopics, ({ topics: [topic] }) => {
      asked.push({ brokerId, topicId: topic?.topicId });
      if (brokerId === 1) return new Promise<never>(() => {});
      const result = {
        name: 't',
        topicId: 'id',
        errorCode: 0,
        errorMessage: '',
        numPartitions: 1,
        replicationFactor: 1,
      };
      return { topics: [result] };
    }),
  ]);
  cluster.simulation.at(8_000, () => {
    cluster.controllerId = 2;
  });
  const [outcome] = await cluster.run(
    cluster
      .client()
      .admin()
      .createTopics([{ name: 't' }])
      .settled(),
    10_000,
  );
  expect(outcome?.error).toBeUndefined();
  expect(asked.map(({ brokerId }) => brokerId)).toEqual([1, 2]);
  expect(asked[1]?.topicId).toBe(asked[0]?.topicId);
});

test('a slow controller that stays the controller gets the call only once', async () => {
  let asked = 0;
  const cluster = await ScriptedCluster.start(2, 1, () => [
    unary(brokerMethods.deleteTopics, async () => {
      asked += 1;
      await new Promise<void>((resolve) => cluster.simulation.at(cluster.simulation.nowMs + 20_000, resolve));
      return { topics: [] };
    }),
  ]);
  expect(await cluster.run(cluster.client().admin().deleteTopics(['t']).settled(), 25_000)).toEqual([]);
  expect(asked).toBe(1);
});

test('a leader that is always slow gets each batch once, and causes no further metadata requests', async () => {
  const cluster = await ScriptedCluster.start(3);
  cluster.addTopic('t', 1);
  cluster.onProduce = () => ({ kind: 'append', delayMs: 900 });
  const producer = cluster.client().producer();
  const send = (): Promise<unknown> => cluster.run(producer.send({ topic: 't', value: 'v' }));
  // The first slow response is followed by three seconds of refreshes.
  for (let i = 0; i < 2; i++) await send();
  const early = cluster.metadataRequests;
  for (let i = 0; i < 2; i++) await send();
  const before = cluster.metadataRequests;
  expect(before).toBeGreaterThan(early);
  for (let i = 0; i < 16; i++) await send();
  expect([cluster.produced.length, cluster.metadataRequests]).toEqual([20, before]);
});

test('an old producer leaves a frozen leader, which keeps another partition of the request', async () => {
  const cluster = await ScriptedCluster.start(2);
  cluster.addTopic('t', 3);
  const producer = cluster.client({ logger: false, metadataMaxAgeMs: 5_000 }).producer();
  const send = (partition: number): Promise<unknown> => producer.send({ topic: 't', partition, value: 'v' });
  await cluster.run(send(0));
  // Many refreshes find no change.
  await cluster.simulation.runFor(250_000);
  cluster.node(1).pause();
  const [moved] = [send(0), send(2)];
  await cluster.simulation.runFor(1_500);
  Object.assign(cluster.log('t', 0), { leaderId: 2, leaderEpoch: 9 });
  await expect(cluster.run(moved, 400)).resolves.toMatchObject({ offset: 1n });
});

test('a single bootstrap address that has led to a frozen broker is tried again', async () => {
  const cluster = await ScriptedCluster.start(2);
  cluster.addTopic('t', 1);
  const { aliases } = cluster.simulation.network.dns;
  aliases.set('service', 'b1');
  cluster.node(1).pause();
  cluster.simulation.at(100, () => aliases.set('service', 'b2'));
  const admin = cluster.client({ bootstrapServers: 'service:9092' }).admin();
  expect(await cluster.run(admin.listTopics(), 1_000)).toHaveLength(1);
});

test('a frozen broker delays only the first request for any broker', async () => {
  const cluster = await ScriptedCluster.start(3);
  cluster.node(1).pause();
  const admin = cluster.client().admin();
  await cluster.run(admin.listTopics(), 300);
  for (let i = 0; i < 10; i++) {
    await cluster.simulation.runFor(2_000);
    expect(await cluster.run(admin.listTopics(), 20)).toEqual([]);
  }
});

test.each([{ retries: 1 }, { enableIdempotence: false }])(
  'with %o, a slow former leader may respond',
  async (options) => {
    const cluster = await ScriptedCluster.start(2);
    cluster.addTopic('t', 1);
    cluster.onProduce = () => ({ kind: 'append', delayMs: 1_500 });
    cluster.simulation.at(200, () => Object.assign(cluster.log('t', 0), { leaderId: 2, leaderEpoch: 9 }));
    await cluster.run(cluster.client().producer(options).send({ topic: 't', value: 'v' }));
    expect(cluster.produced).toHaveLength(1);
  },
);

// What scripts rely on when they clean up or inspect a cluster, in both protocols.
import { describe, expect, test } from 'vitest';
import { clientOf, first, scenes, startScene, topic } from './admin-calls/scenes.ts';

describe.each(['naru', 'kafka'] as const)('over %s', (protocol) => {
  async function start(scene: keyof typeof scenes) {
    const { cluster } = await startScene(scenes[scene]);
    const done = <Result>(work: Promise<Result>): Promise<Result> => cluster.sim.complete(work);
    return { admin: clientOf(cluster, protocol).admin(), done };
  }

  test('a topic that is named twice is deleted', async () => {
    const { admin, done } = await start('topics');
    await done(admin.deleteTopics([topic, topic]).orThrow());
    expect(await done(admin.listTopics())).toEqual([]);
  });

  test('a stopped broker is described only with includeFencedBrokers', async () => {
    const { admin, done } = await start('stoppedBroker');
    expect((await done(admin.describeCluster())).brokers).toMatchObject([{ id: 1 }]);
    const { brokers } = await done(admin.describeCluster({ includeFencedBrokers: true }));
    expect(brokers).toMatchObject([{ id: 1 }, { id: 2, isFenced: true }]);
  });
});

test("over Kafka's protocol, a producer is described with the timestamp of its last batch", async () => {
  const { cluster } = await startScene(scenes.topics);
  const admin = clientOf(cluster, 'kafka').admin();
  const [described] = await cluster.sim.complete(admin.describeProducers([first]).orThrow());
  expect(described?.producers).toMatchObject([{ lastActiveAt: new Date(3) }]);
});

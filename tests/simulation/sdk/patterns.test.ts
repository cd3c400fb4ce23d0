// Generated lives of a group whose members subscribe to patterns, while slow handlers prolong its rebalances.
import assert from 'node:assert/strict';
import type { ConsumerOptions } from '@naru/client';
import { describe, test } from 'vitest';
import { createTopic, eventually, type Stage } from '../../conformance/on-kafka/stage.ts';
import { testSeeds } from '../../harness/test-seeds.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { stageOf } from './sdk-stage.ts';

type Options = ConsumerOptions<Buffer, Buffer>;

const groups: Record<string, Options> = {
  eager: { groupProtocol: 'classic', partitionAssignmentStrategy: ['range'] },
  cooperative: { groupProtocol: 'classic', partitionAssignmentStrategy: ['cooperative-sticky'] },
  'server-assigned': { groupProtocol: 'consumer' },
};
const brokerConfig = { 'offsets.topic.num.partitions': 1, 'group.initial.rebalance.delay.ms': 0 };
const seeds = testSeeds([1, 2]);

/** Each topic has one record, whose value is the time that its handler takes. */
function lifeOf(stage: Stage, options: Options) {
  const unread = new Set<string>();
  const producer = stage.client.producer();
  let count = 0;
  return {
    async addTopic(handlerMs = 0): Promise<void> {
      const topic = `t${count++}`;
      await createTopic(stage, topic, 1);
      unread.add(topic);
      await producer.send({ topic, value: `${handlerMs}` });
    },
    join(groupInstanceId = '') {
      const common = { groupId: 'g', autoOffsetReset: 'earliest', metadataMaxAgeMs: 2_000 } as const;
      const consumer = stage.client.consumer({ ...common, groupInstanceId, ...options });
      consumer.subscribe(/^t/);
      void consumer.run({}, ({ topic, value }) => unread.delete(topic) && stage.pause(Number(value)));
      return consumer;
    },
    allRead: () => eventually(stage, () => assert.deepEqual([...unread], [])),
    pause: stage.pause,
  };
}

describe.each(Object.entries(groups))('%s group', (_, options) => {
  type Work = (life: ReturnType<typeof lifeOf>, below: (limit: number) => number) => Promise<void>;
  async function live(seed: number, work: Work): Promise<void> {
    const cluster = await SimulatedCluster.start({ seed, brokers: 1, coordinators: 1, brokerConfig });
    const life = lifeOf(stageOf(seed % 2 === 1 ? 'naru' : 'kafka', cluster), options);
    await cluster.sim.complete(
      work(life, (limit) => cluster.client.runtime.random.nextInt(limit)),
      300_000,
    );
  }

  test('topics that appear during and after a long revocation are read', () =>
    live(1, async ({ addTopic, join, allRead, pause }) => {
      await addTopic(15_000);
      join();
      await allRead();
      for (const ms of [0, 5_000, 15_000]) await pause(ms).then(() => addTopic());
      await allRead();
    }));

  test('a topic that appears while a static member restarts is read', () =>
    live(1, async ({ addTopic, join, allRead }) => {
      for (let restarts = 0; restarts < 2; restarts++) {
        await addTopic();
        await using _ = join('static');
        await allRead();
      }
    }));

  test('the lookup of a pattern does not overwrite a later subscription', () =>
    live(1, async ({ addTopic, join, allRead, pause }) => {
      await addTopic();
      const consumer = join();
      await allRead();
      consumer.subscribe(/^t0/);
      await pause(0);
      consumer.subscribe(['t1']);
      await addTopic();
      await allRead();
    }));

  test.each(seeds)('every matching topic is read, seed %i', (seed) =>
    live(seed, async ({ addTopic, join, allRead, pause }, below) => {
      const members = [join()];
      const anyMember = () => members[below(members.length)];
      const steps = [
        () => addTopic(),
        () => addTopic(below(10_000)),
        () => addTopic(below(10_000)),
        () => anyMember()?.subscribe(/^t\d/),
        () => anyMember()?.enforceRebalance(),
        () => (members.length > 1 ? void members.splice(below(2), 1)[0]?.close() : members.push(join())),
      ];
      for (let step = 0; step < 14; step++) {
        await steps[below(steps.length)]?.();
        await pause(below(3) === 0 ? below(5) : below(4_000));
      }
      await allRead();
      await addTopic();
      await allRead();
    }),
  );
});

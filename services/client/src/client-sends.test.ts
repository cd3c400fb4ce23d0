// Row 117: an automatic commit passes no record whose result is still being sent.
import { expect, test } from 'vitest';
import type { Consumer } from './consumer/consumer.ts';
import { ScriptedReading } from './testing/scripted-reading.ts';

const { play } = ScriptedReading;
const tooLarge = Buffer.alloc(1_100_000);

async function relay(scene: ScriptedReading, consumer: Consumer, topic: string, onError?: () => unknown) {
  const producer = scene.client.producer({ maxBlockMs: 20_000 });
  for await (const { value } of consumer)
    producer.send({ topic, value: topic === 'out' ? tooLarge : value }, (error) => void (error && onError?.()));
}

test('commits wait for a topic that is created late', () =>
  play(async (scene) => {
    const consumer = scene.consumer();
    void relay(scene, consumer, 'late');
    await scene.sleep(15_000);
    expect(scene.committed).toBeUndefined();
    scene.cluster.addTopic('late', 1);
    await scene.sleep(3_000);
    expect([scene.cluster.log('late', 0).records.length, scene.committed]).toEqual([20, 20]);
  }));

test.each(['missing', 'out'])('a program that closes after a failed send to "%s" commits nothing', (topic) =>
  play(async (scene) => {
    await relay(scene, scene.consumer(), topic, () => scene.sleep(1_000).then(() => scene.client.close()));
    await scene.client.close();
    expect(scene.committed ?? 0).toBe(0);
  }),
);

test.each([undefined, 0, 1_000])('close with the limit %s does not pass a stuck send', (timeoutMs) =>
  play(async (scene) => {
    void relay(scene, scene.consumer(), 'missing');
    await scene.sleep(4_500);
    await scene.client.close({ timeoutMs });
    expect(scene.committed).toBeUndefined();
  }),
);

test('a stuck send delays neither a commit of the application nor, for long, a rebalance', () =>
  play(async (scene) => {
    const consumer = scene.consumer({ heartbeatIntervalMs: 100 });
    void relay(scene, consumer, 'missing');
    await scene.sleep(6_000);
    const { generation } = consumer.health();
    await consumer.commitSync([{ topic: 't', partition: 0, offset: 4 }], { timeoutMs: 500 });
    scene.groups.rebalance();
    await scene.sleep(7_000);
    expect([consumer.health().generation > generation, scene.committed]).toEqual([true, 4]);
    expect(scene.warnings.filter((text) => text.includes('commit'))).toHaveLength(1);
  }));

test('a program that continues despite constant failures still commits', () =>
  play(async (scene) => {
    const producer = scene.client.producer();
    void scene.consumer().run({}, async () => {
      producer.send({ topic: 'out', value: tooLarge }, () => {});
      await scene.sleep(1_000);
    });
    await scene.sleep(18_000);
    expect(scene.committed).toBeGreaterThan(5);
    await scene.sleep(20_000);
    expect(scene.committed).toBe(20);
  }));

test('an awaited send that fails leaves the earlier records committed', () =>
  play(async (scene) => {
    const producer = scene.client.producer();
    const run = scene
      .consumer()
      .run({}, ({ offset }) => producer.send({ topic: 'out', value: offset < 7n ? '' : tooLarge }));
    await expect(run).rejects.toThrow();
    expect(scene.committed).toBe(7);
  }));

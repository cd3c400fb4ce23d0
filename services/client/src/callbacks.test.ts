import assert from 'node:assert';
import { expect, test } from 'vitest';
import { ScriptedReading } from './testing/scripted-reading.ts';
import { onUncaught } from './testing/uncaught-errors.ts';

const callbacks: Record<string, (error: unknown) => unknown> = {
  'throws the error': (error) => {
    if (error) throw error;
  },
  'throws another error': (error) => assert.ifError(error),
  'throws undefined': (error) => {
    if (error) throw undefined;
  },
  rejects: async (error) => assert.ifError(error),
};

test.each(Object.entries(callbacks))('a send callback that %s ends a relay before its commit', (_, callback) =>
  ScriptedReading.play(async (scene) => {
    const events: string[] = [];
    using _listener = onUncaught(() => events.push('uncaught'));
    const producer = scene.client.producer({ maxRequestSize: 1_000, maxBlockMs: 500 });
    const records = [{ value: 'a' }, { value: 'x'.repeat(2_000) }, { topic: 'missing' }, { topic: 'missing' }, {}];
    let settled = 0;
    for (const record of records) {
      producer.send({ topic: 'out', value: 'b', ...record }, (error) => {
        settled++;
        return callback(error);
      });
    }
    await producer.flush();
    expect([events.length, settled, scene.cluster.log('out', 0).values]).toEqual([3, 5, ['a', 'b']]);
  }),
);

test.each(Object.entries(callbacks))('a commit callback that %s causes an uncaught exception', (_, callback) =>
  ScriptedReading.play(async (scene) => {
    const errors: unknown[] = [];
    using _listener = onUncaught((error) => errors.push(error));
    const consumer = scene.consumer({ enableAutoCommit: false, defaultApiTimeoutMs: 1_000 });
    await consumer.poll(5_000);
    consumer.commitAsync(callback);
    await scene.sleep(100);
    expect([errors, scene.committed]).toEqual([[], 20]);
    scene.cluster.simulation.network.cut(scene.cluster.clientNode.name, 'b1');
    consumer.commitAsync(callback);
    await scene.sleep(2_000);
    expect(errors).toHaveLength(1);
  }),
);

// Row 117: readers that request records before they have processed the previous ones.
import { describe, expect, test } from 'vitest';
import { plainLoops, readersAhead } from '../testing/read-ahead-cases.ts';
import { ScriptedReading } from '../testing/scripted-reading.ts';
import type { Consumer } from './consumer.ts';

const { play } = ScriptedReading;

describe.each<[string, (consumer: Consumer) => AsyncIterable<unknown>]>([
  ['the consumer', (consumer) => consumer],
  ['records', (consumer) => consumer.records()],
  ['batches', (consumer) => consumer.batches()],
])('%s', (_, sourceOf) => {
  test.each(Object.entries(readersAhead))('refuses %s, which then has taken no record', (_, read) =>
    play(async (scene) => {
      const consumer = scene.consumer();
      await expect(read(sourceOf(consumer))).rejects.toThrow("acknowledgementMode: 'explicit'");
      expect(await consumer.poll(5_000)).toHaveLength(20);
    }),
  );

  test.each(Object.entries(plainLoops))('serves %s', (_, read) =>
    play(async (scene) => {
      const consumer = scene.consumer();
      await read(sourceOf(consumer));
      expect(await consumer.position({ topic: 't', partition: 0 })).toBeGreaterThan(0n);
    }),
  );
});

test('sendMany may not read a consumer, whereas a loop may call it', () =>
  play(async (scene) => {
    const [consumer, producer] = [scene.consumer(), scene.client.producer()];
    async function* copies() {
      for await (const { value } of consumer) yield { topic: 'out', value };
    }
    await expect(producer.sendMany(copies())).rejects.toThrow('call send in a loop');
    for await (const { records } of consumer.batches()) {
      await producer.sendMany(records.map(({ value }) => ({ topic: 'out', value })));
      break;
    }
    expect(scene.cluster.log('out', 0).records).toHaveLength(20);
  }));

test("the application's settings for stack traces neither matter nor change", () =>
  play(async (scene) => {
    const { prepareStackTrace, stackTraceLimit } = Error;
    const own = { prepareStackTrace: () => 'own', stackTraceLimit: 0 };
    Object.assign(Error, own);
    const refused = await readersAhead.pipeline?.(scene.consumer()).catch(({ message }) => message);
    const after = { prepareStackTrace: Error.prepareStackTrace, stackTraceLimit: Error.stackTraceLimit };
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
    expect([refused, after]).toEqual([expect.stringContaining('reads ahead'), own]);
  }));

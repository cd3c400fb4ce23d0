// A program that ends on an error, or discards its writes, must do so as it did in the earlier releases.
import assert from 'node:assert';
import { pathToFileURL } from 'node:url';
import type { Client } from '@naru/client';
import { test } from 'vitest';
import { ScriptedReading } from '../../../../services/client/src/testing/scripted-reading.ts';
import { onUncaught } from '../../../../services/client/src/testing/uncaught-errors.ts';
import { isBefore, type Observations, type Pair } from '../compare.ts';
import { type Code, comparisonTimeoutMs, current, expectListed, hasOracles, releasedCode } from '../probe.ts';

type Callback = (error: unknown) => unknown;
type Case = readonly [key: string, play: (Sdk: typeof Client) => Promise<string>];

const callbacks: Record<string, Callback> = {
  returns: () => {},
  'throws its error': (error) => {
    throw error;
  },
  'throws another error': (error) => assert.ifError(error),
  'rejects with its error': (error) => Promise.reject(error),
  'rejects with another error': async (error) => assert.ifError(error),
};

const failingCalls: Record<string, (scene: ScriptedReading, callback: Callback) => unknown> = {
  'an oversized send': ({ client }, callback) =>
    client.producer({ maxRequestSize: 500 }).send({ topic: 'out', value: Buffer.alloc(1_000) }, callback),
  'a send to a missing topic': ({ client }, callback) =>
    client.producer({ maxBlockMs: 500 }).send({ topic: 'missing', value: 'v' }, callback),
  'a commit in an outage': async (scene, callback) => {
    const consumer = scene.consumer({ enableAutoCommit: false, defaultApiTimeoutMs: 500 });
    await consumer.poll(5_000);
    scene.cluster.simulation.network.cut(scene.cluster.clientNode.name, 'b1');
    consumer.commitAsync(callback);
  },
};

const callbackCases = Object.entries(failingCalls).flatMap(([call, start]) =>
  Object.entries(callbacks).map(([habit, callback]): Case => {
    const play = async (Sdk: typeof Client): Promise<string> => {
      let [hasFailed, hasEnded] = [false, false];
      const end = (): boolean => (hasEnded = true);
      using _listener = onUncaught(end);
      const work = async (scene: ScriptedReading): Promise<void> => {
        await start(scene, (error) => {
          hasFailed = error instanceof Error;
          return callback(error);
        });
        await scene.sleep(2_000);
      };
      // The simulation itself ends with an exception of a timer.
      await ScriptedReading.play(work, 20, Sdk).catch(end);
      assert(hasFailed, `the callback has received no error after ${call}`);
      return hasEnded ? 'ends' : 'continues';
    };
    return [`callback: ${habit} after ${call}`, play];
  }),
);

/** Writes 20 records without waiting, and ends the stream before the write with the index `at`. */
async function writeAndEnd(scene: ScriptedReading, end: 'abort' | 'close', at: number, isStarted: boolean) {
  const producer = scene.client.producer();
  const writer = producer.stream().getWriter();
  if (isStarted) await producer.partitionsFor('out');
  const writes = Array.from({ length: 20 }, async (_, i) => {
    if (i === at) void writer[end]();
    await writer.write({ topic: 'out', value: `${i}` });
  });
  if (at === writes.length) void writer[end]();
  const resolved = (await Promise.allSettled(writes)).filter(({ status }) => status === 'fulfilled');
  await producer.close();
  return `${resolved.length} resolved, ${scene.cluster.log('out', 0).values.length} stored`;
}

const streamCases = (['abort', 'close'] as const).flatMap((end) =>
  [0, 1, 10, 20].flatMap((at) =>
    [false, true].map(
      (isStarted): Case => [
        `stream: ${end} after ${at} writes to a ${isStarted ? 'started' : 'new'} stream`,
        (Sdk) => ScriptedReading.play((scene) => writeAndEnd(scene, end, at, isStarted), 20, Sdk),
      ],
    ),
  ),
);

async function observe({ root }: Code): Promise<Observations> {
  const { Client: Sdk } = await import(pathToFileURL(`${root}/services/client/src/index.ts`).href);
  const observed: Record<string, string> = {};
  for (const [key, play] of [...callbackCases, ...streamCases]) observed[key] = await play(Sdk);
  return observed;
}

test.skipIf(!hasOracles)('callbacks that throw, and streams that end', { timeout: comparisonTimeoutMs }, async () => {
  const [after, pairs] = [await observe(current), [] as Pair[]];
  for (const code of releasedCode().filter(({ version }) => !isBefore(version, '0.7.0')))
    pairs.push({ version: code.version, before: await observe(code), after });
  expectListed('producers', pairs);
});

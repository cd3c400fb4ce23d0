// Generated sequences of a consumer's calls must deliver and commit what they did in the last release.
import { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { pathToFileURL } from 'node:url';
import type { Consumer } from '@naru/client';
import fc from 'fast-check';
import { test } from 'vitest';
import { ScriptedReading } from '../../../../services/client/src/testing/scripted-reading.ts';
import { isBefore, type Observations, type Pair } from '../compare.ts';
import {
  type Code,
  comparisonTimeoutMs,
  current,
  expectListed,
  hasOracles,
  releasedCode,
  seed,
  size,
} from '../probe.ts';

const place = { topic: 't', partition: 0 };
const fail = (): never => {
  throw new Error('failed');
};

/** Calls that an application can also make while it handles a record. */
const calls: Record<string, (consumer: Consumer, n: number, scene: ScriptedReading) => unknown> = {
  seek: (consumer, n) => consumer.seek(place, 3 * n),
  commit: (consumer) => consumer.commitSync(),
  position: (consumer) => consumer.position(place),
  wait: (_, __, scene) => scene.sleep(6_000),
  pause: (consumer, _, scene) => {
    consumer.pause();
    void scene
      .sleep(50)
      .then(() => consumer.resume())
      .catch(() => {});
  },
  fail,
};

/** Each reads until `handle` returns true. */
const reads: Record<string, (consumer: Consumer, handle: (offset?: bigint) => Promise<boolean>) => Promise<void>> = {
  poll: async (consumer, handle) => {
    while (!(await handle((await consumer.poll(5_000))[0]?.offset)));
  },
  records: async (consumer, handle) => {
    for await (const { offset } of consumer) if (await handle(offset)) break;
  },
  batches: async (consumer, handle) => {
    for await (const { records } of consumer.batches()) if (await handle(records[0]?.offset)) break;
  },
  run: (consumer, handle) => {
    const stop = new AbortController();
    return consumer.run({ signal: stop.signal }, async ({ offset }) => (await handle(offset)) && stop.abort());
  },
};

const call = fc.constantFrom(...Object.keys(calls));
const step = fc.tuple(fc.constantFrom(...Object.keys(reads)), fc.integer({ min: 1, max: 6 }), call, call);
const program = fc.tuple(fc.boolean(), fc.array(step, { minLength: 1, maxLength: 4 }));

const generated = fc.sample(program, { seed, numRuns: 300 * size }).map(([enableAutoCommit, steps]) => {
  const work = async (scene: ScriptedReading) => {
    const consumer = scene.consumer({ enableAutoCommit, maxPollRecords: 4 });
    const seen: unknown[] = [];
    for (const [read, n, during, after] of steps) {
      let count = 0;
      await reads[read]?.(consumer, async (offset) => {
        seen.push(offset, ++count === 2 ? await calls[during]?.(consumer, n, scene) : '');
        return count === n;
      }).catch((error) => seen.push(error));
      if (after !== 'fail') seen.push(await calls[after]?.(consumer, n, scene));
    }
    await consumer.close();
    return `${seen}; committed ${scene.committed}`;
  };
  return [JSON.stringify([enableAutoCommit, steps]), work] as const;
});

const committedBy = async (scene: ScriptedReading, run: Promise<void>) => {
  await Promise.race([run.catch(() => {}), scene.sleep(1_000)]);
  await scene.client.close();
  return `committed ${scene.committed ?? 0}`;
};

const idleStart = (scene: ScriptedReading, read: (consumer: Consumer) => Promise<unknown>) =>
  committedBy(scene, read(scene.consumer({ autoOffsetReset: 'latest' })).then(fail));

const corrected: Record<string, (scene: ScriptedReading) => Promise<string>> = {
  'failures: null': (scene) => committedBy(scene, scene.consumer().run({ deadLetter: null }, fail)),
  'failures: promise': (scene) => {
    const consumer = scene.consumer({
      value: { deserialize: fail },
      onDeserializationError: async () => 'fail' as const,
    });
    return committedBy(scene, consumer.run({}, fail));
  },
  shutdown: (scene) =>
    committedBy(
      scene,
      scene.consumer().run({ deadLetter: async () => {} }, () => scene.sleep(2_000).then(fail)),
    ),
  'start: batches': (scene) => idleStart(scene, (consumer) => consumer.batches().next()),
  'start: poll': (scene) => idleStart(scene, (consumer) => consumer.poll(60_000)),
  'failed stream': (scene) => {
    const write = (_: unknown, __: unknown, done: (error: Error) => void) =>
      void scene.sleep(100).then(() => done(new Error('failed')));
    return committedBy(scene, pipeline(Readable.from(scene.consumer()), new Writable({ objectMode: true, write })));
  },
  'shutdown with a worker': (scene) => {
    const run = scene.consumer().run({ deadLetter: async () => {} }, () => {
      scene.client.worker({ groupId: 'jobs', topics: ['out'] }, fail).done.catch(() => {});
      void scene.client.close();
      fail();
    });
    return committedBy(scene, run).then((text) => text.replace(/[1-9]\d*/, 'dead letters'));
  },
  'close after a seek': async (scene) => {
    const consumer = scene.consumer({ maxPollRecords: 4 });
    for (let polls = 0; polls < 2; polls++) await consumer.poll(5_000);
    await scene.sleep(6_000);
    for await (const { offset } of consumer) {
      if (offset === 9n) consumer.seek(place, 1);
      if (offset === 1n) break;
    }
    await consumer.poll(5_000);
    await consumer.commitSync();
    return committedBy(scene, consumer.close());
  },
  'options: NaN': (scene) =>
    Promise.race([scene.consumer().run({ concurrency: Number.NaN }, fail), scene.sleep(9_000)]).then(() => 'idle'),
  'options: throw': async (scene) => {
    const consumer = scene.consumer({ value: { deserialize: fail }, onDeserializationError: 'throw' as never });
    return committedBy(scene, consumer.run({}, fail));
  },
  retry: (scene) =>
    scene
      .consumer()
      .run({ retry: { attempts: 2 } }, (record, { attempt }) => {
        const name = String(record.value);
        if (attempt === 1) Object.assign(record, { value: 'changed' });
        throw Object.assign(new Error(), { name });
      })
      .then(String),
};

async function observe({ root }: Code): Promise<Observations> {
  const { Client } = await import(pathToFileURL(`${root}/services/client/src/index.ts`).href);
  const observed: Record<string, string> = {};
  for (const [key, work] of generated) observed[key] = await ScriptedReading.play(work, 200, Client);
  for (const [key, work] of Object.entries(corrected))
    observed[key] = await ScriptedReading.play(work, 20, Client).catch(({ name }) => name);
  return observed;
}

test.skipIf(!hasOracles)('deliveries and commits of consumers', { timeout: comparisonTimeoutMs }, async () => {
  const [after, pairs] = [await observe(current), [] as Pair[]];
  for (const code of releasedCode().filter(({ version }) => !isBefore(version, '0.7.0')))
    pairs.push({ version: code.version, before: await observe(code), after });
  expectListed('consumers', pairs);
});

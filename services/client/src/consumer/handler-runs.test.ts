// Row 117: `run` with unusual keys, wrong options and handlers that change their records.
import { expect, test } from 'vitest';
import { ConfigError } from '../errors.ts';
import { serdes } from '../index.ts';
import { ScriptedReading } from '../testing/scripted-reading.ts';

const { play } = ScriptedReading;

const keys: Record<string, (id: bigint) => unknown> = {
  bigint: (id) => id,
  'an object with a bigint': (id) => ({ id }),
  'a cycle': (id) => Object.assign([id], { toJSON: () => globalThis }),
  'a symbol': (id) => Symbol.for(String(id)),
  'a failing toJSON': () => ({ toJSON: () => expect.unreachable() }),
};

test.each(Object.entries(keys))('keys are ordered: %s', (_, keyOf) =>
  play(async (scene) => {
    const consumer = scene.consumer({ key: { deserialize: (bytes) => keyOf(bytes.readBigInt64BE()) } });
    const seen: number[] = [];
    await consumer.run({ concurrency: 8, orderBy: 'key' }, async ({ offset }) => {
      await scene.sleep(100 - 4 * Number(offset));
      if (seen.push(Number(offset)) === 20) void consumer.close();
    });
    await consumer.close();
    expect([seen.filter((offset) => offset % 5 === 1), scene.committed]).toEqual([[1, 6, 11, 16], 20]);
  }),
);

test.each([undefined, serdes.json(), serdes.bytes()])(
  'retries and dead letters get the original record (%#)',
  (value) =>
    play(async (scene) => {
      const consumer = scene.consumer<Buffer, unknown>({ value });
      const seen: string[] = [];
      // This loop leaves records in the buffer that were deserialized before the run.
      for await (const record of consumer) if (consumer.acknowledge(record)) break;
      await consumer.run({ retry: { attempts: 3 }, deadLetter: 'out' }, (record, { attempt }) => {
        if (record.offset > 1n) return void consumer.close();
        seen.push(JSON.stringify(record));
        Object.assign(record.value as object, { 0: 0, n: 9 });
        record.headers[0]?.[1]?.fill(0);
        Object.assign(record, { key: {}, offset: 50n, headers: null });
        if (attempt === 2) Object.freeze(record);
        throw new Error('failed');
      });
      expect(seen).toEqual(Array(3).fill(seen[0]));
      expect(scene.cluster.log('out', 0).records).toMatchObject([{ key: '\x01'.repeat(8), value: '{"n":1}' }]);
    }),
);

test('a retry keeps the fields that were added to the record, but not those of its value', () =>
  play(async (scene) => {
    const consumer = scene.consumer<Buffer, unknown>({ value: serdes.json() });
    const seen: boolean[] = [];
    const run = consumer.run({ retry: { attempts: 2 } }, (record) => {
      for (const target of [record, record.value as object]) {
        seen.push('charged' in target);
        Object.assign(target, { charged: true });
      }
      throw new Error('failed');
    });
    await expect(run).rejects.toThrow('failed');
    expect(seen).toEqual([false, false, true, false]);
  }));

test.each([{ deadLetter: null }, { concurrency: '4', retry: { attempts: '2' } }, { name: 'billing', topics: ['t'] }])(
  'with %o, run stops at the failed record',
  (options) =>
    play(async (scene) => {
      const run = scene.consumer().run(options as never, ({ offset }) => offset === 3n && expect.unreachable('failed'));
      await expect(run).rejects.toThrow('failed');
      expect(scene.committed).toBe(3);
    }),
);

test.each([
  { concurrency: Number.NaN },
  { concurrency: 0 },
  { concurency: 4 },
  { retry: { attempts: Number.NaN } },
  { retry: { retries: 3 } },
  { retry: 3 },
  { retries: 3 },
  { orderBy: 'keys' },
  { deadLetter: false },
  { deadletter: 'out' },
  { autoCommit: false },
  { pauseOnOutage: true },
  { signal: new AbortController() },
])('run refuses %o', (options) =>
  play(async (scene) => {
    const run = scene.consumer().run(options as never, () => expect.unreachable());
    await expect(run).rejects.toThrow(ConfigError);
    await expect(run).rejects.toThrow(`'${Object.keys(options)[0]}`);
  }),
);

test.each(['throw', 'ignore'])("the policy '%s' is refused", (policy) =>
  play(async (scene) => {
    expect(() => scene.consumer({ onDeserializationError: policy as never })).toThrow(ConfigError);
  }),
);

test.each([
  ["async 'fail'", async () => 'fail', 3, 0],
  ['a rejection', () => Promise.reject(new Error('failed')), 3, 0],
  ['null', null, 3, 0],
  ["async 'raw'", async () => 'raw', 20, 0],
  ["async 'skip'", async () => 'skip', 20, 1],
  ['no result', () => {}, 3, 0],
])('onDeserializationError: %s', (_, onError, committed, skipped) =>
  play(async (scene) => {
    const deserialize = (bytes: Buffer) => String(bytes) === '{"n":3}' && expect.unreachable();
    const consumer = scene.consumer({ value: { deserialize }, onDeserializationError: onError as never });
    const stop = new AbortController();
    const run = consumer.run({ signal: stop.signal }, ({ offset }) => offset === 19n && stop.abort());
    await (committed === 20 ? run : expect(run).rejects.toThrow('offset 3'));
    const logged = scene.warnings.filter((text) => text.startsWith('skipped')).length;
    expect([scene.committed, consumer.counters.skippedRecords, logged]).toEqual([committed, skipped, skipped]);
  }),
);

test.each([
  ['forwards', 6, [0, 1, 2, 6, 7]],
  ['later', 6, [0, 1, 2, 6, 7]],
  ['backwards', 0, [0, 1, 2, 3, 4]],
])('an error handler that seeks %s discards no earlier record', (how, target, first) =>
  play(async (scene) => {
    let failures = 0;
    const deserialize = (bytes: Buffer) => String(bytes) === '{"n":3}' && failures++ === 0 && expect.unreachable();
    const onDeserializationError = async (error: { topic: string; partition: number }) => {
      if (how === 'later') await null;
      consumer.seek(error, target);
      return 'skip' as const;
    };
    const consumer = scene.consumer({ value: { deserialize }, onDeserializationError });
    const seen: number[] = [];
    await consumer.run({}, ({ offset }) => seen.push(Number(offset)) === 5 && void consumer.close());
    expect(seen).toEqual(first);
  }),
);

test('a record that cannot be deserialized again uses up an attempt', () =>
  play(async (scene) => {
    let isDown = false;
    const deserialize = (bytes: Buffer) => (isDown ? expect.unreachable() : JSON.parse(String(bytes)));
    const consumer = scene.consumer({ value: { deserialize } });
    const seen: unknown[] = [];
    await consumer.run({ retry: { attempts: 3, backoffMs: 100 } }, ({ value }, { attempt }) => {
      if (seen.push([attempt, value.n++]) === 2) return void consumer.close();
      isDown = true;
      void scene.sleep(50).then(() => (isDown = false));
      throw new Error('failed');
    });
    expect(seen).toEqual([
      [1, 0],
      [3, 0],
    ]);
  }, 1));

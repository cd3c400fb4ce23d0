// Row 117: what a loop commits when it is left, restarted or given careless code.
import { errorCodes } from '@naru/kafka-protocol';
import { describe, expect, test } from 'vitest';
import type { ConsumerRecord } from '../consumer-record.ts';
import { ConfigError } from '../errors.ts';
import { ScriptedReading } from '../testing/scripted-reading.ts';
import type { Consumer } from './consumer.ts';
import type { LoopOptions } from './consumer-options.ts';

const { play } = ScriptedReading;
const place = { topic: 't', partition: 0 };
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);

const loops = {
  records: async (consumer: Consumer, options: LoopOptions, handle: (record: ConsumerRecord) => unknown) => {
    for await (const record of consumer.records(options)) await handle(record);
  },
  batches: async (consumer: Consumer, options: LoopOptions, handle: (record: ConsumerRecord) => unknown) => {
    for await (const { records } of consumer.batches({ ...options, maxRecords: 5 }))
      for (const record of records) await handle(record);
  },
};

describe.each([
  ['records', 7, 8],
  ['batches', 5, 10],
] as const)('a loop over %s that changes a record and fails', (kind, first, next) => {
  const fail = (consumer: Consumer, options: LoopOptions) =>
    expect(
      loops[kind](consumer, options, (record) => {
        if (record.offset !== 7n) return;
        record.value?.fill(0);
        throw Object.assign(record, { topic: 'out', offset: 99n }) && new Error('failed');
      }),
    ).rejects.toThrow('failed');
  const rest = async (scene: ScriptedReading, consumer: Consumer, options: LoopOptions) => {
    const seen: number[] = [];
    void scene.sleep(11_000).then(() => consumer.close());
    await loops[kind](consumer, options, ({ value }) => seen.push(JSON.parse(String(value)).n));
    return seen;
  };
  const repeat = { repeatUnfinished: true };

  test('does not commit it at close', () =>
    play(async (scene) => {
      await fail(scene.consumer(), {});
      await scene.client.close();
      expect(scene.committed).toBe(first);
    }));

  test.each([
    [{}, { repeatUnfinished: false }],
    [{ repeatUnfinished: false }, {}],
    [repeat, { repeatUnfinished: false }],
  ])('continues behind it silently: %o, %o', (settings, options) =>
    play(async (scene) => {
      const consumer = scene.consumer(settings);
      await fail(consumer, options);
      expect([await rest(scene, consumer, options), scene.warnings]).toEqual([range(next, 20), []]);
    }),
  );

  test.each([
    [{}, {}, {}],
    [{ enableAutoCommit: false }, {}, {}],
    [{ groupId: '' }, {}, {}],
    [repeat, {}, {}],
    [{}, repeat, {}],
    [{}, {}, repeat],
    [{ enableAutoCommit: false }, repeat, repeat],
    [{ groupId: '' }, repeat, repeat],
  ])('repeats it unchanged: %o, %o, then %o', (settings, left, restarted) =>
    play(async (scene) => {
      const consumer = scene.consumer(settings);
      await fail(consumer, left);
      expect([await rest(scene, consumer, restarted), scene.warnings]).toEqual([range(first, 20), []]);
    }),
  );

  test.each(['the consumer', 'a transaction'])('does not repeat what %s has committed', (by) =>
    play(async (scene) => {
      const consumer = scene.consumer({ enableAutoCommit: false });
      await fail(consumer, repeat);
      if (by === 'the consumer') await consumer.commitSync([{ ...place, offset: 8 }]);
      else scene.groups.offsets.set('t/0', { ...place, offset: 8, leaderEpoch: -1, metadata: '' });
      expect(await rest(scene, consumer, repeat)).toEqual(range(8, 20));
    }),
  );

  test('repeats it in a replay of committed records', () =>
    play(async (scene) => {
      const consumer = scene.consumer({ enableAutoCommit: false });
      await consumer.poll(5_000);
      await consumer.commitSync([{ ...place, offset: 8 }]);
      consumer.seek(place, 0);
      await fail(consumer, repeat);
      expect(await rest(scene, consumer, repeat)).toEqual(range(first, 20));
    }));
});

test('a request for the next record that outlives its loop takes no record', () =>
  play(async (scene) => {
    const consumer = scene.consumer();
    const records = consumer.records();
    const pending = records.next();
    await records.return?.();
    expect((await consumer.poll(5_000)).length).toBe(20);
    expect((await pending).done).toBe(true);
  }));

test('the records of a poll that has failed at its end are returned by the next poll', () =>
  play(async (scene) => {
    const consumer = scene.consumer();
    const decodeLimits = { batchBytes: 1e6, pollBytes: 1e6, onDecompressed: () => expect.unreachable('failed') };
    await expect(consumer.poll(5_000, { decodeLimits })).rejects.toThrow('failed');
    expect((await consumer.poll(5_000)).length).toBe(20);
  }));

test('a commit takes its offsets at the call, and an error of its callback after a success is logged', () =>
  play(async (scene) => {
    const consumer = scene.consumer();
    await consumer.poll(5_000);
    const offset = { ...place, offset: 3 };
    consumer.commitAsync([offset], () => expect.unreachable());
    offset.offset = 15;
    await scene.sleep(100);
    await consumer.close();
    expect([scene.committed, scene.warnings]).toEqual([3, ['the callback of commitAsync failed']]);
  }));

describe.each<[string, (consumer: Consumer) => Promise<unknown>]>([
  ['records', (consumer) => consumer.records().next()],
  ['batches', (consumer) => consumer.batches().next()],
  ['poll', (consumer) => consumer.poll(60_000)],
  ['run', (consumer) => consumer.run({}, () => expect.unreachable())],
])('the start position of %s is committed', (_, read) => {
  test.each(['at the interval', 'in close'])('%s without traffic', (when) =>
    play(async (scene) => {
      const consumer = scene.consumer({ autoOffsetReset: 'latest' });
      read(consumer).catch(() => {});
      await scene.sleep(when === 'in close' ? 2_000 : 7_000);
      if (when === 'in close') await consumer.close();
      expect(scene.committed).toBe(20);
    }),
  );

  test('if the first record fails', () =>
    play(async (scene) => {
      const consumer = scene.consumer({ autoOffsetReset: 'latest' });
      void scene.sleep(2_000).then(() => scene.client.producer().send({ topic: 't', value: 'first' }));
      await read(consumer).catch(() => {});
      await consumer.close();
      expect(scene.committed).toBe(20);
    }));
});

test.each(Object.entries(loops))('a loop over %s in a retrying try handles every record', (_, loop) =>
  play(async (scene) => {
    const [consumer, handled, errors] = [scene.consumer(), new Set<number>(), [] as string[]];
    let failures = 0;
    void scene.sleep(11_000).then(() => consumer.close());
    const handle = ({ offset }: ConsumerRecord) => {
      if (offset === 10n && failures++ < 7) throw new Error('failed');
      handled.add(Number(offset));
    };
    while (!consumer.isClosing) await loop(consumer, {}, handle).catch(({ message }) => errors.push(message));
    expect([handled, scene.committed]).toEqual([new Set(range(0, 20)), 20]);
    const named = expect.stringMatching(/3 times at the record at offset 10 of t-0.*acknowledge\(record\)/);
    expect(errors).toEqual([...Array(3).fill('failed'), named, ...Array(4).fill('failed')]);
  }),
);

test('a function that returns one record from its loop fails, unless it acknowledges it or asks for repetitions', () =>
  play(async (scene) => {
    const consumer = scene.consumer();
    const next = async (acknowledges: boolean, options = {}) => {
      for await (const record of consumer.records(options)) {
        if (acknowledges) expect([consumer.acknowledge(record), consumer.acknowledge(record)]).toEqual([true, false]);
        return Number(record.offset);
      }
    };
    for (const _ of range(0, 3)) expect(await next(false)).toBe(0);
    await expect(next(false)).rejects.toThrow('acknowledge(record)');
    for (const offset of range(0, 5)) expect(await next(true)).toBe(offset);
    for (const _ of range(0, 5)) expect(await next(false, { repeatUnfinished: true })).toBe(5);
    await consumer.close();
    expect(scene.committed).toBe(5);
  }));

test('a batch is repeated from its first record that is not acknowledged', () =>
  play(async (scene) => {
    const consumer = scene.consumer();
    for await (const { records } of consumer.batches()) {
      const acknowledged = [5, 1, 0, 2].map((index) =>
        Object.assign(records[index] as ConsumerRecord, { offset: 99n }),
      );
      expect(consumer.acknowledge(acknowledged)).toBe(true);
      expect(records.slice(2, 6).map((record) => consumer.awaitsAcknowledgement(record))).toEqual([
        false,
        true,
        true,
        false,
      ]);
      break;
    }
    await scene.sleep(6_000);
    expect([scene.committed, (await consumer.poll(5_000))[0]?.offset]).toEqual([3, 3n]);
  }));

test('a seek of the listener is committed without a further poll', () =>
  play(async (scene) => {
    const consumer = scene.consumer();
    consumer.subscribe(['t'], { onPartitionsAssigned: (partitions) => consumer.seekToEnd(partitions) });
    expect(await consumer.poll(4_000)).toEqual([]);
    await consumer.close();
    expect(scene.committed).toBe(20);
  }));

test('after a poll, a seek or a commit beyond the position holds until the next read', () =>
  play(async (scene) => {
    const consumer = scene.consumer({ maxPollRecords: 5 });
    for (const _ of range(0, 2)) await consumer.poll(5_000);
    consumer.seekToEnd();
    expect(await consumer.position(place)).toBe(20n);
    await scene.sleep(6_000);
    expect(scene.committed).toBe(5);
    consumer.seek(place, 10);
    await consumer.poll(5_000);
    await consumer.commitSync([{ ...place, offset: 18 }]);
    await consumer.close();
    expect(scene.committed).toBe(18);
  }));

test('dead letters go to the brokers of the consumer if the client has none', () =>
  play(async ({ cluster }) => {
    const client = cluster.client({ bootstrapServers: undefined });
    const consumer = client.consumer({ bootstrapServers: 'b1:9092', autoOffsetReset: 'earliest' });
    consumer.assign([place]);
    await consumer.run({ deadLetter: 'out' }, ({ offset }) =>
      offset === 0n ? expect.unreachable() : void client.close(),
    );
    expect(cluster.log('out', 0).records).toMatchObject([{ value: '{"n":0}' }]);
  }));

test('a position that was only looked up is not committed', () =>
  play(async (scene) => {
    const consumer = scene.client.consumer({ groupId: 'g', autoOffsetReset: 'latest' });
    consumer.assign([place]);
    expect(await consumer.position(place)).toBe(20n);
    consumer.seekToEnd();
    expect(await consumer.position(place)).toBe(20n);
    expect(() => consumer.batches({ maxRecords: 0 })).toThrow(ConfigError);
    await consumer.close();
    expect(scene.committed).toBeUndefined();
  }));

test('the committed offsets are requested again after an error of a former membership', () =>
  play(async (scene) => {
    let fetches = 0;
    const { groups } = scene;
    groups.onCall = (api) => {
      if (api !== 'offsetFetch' || fetches++ > 0) return { kind: 'serve' };
      groups.expel([...groups.members.keys()][0] as string);
      return { kind: 'refuse', code: errorCodes.UNKNOWN_MEMBER_ID, delayMs: 5_000 };
    };
    expect(await scene.consumer({ heartbeatIntervalMs: 100 }).poll(20_000)).toHaveLength(20);
  }));

test('a loop continues when a commit has become due during a slow listener', () =>
  play(async (scene) => {
    const consumer = scene.consumer({ partitionAssignmentStrategy: 'cooperative-sticky', heartbeatIntervalMs: 100 });
    consumer.subscribe(['t'], { onPartitionsAssigned: () => scene.sleep(6_000) });
    for await (const { offset } of consumer) {
      if (offset === 19n) break;
      if (offset === 0n) scene.groups.rebalance();
      await scene.sleep(500);
    }
    expect(scene.cluster.simulation.nowMs).toBeLessThan(25_000);
  }));

test('a deserializer that closes its consumer ends the loop', () =>
  play(async (scene) => {
    const deserialize = (): Promise<void> => consumer.close().then(() => scene.sleep(100_000));
    const consumer = scene.consumer({ value: { deserialize } });
    for await (const _ of consumer) expect.unreachable();
    expect(scene.cluster.simulation.nowMs).toBeLessThan(5_000);
  }));

test('a listener that awaits a second unsubscribe does not block the first', () =>
  play(async (scene) => {
    const consumer = scene.consumer();
    consumer.subscribe(['t'], { onPartitionsRevoked: () => consumer.unsubscribe() });
    await consumer.poll(5_000);
    await consumer.unsubscribe();
    expect(scene.groups.members.size).toBe(0);
  }));

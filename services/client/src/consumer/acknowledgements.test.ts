// Row 117: with explicit acknowledgements, no commit passes a record that the application has not acknowledged.
import { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { concatMap, from, lastValueFrom, mergeMap, retry } from 'rxjs';
import { describe, expect, test } from 'vitest';
import type { ConsumerOptions } from '../client.ts';
import type { ConsumerRecord } from '../consumer-record.ts';
import { CommitFailedError, ConfigError } from '../errors.ts';
import { fill } from '../testing/scripted-members.ts';
import { ScriptedReading } from '../testing/scripted-reading.ts';
import type { Consumer } from './consumer.ts';

const { play } = ScriptedReading;
const place = { topic: 't', partition: 0 };
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);
const explicit = (scene: ScriptedReading, options: ConsumerOptions<Buffer, Buffer> = {}) =>
  scene.consumer({ acknowledgementMode: 'explicit', ...options });

type Handle = (record: ConsumerRecord) => unknown;
const each = async (records: readonly ConsumerRecord[], handle: Handle) => {
  for (const record of records) await handle(record);
};
const writable = <T>(handle: (item: T) => unknown) =>
  new Writable({
    objectMode: true,
    write: (item: T, _, done) => void (async () => handle(item))().then(() => done(), done),
  });

const loops: Record<string, (consumer: Consumer, handle: Handle) => Promise<unknown>> = {
  records: async (consumer, handle) => {
    for await (const record of consumer) await handle(record);
  },
  batches: async (consumer, handle) => {
    for await (const { records } of consumer.batches({ maxRecords: 5 })) await each(records, handle);
  },
  run: (consumer, handle) => consumer.run({ concurrency: 4, orderBy: 'key' }, handle),
  'a stream of records': (consumer, handle) => pipeline(Readable.from(consumer), writable(handle)),
  'a stream of batches': (consumer, handle) =>
    pipeline(
      Readable.from(consumer.batches({ maxRecords: 2 })),
      writable(({ records }: { records: ConsumerRecord[] }) => each(records, handle)),
    ),
  concatMap: (consumer, handle) => lastValueFrom(from(consumer).pipe(concatMap(async (record) => handle(record)))),
  mergeMap: (consumer, handle) => lastValueFrom(from(consumer).pipe(mergeMap(async (record) => handle(record), 4))),
  'concatMap over batches': (consumer, handle) =>
    lastValueFrom(from(consumer.batches({ maxRecords: 5 })).pipe(concatMap(({ records }) => each(records, handle)))),
};
const ways: typeof loops = {
  ...loops,
  poll: async (consumer, handle) => {
    while (!consumer.isClosing) await each(await consumer.poll(1_000).catch(() => []), handle);
  },
};

describe.each(Object.entries(ways))('%s', (_, read) => {
  test('commits up to a forgotten record, reports it, and continues after its acknowledgement', () =>
    play(async (scene) => {
      const consumer = explicit(scene, { maxUnacknowledgedRecords: 6 });
      const forgotten: ConsumerRecord[] = [];
      const reading = read(consumer, (record) => {
        if (record.offset === 7n) forgotten.push(Object.freeze(Object.assign(record, { offset: 99n, topic: 'out' })));
        else consumer.acknowledge(record);
      });
      await scene.sleep(40_000);
      expect([scene.committed, scene.warnings]).toEqual([7, [expect.stringContaining('offset 7 of t-0')]]);
      expect(consumer.health()).toMatchObject({
        reason: expect.stringContaining('offset 7'),
        unacknowledgedRecords: 1,
      });
      await consumer.commitSync();
      expect(scene.committed).toBe(7);
      expect([consumer.acknowledge(forgotten), consumer.acknowledge(forgotten)]).toEqual([true, false]);
      expect(consumer.health().reason).toBeUndefined();
      await Promise.all([consumer.close(), reading]);
      expect(scene.committed).toBe(20);
    }));
});

describe.each(Object.entries(loops))('%s with a slow handler', (_, read) => {
  const failingOnce = (scene: ScriptedReading, consumer: Consumer, handled: Set<number>): Handle => {
    let hasFailed = false;
    return async (record) => {
      await scene.sleep(1_000);
      if (record.offset === 7n && !hasFailed) {
        hasFailed = true;
        throw new Error('failed');
      }
      handled.add(Number(record.offset));
      consumer.acknowledge(record);
    };
  };

  test('does not commit a failed record', () =>
    play(async (scene) => {
      const consumer = explicit(scene);
      await expect(read(consumer, failingOnce(scene, consumer, new Set()))).rejects.toThrow('failed');
      await consumer.close();
      expect(scene.committed).toBe(7);
    }));

  test('handles every record after a restart', () =>
    play(async (scene) => {
      const [consumer, handled] = [explicit(scene), new Set<number>()];
      const handle = failingOnce(scene, consumer, handled);
      const reading = read(consumer, handle).catch(() => read(consumer, handle));
      await scene.sleep(40_000);
      await Promise.all([consumer.close(), reading]);
      expect([handled, scene.committed, scene.warnings]).toEqual([new Set(range(0, 20)), 20, []]);
    }));
});

test('the retry of RxJS replaces a loop that is still waiting', () =>
  play(async (scene) => {
    const [consumer, seen] = [explicit(scene), [] as number[]];
    const handle = async (record: ConsumerRecord) => {
      await scene.sleep(10);
      if (seen.push(Number(record.offset)) === 8) throw new Error('failed');
      consumer.acknowledge(record);
    };
    from(consumer).pipe(concatMap(handle), retry(1)).subscribe();
    await scene.sleep(3_000);
    expect(seen).toEqual([...range(0, 8), ...range(7, 20)]);
  }));

test('a new loop replaces one that is serving a rebalance', () =>
  play(async (scene) => {
    const consumer = explicit(scene, { heartbeatIntervalMs: 100 });
    consumer.subscribe(['t'], { onPartitionsRevoked: () => scene.sleep(2_000) });
    const old = consumer.records();
    await old.next();
    scene.groups.rebalance();
    await scene.sleep(1_000);
    const pending = old.next();
    await scene.sleep(10);
    expect((await consumer.records().next()).value?.offset).toBe(0n);
    expect((await pending).done).toBe(true);
  }));

test('a slow queue is limited, causes no warning, and is drained by close', () =>
  play(async (scene) => {
    const consumer = explicit(scene, { maxUnacknowledgedRecords: 4, acknowledgementWarningMs: 2_500 });
    let closed: Promise<void> | undefined;
    await loops.concatMap?.(consumer, async (record) => {
      await scene.sleep(1_000);
      expect(consumer.health().unacknowledgedRecords).toBeLessThanOrEqual(4);
      if (record.offset === 10n) closed = consumer.close();
      consumer.acknowledge(record);
    });
    await closed;
    expect([scene.committed, scene.warnings]).toEqual([14, []]);
  }));

test.each(Object.entries(loops).slice(0, 3))('%s fails if the limit stops it for max.poll.interval.ms', (_, read) =>
  play(async (scene) => {
    const consumer = explicit(scene, { maxUnacknowledgedRecords: 5, maxPollIntervalMs: 50_000 });
    await expect(read(consumer, () => {})).rejects.toThrow(/offset 0 of t-0.*maxUnacknowledgedRecords of 5/);
    expect([consumer.health().status, scene.warnings.length]).toEqual(['stable', 1]);
    expect((await consumer.poll(5_000))[0]?.offset).toBe(0n);
  }),
);

test.each([false, true])('a slow queue outlasts a rebalance (it skips revoked records: %s)', (skips) =>
  play(async (scene) => {
    const times = { maxPollIntervalMs: 5_000, acknowledgementWarningMs: 3_000, heartbeatIntervalMs: 100 };
    const consumer = explicit(scene, { maxUnacknowledgedRecords: 10, ...times });
    let handled = 0;
    const reading = loops.concatMap?.(consumer, async (record) => {
      if (skips && !consumer.awaitsAcknowledgement(record)) return;
      if (handled++ === 2) scene.groups.rebalance();
      await scene.sleep(1_000);
      consumer.acknowledge(record);
    });
    await scene.sleep(40_000);
    await Promise.all([consumer.close(), reading]);
    expect([handled, scene.committed, scene.warnings]).toEqual([skips ? 21 : 30, 20, []]);
  }),
);

test('commits pass the offsets that have no records', () =>
  play(async (scene) => {
    const log = scene.cluster.log('t', 0);
    log.endOffset += 10;
    fill(log, 2);
    const consumer = explicit(scene, { enableAutoCommit: false });
    const commit = () => consumer.commitSync().then(() => scene.committed);
    const records: ConsumerRecord[] = [];
    while (records.length < 22) records.push(...(await consumer.poll(5_000)));
    consumer.acknowledge(records.splice(0, 20));
    expect(await commit()).toBe(30);
    consumer.acknowledge(records);
    expect(await commit()).toBe(32);
  }));

test('a paused consumer may stay at the limit', () =>
  play(async (scene) => {
    const consumer = explicit(scene, { maxUnacknowledgedRecords: 5, maxPollIntervalMs: 10_000 });
    await consumer.poll(5_000);
    consumer.pause();
    expect(await consumer.poll(30_000)).toEqual([]);
  }));

test('a seek keeps the earlier records, and replaces the later ones', () =>
  play(async (scene) => {
    const consumer = explicit(scene, { enableAutoCommit: false });
    const commit = () => consumer.commitSync().then(() => scene.committed);
    const first = await consumer.poll(5_000);
    consumer.seek(place, 10);
    expect(await commit()).toBe(0);
    const second = await consumer.poll(5_000);
    expect([consumer.acknowledge(first), await commit()]).toEqual([false, 10]);
    await consumer.commitSync([{ ...place, offset: 15 }]);
    expect(await commit()).toBe(15);
    consumer.acknowledge(second.toReversed());
    expect(await commit()).toBe(20);
  }));

test('batches commit what is acknowledged, and late acknowledgements do not count after a rebalance', () =>
  play(async (scene) => {
    const consumer = explicit(scene, { partitionAssignmentStrategy: 'range', heartbeatIntervalMs: 100 });
    const batches = consumer.batches({ maxRecords: 5 });
    const next = async () => (await batches.next()).value ?? expect.unreachable();
    const [one, two, three] = [await next(), await next(), await next()];
    consumer.acknowledge([...two.records, ...one.records.slice(0, 3)]);
    await two.commit();
    expect([scene.committed, two.nextOffset().offset]).toEqual([3, 3n]);
    consumer.acknowledge(one.records);
    await one.commit();
    expect([scene.committed, one.nextOffset().offset]).toEqual([10, 5n]);
    scene.groups.rebalance();
    await scene.sleep(1_000);
    while ((await next()).records[0]?.offset !== 10n);
    expect(consumer.acknowledge(three.records)).toBe(false);
    await expect(three.commit()).rejects.toThrow(CommitFailedError);
    await batches.return();
    await consumer.close();
    expect([scene.committed, scene.warnings]).toEqual([10, [expect.stringMatching(/closed before.*offset 10 /)]]);
  }));

test('a dead letter needs no acknowledgement, and a retry can acknowledge a frozen record', () =>
  play(async (scene) => {
    const consumer = explicit(scene);
    void scene.sleep(10_000).then(() => consumer.close());
    await consumer.run({ retry: { attempts: 2 }, deadLetter: 'out' }, (record, { attempt }) => {
      if (Object.freeze(record).offset === 3n || attempt === 1) throw new Error('failed');
      consumer.acknowledge(record);
    });
    await consumer.close();
    expect([scene.committed, scene.cluster.log('out', 0).records.length]).toEqual([20, 1]);
  }));

test('close waits for the acknowledgements that follow the handlers of run', () =>
  play(async (scene) => {
    const consumer = explicit(scene);
    const run = consumer.run({}, (record) => void scene.sleep(3_000).then(() => consumer.acknowledge(record)));
    await scene.sleep(2_000);
    await Promise.all([consumer.close(), run]);
    expect([scene.committed, scene.warnings]).toEqual([20, []]);
  }));

test('misuse is refused, and acknowledges nothing', () =>
  play(async (scene) => {
    const consumer = explicit(scene, { enableAutoCommit: false });
    const [record] = (await consumer.poll(5_000)) as [ConsumerRecord];
    for (const wrong of [{ ...record }, [record, undefined], 0n])
      expect(() => consumer.acknowledge(wrong as never)).toThrow(/no copies/);
    expect(() => explicit(scene).acknowledge(record)).toThrow(TypeError);
    expect(() => scene.consumer().acknowledge(record)).toThrow(TypeError);
    expect(consumer.health().unacknowledgedRecords).toBe(20);
    const exactlyOnce = scene.client.producer({ transactionalId: 'x' });
    await expect(consumer.run({ exactlyOnce }, () => {})).rejects.toThrow(/acknowledgementMode/);
    for (const wrong of [
      { acknowledgementMode: 'manual' },
      { maxUnacknowledgedRecords: 0 },
      { repeatUnfinished: 'no' },
    ])
      expect(() => explicit(scene, wrong as never)).toThrow(ConfigError);
    expect(() => scene.consumer({ maxUnacknowledgedRecords: 5 })).toThrow(/acknowledgementMode/);
  }));

test('acknowledgements are committed while the body of a loop waits', () =>
  play(async (scene) => {
    const consumer = explicit(scene, { autoCommitIntervalMs: 300 });
    for await (const { records } of consumer.batches()) {
      consumer.acknowledge(records.slice(0, 10));
      await scene.sleep(1_000);
      break;
    }
    expect(scene.committed).toBe(10);
  }));

describe.each(['run', 'records', 'poll'])('%s with a buffer that the listener stores', (way) => {
  test.each(['a rebalance', 'close', 'unsubscribe', 'close in a rebalance'])(
    'commits it at %s, without a wait',
    (event) =>
      play(async (scene) => {
        const consumer = explicit(scene, { heartbeatIntervalMs: 100, autoCommitIntervalMs: 60_000 });
        const [buffer, stored] = [[] as ConsumerRecord[], [] as ConsumerRecord[]];
        const onPartitionsRevoked = async () => {
          const records = buffer.splice(0);
          if (event === 'close in a rebalance') void consumer.close();
          if (records.length > 0) await scene.sleep(100);
          stored.push(...records);
          expect(consumer.acknowledge(records)).toBe(true);
        };
        consumer.subscribe(['t'], { onPartitionsRevoked });
        void ways[way]?.(consumer, (record) => void buffer.push(record)).catch(() => {});
        await scene.sleep(4_000);
        if (event.endsWith('a rebalance')) scene.groups.rebalance();
        else void consumer[event as 'close']();
        if (event === 'unsubscribe') consumer.subscribe(['t']);
        await scene.sleep(2_000);
        expect([stored.length, buffer.length, scene.committed, scene.warnings]).toEqual([20, 0, 20, []]);
        await consumer.close();
      }),
  );
});

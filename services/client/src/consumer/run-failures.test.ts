// Row 117: what a handler of `run` returns or throws, and what a stuck record does to the others.
import { concatMap, of, throwError } from 'rxjs';
import { describe, expect, test } from 'vitest';
import type { ConsumerRecord } from '../consumer-record.ts';
import { UnrecoverableError } from '../errors.ts';
import { serdes } from '../index.ts';
import { PostponeError } from '../postpone-error.ts';
import { fill } from '../testing/scripted-members.ts';
import { ScriptedReading } from '../testing/scripted-reading.ts';

const { play } = ScriptedReading;
const letters = (scene: ScriptedReading) => scene.cluster.log('out', 0).records.length;

describe.each(['partition', 'key'] as const)('in the order of each %s', (orderBy) => {
  const hanging = (_: ScriptedReading, signal: AbortSignal) =>
    new Promise((resolve) => signal.addEventListener('abort', resolve));
  const failing = () => Promise.reject(new Error('refused'));
  const postponing = () => Promise.reject(new PostponeError(2_000));

  test.each([
    ['hangs', 8, hanging, 'has run for'],
    ['keeps failing', 8, failing, 'refused'],
    ['keeps failing with one handler', 1, failing, 'refused'],
    ['keeps being postponed with one handler', 1, postponing, 'postponed'],
    ['is slow', 8, (scene: ScriptedReading) => scene.sleep(500), undefined],
  ])('a partition that %s does not hold up the others', (_, concurrency, stuck, reason) =>
    play(async (scene) => {
      const [first, ...others] = scene.cluster.addTopic('wide', 4);
      fill(first ?? expect.unreachable(), 500);
      const consumer = scene.client.consumer({ groupId: 'g' });
      consumer.subscribe(['wide']);
      let handled = 0;
      const retry = { attempts: Number.POSITIVE_INFINITY };
      const run = consumer.run({ concurrency, orderBy, retry }, ({ partition }, { signal }) =>
        partition === 0 ? stuck(scene, signal) : handled++,
      );
      await scene.sleep(12_000);
      for (const log of others) fill(log, 200);
      await scene.sleep(2_000);
      expect(handled).toBe(600);
      expect(consumer.health().reason).toEqual(reason && expect.stringMatching(`offset 0 of wide-0.*${reason}`));
      await Promise.all([consumer.close({ timeoutMs: 1_000 }), run]);
      expect([1, 2, 3].map((partition) => scene.groups.offsets.get(`wide/${partition}`)?.offset)).toEqual([
        200, 200, 200,
      ]);
    }),
  );

  test.each([{}, { retry: { attempts: 2 }, deadLetter: 'out' }])('a postponed record uses no attempt: %o', (options) =>
    play(async (scene) => {
      const consumer = scene.consumer({ value: serdes.json<{ n: number }>() });
      const [handled, times] = [[] as number[], [] as number[]];
      void scene.sleep(20_000).then(() => consumer.close());
      await consumer.run({ ...options, orderBy, concurrency: 4 }, ({ value }, { attempt }) => {
        expect(attempt).toBe(1);
        if (value?.n !== 3 || times.push(scene.cluster.simulation.nowMs) > 5) return handled.push(value?.n ?? -1);
        value.n = 99;
        throw new PostponeError(500);
      });
      await consumer.close();
      expect(handled.toSorted((a, b) => a - b)).toEqual([...Array(20).keys()]);
      expect(handled.filter((n) => n % 5 === 3)).toEqual([3, 8, 13, 18]);
      expect(times.slice(1).map((ms, i) => ms - (times[i] ?? 0) >= 500)).toEqual(Array(5).fill(true));
      expect([scene.committed, letters(scene), scene.warnings]).toEqual([20, 0, []]);
    }),
  );
});

test('a long postponement delays neither close nor a rebalance', () =>
  play(async (scene) => {
    const consumer = scene.consumer({ heartbeatIntervalMs: 100 });
    let calls = 0;
    const run = consumer.run(
      {},
      ({ offset }) => offset === 3n && ++calls && Promise.reject(new PostponeError(3_600_000)),
    );
    await scene.sleep(4_000);
    scene.groups.rebalance();
    await scene.sleep(2_000);
    await Promise.all([consumer.close(), run]);
    expect([calls, scene.committed, scene.cluster.simulation.nowMs < 8_000]).toEqual([2, 3, true]);
  }));

test.each([undefined, 'out'])('an unrecoverable record gets no further attempt, with the deadLetter %s', (deadLetter) =>
  play(async (scene) => {
    const consumer = scene.consumer();
    let calls = 0;
    void scene.sleep(8_000).then(() => consumer.close());
    const run = consumer.run({ retry: { attempts: 5 }, deadLetter }, ({ offset }) => {
      if (offset === 3n && ++calls) throw new UnrecoverableError('invalid');
    });
    await (deadLetter ? run : expect(run).rejects.toThrow('invalid'));
    await consumer.close();
    expect([calls, scene.committed, letters(scene)]).toEqual(deadLetter ? [1, 20, 1] : [1, 3, 0]);
  }),
);

test('a handler that pauses and throws, as in KafkaJS, receives its record again', () =>
  play(async (scene) => {
    const [consumer, seen] = [scene.consumer(), [] as bigint[]];
    void scene.sleep(12_000).then(() => consumer.close());
    await consumer.run({ deadLetter: 'out' }, (record) => {
      if (record.offset !== 3n || seen.push(record.offset) > 3) return;
      consumer.pause([record]);
      void scene.sleep(1_000).then(() => consumer.resume([record]));
      throw new Error('too many requests');
    });
    await consumer.close();
    expect([seen.length, scene.committed, letters(scene)]).toEqual([4, 20, 0]);
  }));

test('an Observable is awaited, and its error fails the attempt', () =>
  play(async (scene) => {
    const [consumer, handled, dead] = [scene.consumer(), [] as bigint[], [] as bigint[]];
    const slowly = (into: bigint[], { offset }: ConsumerRecord) =>
      of(offset).pipe(concatMap(() => scene.sleep(1_000).then(() => into.push(offset))));
    void scene.sleep(12_500).then(() => consumer.close());
    await consumer.run({ deadLetter: async (record) => slowly(dead, record) }, (record) =>
      record.offset === 3n ? throwError(() => new Error('failed')) : slowly(handled, record),
    );
    await consumer.close();
    expect([dead, scene.committed]).toEqual([[3n], handled.length + 1]);
    expect(handled.length).toBeLessThan(13);
  }));

test.each([function* () {}, async function* () {}])(
  'a generator ends the run, and no record is blamed (%#)',
  (handler) =>
    play(async (scene) => {
      const run = scene.consumer().run({ retry: { attempts: Number.POSITIVE_INFINITY }, deadLetter: 'out' }, handler);
      await expect(run).rejects.toThrow(TypeError);
      expect([scene.committed, letters(scene), scene.warnings]).toEqual([0, 0, []]);
    }),
);

import { compressions } from '@naru/record';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ScanBudget } from './earlier/understated-batches.ts';
import { defaultLogConfig } from './log-config.ts';
import { applyRetention, LogWorld, smallConfig } from './testing/log-world.ts';
import { permit } from './testing/permit.ts';
import { batchStating } from './testing/understated-batch.ts';

/** The log itself stores any header, as the brokers of earlier releases did. */
async function storedLog(config = smallConfig) {
  const world = new LogWorld(1, config);
  const stored = {
    world,
    log: await world.open(),
    nowMs: () => Math.floor(world.node.runtime.clock.wallMs()),
    append: (...batch: Parameters<typeof batchStating>) => stored.log.appendAsLeader(batchStating(...batch), 0, 0),
    restart: async (how = 'stop') => {
      await world.complete(how === 'stop' ? world.manager.close(1) : stored.log.flush());
      world.node.crash();
      stored.log = await world.open();
    },
    search: async (timeMs: number, budget?: ScanBudget) =>
      (await world.complete(stored.log.offsetForTimestamp(timeMs, budget)))?.offset,
  };
  await world.complete(stored.log.assignEpoch(0, 0));
  return stored;
}

describe('batches that are stored with an understated timestamp', () => {
  const written = fc.record({
    times: fc.array(fc.nat(400), { minLength: 1, maxLength: 5 }),
    header: fc.constantFrom('right', 'unset', 'last'),
    codec: fc.constantFrom(...compressions),
    next: fc.constantFrom('', '', '', '', 'stop', 'crash', 'truncate', 'delete'),
    searchedMs: fc.nat(400),
  });

  test('are found like the records of an array', async () => {
    const property = fc.asyncProperty(fc.array(written, { minLength: 15, maxLength: 30 }), async (steps) => {
      const stored = await storedLog();
      const all: number[] = [];
      for (const { times, header, codec, next, searchedMs } of steps) {
        const isEvident = header === 'last' && times.at(-1)! < times[0]!;
        stored.append(header === 'unset' ? -1 : isEvident ? times.at(-1)! : Math.max(...times), times, codec);
        all.push(...times);
        const { world, log } = stored;
        if (next === 'stop' || next === 'crash') await stored.restart(next);
        if (next === 'delete') await world.complete(log.lifecycle.deleteRecordsBefore(permit, all.length >> 2));
        if (next === 'truncate' && all.length > log.logStartOffset + 15) {
          await world.complete(log.lifecycle.truncateTo(permit, all.length - 8));
          all.length = log.logEndOffset;
        }
        const { logStartOffset } = stored.log;
        const expected = all.findIndex((timeMs, offset) => offset >= logStartOffset && timeMs >= searchedMs);
        expect((await stored.search(searchedMs)) ?? -1).toBe(expected);
        if (logStartOffset > 0) continue;
        expect((await world.complete(stored.log.maxTimestampOffset()))?.offset).toBe(all.indexOf(Math.max(...all)));
      }
    });
    await fc.assert(property, { numRuns: 20 });
  });

  test('are found exactly in more records than a search may decode, also if the segment is only sampled', async () => {
    const stored = await storedLog(defaultLogConfig);
    for (let i = 0; i < 200; i += 2) stored.append(i % 10 === 4 ? i + 1 : -1, [i, i + 1], 'lz4', 50_000);
    await stored.restart();
    for (const timeMs of [151, 3, 199, 95]) expect(await stored.search(timeMs, new ScanBudget(0))).toBe(timeMs);
  });

  test('need the budget if they are rare and ahead of their neighbours', async () => {
    const stored = await storedLog(defaultLogConfig);
    for (let i = 0; i < 40; i++) stored.append(i === 20 ? -1 : i, [i === 20 ? 35 : i], 'none', 5_000);
    await stored.restart();
    expect(await stored.search(30, new ScanBudget(0))).toBe(30);
    // This search passes the batch, which corrects the result of the samples.
    expect(await stored.search(20, new ScanBudget(0))).toBe(20);
    await stored.restart();
    expect(await stored.search(30)).toBe(20);
  });

  test('are not passed if they are too large to decode', async () => {
    const stored = await storedLog(defaultLogConfig);
    stored.append(-1, [10, 30], 'zstd', 9_000_000);
    stored.append(40, [40]);
    expect(await stored.search(20)).toBe(0);
  });

  describe.each([false, true])('expire a whole retention after the last write (restarted: %s)', (restarts) => {
    test.each<[string, (nowMs: number) => [number, number[]][]]>([
      ['old records with -1', () => [[-1, [5]]]],
      [
        '-1, and then an old record with a corrected header',
        (nowMs) => [
          [-1, [nowMs]],
          [5, [5]],
        ],
      ],
      ['the time of a late last record', (nowMs) => [[5, [nowMs, nowMs, 5]]]],
    ])('%s', async (_, batchesAt) => {
      const stored = await storedLog({ ...smallConfig, 'index.interval.bytes': 1, 'retention.ms': 60_000 });
      for (const [statedMs, times] of batchesAt(stored.nowMs())) stored.append(statedMs, times);
      await stored.world.complete(stored.log.flush());
      if (restarts) await stored.restart();
      const { world, log } = stored;
      await world.complete(applyRetention(log, stored.nowMs() + 50_000, log.logEndOffset));
      expect(log.logStartOffset).toBe(0);
      await world.complete(applyRetention(log, stored.nowMs() + 61_000, log.logEndOffset));
      expect(log.logStartOffset).toBe(log.logEndOffset);
    });
  });
});

test('the largest timestamp is found although its header overstates it', async () => {
  const { world, log, append } = await storedLog();
  append(31, [10, 30, 20], 'gzip');
  expect(await world.complete(log.maxTimestampOffset())).toMatchObject({ offset: 1, timestampMs: 30 });
});

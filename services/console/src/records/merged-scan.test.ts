import type { ConsumerRecord } from '@naru/client';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type ScanResult, type ScanStart, scan } from './merged-scan.ts';
import { Budget, type OffsetRange } from './range-reader.ts';

/** Offsets with their timestamps; compaction has removed the others. */
type Log = ReadonlyMap<number, number>;

const logs = fc.array(
  fc.array(fc.option(fc.nat(1_000), { nil: undefined }), { maxLength: 60 }).map((times): Log => {
    const sorted = times.filter((time) => time !== undefined).sort((a, b) => a - b);
    const offsets = times.flatMap((time, offset) => (time === undefined ? [] : [offset]));
    return new Map(offsets.map((offset, i) => [offset, sorted[i] as number]));
  }),
  { minLength: 1, maxLength: 4 },
);

const endOffset = 60;

/** Reads in portions limited by the budget, as consecutive requests do. */
async function pages(all: readonly Log[], direction: 'newer' | 'older', recordsPerRead: number): Promise<ScanResult[]> {
  const results: ScanResult[] = [];
  let offsets = new Map(all.map((_, partition) => [partition, direction === 'newer' ? 0 : endOffset]));
  for (;;) {
    const starts: ScanStart[] = [...offsets].map(([partition, offset]) => ({
      partition,
      offset,
      firstOffset: 0,
      endOffset,
    }));
    const budget = new Budget({ monotonicMs: () => 0, wallMs: () => 0 }, { timeMs: 1, bytes: 64 * recordsPerRead });
    const read = async (
      ranges: readonly OffsetRange[],
      onRecord: (record: ConsumerRecord) => void,
    ): Promise<ReadonlyMap<number, number>> => {
      const reached = new Map(ranges.map(({ partition, from }) => [partition, from]));
      for (const { partition, from, to } of ranges) {
        for (let offset = from; offset < to; offset++) {
          if (budget.isSpent) break;
          const timestamp = all[partition]?.get(offset);
          const record = { partition, offset: BigInt(offset), timestamp, key: null, value: null };
          if (timestamp !== undefined) {
            budget.take(record as unknown as ConsumerRecord);
            onRecord(record as unknown as ConsumerRecord);
          }
          reached.set(partition, offset + 1);
        }
      }
      return reached;
    };
    const result = await scan(starts, { direction, limit: 7, budget, matches: undefined, read });
    results.push(result);
    if (result.isAtEnd) return results;
    expect(result.offsets).not.toEqual(offsets);
    offsets = new Map(result.offsets);
  }
}

test.each(['newer', 'older'] as const)(
  '%s: every record is returned once, each partition in order',
  async (direction) => {
    await fc.assert(
      // At least the first window of every partition fits into the budget.
      fc.asyncProperty(logs, fc.integer({ min: 33, max: 200 }), async (all, recordsPerRead) => {
        const records = (await pages(all, direction, recordsPerRead)).flatMap((page) => page.records);
        for (const [partition, log] of all.entries()) {
          const found = records.filter((record) => record.partition === partition).map(({ offset }) => Number(offset));
          expect(direction === 'newer' ? found : found.reverse()).toEqual([...log.keys()]);
        }
      }),
    );
  },
);

test('records of several partitions are in the order of their times', async () => {
  const all = [new Map([[0, 10], [1, 40]]), new Map([[0, 20], [1, 30]])]; // biome-ignore format: one partition each
  const timesOf = async (direction: 'newer' | 'older'): Promise<number[]> => {
    return (await pages(all, direction, 1_000)).flatMap(({ records }) => records.map(({ timestamp }) => timestamp));
  };
  expect([await timesOf('newer'), await timesOf('older')]).toEqual([
    [10, 20, 30, 40],
    [40, 30, 20, 10],
  ]);
});

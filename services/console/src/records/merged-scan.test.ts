import { encodeBatch, setBaseOffset } from '@naru/record';
import type { Runtime } from '@naru/runtime';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Budget } from './budget.ts';
import type { Direction } from './cursor.ts';
import { scan } from './merged-scan.ts';
import type { LogRecord } from './message.ts';
import type { Fetch } from './partition-reader.ts';

/** A batch, after a gap that compaction has left. A response ends at the end of a segment. */
const batches = fc.record({
  gap: fc.constantFrom(0, 0, 1, 5_000),
  count: fc.integer({ min: 1, max: 6 }),
  valueBytes: fc.constantFrom(1, 1, 20_000),
  endsSegment: fc.boolean(),
});
type Shape = typeof batches extends fc.Arbitrary<infer Value> ? Value : never;
type Log = readonly { offsets: number[]; bytes: Uint8Array; endsSegment: boolean }[];

function logOf(shapes: readonly Shape[]): Log {
  let next = 0;
  return shapes.map(({ gap, count, valueBytes, endsSegment }) => {
    next += gap;
    const offsets = Array.from({ length: count }, () => next++);
    const bytes = encodeBatch({
      records: offsets.map((timestampMs) => ({ key: null, value: Buffer.alloc(valueBytes), timestampMs })),
    });
    setBaseOffset(bytes, 0, offsets[0]!);
    return { offsets, bytes, endsSegment };
  });
}

/** Reads page by page. Each reading of the clock takes a millisecond. */
async function readAll(logs: readonly Log[], direction: Direction, timeMs: number, every = 1): Promise<LogRecord[]> {
  const fetch: Fetch = ({ partition, offset, maxBytes }, use) => {
    const records: Uint8Array[] = [];
    let size = 0;
    for (const { bytes, endsSegment } of logs[partition]!.filter(({ offsets }) => offsets.at(-1)! >= offset)) {
      size += bytes.length;
      if (size <= maxBytes || records.length === 0) records.push(bytes);
      if (endsSegment) break;
    }
    return use({ records, abortedTransactions: [] });
  };
  let nowMs = 0;
  const runtime = {
    clock: { monotonicMs: () => nowMs++ / 2 },
    timers: { nextTurn: queueMicrotask },
  } as unknown as Runtime;
  const found: LogRecord[] = [];
  for (let offsets: ReadonlyMap<number, number> = new Map(); ; ) {
    const starts = logs.map((log, partition) => {
      const endOffset = (log.at(-1)?.offsets.at(-1) ?? -1) + 1;
      const offset = offsets.get(partition) ?? (direction === 'newer' ? 0 : endOffset);
      return { partition, offset, firstOffset: 0, stableOffset: endOffset, endOffset, open: [] };
    });
    const budget = new Budget(runtime, timeMs / 2, new AbortController().signal);
    const select = (record: LogRecord): LogRecord | undefined => (record.offset % every === 0 ? record : undefined);
    const page = await scan(starts, { direction, limit: 7, budget, fetch, select });
    found.push(...page.records);
    if (page.remaining === 0) return direction === 'newer' ? found : found.reverse();
    expect(page.offsets).not.toEqual(offsets);
    offsets = page.offsets;
  }
}

const topics = fc.array(fc.array(batches, { maxLength: 8 }).map(logOf), { minLength: 1, maxLength: 4 });

test.each(['newer', 'older'] as const)('%s: each match is returned once, whatever the budget', async (direction) => {
  const property = fc.asyncProperty(
    topics,
    fc.constantFrom(0, 20, Infinity),
    fc.constantFrom(1, 5),
    async (logs, timeMs, every) => {
      const records = await readAll(logs, direction, timeMs, every);
      for (const [partition, log] of logs.entries()) {
        const found = records.filter((record) => record.partition === partition).map(({ offset }) => offset);
        expect(found).toEqual(log.flatMap(({ offsets }) => offsets).filter((offset) => offset % every === 0));
      }
      const times = records.map(({ timestampMs }) => timestampMs);
      if (timeMs === Infinity) expect(times).toEqual(times.toSorted((a, b) => a - b));
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 60 });
});

test.each(['newer', 'older'] as const)(
  '%s: a damaged batch is reported once and hides nothing else',
  async (direction) => {
    const log = logOf(Array(3).fill({ gap: 0, count: 2, valueBytes: 9, endsSegment: false }));
    log[1]!.bytes.fill(1, 70);
    const records = await readAll([log], direction, 0);
    const error = 'the batch with the offsets 2 to 3 cannot be decoded: the checksum is wrong';
    expect(records.map((record) => record.error ?? record.offset)).toEqual([0, 1, error, 4, 5]);
  },
);

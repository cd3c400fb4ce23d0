import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { decodeCommitMetadata, encodeCommitMetadata } from '../tasks/commit-metadata.ts';
import type { SourceRecord } from '../tasks/record-queue.ts';
import { MergeBuffer } from './merge-buffer.ts';

const seeds = Array.from({ length: 40 * Number(process.env.NARU_ROUNDS ?? 1) }, (_, i) => i);
const recordAt = (offset: number, timestamp: number, writer = 0): SourceRecord => {
  return { topic: 't', partition: writer, offset: BigInt(offset), timestamp, key: null, value: null, headers: [] };
};
const offsetsOf = (records: readonly SourceRecord[]): number[] => records.map(({ offset }) => Number(offset));

/** Writers of different speeds append batches. Some offsets belong to aborted transactions. */
function logOf(random: SeededRandom, writers: number): SourceRecord[] {
  const [log, times] = [[] as SourceRecord[], Array.from({ length: writers }, () => 0)];
  for (let offset = 0; log.length < 200; offset += [0, 1, 2_000][random.nextInt(3)]!)
    for (let writer = random.nextInt(writers), left = random.nextInt(20); left > 0; left--) {
      times[writer]! += random.nextInt(2 + 3 * writer);
      log.push(recordAt(offset++, times[writer]!, writer));
    }
  return log;
}

/** Reads a log with little memory and many restarts. An `erratic` reader ignores the watermark and stops sorting. */
function read(log: readonly SourceRecord[], random: SeededRandom, isErratic: boolean): SourceRecord[] {
  const [processed, bytesMax] = [[] as SourceRecord[], [100, 4_000, 30_000][random.nextInt(3)]!];
  let [position, queue] = [0, [] as SourceRecord[]];
  const seek = (offset: number): void => {
    position = offset;
  };
  let buffer = new MergeBuffer(0, [], seek);
  for (let step = 0; buffer.checkpoint(queue.length).offset <= log.at(-1)!.offset; step++) {
    if (step > 50_000 || buffer.bytes > Math.max(400, bytesMax))
      throw new Error(`${step} steps, ${buffer.bytes} bytes`);
    buffer.bytesMax = bytesMax;
    buffer.sort(!isErratic || random.nextInt(30) > 0);
    for (const record of log.filter(({ offset }) => offset >= position).slice(0, random.nextInt(30))) {
      buffer.add(record);
      position = Number(record.offset) + 1;
    }
    buffer.advance(position);
    const unread = log.filter(({ offset }) => offset >= buffer.scanned).map(({ timestamp }) => timestamp);
    if (queue.length === 0) queue = buffer.take(20, ({ time }) => isErratic || time <= Math.min(...unread));
    processed.push(...queue.splice(0, random.nextInt(20)));
    if (random.nextInt(25) > 0) continue;
    const { offset, cuts } = buffer.checkpoint(queue.length);
    const metadata = encodeCommitMetadata({ partitionTime: 0, processors: new Map(), merged: new Map([['t', cuts]]) });
    buffer = new MergeBuffer(offset, decodeCommitMetadata(metadata).merged?.get('t') ?? [], seek);
    [position, queue] = [offset, []];
  }
  return processed;
}

test('records leave once and in time order, through evictions and restarts', () => {
  for (const seed of seeds) {
    const random = new SeededRandom(`merge-${seed}`);
    const log = logOf(random, 4);
    const sorted = log.toSorted((a, b) => a.timestamp - b.timestamp);
    expect(offsetsOf(read(log, random, false)), `seed ${seed}`).toEqual(offsetsOf(sorted));
  }
});

test('records that arrive after later ones leave once, and in the order of their writer', () => {
  const byWriter = (records: readonly SourceRecord[]) =>
    offsetsOf(records.toSorted((a, b) => a.partition - b.partition));
  for (const seed of seeds) {
    const random = new SeededRandom(`merge-${seed}`);
    const log = logOf(random, 12);
    expect(byWriter(read(log, random, true)), `seed ${seed}`).toEqual(byWriter(log));
  }
});

test('records with an inflated header leave once, and are not overtaken by the later records of their writers', () => {
  for (const seed of seeds) {
    const random = new SeededRandom(`inflated-${seed}`);
    const inflated = (log: readonly SourceRecord[]): SourceRecord[] =>
      log.map((one, i) =>
        i < 120 && one.partition % 2 === 0 ? { ...one, progress: 9_000, mayBeInflated: true } : one,
      );
    const [single, several] = [inflated(logOf(random, 1)), inflated(logOf(random, 4))];
    expect(offsetsOf(read(single, random, false)), `seed ${seed}`).toEqual(offsetsOf(single));
    const found = offsetsOf(read(several, random, seed % 2 === 0)).sort((a, b) => a - b);
    expect(found, `seed ${seed}`).toEqual(offsetsOf(several));
  }
});

test('a cut of release 0.6.0 covers records by their inflated headers', () => {
  const buffer = new MergeBuffer(0, [{ end: 3, time: 9_000, offset: 1 }], () => {});
  for (const [offset, progress] of [9_001, 9_000, 9_000].entries())
    buffer.add({ ...recordAt(offset, offset), progress, mayBeInflated: true });
  buffer.add(recordAt(3, 3));
  expect(offsetsOf(buffer.take(9, ({ time }) => time <= 3))).toEqual([0, 2, 3]);
  expect(buffer.checkpoint(2).offset).toBe(2);
});

test('records that arrive ever later do not make the checkpoint grow', () => {
  const buffer = new MergeBuffer(0, [], () => {});
  for (let offset = 0; offset < 100; offset++) {
    buffer.sort(true);
    buffer.add(recordAt(offset, 1_000 - offset));
    buffer.take(10, ({ time }) => time < 1_000 || !buffer.isSorting);
    expect(buffer.checkpoint(0).cuts.length).toBeLessThan(10);
  }
});

test('the records that replace the truncated end of a log are not taken for processed ones', () => {
  const buffer = new MergeBuffer(0, [], () => {});
  for (const [offset, time] of [9, 5, 8].entries()) buffer.add(recordAt(offset, time));
  expect(offsetsOf(buffer.take(1, () => true))).toEqual([1]);
  buffer.checkpoint(0);
  buffer.add(recordAt(1, 4));
  expect(buffer.take(9, () => true).map(({ timestamp }) => timestamp)).toEqual([4, 9]);
});

test('an unsorted record that is processed after a truncation does not stand for its replacements', () => {
  const buffer = new MergeBuffer(0, [], () => {});
  buffer.sort(false);
  for (const offset of [0, 1, 2]) buffer.add(recordAt(offset, 5));
  buffer.take(9, () => true);
  buffer.add(recordAt(1, 6));
  expect(buffer.checkpoint(0)).toEqual({ offset: 1, cuts: [] });
});

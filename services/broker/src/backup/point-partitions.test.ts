import { collectGarbage } from '@naru/runtime/node';
import { expect, test } from 'vitest';
import { hashOf } from '../backup-core/document.ts';
import { partitionKey } from '../backup-core/manifest.ts';
import { decodePoint, piecesOf, type SavedPartition } from '../backup-core/point.ts';
import { newPartitions, type Partitions } from '../backup-core/point-partitions.ts';

function savedOf(i: number): SavedPartition {
  const [startOffset, count] = [i % 2 === 0 ? 0 : 2 ** 52 + i, i % 3];
  return {
    ...{ topic: `topic-${i >> 2}`, topicId: `a-b-${i >> 2}`, partition: i % 4 },
    ...{ startOffset, endOffset: startOffset + count, lastEpoch: count - 1, sizeBytes: i, isBehind: i % 5 === 0 },
    manifest: count === 0 ? undefined : { round: i, hash: hashOf(Buffer.from(`${i}`)) },
    witnessedEnd: i % 7 === 0 ? startOffset : undefined,
  };
}

function partitionsOf(count: number): Partitions {
  const partitions = newPartitions();
  for (let i = 0; i < count; i++) partitions.set(partitionKey(savedOf(i)), savedOf(i));
  return partitions;
}

test.each([0, 1, 1_000, 2_001])('%i partitions reach a point unchanged', (length) => {
  const header = { round: 1, timeMs: 1, kind: 'partial', parentHash: undefined, clusterId: 'c' } as const;
  const pieces = [...piecesOf({ ...header, partitions: partitionsOf(length) })];
  const bytes = Buffer.concat(pieces.filter((piece) => piece !== 'tree'));
  expect(JSON.parse(bytes.toString()).partitions).toHaveLength(length);
  expect(decodePoint('', bytes).partitions).toEqual(Array.from({ length }, (_, i) => savedOf(i)));
});

test('the partitions of a point take almost no heap', () => {
  collectGarbage();
  const before = process.memoryUsage().heapUsed;
  const partitions = partitionsOf(10_000);
  collectGarbage();
  expect((process.memoryUsage().heapUsed - before) / partitions.size).toBeLessThan(100);
});

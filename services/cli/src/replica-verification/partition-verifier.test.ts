import {
  BatchBuilder,
  batchHeaderBytes,
  batchLayout,
  batchLengthPrefixBytes,
  computeBatchCrc,
  readBatchHeader,
  writeInt32,
  writeInt64,
} from '@naru/record';
import { describe, expect, test } from 'vitest';
import { PartitionVerifier, type PartitionVerifierOptions } from './partition-verifier.ts';

/** A batch at `baseOffset`. With `span`, compaction has removed its last records. */
function batch(baseOffset: number, values: readonly string[], { epoch = 0, span = values.length } = {}): Uint8Array {
  const builder = new BatchBuilder({ compression: 'none', capacityBytes: 512 });
  for (const value of values) builder.append(Buffer.from('key'), Buffer.from(value), 1_000);
  const bytes = builder.close();
  writeInt64(bytes, batchLayout.baseOffset, baseOffset);
  writeInt32(bytes, batchLayout.partitionLeaderEpoch, epoch);
  writeInt32(bytes, batchLayout.lastOffsetDelta, span - 1);
  writeInt32(bytes, batchLayout.crc, computeBatchCrc(bytes, 0, bytes.length));
  return bytes;
}

interface Log {
  batches: readonly Uint8Array[];
  readonly start?: number;
  readonly isCompacted?: boolean;
}

const whole = [batch(0, ['a', 'b']), batch(2, ['c', 'd']), batch(4, ['e', 'f']), batch(6, ['g', 'h'])];
const endOf = (batches: readonly Uint8Array[]): number => readBatchHeader(batches.at(-1) as Uint8Array).lastOffset + 1;

/** Broker N returns N batches for each read, so that the reads of the replicas end at different offsets. */
function verifierOf(logs: readonly (Log | string)[], options: Partial<PartitionVerifierOptions> = {}) {
  const problems: string[] = [];
  let nowMs = 0;
  const verifier = new PartitionVerifier({
    name: 't-0',
    brokerIds: logs.map((_, index) => index + 1),
    from: 0,
    isOnce: true,
    waitMsMax: 10,
    nowMs: () => nowMs++,
    onProblem: (text) => problems.push(text),
    read: async (brokerId, wanted) => {
      const log = logs[brokerId - 1] as Log | string;
      if (typeof log === 'string') return log;
      const offset = Math.max(wanted, log.start ?? 0);
      const read = log.batches.filter((each) => endOf([each]) > offset).slice(0, brokerId);
      return {
        logStartOffset: BigInt(log.start ?? 0),
        highWatermark: BigInt(endOf(log.batches)),
        isCompacted: log.isCompacted ?? false,
        batches: Buffer.concat(read),
        nextOffset: BigInt(read.length > 0 ? endOf(read) : offset),
        corruption: undefined,
      };
    },
    ...options,
  });
  return { verifier, problems };
}

async function problemsOf(...logs: readonly (Log | string)[]): Promise<string[]> {
  const { verifier, problems } = verifierOf(logs);
  while ((await verifier.advance(2)) !== 'done');
  expect(verifier.offset).toBe(8);
  return problems;
}

describe('replicas match', () => {
  test('with different log starts, also inside a batch', async () => {
    const logs = [{ batches: whole }, { batches: whole.slice(1), start: 3 }, { batches: whole.slice(3), start: 8 }];
    expect(await problemsOf(...logs)).toEqual([]);
  });

  test('when compaction has removed other batches and records from each', async () => {
    const first = { batches: [batch(2, ['c'], { span: 2 }), ...whole.slice(3)], isCompacted: true };
    expect(await problemsOf(first, { batches: whole }, { batches: whole.slice(2) })).toEqual([]);
  });

  test('when a repair has ended a compacted segment with an empty batch', async () => {
    const filler = batch(5, ['f']).slice(0, batchHeaderBytes);
    writeInt32(filler, batchLayout.batchLength, batchHeaderBytes - batchLengthPrefixBytes);
    writeInt32(filler, batchLayout.recordsCount, 0);
    const repaired = { batches: [filler, ...whole.slice(3)], isCompacted: true };
    expect(await problemsOf({ batches: whole }, repaired)).toEqual([]);
  });
});

describe('a difference is reported once, with its offset', () => {
  const withBatches = (...changed: Uint8Array[]) => [...whole.slice(0, 2), ...changed, ...whole.slice(3)];
  test.each([
    [
      'a value',
      [batch(4, ['e', 'x'])],
      false,
      /has unmatched checksum at offset 4; replica 1's checksum \d+; replica 3's/,
    ],
    ['a value in a compacted batch', [batch(4, ['x'], { span: 2 })], true, /unmatched checksum at offset 4/],
    ['a leader epoch', [batch(4, ['e', 'f'], { epoch: 1 })], true, /epoch 0 doesn't match replica 3's leader epoch 1/],
    ['a missing batch', [], false, /replica 3 does not have replica 1's batch with offsets 4 to 5/],
    ['other batch boundaries', [batch(4, ['e']), batch(5, ['f'])], false, /replica 1 does not have replica 3's/],
    ['other boundaries in a compacted log', [batch(4, ['e'])], true, /offsets 4 to 5 overlaps replica 3's batch/],
  ])('%s', async (_, changed, isCompacted, expected) => {
    const third = { batches: withBatches(...changed), isCompacted };
    expect(await problemsOf({ batches: whole }, { batches: whole }, third)).toEqual([expect.stringMatching(expected)]);
  });
});

test('a replica that is unavailable or keeps lagging is reported, and the others are still compared', async () => {
  const differing = { batches: [...whole.slice(0, 3), batch(6, ['g', 'x'])] };
  expect(await problemsOf({ batches: whole }, 'it is down', { batches: whole.slice(0, 1) }, differing)).toEqual([
    'partition t-0: replica 2 is not verified: it is down',
    'partition t-0: replica 3 is not verified: it is behind, at offset 2',
    expect.stringContaining('unmatched checksum at offset 6'),
  ]);
});

test('from the latest offset on, it waits for a follower and compares only new batches', async () => {
  const [leader, follower] = [{ batches: whole.slice(0, 1) }, { batches: [batch(0, ['old', 'difference'])] }];
  const { verifier, problems } = verifierOf([leader, follower], { from: 'latest', isOnce: false });
  expect(await verifier.advance(9)).toBe('waiting');
  leader.batches = whole;
  expect([await verifier.advance(9), verifier.offset, verifier.lag]).toEqual(['waiting', 2, 6]);
  follower.batches = [...follower.batches, ...whole.slice(1, 3), batch(6, ['g', 'x'])];
  expect([await verifier.advance(9), verifier.offset, verifier.lag]).toEqual(['waiting', 8, 0]);
  expect(problems).toEqual([expect.stringContaining('unmatched checksum at offset 6')]);
});

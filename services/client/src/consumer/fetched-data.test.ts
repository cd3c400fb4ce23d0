import zlib from 'node:zlib';
import { BatchBuilder, CommittedBatches, DecodeBudget, encodeBatch, encodeMarker } from '@naru/record';
import { expect, test } from 'vitest';
import type { ConsumerRecord } from '../consumer-record.ts';
import { FetchedData } from './fetched-data.ts';
import { PartitionState } from './partition-state.ts';

test('a zstd batch can be read with a Node.js version without zstd (before 22.15)', () => {
  const builder = new BatchBuilder({ compression: 'zstd' });
  builder.append(null, Buffer.from('value'), 1, []);
  const bytes = builder.close();
  const state = new PartitionState<Buffer, Buffer>('t', 0);
  state.seek(0);
  const options = { deserializers: { apply: (record: ConsumerRecord) => record }, checkCrcs: true };
  const read: ConsumerRecord[] = [];
  const { zstdCompressSync, zstdDecompressSync } = zlib;
  try {
    Object.assign(zlib, { zstdCompressSync: undefined, zstdDecompressSync: undefined });
    const outcome = new FetchedData(state, bytes, options).read(read, 10);
    expect([outcome, String(read[0]?.value), state.position]).toEqual(['done', 'value', 1]);
  } finally {
    Object.assign(zlib, { zstdCompressSync, zstdDecompressSync });
  }
});

test('a read begins no further batch when its budget is spent, and the next one continues there', () => {
  const record = { key: null, value: Buffer.alloc(1_000), timestampMs: 0 };
  const bytes = Buffer.concat([0, 1, 2].map((baseOffset) => encodeBatch({ baseOffset, records: [record] })));
  const state = new PartitionState<Buffer, Buffer>('t', 0);
  state.seek(0);
  const data = new FetchedData(state, bytes, {
    deserializers: { apply: (one: ConsumerRecord) => one },
    checkCrcs: true,
  });
  expect([data.read([], 10, new DecodeBudget(1_500)), state.position]).toEqual(['more', 2]);
  expect([data.read([], 10, new DecodeBudget(1_000)), state.position]).toEqual(['done', 3]);
});

test('records of aborted transactions and markers are skipped, and the position passes them', () => {
  const data = (producerId: number, baseOffset: number): Uint8Array => {
    const record = { key: null, value: Buffer.from(`${producerId}`), timestampMs: 0 };
    return encodeBatch({ producerId, baseOffset, isTransactional: true, records: [record] });
  };
  const end = (producerId: number, outcome: 'commit' | 'abort', offset: number): Uint8Array => {
    const bytes = Buffer.from(encodeMarker({ producerId, producerEpoch: 0, outcome, coordinatorEpoch: 0 }, 0));
    bytes.writeBigInt64BE(BigInt(offset), 0);
    return bytes;
  };
  const state = new PartitionState<Buffer, Buffer>('t', 0);
  state.seek(0);
  const committed = new CommittedBatches([{ producerId: 1, firstOffset: 0 }]);
  const options = { deserializers: { apply: (record: ConsumerRecord) => record }, checkCrcs: true, committed };
  const read: ConsumerRecord[] = [];
  // A response can have several parts.
  const parts = [
    [data(1, 0), data(2, 1), data(1, 2)],
    [end(1, 'abort', 3), data(1, 4), end(2, 'commit', 5), end(1, 'commit', 6)],
  ];
  for (const part of parts) {
    expect(new FetchedData(state, Buffer.concat(part), options).read(read, 10)).toBe('done');
  }
  expect(read.map(({ offset, value }) => [offset, String(value)])).toEqual([
    [1n, '2'],
    [4n, '1'],
  ]);
  expect(state.position).toBe(7);
});

import { encodeBatch } from '@naru/record';
import { expect, test } from 'vitest';
import { HeldBatches } from './held-batches.ts';

function batchOf(baseOffset: number, values: string): Buffer {
  const records = [...values].map((value) => ({ key: null, value: Buffer.from(value), timestampMs: 1 }));
  const batch = Buffer.from(encodeBatch({ records }));
  batch.writeBigInt64BE(BigInt(baseOffset));
  return batch;
}

function read(held: HeldBatches, records: Buffer[], firstOffset: number, lastOffset: number): string {
  const acquired = [{ firstOffset, lastOffset, deliveryCount: 1, isSuspect: false, isExhausted: false }];
  const result = { topicId: 'id', partition: 0, errorCode: 0, errorMessage: '', leaderId: 1, leaderEpoch: 0 };
  const found = held.read('t', { ...result, records, acquired }, held.list);
  const values = found.records.map(({ record, undecodable }) => (undecodable ? `!${record.offset}` : record.value));
  return [...values, ...found.gaps.map((gap) => `gap ${gap.firstOffset}-${gap.lastOffset}`)].join();
}

test('a batch is held until its last record has been acquired', () => {
  const held = new HeldBatches(true);
  expect(read(held, [batchOf(0, 'abc')], 0, 0)).toBe('a');
  expect(read(held, [], 0, 1)).toBe('a,b');
  expect(read(held, [batchOf(5, 'fg')], 2, 5)).toBe('c,f,gap 3-4');
  expect(held.list.map(({ baseOffset }) => baseOffset)).toEqual([5]);
});

test('a record that a job has changed is delivered again as it was written', () => {
  const held = new HeldBatches(true);
  const batch = batchOf(0, 'abc');
  expect(read(held, [batch], 0, 0)).toBe('a');
  batch.fill('x');
  expect(read(held, [], 0, 0)).toBe('a');
});

test.each([
  ['content', 65],
  ['length', 9],
  ['last offset', 26],
])('a batch with a damaged %s fails only its own records, and none passes for a gap', (_, position) => {
  const damaged = batchOf(1, 'bc');
  damaged.writeUInt8(damaged.readUInt8(position) ^ 1, position);
  const records = [Buffer.concat([batchOf(0, 'a'), damaged]), batchOf(3, 'd')];
  const held = new HeldBatches(true);
  expect([read(held, records, 1, 1), held.list]).toEqual(['!1', []]);
  expect(read(held, records, 0, 3)).toBe('a,!1,!2,d');
});

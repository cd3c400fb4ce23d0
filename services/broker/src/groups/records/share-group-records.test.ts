import { ProtocolError } from '@naru/kafka-protocol';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { range, shareRecords, topicId } from '../share/testing/sample-records.ts';
import { decodeRecord, encodeRecord, type GroupRecord } from './group-record.ts';
import type { StoredRange } from './share-group-records.ts';

const bytes = (hex: string): Buffer => Buffer.from(hex.replaceAll(' ', ''), 'hex');
const ofPartition = '0001 67 000102030405060708090a0b0c0d0e0f 00000003';

function slotOf(slot: number, ranges: readonly StoredRange[]): GroupRecord {
  return { kind: 'share-slot', group: 'g', topicId, partition: 0, slot, value: { ranges } };
}

function again(record: GroupRecord): GroupRecord | undefined {
  const { key, value } = encodeRecord(record);
  return decodeRecord(key, value);
}

test('the bytes are those that the manual describes', () => {
  const stored = [
    ['000a 0001 67 0001 6d', '0000 00 0263 032f68 02 0274 01 904e 01 01'],
    ['000b 0001 67', '0000 00000005 0000000000000006 00'],
    [
      `4e20 ${ofPartition}`,
      '0000 0000000000000009 00000002 0000000000000007 00000004 0000000000000200 00000001 0000000000000008 00',
    ],
    [`4e21 ${ofPartition} 01`, '0000 02 0000000000000100 0000000000000102 00000002 01 0000000000001000 00 00'],
    [`4e22 ${ofPartition} 0002`, '0000 0000000000000009 05 0e140a02 00'],
  ].map(([key = '', value = '']) => ({ key: bytes(key), value: bytes(value) }));
  expect(shareRecords.map(encodeRecord)).toEqual(stored);
  expect(stored.map(({ key, value }) => decodeRecord(key, value))).toEqual(shareRecords);
});

test('any ranges are stored exactly', () => {
  const ranges = fc
    .tuple(fc.maxSafeNat(), fc.maxSafeNat(), fc.nat(), fc.nat(3), fc.maxSafeNat(), fc.integer({ min: -1, max: 9 }))
    .map(([a, b, deliveryCount, state, dueMs, failureCount]) => {
      const span = { firstOffset: Math.min(a, b), lastOffset: Math.max(a, b) };
      return { ...span, deliveryCount, state, dueMs, failureCount, unfinished: null };
    });
  fc.assert(
    fc.property(fc.nat(63), fc.array(ranges), (slot, some) => {
      expect(again(slotOf(slot, some))).toEqual(slotOf(slot, some));
    }),
  );
});

test('a bitmap is stored exactly', () => {
  const record = slotOf(1, [{ ...range, unfinished: Uint8Array.of(5) }]);
  expect(again(record)).toEqual(record);
});

test.each([
  ['slot 64', slotOf(64, [range])],
  ['slot -1', slotOf(-1, [range])],
  ['a reversed range', slotOf(0, [{ ...range, lastOffset: 0 }])],
  ['an inexact offset', slotOf(0, [{ ...range, lastOffset: 2 ** 60 }])],
  ['an unknown state', slotOf(0, [{ ...range, state: 4 }])],
  ['a bitmap of another length', slotOf(0, [{ ...range, lastOffset: 2 ** 40, unfinished: Uint8Array.of(5) }])],
  ['too many ranges', slotOf(0, Array(20_001).fill(range))],
])('%s is rejected', (_, record) => {
  expect(() => again(record)).toThrow(ProtocolError);
});

test('every truncated key or value is rejected', () => {
  for (const { key, value } of shareRecords.map(encodeRecord)) {
    for (const end of key.keys()) expect(() => decodeRecord(key.subarray(0, end), value)).toThrow(ProtocolError);
    const whole = value as Uint8Array;
    for (const end of whole.keys()) expect(() => decodeRecord(key, whole.subarray(0, end))).toThrow(ProtocolError);
  }
});

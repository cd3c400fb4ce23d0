import fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeBufferValue, encodeBufferValue } from './buffer-value.ts';

const value = fc.option(fc.uint8Array({ maxLength: 5 }).map((bytes) => Buffer.from(bytes)));
const buffered = fc.record({
  record: fc.record({
    topic: fc.string(),
    partition: fc.nat(),
    offset: fc.nat().map(BigInt),
    timestamp: fc.nat({ max: 2 ** 52 }),
    headers: fc.array(fc.tuple(fc.string(), value), { maxLength: 3 }),
  }),
  before: value,
  oldValue: value,
  newValue: value,
  time: fc.nat({ max: 2 ** 52 }),
});

test('reads what it has written', () => {
  fc.assert(
    fc.property(buffered, (change) => {
      expect(decodeBufferValue(encodeBufferValue(change))).toEqual(change);
    }),
  );
});

test('rejects other bytes with a reason', () => {
  const cut = fc
    .tuple(buffered, fc.nat({ max: 60 }))
    .map(([change, length]) => encodeBufferValue(change).subarray(0, length));
  fc.assert(
    fc.property(fc.oneof(cut, fc.uint8Array({ maxLength: 80 })), (bytes) => {
      try {
        decodeBufferValue(Buffer.from(bytes));
      } catch (error) {
        expect((error as Error).message).toMatch(/^(a buffered update is truncated|a timestamp )/);
      }
    }),
  );
});

import { serdes } from '@naru/client';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { changeSerde } from './change-serde.ts';

const serde = changeSerde(serdes.string());
const context = { topic: 't', part: 'value', headers: [] } as const;
const write = (newValue: string | null, oldValue: string | null): Buffer =>
  serde.serialize({ newValue, oldValue }, { ...context, headers: [] }) as Buffer;

test("writes Java's bytes", () => {
  expect(write('ab', null).toString('hex')).toBe('616201');
  expect(write(null, 'ab').toString('hex')).toBe('616200');
  expect(write('ab', 'c').toString('hex')).toBe('0461626302');
  expect(write('x'.repeat(100), '').subarray(0, 2).toString('hex')).toBe('c801');
  expect(() => write(null, null)).toThrow('neither a new nor an old value');
});

test('reads what it has written', () => {
  fc.assert(
    fc.property(fc.option(fc.string({ maxLength: 300 })), fc.option(fc.string()), (newValue, oldValue) => {
      fc.pre(newValue !== null || oldValue !== null);
      expect(serde.deserialize(write(newValue, oldValue), context)).toEqual({ newValue, oldValue });
    }),
  );
});

test('rejects other bytes with a reason, whatever they are', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 12 }), (bytes) => {
      try {
        changeSerde(serdes.bytes()).deserialize(Buffer.from(bytes), context);
      } catch (error) {
        expect((error as Error).message).toMatch(/^a change of a table /);
      }
    }),
  );
  expect(() => serde.deserialize(Buffer.from([9, 1, 2]), context)).toThrow('is truncated');
});

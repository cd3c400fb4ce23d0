import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { MessageUnframer, messagePrefix } from './message-framing.ts';

const sizes = fc.array(fc.oneof(fc.integer({ min: 0, max: 300 }), fc.constantFrom(4_095, 4_096, 70_000)), {
  maxLength: 12,
});

function message(size: number): Buffer {
  return Buffer.alloc(size, size & 0xff);
}

function framed(sizes: readonly number[]): Buffer {
  return Buffer.concat(sizes.flatMap((size) => [messagePrefix(size), message(size)]));
}

describe('gRPC message framing', () => {
  test('messages that are written together and split at any byte arrive intact and in order', () => {
    fc.assert(
      fc.property(
        sizes,
        fc.array(fc.integer({ min: 1, max: 40_000 }), { minLength: 1, maxLength: 20 }),
        (all, lengths) => {
          const wire = framed(all);
          const received: Uint8Array[] = [];
          const unframer = new MessageUnframer(100_000, 'internal', (each) => received.push(each));
          let position = 0;
          for (let index = 0; position < wire.length; index += 1) {
            const length = lengths[index % lengths.length] as number;
            unframer.push(wire.subarray(position, position + length));
            position += length;
          }
          expect(unframer.idle).toBe(true);
          expect(received.map((each) => each.length)).toEqual(all);
          for (const each of received) expect(Buffer.compare(each, message(each.length))).toBe(0);
        },
      ),
      { numRuns: 100 },
    );
  });

  test('byte by byte', () => {
    const received: number[] = [];
    const unframer = new MessageUnframer(300, 'internal', (each) => received.push(each.length));
    for (const byte of framed([0, 1, 0, 300])) {
      unframer.push(Uint8Array.of(byte));
    }
    expect(received).toEqual([0, 1, 0, 300]);
  });

  test('a message does not share memory with the borrowed bytes, even if its buffer has to grow', () => {
    const wire = framed([3, 5_000_001]);
    const received: Uint8Array[] = [];
    const unframer = new MessageUnframer(6_000_000, 'internal', (each) => received.push(each));
    for (let at = 0; at < wire.length; at += 300_000) unframer.push(wire.subarray(at, at + 300_000));
    wire.fill(0);
    expect(received.map((each) => message(each.length).equals(each))).toEqual([true, true]);
  });

  test('a compressed message or one above the limit is rejected when its prefix has arrived', () => {
    const unframer = (): MessageUnframer => new MessageUnframer(1_000, 'internal', () => {});
    expect(() => unframer().push(Buffer.from([0, 0, 0, 3, 0xe9]))).toThrow('1001 bytes');
    expect(() => unframer().push(Buffer.from([0, 0xff, 0xff, 0xff, 0xff]))).toThrow('4294967295 bytes');
    expect(() => unframer().push(Buffer.from([1, 0, 0, 0, 1]))).toThrow('compressed');
  });
});

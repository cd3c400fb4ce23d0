import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import {
  joinBytes,
  limitFreeBytes,
  poisonByte,
  poisonReleasedBytes,
  releaseBytes,
  retainBytes,
  takeBytes,
} from './buffer-pool.ts';

function usePoison(isEnabled: boolean): void {
  let wasEnabled = false;
  beforeEach(() => {
    wasEnabled = poisonReleasedBytes(isEnabled);
  });
  afterEach(() => void poisonReleasedBytes(wasEnabled));
}

describe('the buffer pool', () => {
  usePoison(false);

  test('reuses a buffer only after its last holder has released it', () => {
    const bytes = takeBytes(100_000);
    const part = bytes.subarray(10, 20);
    retainBytes(part);
    releaseBytes(bytes);
    expect(takeBytes(100_000).buffer === bytes.buffer).toBe(false);
    releaseBytes(part);
    expect(takeBytes(99_999).buffer === bytes.buffer).toBe(true);
  });

  test('never gives the same memory to two holders', () => {
    const step = fc.record({ length: fc.integer({ min: 1, max: 20_000 }), released: fc.nat() });
    fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const held: { bytes: Buffer; mark: number }[] = [];
        for (const [mark, { length, released }] of steps.entries()) {
          held.push({ bytes: takeBytes(length).fill(mark), mark });
          expect(held.at(-1)?.bytes.length).toBe(length);
          for (const { bytes } of held.splice(released % (2 * held.length), 1)) releaseBytes(bytes);
        }
        for (const { bytes, mark } of held) expect(bytes.equals(Buffer.alloc(bytes.length, mark))).toBe(true);
      }),
      { numRuns: 50 },
    );
  });

  test.each([undefined, 32])('keeps a limited amount of free memory (limit in MiB: %s)', (limit) => {
    if (limit !== undefined) {
      const previous = limitFreeBytes(limit * 1_048_576);
      onTestFinished(() => void limitFreeBytes(previous));
    }
    const take = () => Array.from({ length: 40 }, () => takeBytes(1_048_576));
    const first = take();
    for (const bytes of first) releaseBytes(bytes);
    const released = new Set(first.map(({ buffer }) => buffer));
    expect(take().filter(({ buffer }) => released.has(buffer))).toHaveLength(limit ?? 24);
  });

  test('lends a large buffer for at least half of its size, and counts it with its full size', () => {
    limitFreeBytes(limitFreeBytes(0));
    const large = takeBytes(8 << 20);
    releaseBytes(large);
    for (let round = 0; round < 20; round++) {
      const half = takeBytes(4 << 20);
      expect([half.length, half.buffer === large.buffer]).toEqual([4 << 20, true]);
      releaseBytes(half);
    }
    expect(takeBytes((4 << 20) - 1).buffer === large.buffer).toBe(false);
  });

  test('ignores bytes from elsewhere', () => {
    const bytes = Buffer.alloc(8_192, 1);
    releaseBytes(bytes);
    releaseBytes(bytes);
    expect(takeBytes(8_192).buffer === bytes.buffer).toBe(false);
  });
});

describe('with poison', () => {
  usePoison(true);

  test('released bytes are overwritten, and can be neither retained nor released again', () => {
    const bytes = joinBytes([Uint8Array.of(1), Uint8Array.of(2, 3)]);
    expect([...bytes]).toEqual([1, 2, 3]);
    releaseBytes(bytes);
    expect([...bytes]).toEqual([poisonByte, poisonByte, poisonByte]);
    expect(() => retainBytes(bytes)).toThrow('after their release');
    expect(() => releaseBytes(bytes)).toThrow('only once');
  });
});

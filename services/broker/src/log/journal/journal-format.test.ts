import fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeFrame, FrameBuilder, type JournalEntry } from './journal-format.ts';

const generation = Buffer.from('12345678');
const bytesOf = (minLength: number, maxLength: number) =>
  fc.uint8Array({ minLength, maxLength, size: 'max' }).map((bytes) => Buffer.from(bytes));
const entries = fc.array(
  fc.record({ leaseId: bytesOf(16, 16), baseOffset: fc.maxSafeNat(), position: fc.nat(), bytes: bytesOf(0, 1_500) }),
  { minLength: 1, maxLength: 6 },
);
const builder = new FrameBuilder();

function frameOf(all: readonly JournalEntry[]): Buffer {
  builder.clear();
  for (const entry of all) builder.add(entry);
  return Buffer.from(builder.encode(generation, 8_192));
}

test('a frame is decoded only if it is complete, unchanged and of the expected generation', () => {
  fc.assert(
    fc.property(entries, fc.nat(), (all, draw) => {
      const frame = frameOf(all);
      expect(decodeFrame(frame, 0, generation)).toEqual({ sizeBytes: frame.length, syncedBytes: 8_192, entries: all });
      expect(decodeFrame(frame, 0, Buffer.from('12345679'))).toBeUndefined();
      const at = draw % frame.length;
      expect(decodeFrame(frame.subarray(0, at), 0, generation)).toBeUndefined();
      frame.writeUInt8(frame.readUInt8(at) ^ (1 << (draw % 8)), at);
      expect(decodeFrame(frame, 0, generation)).toBeUndefined();
    }),
    { numRuns: 40 },
  );
});

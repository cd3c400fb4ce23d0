import assert from 'node:assert';
import { crc32c } from '@naru/record';
import {
  blockBytes,
  decodeFrame,
  FrameBuilder,
  type JournalEntry,
} from '../../../services/broker/src/log/journal/journal-format.ts';
import type { FuzzTarget } from '../target.ts';

const generation = Buffer.from('12345678');
const leaseId = Buffer.alloc(16, 1);

function frameOf(entries: readonly JournalEntry[]): Buffer {
  const builder = new FrameBuilder();
  for (const entry of entries) builder.add(entry);
  return Buffer.from(builder.encode(generation, 0));
}

/** A frame of the journal. Each input is padded to one block, and its checksum is recomputed. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: [
    frameOf([
      { leaseId, baseOffset: 42, position: 100, bytes: Buffer.from('batches') },
      { leaseId, baseOffset: 0, position: 0, bytes: Buffer.alloc(0) },
    ]).subarray(0, 128),
  ],
  bytesMax: blockBytes,
  check: (input) => {
    const bytes = Buffer.concat([input], blockBytes);
    bytes.writeUInt32BE(crc32c(bytes.subarray(4)));
    const frame = decodeFrame(bytes, 0, generation);
    if (frame === undefined) return false;
    assert.deepStrictEqual(decodeFrame(frameOf(frame.entries), 0, generation)?.entries, frame.entries);
    return true;
  },
};

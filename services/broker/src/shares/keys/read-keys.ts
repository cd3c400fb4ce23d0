import {
  type BatchHeader,
  batchesOf,
  DecodeBudget,
  RecordError,
  RecordFrames,
  RecordReader,
  VarintReader,
} from '@naru/record';
import type { Task, TaskMemory } from '@naru/runtime/workers';
import { workerProgram } from '../../log/worker-program.ts';
import { noKey, unknownKey } from '../core/key-order.ts';

export interface RecordKeys {
  readonly offsets: number[];
  readonly hashes: number[];
  /** The end of the last batch that was read. */
  lastOffset: number;
  /** If that batch cannot be decoded to its end, this stands for the key of each offset after `offsets`. */
  remainingHash?: number;
}

/** Stops after a batch that cannot be decoded, and once `decodedBytesMax` have been decoded. */
export function readKeys(batches: Uint8Array, decodedBytesMax: number): RecordKeys {
  const keys: RecordKeys = { offsets: [], hashes: [], lastOffset: -1 };
  let decodedBytes = 0;
  for (const { header, bytes } of batchesOf(batches)) {
    keys.lastOffset = header.lastOffset;
    try {
      const { content } = new RecordReader(bytes, new DecodeBudget(decodedBytesMax, decodedBytesMax));
      decodedBytes += content.length;
      addKeys(keys, header, content);
    } catch (error) {
      if (!(error instanceof RecordError)) throw error;
      // No member can run a corrupt record, but one with more memory can run those of a very large batch.
      return { ...keys, remainingHash: error.code === 'corrupt' ? noKey : unknownKey };
    }
    if (decodedBytes >= decodedBytesMax) break;
  }
  return keys;
}

/** Skips values and headers, and allocates nothing for a record. */
function addKeys({ offsets, hashes }: RecordKeys, header: BatchHeader, content: Uint8Array): void {
  const [frames, key] = [new RecordFrames(header, content), new VarintReader(content)];
  for (let lastDelta = -1; frames.next(); lastDelta = frames.offsetDelta) {
    key.position = frames.keyStart;
    const length = key.readVarint();
    const isInPlace = frames.offsetDelta > lastDelta && frames.offsetDelta <= header.lastOffsetDelta;
    if (!isInPlace || key.position + length > frames.end) throw new RecordError('corrupt', 'a record is malformed');
    offsets.push(header.baseOffset + frames.offsetDelta);
    hashes.push(length < 0 ? noKey : hashOf(content, key.position, length));
  }
}

/** Has 52 bits. With 32, a blocked key would hold up an unrelated one every few days in a busy queue. */
function hashOf(bytes: Uint8Array, start: number, length: number): number {
  let low = Math.imul(length + 1, 0x85ebca6b);
  let high = 1;
  for (let at = start; at < start + length; at++) {
    low = Math.imul(low ^ (low >>> 15) ^ (bytes[at] as number), 0x9e3779b1);
    high = Math.imul((high ^ (high >>> 13)) + low, 0x85ebca6b);
  }
  return (high >>> 12) * 2 ** 32 + (low >>> 0);
}

export const readKeysTask: Task<{ readonly length: number; readonly decodedBytesMax: number }, RecordKeys> = {
  name: 'read-job-keys',
  program: workerProgram,
  lane: 'request',
  run: ({ length, decodedBytesMax }, [memory]) =>
    readKeys((memory as TaskMemory).bytes.subarray(0, length), decodedBytesMax),
};

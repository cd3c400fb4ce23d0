import { createHash } from 'node:crypto';
import { batchesOf, crc32c, RecordError, RecordReader } from '@naru/record';
import type { Task, TaskMemory } from '@naru/runtime/workers';
import { workerProgram } from '../log/worker-program.ts';

/** A slot of the table has the hash of a key, and the fingerprint of its latest record. Both are 0 in a free slot. */
const slotBytes = 16;
/** A task ends after the batch with which it has decoded this many bytes, which bounds its time. */
const decodedBytesPerTask = 4 * 1024 * 1024;
const sumModulus = 2 ** 48;

export interface DigestRules {
  /** Records below this offset are deleted. */
  readonly startOffset: number;
  /** If false, a key with a tombstone equals an absent key, because a cleaner may have removed the tombstone. */
  readonly countsTombstones: boolean;
  readonly slots: number;
  /** Only the keys whose hash leaves the remainder `slice` when it is divided by `slices` are included. */
  readonly slice: number;
  readonly slices: number;
}

export interface DigestProgress {
  /** The sum of the fingerprints. */
  readonly sum: number;
  readonly keys: number;
  /** The position of the next batch in the memory. */
  readonly position: number;
}

export function isTableFull({ slots }: DigestRules, keys: number): boolean {
  return keys >= 0.75 * slots;
}

/** Adds committed batches to the digest of a compacted log. The memory consists of the table and the batches. */
export const digestTask: Task<DigestRules & DigestProgress & { readonly end: number }, DigestProgress> = {
  name: 'digest-keys',
  program: workerProgram,
  lane: 'background',
  run: (input, memory) => {
    const [slots, batches] = memory as readonly [TaskMemory, TaskMemory];
    const table = new Float64Array(slots.reserve(input.slots * slotBytes).buffer, 0, 2 * input.slots);
    let { sum, keys, position } = input;
    let decodedBytes = 0;
    const add = ({ key, value, offset }: RecordReader): void => {
      decodedBytes += slotBytes + (key?.length ?? 0) + (value?.length ?? 0);
      if (key === null || offset < input.startOffset) return;
      const hash = 1 + createHash('sha256').update(key).digest().readUIntBE(0, 6);
      if (hash % input.slices !== input.slice) return;
      let at = 2 * (Math.floor(hash / input.slices) % input.slots);
      while (table[at] !== 0 && table[at] !== hash) at = (at + 2) % table.length;
      if (table[at] === 0) keys++;
      const fingerprint = value === null && !input.countsTombstones ? 0 : fingerprintOf(hash, offset, value);
      sum = (sum + sumModulus - (table[at + 1] as number) + fingerprint) % sumModulus;
      table[at] = hash;
      table[at + 1] = fingerprint;
    };
    for (const { header, bytes } of batchesOf(batches.bytes.subarray(position, input.end))) {
      try {
        const reader = new RecordReader(bytes);
        while (!isTableFull(input, keys) && reader.next()) add(reader);
      } catch (error) {
        if (!(error instanceof RecordError)) throw error;
        // No cleaner can read this batch either, so it is the same on all replicas.
        sum = (sum + header.crc) % sumModulus;
      }
      position += bytes.length;
      if (decodedBytes >= decodedBytesPerTask || isTableFull(input, keys)) break;
    }
    return { sum, keys, position };
  },
};

function fingerprintOf(keyHash: number, offset: number, value: Uint8Array | null): number {
  const identity = crc32c(Buffer.from(`${keyHash} ${offset} ${value?.length}`));
  return 1 + (value === null ? identity : crc32c(value, identity));
}

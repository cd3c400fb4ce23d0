import {
  batchHeaderBytes,
  type Compression,
  decompress,
  RecordError,
  readBatchHeader,
  recompressBatch,
} from '@naru/record';
import type { Task, TaskMemory } from '@naru/runtime/workers';
import { workerProgram } from '../../log/worker-program.ts';

export interface Recompression {
  readonly compression: Compression;
  readonly level: number | undefined;
  readonly decodedBytesMax: number;
  /** The limit of the new batch. */
  readonly bytesMax: number;
}

export type Recompressed = { readonly decodedBytes: number } & (
  | { readonly sizeBytes: number }
  | { readonly problem: string }
);

/** Replaces the batch at the start of the memory with one that has another codec. */
export const recompressTask: Task<Recompression, Recompressed> = {
  name: 'recompress-batch',
  program: workerProgram,
  lane: 'request',
  run({ compression, level, decodedBytesMax, bytesMax }, [given]) {
    const memory = given as TaskMemory;
    const header = readBatchHeader(memory.bytes);
    try {
      const stored = memory.bytes.subarray(batchHeaderBytes, header.sizeBytes);
      const content = decompress(header.compression, stored, decodedBytesMax);
      const batch = recompressBatch(memory.bytes, content, compression, level);
      const decodedBytes = content.length;
      if (batch.length > bytesMax) return { decodedBytes, problem: 'it would exceed max.message.bytes' };
      memory.reserve(batch.length).set(batch);
      return { decodedBytes, sizeBytes: batch.length };
    } catch (error) {
      if (!(error instanceof RecordError)) throw error;
      return { decodedBytes: decodedBytesMax, problem: error.message };
    }
  },
};

import { type BatchHeader, RecordError, readBatchHeader } from '@naru/record';
import type { Task, TaskMemory } from '@naru/runtime/workers';
import { workerProgram } from '../worker-program.ts';
import { filterBatch, type OnDecompressed, type PlainRules, visitKeys } from './batch-filter.ts';
import { OffsetMap } from './offset-map.ts';

/** A task ends after the batch with which it has decompressed this many bytes, which bounds its time and its output. */
const decompressedBytesPerTask = 4 * 1024 * 1024;

/** The memory of both tasks. `batches` holds valid batches without gaps between them. */
export type CleaningMemory = readonly [map: TaskMemory, batches: TaskMemory, rewritten: TaskMemory];

/** The properties of the offset map besides its table. */
export interface MapState {
  readonly bytesMax: number;
  readonly entriesWanted: number;
  readonly size: number;
}

export interface Progress {
  /** The number of batches that the task has processed. */
  readonly count: number;
  /** Why the records of the next batch cannot be read. */
  readonly unreadable?: Pick<RecordError, 'code' | 'message'>;
}

export interface MapKeysInput {
  readonly map: MapState;
  readonly count: number;
  readonly firstDirtyOffset: number;
}

export interface MappedKeys extends Progress {
  readonly mapSize: number;
  /** The offset of the first record for which the map had no room. */
  readonly fullAt: number | undefined;
}

/** Adds the keys of the batches to the offset map. */
export const mapKeysTask: Task<MapKeysInput, MappedKeys> = {
  name: 'map-keys',
  program: workerProgram,
  lane: 'background',
  run: ({ map: state, count, firstDirtyOffset }, memory) => {
    const [table, batches] = memory as CleaningMemory;
    const map = new OffsetMap(state.bytesMax, state.entriesWanted, table, state.size);
    let fullAt: number | undefined;
    const put = (key: Uint8Array, offset: number): boolean => {
      if (offset < firstDirtyOffset || map.put(key, offset)) return true;
      fullAt = offset;
      return false;
    };
    const progress = forEachBatch(batches, count, (batch, header, _, counted) =>
      visitKeys(batch, header, put, counted),
    );
    return { ...progress, mapSize: map.size, fullAt };
  },
};

export interface FilterInput {
  readonly map: MapState;
  readonly rules: PlainRules;
  /** For each batch, whether it is retained even without records. */
  readonly mustStay: readonly boolean[];
}

export interface FilteredBatches extends Progress {
  /** For each batch: the size of its replacement in the `rewritten` memory, or what else became of it. */
  readonly results: readonly (number | 'unchanged' | 'removed')[];
}

/** Applies `filterBatch` to batches of committed records. */
export const filterBatchesTask: Task<FilterInput, FilteredBatches> = {
  name: 'filter-batches',
  program: workerProgram,
  lane: 'background',
  run: ({ map: state, rules, mustStay }, memory) => {
    const [table, batches, rewritten] = memory as CleaningMemory;
    const map = new OffsetMap(state.bytesMax, state.entriesWanted, table, state.size);
    const lastOffsetOf = (key: Uint8Array): number => map.get(key);
    const results: FilteredBatches['results'][number][] = [];
    let end = 0;
    const progress = forEachBatch(batches, mustStay.length, (batch, header, index, onDecompressed) => {
      const kept = filterBatch(batch, header, { ...rules, lastOffsetOf, onDecompressed }, mustStay[index] as boolean);
      if (kept === undefined) results.push('removed');
      else if (kept === batch) results.push('unchanged');
      else {
        rewritten.reserve(end + kept.length, end).set(kept, end);
        end += kept.length;
        results.push(kept.length);
      }
      return true;
    });
    return { ...progress, results };
  },
};

/** Stops early if `visit` returns false, or if the task has done enough work. */
function forEachBatch(
  { bytes }: TaskMemory,
  total: number,
  visit: (batch: Uint8Array, header: BatchHeader, index: number, onDecompressed: OnDecompressed) => boolean,
): Progress {
  let decompressedBytes = 0;
  const onDecompressed = (size: number): void => {
    decompressedBytes += size;
  };
  let count = 0;
  try {
    for (let at = 0; count < total && decompressedBytes < decompressedBytesPerTask; count++) {
      const header = readBatchHeader(bytes, at);
      if (!visit(bytes.subarray(at, at + header.sizeBytes), header, count, onDecompressed)) break;
      at += header.sizeBytes;
    }
    return { count };
  } catch (error) {
    if (!(error instanceof RecordError)) throw error;
    return { count, unreadable: { code: error.code, message: error.message } };
  }
}

import { readBatchHeader } from '@naru/record';
import type { TurnEnd } from '@naru/runtime';
import { TaskMemory, WorkerError, type Workers } from '@naru/runtime/workers';
import type { BatchCache, CacheBudget, CachedBatch } from '../batch-cache.ts';
import type { KeyOrder } from '../core/key-order.ts';
import type { ShareState } from '../core/share-state.ts';
import { type RecordKeys, readKeys, readKeysTask } from './read-keys.ts';

/** A share partition indexes this many jobs in a turn of the event loop, which takes a few milliseconds. */
const jobsPerTurnMax = 4_096;
/** The index at most doubles before its memory is admitted. */
const jobsPerTurnMin = 128;
/** A batch takes as long as this many of its jobs. */
const batchJobs = 4;
const taskBytesMax = 262_144;
/** A slow member would never receive a job if its keys were dropped before each of its requests. */
const unusedSweepsMax = 30;

export interface KeyIndexerOptions {
  readonly workers: Workers;
  readonly turnEnd: TurnEnd;
  readonly budget: CacheBudget;
  /** `batch.max.decoded.bytes`. */
  readonly decodedBytesMax: number;
}

/** The keys of all deliverable records from `firstOffset` to `lastOffset`. */
interface Chunk extends RecordKeys {
  firstOffset: number;
  position: number;
  readonly leaderEpoch: number;
  sweepsLeft: number;
}

const noRecords = (lastOffset: number): RecordKeys => ({ offsets: [], hashes: [], lastOffset });

/** Reads the keys of a share partition's jobs from the log, and only as far as its members need further jobs. */
export class KeyIndexer {
  /** Why the last task of a thread has failed. */
  problem: string | undefined;
  readonly #options: KeyIndexerOptions;
  readonly #cache: BatchCache;
  readonly #wake: () => void;
  #chunk: Chunk | undefined;
  #thread: 'idle' | 'busy' | 'failed' = 'idle';
  #jobsLeft = jobsPerTurnMin;

  constructor(options: KeyIndexerOptions, cache: BatchCache, wake: () => void) {
    this.#options = options;
    this.#cache = cache;
    this.#wake = wake;
  }

  get bytes(): number {
    return 20 * (this.#chunk?.offsets.length ?? 0);
  }

  get isBusy(): boolean {
    return this.#thread === 'busy';
  }

  onTurn({ indexedCount }: KeyOrder): void {
    this.#jobsLeft = Math.min(jobsPerTurnMax, jobsPerTurnMin + indexedCount);
  }

  /** Drops keys that are no longer used, and ends the pause after a failure. */
  sweep(): void {
    if (this.#chunk?.sweepsLeft) this.#chunk.sweepsLeft--;
    else this.#chunk = undefined;
    if (this.#thread === 'failed') this.#thread = 'idle';
  }

  /** Continues until more than `wantedCount` jobs are ready. Calls `wake` when an interrupted run can continue. */
  run(state: ShareState, order: KeyOrder, wantedCount: number): void {
    const { budget, turnEnd } = this.#options;
    const jobsLeft = this.#jobsLeft;
    this.#index(state, order, wantedCount);
    budget.indexedJobsLeft -= jobsLeft - this.#jobsLeft;
    if (this.#jobsLeft < jobsLeft) turnEnd.schedule(budget.onTurn);
  }

  #index(state: ShareState, order: KeyOrder, wantedCount: number): void {
    const { budget } = this.#options;
    const { endOffset } = this.#cache;
    for (let offset = state.offsetToIndex; offset < endOffset; offset = state.offsetToIndex) {
      if (order.ready.size > Math.min(wantedCount, state.freeLocks) && order.ready.first < offset) return;
      if (budget.indexedJobsLeft <= 0) return void budget.refusedCount++;
      if (this.#jobsLeft-- <= 0) return void this.#wake();
      const chunk = this.#chunkAt(offset);
      if (chunk === undefined) return;
      const { offsets, hashes } = chunk;
      while (chunk.position < offsets.length && (offsets[chunk.position] as number) < offset) chunk.position++;
      chunk.firstOffset = offset;
      chunk.sweepsLeft = 1;
      state.lastBatchEpoch = Math.max(state.lastBatchEpoch, chunk.leaderEpoch);
      const next = offsets[chunk.position];
      const hash = next === undefined ? chunk.remainingHash : next === offset ? hashes[chunk.position] : undefined;
      if (hash === undefined) state.indexGap({ firstOffset: offset, lastOffset: (next ?? chunk.lastOffset + 1) - 1 });
      else if (order.accepts(hash)) state.index(offset, hash);
      else return;
    }
  }

  #chunkAt(offset: number): Chunk | undefined {
    const chunk = this.#chunk;
    if (chunk !== undefined && chunk.firstOffset <= offset && offset <= chunk.lastOffset) return chunk;
    if (this.#thread !== 'idle') return undefined;
    const { startOffset } = this.#cache;
    if (offset < startOffset) return this.#keep(offset, -1, noRecords(startOffset - 1));
    const batch = this.#cache.batchAt(offset, chunk === undefined || offset - chunk.lastOffset < jobsPerTurnMin);
    if (batch === undefined) return undefined;
    this.#jobsLeft -= batchJobs;
    if (!batch.isDeliverable) return this.#keep(offset, batch.leaderEpoch, noRecords(batch.lastOffset));
    const { compression, recordsCount } = readBatchHeader(batch.bytes);
    if (compression === 'none' && recordsCount <= jobsPerTurnMax) {
      this.#jobsLeft -= recordsCount / batchJobs;
      return this.#keep(offset, batch.leaderEpoch, readKeys(batch.bytes, this.#options.decodedBytesMax));
    }
    if (this.#options.budget.begin('task')) void this.#readOnThread(offset, batch);
    return undefined;
  }

  /** Small batches share a task, as long as they are in memory. */
  async #readOnThread(offset: number, first: CachedBatch): Promise<void> {
    const { workers, budget, decodedBytesMax } = this.#options;
    const copies: Uint8Array[] = [];
    let length = 0;
    for (let batch: CachedBatch | undefined = first; batch?.leaderEpoch === first.leaderEpoch; ) {
      if (batch.isDeliverable) copies.push(Buffer.from(batch.bytes));
      if (batch.isDeliverable) length += batch.bytes.length;
      const next: number = batch.lastOffset + 1;
      if (length >= taskBytesMax || next >= Math.min(offset + this.#jobsLeft, this.#cache.endOffset)) break;
      batch = this.#cache.batchAt(next, true);
    }
    const memory = new TaskMemory();
    memory.reserve(length).set(Buffer.concat(copies));
    this.#thread = 'busy';
    try {
      const keys = await workers.run(readKeysTask, { length, decodedBytesMax }, { memory: [memory] });
      this.#keep(offset, first.leaderEpoch, keys);
      [this.#thread, this.problem] = ['idle', undefined];
    } catch (error) {
      if (!(error instanceof WorkerError)) throw error;
      [this.#thread, this.problem] = ['failed', `the keys of its jobs cannot be read: ${error.message}`];
    }
    this.#wake();
    budget.end('task');
  }

  #keep(firstOffset: number, leaderEpoch: number, keys: RecordKeys): Chunk {
    this.#chunk = { ...keys, firstOffset, leaderEpoch, position: 0, sweepsLeft: unusedSweepsMax };
    return this.#chunk;
  }
}

import { type Compression, readBatchHeader } from '@naru/record';
import { binarySearch } from '@naru/runtime';
import { TaskMemory, WorkerError } from '@naru/runtime/workers';
import type { CachedBatch } from '../batch-cache.ts';
import type { Span } from '../core/ranges.ts';
import type { KeyIndexerOptions } from '../keys/key-indexer.ts';
import {
  type ExcerptContent,
  type ExcerptLimits,
  indexBytes,
  type PlainRecords,
  readExcerpt,
  readExcerptTask,
} from './read-excerpt.ts';

/** For all share partitions of a broker. It is a part of the memory for their batches. */
const excerptsBytesMax = 16 * 1_048_576;
const excerptBytesMax = 4 * 1_048_576;
const excerptOverheadBytes = 800;
/** The jobs of one key can be this far apart without another read. */
const idleSweepsMax = 60;
/** Larger batches are decoded on a thread. */
const inlineBytesMax = { plain: 2 * 1_048_576, compressed: 32_768, decoded: 262_144 };

/** A part of a deliverable batch. An offset in its span that has no record is not in the log. */
export interface Excerpt extends Span {
  readonly records: PlainRecords | undefined;
  readonly batch: Span & { readonly sizeBytes: number };
  readonly leaderEpoch: number;
  readonly compression: Compression;
  readonly isLogAppendTime: boolean;
  readonly costBytes: number;
  readonly drop: () => void;
  idleSweeps: number;
}

type Origin = Pick<Excerpt, 'firstOffset' | 'batch' | 'leaderEpoch' | 'compression' | 'isLogAppendTime'>;

/**
 * The next records of the batches from which an ordered share partition delivers. The batches themselves need not fit
 * into the memory together, and each is still read and decoded only once for many jobs.
 */
export class ExcerptCache {
  isBusy = false;
  readonly #options: KeyIndexerOptions;
  readonly #wake: () => void;
  /** Disjoint, and in ascending order. */
  readonly #excerpts: Excerpt[] = [];
  #isClosed = false;

  constructor(options: KeyIndexerOptions, wake: () => void) {
    this.#options = options;
    this.#wake = wake;
  }

  /** The part of the broker's memory for excerpts that this partition can expect. */
  get share(): number {
    return 1 / (this.#options.budget.excerpts.cachesCount + (this.#excerpts.length === 0 ? 1 : 0));
  }

  find(offset: number): Excerpt | undefined {
    const excerpt = this.#excerpts[this.#indexOf(offset)];
    if (excerpt === undefined || excerpt.firstOffset > offset) return undefined;
    const { byUse } = this.#options.budget.excerpts;
    byUse.delete(excerpt);
    byUse.add(excerpt);
    excerpt.idleSweeps = 0;
    return excerpt;
  }

  /**
   * Begins an excerpt at an offset that has none, with this share of the memory. If the batch needs a thread, it
   * returns undefined and calls `wake` later, unless the budget has refused. `room` pays for work on the event loop.
   */
  read(batch: CachedBatch, firstOffset: number, share: number, room: { workBytes: number }): Excerpt | undefined {
    if (this.isBusy) return undefined;
    const { budget, decodedBytesMax } = this.#options;
    const { bytes, leaderEpoch } = batch;
    const { compression, timestampType, baseOffset, lastOffset, sizeBytes } = readBatchHeader(bytes);
    const isLogAppendTime = timestampType === 'LogAppendTime';
    const whole = { firstOffset: baseOffset, lastOffset, sizeBytes };
    const origin = { firstOffset, batch: whole, leaderEpoch, compression, isLogAppendTime };
    const nextOffset = this.#excerpts[this.#indexOf(firstOffset)]?.firstOffset ?? Infinity;
    // The other half of the memory allows for errors in the shares.
    const bytesMax = Math.min(excerptBytesMax, (share * excerptsBytesMax) / 2);
    const limits = { firstOffset, lastOffset: Math.min(lastOffset, nextOffset - 1), bytesMax, decodedBytesMax };
    if (sizeBytes <= inlineBytesMax[compression === 'none' ? 'plain' : 'compressed']) {
      const content = readExcerpt(bytes, {
        ...limits,
        decodedBytesMax: Math.min(decodedBytesMax, inlineBytesMax.decoded),
      });
      room.workBytes -= content.decodedBytes;
      if (!content.isTooLarge) return this.#keep(origin, content);
    }
    if (budget.begin('task')) void this.#readOnThread(bytes, origin, limits);
    return undefined;
  }

  /** Drops the excerpts that have no unfinished jobs, or have been unused for a long time. */
  sweep(hasJobs: (span: Span) => boolean): void {
    const isNeeded = (excerpt: Excerpt): boolean => excerpt.idleSweeps++ < idleSweepsMax && hasJobs(excerpt);
    for (const excerpt of this.#excerpts.filter((one) => !isNeeded(one)).reverse()) this.#drop(excerpt);
  }

  close(): void {
    this.#isClosed = true;
    this.sweep(() => false);
  }

  async #readOnThread(bytes: Uint8Array, origin: Origin, limits: ExcerptLimits): Promise<void> {
    const { workers, budget } = this.#options;
    const memory = new TaskMemory();
    memory.reserve(bytes.length).set(bytes);
    this.isBusy = true;
    const content = await workers.run(readExcerptTask, limits, { memory: [memory] }).catch((error: unknown) => {
      if (!(error instanceof WorkerError)) throw error;
      return { lastOffset: limits.firstOffset, records: undefined };
    });
    this.isBusy = false;
    if (!this.#isClosed) this.#keep(origin, content);
    this.#wake();
    budget.end('task');
  }

  #keep(origin: Origin, { lastOffset, records }: Pick<ExcerptContent, 'lastOffset' | 'records'>): Excerpt {
    const { budget } = this.#options;
    const all = budget.excerpts;
    const costBytes = excerptOverheadBytes + (records ? records.bodies.length + records.ends.length * indexBytes : 0);
    for (const oldest of all.byUse) {
      if (all.bytes + costBytes <= excerptsBytesMax) break;
      oldest.drop();
    }
    const drop = (): void => this.#drop(excerpt);
    const excerpt: Excerpt = { ...origin, lastOffset, records, costBytes, drop, idleSweeps: 0 };
    if (this.#excerpts.length === 0) all.cachesCount++;
    this.#excerpts.splice(this.#indexOf(lastOffset), 0, excerpt);
    all.byUse.add(excerpt);
    all.bytes += costBytes;
    return excerpt;
  }

  #drop(excerpt: Excerpt): void {
    const all = this.#options.budget.excerpts;
    this.#excerpts.splice(this.#indexOf(excerpt.firstOffset), 1);
    if (this.#excerpts.length === 0) all.cachesCount--;
    all.byUse.delete(excerpt);
    all.bytes -= excerpt.costBytes;
  }

  /** The position of the first excerpt that ends at or after the offset. */
  #indexOf(offset: number): number {
    return binarySearch(this.#excerpts.length, (i) => (this.#excerpts[i] as Excerpt).lastOffset >= offset);
  }
}

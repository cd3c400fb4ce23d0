import { batchesOf, CommittedBatches } from '@naru/record';
import { binarySearch, releaseAll } from '@naru/runtime';
import { StorageError } from '../log/log-errors.ts';
import type { FetchedBatches } from '../log/log-types.ts';
import type { Isolation, Partition } from '../replication/partition.ts';
import type { Span } from './core/ranges.ts';

const cachedBytesMax = 32 * 1_048_576;
const batchOverheadBytes = 200;
const readBytesMin = 65_536;
const readBytesMax = 1_048_576;
const readsPerPartitionMax = 16;
const newestSweepsMax = 30;
const diskReadsMax = 8;
/** The tasks that decode batches on threads. */
const tasksMax = 4;
/** All share partitions together index this many jobs in a turn of the event loop, which takes a few milliseconds. */
const indexedJobsMax = 8_192;
/** The next jobs of different keys can lie in many places. */
const scattered = { readsMax: 256, bytesMax: readsPerPartitionMax * readBytesMax };

export interface CachedBatch extends Span {
  readonly bytes: Uint8Array;
  readonly leaderEpoch: number;
  /** False for control batches, empty batches and, with `read_committed`, aborted batches. */
  readonly isDeliverable: boolean;
}

/** The result of one read. An offset in its span that is in none of its batches is not in the log. */
interface CachedRead extends Span {
  readonly batches: readonly CachedBatch[];
  readonly records: readonly Uint8Array[];
  readonly costBytes: number;
  idleSweeps: number;
}

/** Bounds the memory, the disk reads and the tasks of all batch caches of a broker (row 89). */
export class CacheBudget {
  bytes = 0;
  /** The caches that are not empty, starting with the one that was filled least recently. */
  readonly caches = new Set<BatchCache>();
  /** `byUse` begins with the excerpt that was used least recently. Their bytes are not included in `bytes`. */
  readonly excerpts = { bytes: 0, cachesCount: 0, byUse: new Set<{ readonly drop: () => void }>() };
  indexedJobsLeft = indexedJobsMax;
  /** Counts the work that could not start. */
  refusedCount = 0;
  /** Called once, when refused work may be able to start. */
  readonly waiting = new Set<() => void>();
  readonly #free = { diskRead: diskReadsMax, task: tasksMax };

  /** Returns whether the work may start. `end` must then follow. */
  begin(work: 'diskRead' | 'task'): boolean {
    const isFree = this.#free[work] > 0;
    if (isFree) this.#free[work]--;
    else this.refusedCount++;
    return isFree;
  }

  end(work: 'diskRead' | 'task'): void {
    this.#free[work]++;
    this.#wake();
  }

  readonly onTurn = (): void => {
    if (this.indexedJobsLeft <= 0) this.#wake();
    this.indexedJobsLeft = indexedJobsMax;
  };

  #wake(): void {
    for (const wake of this.waiting) wake();
    this.waiting.clear();
  }
}

/** The recent reads of a share partition, so that members who take a few records each do not read a batch again. */
export class BatchCache {
  readonly isolation: Isolation;
  isScattered = false;
  isReading = false;
  readonly #partition: Partition;
  readonly #budget: CacheBudget;
  readonly #onRead: () => void;
  /** The newest read is the first. */
  #reads: CachedRead[] = [];
  /** The end of the log when a read returned nothing. Such a read proves nothing, and is repeated later. */
  #failedAtEnd = -1;
  #isClosed = false;

  constructor(partition: Partition, isolation: Isolation, budget: CacheBudget, onRead: () => void) {
    this.#partition = partition;
    this.isolation = isolation;
    this.#budget = budget;
    this.#onRead = onRead;
  }

  get startOffset(): number {
    return this.#partition.confirmedStartOffset;
  }

  get endOffset(): number {
    return this.#partition.endFor(this.isolation);
  }

  /**
   * Returns the first batch that ends at or after `offset`. Its bytes are borrowed until the next call to any cache.
   * Returns undefined if the batch is not in memory. It then calls `onRead` later, unless the budget has refused.
   */
  batchAt(offset: number, isSequential: boolean): CachedBatch | undefined {
    const read = this.#find(offset) ?? this.#read(offset, isSequential);
    if (read === undefined) return undefined;
    read.idleSweeps = 0;
    const { batches } = read;
    return batches[binarySearch(batches.length - 1, (i) => (batches[i] as CachedBatch).lastOffset >= offset)];
  }

  /** Drops what is finished, and reads ahead in a backlog while the members process their records. */
  moveTo(startOffset: number, nextOffset: number): void {
    this.#drop(({ lastOffset }) => lastOffset < startOffset);
    const read = this.#find(nextOffset);
    if (read === undefined || read.costBytes < readBytesMin || read.lastOffset + 1 >= this.endOffset) return;
    if (this.#budget.bytes < cachedBytesMax / 2) this.batchAt(read.lastOffset + 1, true);
  }

  /** Drops the reads that were not used since the previous call. A slow member may yet ask for the newest one. */
  sweep(hasRecords: boolean): void {
    const [newest] = hasRecords ? this.#reads : [];
    this.#failedAtEnd = -1;
    this.#drop((read) => read.idleSweeps++ >= (read === newest ? newestSweepsMax : 1));
  }

  close(): void {
    this.#isClosed = true;
    this.#drop(() => true);
  }

  #find(offset: number): CachedRead | undefined {
    return this.#reads.find(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset);
  }

  #read(offset: number, isSequential: boolean): CachedRead | undefined {
    const budget = this.#budget;
    const fairBytes = isSequential ? Math.floor(cachedBytesMax / 4 / (budget.caches.size + 1)) : 0;
    const maxBytes = Math.max(readBytesMin, Math.min(readBytesMax, fairBytes));
    const inMemory = this.#partition.readNow(offset, maxBytes, this.isolation);
    if (inMemory !== undefined) return this.#keep(offset, inMemory);
    if (this.#failedAtEnd === this.endOffset || this.isReading) return undefined;
    // The object store has its own limit, and must not keep other groups from the disk while it hangs.
    const isRemote = this.#partition.retained.isRemote(offset);
    if (isRemote || budget.begin('diskRead')) void this.#readStored(offset, maxBytes, isRemote);
    return undefined;
  }

  async #readStored(offset: number, maxBytes: number, isRemote: boolean): Promise<void> {
    const { endOffset } = this;
    this.isReading = true;
    // The log reports errors and damage, after which another replica becomes the leader.
    const result = await this.#partition.read(offset, maxBytes, this.isolation).catch((error: unknown) => {
      if (!(error instanceof StorageError)) throw error;
    });
    this.isReading = false;
    const read = result?.kind === 'batches' ? this.#keep(offset, result) : undefined;
    if (read === undefined && offset >= this.#partition.confirmedStartOffset) this.#failedAtEnd = endOffset;
    if (this.#isClosed) this.close();
    this.#onRead();
    if (!isRemote) this.#budget.end('diskRead');
  }

  #keep(offset: number, { records, sizeBytes, nextOffset, aborted = [] }: FetchedBatches): CachedRead | undefined {
    if (sizeBytes === 0) return undefined;
    const committed = new CommittedBatches(aborted);
    const batches: CachedBatch[] = [];
    for (const chunk of records) {
      for (const { header, bytes } of batchesOf(chunk)) {
        const { baseOffset: firstOffset, lastOffset, partitionLeaderEpoch: leaderEpoch } = header;
        const isDeliverable = !committed.isAborted(header, bytes) && !header.isControl && header.recordsCount > 0;
        batches.push({ firstOffset, lastOffset, bytes, leaderEpoch, isDeliverable });
      }
    }
    const budget = this.#budget;
    for (const cache of budget.caches) {
      if (budget.bytes + budget.excerpts.bytes <= cachedBytesMax) break;
      cache.#drop(() => true);
    }
    const costBytes = sizeBytes + batches.length * batchOverheadBytes;
    const firstOffset = Math.min(offset, (batches[0] as CachedBatch).firstOffset);
    const read = { firstOffset, lastOffset: nextOffset - 1, batches, records, costBytes, idleSweeps: 0 };
    this.#reads.unshift(read);
    let [count, bytes] = [0, 0];
    this.#drop((older) => {
      bytes += older.costBytes;
      const isScattered = this.isScattered && count < scattered.readsMax && bytes <= scattered.bytesMax;
      return count++ >= readsPerPartitionMax && !isScattered;
    });
    budget.bytes += costBytes;
    budget.caches.delete(this);
    budget.caches.add(this);
    return read;
  }

  #drop(isDropped: (read: CachedRead) => boolean): void {
    this.#reads = this.#reads.filter((read) => {
      if (!isDropped(read)) return true;
      releaseAll(read.records);
      this.#budget.bytes -= read.costBytes;
      return false;
    });
    if (this.#reads.length === 0) this.#budget.caches.delete(this);
  }
}

import { batchesOf, DecodeBudget, decodedBatchBytesMax } from '@naru/record';
import { type Clock, joinBytes } from '@naru/runtime';
import type { Abort, Block } from '../../backup/core/footer.ts';
import { type DataObject, type Manifest, partitionKey } from '../../backup/core/manifest.ts';
import type { AbortedTransaction, FetchedBatches, TimestampOffset } from '../../log/log-types.ts';
import { findInBatches } from '../../log/segment/segment-reader.ts';
import { cachedBytesMax, type DownloadCache } from './download-cache.ts';
import { type SavedLogs, unlessUnreachable } from './saved-logs.ts';

/** The default of `max.partition.fetch.bytes`, so that a fetch usually takes a whole chunk. */
const chunkBytesMax = 1_048_576;
/** All sequential readers share this read-ahead, which leaves the cache room for what they are reading now. */
const chunksAheadMax = (0.625 * cachedBytesMax) / chunkBytesMax;
const readerIdleMs = 2_000;

/** Adjacent blocks of an object that are cached together. */
interface Chunk {
  readonly object: DataObject;
  readonly blocks: Block[];
  sizeBytes: number;
  endOffset: number;
}

interface ObjectIndex {
  readonly chunks: readonly Chunk[];
  readonly aborts: readonly Abort[];
}

/** Reads the records that a manifest names. The methods throw `StorageError` with the code `remote`. */
export class RemoteReader {
  readonly saved: SavedLogs;
  readonly #cache: DownloadCache;
  readonly #clock: Clock;
  /** Where the recent reads have ended, with their times, oldest first. A read that begins there is sequential. */
  readonly #positions = new Map<string, number>();

  constructor(saved: SavedLogs, cache: DownloadCache, clock: Clock) {
    this.saved = saved;
    this.#cache = cache;
    this.#clock = clock;
  }

  /** Like `LogReader.read`, for `offset < upTo ≤ manifest.endOffset`. */
  async read(manifest: Manifest, offset: number, maxBytes: number, upTo: number): Promise<FetchedBatches> {
    const { chunks } = await this.#indexOf(manifest, manifest.objects[objectAt(manifest, offset)] as DataObject);
    const chunk = chunks.find(({ endOffset }) => endOffset > offset) as Chunk;
    const download = this.#bytesOf(manifest, chunk);
    if (this.#positions.has(`${partitionKey(manifest)}@${offset}`))
      void this.#readAhead(manifest, chunk.endOffset, upTo).catch(unlessUnreachable);
    const batches: Uint8Array[] = [];
    const read = { kind: 'batches' as const, sizeBytes: 0, firstOffset: offset, nextOffset: offset };
    for (const { header, bytes } of batchesOf(await download)) {
      if (header.lastOffset < offset) continue;
      if (batches.length === 0) read.firstOffset = header.baseOffset;
      else if (header.baseOffset >= upTo || read.sizeBytes + bytes.length > maxBytes) break;
      batches.push(bytes);
      read.sizeBytes += bytes.length;
      read.nextOffset = header.lastOffset + 1;
    }
    this.#moved(manifest, offset, read.nextOffset);
    // A view would keep the whole chunk in memory for as long as a slow client holds its response.
    return { ...read, records: [joinBytes(batches)] };
  }

  /** The aborted transactions with records in a range below `decidedEnd`. Only the footers that have some are read. */
  async abortedBetween(manifest: Manifest, from: number, end: number): Promise<AbortedTransaction[]> {
    const objects = manifest.objects.filter(({ endOffset, abortsFrom = end }) => endOffset > from && abortsFrom < end);
    const indexes = await Promise.all(objects.map((object) => this.#indexOf(manifest, object)));
    const orphans = manifest.open.map((transaction) => ({ ...transaction, markerOffset: manifest.endOffset }));
    return [...indexes.flatMap(({ aborts }) => aborts), ...orphans]
      .filter(({ firstOffset, markerOffset }) => firstOffset < end && markerOffset >= from)
      .map((abort) => ({ ...abort, lastStableOffset: 0 }));
  }

  /** The first record in a range whose timestamp is at least `timestampMs`. */
  async findTimestamp(
    manifest: Manifest,
    timestampMs: number,
    from: number,
    to: number,
  ): Promise<TimestampOffset | undefined> {
    const budget = new DecodeBudget(decodedBatchBytesMax / 4);
    const mayMatch = (part: DataObject | Block): boolean => part.endOffset > from && part.maxTimestampMs >= timestampMs;
    for (const object of manifest.objects) {
      if (object.baseOffset >= to || !mayMatch(object)) continue;
      for (const chunk of (await this.#indexOf(manifest, object)).chunks) {
        if (!chunk.blocks.some(mayMatch)) continue;
        for (const { header, bytes } of batchesOf(await this.#bytesOf(manifest, chunk))) {
          const found = header.lastOffset < from ? undefined : findInBatches(bytes, timestampMs, from, budget);
          if (found !== undefined) return found.offset < to ? found : undefined;
        }
      }
    }
    return undefined;
  }

  #moved(manifest: Manifest, from: number, to: number): void {
    const nowMs = this.#clock.monotonicMs();
    for (const offset of [from, to]) this.#positions.delete(`${partitionKey(manifest)}@${offset}`);
    for (const [position, atMs] of this.#positions) {
      if (nowMs - atMs < readerIdleMs) break;
      this.#positions.delete(position);
    }
    this.#positions.set(`${partitionKey(manifest)}@${to}`, nowMs);
  }

  /** The footers are read further ahead than the chunks, so that the end of an object causes no pause. */
  async #readAhead(manifest: Manifest, from: number, upTo: number): Promise<void> {
    let chunksLeft = Math.floor(chunksAheadMax / this.#positions.size);
    // With more readers than chunks, a read-ahead would only evict what other readers are about to use.
    if (chunksLeft === 0 || from >= upTo || this.#cache.isBusy) return;
    // A request costs about as much CPU time as a chunk, so a long read-ahead takes several chunks with each.
    const runLength = Math.ceil(chunksLeft / 4);
    const first = objectAt(manifest, from);
    const objects = manifest.objects.slice(first, first + chunksLeft + 1).filter(({ baseOffset }) => baseOffset < upTo);
    for (const index of objects.map((object) => this.#indexOf(manifest, object))) {
      const chunks = (await index).chunks.filter(({ endOffset }) => endOffset > from);
      for (let chunk = chunks.shift(); chunk !== undefined; chunk = chunks.shift()) {
        const run = [chunk, ...chunks.splice(0, this.#cache.has(chunkKeyOf(manifest, chunk)) ? 0 : runLength - 1)];
        for (const { sizeBytes } of run) chunksLeft -= Math.ceil(sizeBytes / chunkBytesMax);
        if (chunksLeft < 0 || this.#cache.isBusy) return;
        this.#download(manifest, run);
      }
    }
  }

  #indexOf(manifest: Manifest, object: DataObject): Promise<ObjectIndex> {
    return this.#cache.get(keyOf(manifest, object), object.footerBytes, async () => {
      const { blocks, aborts } = await this.saved.request((store) => store.loadFooter(manifest, object));
      return { chunks: chunksOf(object, blocks), aborts };
    });
  }

  #bytesOf(manifest: Manifest, chunk: Chunk): Promise<Uint8Array> {
    return this.#download(manifest, [chunk])[0] as Promise<Uint8Array>;
  }

  /** Gets adjacent chunks of an object from the cache, or with one request. */
  #download(manifest: Manifest, run: readonly Chunk[]): Promise<Uint8Array>[] {
    let request: Promise<Uint8Array> | undefined;
    let end = 0;
    return run.map((chunk) => {
      const start = end;
      end += chunk.sizeBytes;
      return this.#cache.get(chunkKeyOf(manifest, chunk), chunk.sizeBytes, async () => {
        const blocks = run.flatMap((each) => each.blocks);
        request ??= this.saved.request((store) => store.loadBlocks(manifest, chunk.object, blocks));
        return (await request).subarray(start, start + chunk.sizeBytes);
      });
    });
  }
}

function chunkKeyOf(manifest: Manifest, { object, endOffset }: Chunk): string {
  return `${keyOf(manifest, object)}/${endOffset}`;
}

function keyOf(manifest: Manifest, { round, hash }: DataObject): string {
  return `${partitionKey(manifest)}/${round}/${hash}`;
}

/** The index of the first object that ends after the offset. */
function objectAt({ objects }: Manifest, offset: number): number {
  let low = 0;
  let high = objects.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((objects[middle] as DataObject).endOffset <= offset) low = middle + 1;
    else high = middle;
  }
  return low;
}

function chunksOf(object: DataObject, blocks: readonly Block[]): Chunk[] {
  const chunks: Chunk[] = [];
  for (const block of blocks) {
    let chunk = chunks.at(-1);
    if (chunk === undefined || chunk.sizeBytes + block.sizeBytes > chunkBytesMax) {
      chunk = { object, blocks: [], sizeBytes: 0, endOffset: 0 };
      chunks.push(chunk);
    }
    chunk.blocks.push(block);
    chunk.sizeBytes += block.sizeBytes;
    chunk.endOffset = block.endOffset;
  }
  return chunks;
}

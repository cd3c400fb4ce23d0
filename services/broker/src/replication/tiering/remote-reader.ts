import { batchesOf, DecodeBudget, decodedBatchBytesMax } from '@naru/record';
import { assert } from '@naru/runtime';
import type { Abort, Block } from '../../backup-core/footer.ts';
import { type DataObject, type Entry, type Manifest, partitionKey } from '../../backup-core/manifest.ts';
import { between, holding, objectsOf } from '../../backup-core/pages.ts';
import type { AbortedTransaction, FetchedBatches, TimestampOffset } from '../../log/log-types.ts';
import { findInBatches } from '../../log/segment/segment-reader.ts';
import { UnderstatedObjects } from '../earlier/understated-objects.ts';
import { DownloadCache } from './download-cache.ts';
import { SavedLogs, type SavedLogsOptions, unlessUnreachable } from './saved-logs.ts';
import { UndeliveredReads } from './undelivered-reads.ts';

export const cachedBytesMax = 32 * 1_048_576;
const cacheLimits = { bytesMax: cachedBytesMax, patienceMs: 3_000 };
const tinyCacheLimits = { bytesMax: 16_384, patienceMs: 300 };
/** The default of `max.partition.fetch.bytes`. */
const readBytesMax = 1_048_576;
/** The share of the cache for the read-ahead of all readers, which leaves room for what they are reading now. */
const aheadShare = 0.625;
const objectsAheadMax = 20;
const readerIdleMs = 2_000;

/** Reads the records that a manifest names. The methods throw `StorageError` with the code `remote`. See row 108. */
export class RemoteReader {
  readonly saved: SavedLogs;
  readonly undelivered: UndeliveredReads;
  readonly understated: UnderstatedObjects;
  readonly #options: SavedLogsOptions;
  readonly #cache: DownloadCache;
  /** Where the recent reads have ended, with their times, oldest first. A read that begins there is sequential. */
  readonly #positions = new Map<string, number>();

  constructor(options: SavedLogsOptions) {
    this.#options = options;
    this.#cache = new DownloadCache({ ...options, ...(options.runtime.hasTinyLimits ? tinyCacheLimits : cacheLimits) });
    this.saved = new SavedLogs(options);
    this.undelivered = new UndeliveredReads(this.#cache);
    this.understated = new UnderstatedObjects(this.saved, options.runtime.clock);
  }

  /** Like `LogReader.read`. The records are not pooled, so several responses can share them. */
  async read(manifest: Manifest, offset: number, maxBytes: number, upTo: number): Promise<FetchedBatches> {
    assert(
      manifest.startOffset <= offset && offset < upTo && upTo <= manifest.endOffset,
      'only saved records are read',
    );
    const object: DataObject = (await objectsOf(this.saved, manifest, holding(offset)).next()).value;
    // Only whole blocks that fit are added to the first, so that few blocks wait in the cache for a later read.
    let leftBytes = Math.min(maxBytes, readBytesMax);
    const blocks = (await this.#blocksBetween(manifest, object, offset, upTo)).filter(({ sizeBytes }, index) => {
      leftBytes -= sizeBytes;
      return index === 0 || leftBytes >= 0;
    });
    const downloads = this.#download(manifest, object, blocks);
    if (this.#positions.has(`${partitionKey(manifest)}@${offset}`))
      void this.#readAhead(manifest, offset, upTo).catch(unlessUnreachable);
    const read = batchesFrom(await Promise.all(downloads), offset, maxBytes, upTo);
    assert(read.nextOffset > offset, 'a read makes progress');
    for (const block of blocks) {
      if (Math.min(block.endOffset, upTo) <= read.nextOffset) this.#cache.release(keyOf(manifest, object, block));
    }
    this.#moved(manifest, offset, read.nextOffset);
    // A view would keep a whole block in memory for as long as a slow client holds its response.
    return { ...read, records: [Buffer.concat(read.records)] };
  }

  /** The aborted transactions with records in a range below `decidedEnd`. Only the footers that have some are read. */
  async abortedBetween(manifest: Manifest, from: number, end: number): Promise<AbortedTransaction[]> {
    const mayAbort = ({ endOffset, abortsFrom = end }: Entry): boolean => endOffset > from && abortsFrom < end;
    const aborts: (readonly Abort[])[] = [];
    for await (const object of objectsOf(this.saved, manifest, mayAbort))
      aborts.push((await this.saved.loadFooter(manifest, object)).aborts);
    const orphans = manifest.open.map((transaction) => ({ ...transaction, markerOffset: manifest.endOffset }));
    return [...aborts.flat(), ...orphans]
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
    const mayMatch = (part: Entry | Block): boolean => part.maxTimestampMs >= timestampMs;
    for await (const object of objectsOf(this.saved, manifest, (each) => mayMatch(each) && between(from, to)(each))) {
      for (const block of (await this.#blocksBetween(manifest, object, from, to)).filter(mayMatch)) {
        const batches = (await this.#download(manifest, object, [block])[0]) as Uint8Array;
        this.#cache.release(keyOf(manifest, object, block));
        for (const { header, bytes } of batchesOf(batches)) {
          const found =
            header.lastOffset < from ? undefined : findInBatches(bytes, { timestampMs, fromOffset: from }, budget);
          if (found !== undefined) return found.offset < to ? found : undefined;
        }
      }
    }
    return undefined;
  }

  #moved(manifest: Manifest, from: number, to: number): void {
    const nowMs = this.#options.runtime.clock.monotonicMs();
    for (const offset of [from, to]) this.#positions.delete(`${partitionKey(manifest)}@${offset}`);
    for (const [position, atMs] of this.#positions) {
      if (nowMs - atMs < readerIdleMs) break;
      this.#positions.delete(position);
    }
    this.#positions.set(`${partitionKey(manifest)}@${to}`, nowMs);
  }

  /** Never waits for room, so it evicts nothing that another reader is about to use. */
  async #readAhead(manifest: Manifest, from: number, upTo: number): Promise<void> {
    const sharedBytes = Math.min(aheadShare * this.#cache.bytesMax, this.#options.bytesPerSecond());
    const ownBytes = sharedBytes / this.#positions.size;
    // The footers are read further ahead than the blocks, so that the end of an object causes no pause.
    const ahead = new Map<DataObject, Promise<Block[] | undefined>>();
    let leftBytes = ownBytes;
    for await (const object of objectsOf(this.saved, manifest, between(from, upTo))) {
      if (ahead.size > 0) leftBytes -= object.sizeBytes;
      ahead.set(object, this.#blocksBetween(manifest, object, from, upTo).catch(unlessUnreachable));
      if (leftBytes <= 0 || ahead.size > objectsAheadMax / this.#positions.size) break;
    }
    leftBytes = ownBytes;
    for (const [object, loading] of ahead) {
      const blocks = (await loading) ?? [];
      const run: Block[] = [];
      for (const block of blocks) {
        leftBytes -= block.sizeBytes;
        if (this.#cache.find(keyOf(manifest, object, block)) === undefined) run.push(block);
        const runBytes = run.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
        if (leftBytes < 0 || this.#cache.claimedBytes + runBytes > sharedBytes) return;
        // A request costs about as much CPU time as a mebibyte, so a long read-ahead takes many blocks with each.
        if (runBytes >= ownBytes / 4 || block === blocks.at(-1)) this.#download(manifest, object, run.splice(0));
      }
    }
  }

  async #blocksBetween(manifest: Manifest, object: DataObject, from: number, to: number): Promise<Block[]> {
    const { blocks } = await this.saved.loadFooter(manifest, object);
    return blocks.filter(({ endOffset }, index) => endOffset > from && (blocks[index - 1]?.endOffset ?? 0) < to);
  }

  /** Gets blocks from the cache, or with one request for each run of adjacent ones. */
  #download(manifest: Manifest, object: DataObject, blocks: readonly Block[]): Promise<Uint8Array>[] {
    const parts = blocks.map((block) => ({ ...block, key: keyOf(manifest, object, block) }));
    return parts.map((first, index) => {
      const known = this.#cache.find<Uint8Array>(first.key);
      if (known !== undefined) return known;
      let runBytes = 0;
      const run = parts.slice(index).filter(({ key, position, sizeBytes }) => {
        const isNext = position === first.position + runBytes && this.#cache.find(key) === undefined;
        if (isNext) runBytes += sizeBytes;
        return isNext;
      });
      return this.#cache.load(run, async () => {
        const bytes = await this.saved.download(runBytes, (store) => store.loadBlocks(manifest, object, run));
        if (run.length === 1) return [bytes];
        // A view would keep the whole run in memory.
        return run.map(({ position, sizeBytes }) =>
          Buffer.from(bytes.subarray(position - first.position).subarray(0, sizeBytes)),
        );
      })[0] as Promise<Uint8Array>;
    });
  }
}

/** Selects the batch with `offset`, and those after it that fit. */
export function batchesFrom(
  parts: readonly Uint8Array[],
  offset: number,
  maxBytes: number,
  upTo: number,
): FetchedBatches {
  const batches: Uint8Array[] = [];
  const read = { kind: 'batches' as const, sizeBytes: 0, firstOffset: offset, nextOffset: offset };
  reading: for (const part of parts) {
    for (const { header, bytes } of batchesOf(part)) {
      if (header.lastOffset < offset) continue;
      if (batches.length === 0) read.firstOffset = header.baseOffset;
      else if (header.baseOffset >= upTo || read.sizeBytes + bytes.length > maxBytes) break reading;
      batches.push(bytes);
      read.sizeBytes += bytes.length;
      read.nextOffset = header.lastOffset + 1;
    }
  }
  return { ...read, records: batches };
}

function keyOf(manifest: Manifest, { round, hash }: DataObject, { position }: Block): string {
  return `${partitionKey(manifest)}/${round}/${hash}/${position}`;
}

import { type BatchView, batchesOf, DecodeBudget, decodedBatchBytesMax, understatesTimestamp } from '@naru/record';
import type { Clock } from '@naru/runtime';
import type { Block } from '../../backup-core/footer.ts';
import { type DataObject, type Entry, isPage, type Manifest } from '../../backup-core/manifest.ts';
import { between, holding, objectsOf, unpack } from '../../backup-core/pages.ts';
import type { TimestampOffset } from '../../log/log-types.ts';
import { decodeMaxTimestamp, findInBatches } from '../../log/segment/segment-reader.ts';
import { type SavedLogs, unlessUnreachable } from '../tiering/saved-logs.ts';
import { type RemoteRecords, savedEpochOf } from '../tiering/tiering-rules.ts';

/** How far a record is expected to be ahead of the time at which it was saved. */
const aheadMsMax = 60_000;
const samplesCount = 4;
const samplingMsMax = 1_000;
/** Less than the time that a search may take. */
const scanMsMax = 2_000;
/** An object whose newest record is within this share of the retention from its upload is not worth a download. */
const recentShare = 0.01;

/** For one check of the retention. The headers of understated batches do not show their age. */
export function hiddenAgeCheck(saved: SavedLogs, manifest: Manifest): NonNullable<RemoteRecords['hidesAge']> {
  const verdicts = new Map<number, Promise<boolean | undefined>>();
  /** Undefined if the download fails. */
  const verdictAt = (offset: number): Promise<boolean | undefined> => {
    const verdict =
      verdicts.get(offset) ??
      saved.within(scanMsMax, isUnderstatedAt(saved, manifest, offset)).catch(unlessUnreachable);
    verdicts.set(offset, verdict);
    return verdict;
  };
  return async ({ baseOffset, endOffset, savedMs, maxTimestampMs }, previous, retentionMs) => {
    // An upgrade changes the leader epoch between a producer's last batch with -1 and its first corrected one, which
    // may have old timestamps. Few objects span two epochs, so these are always examined, and stay in case of doubt.
    const unpacked = await unpack(saved, manifest, holding(baseOffset));
    if (savedEpochOf(unpacked, baseOffset) !== savedEpochOf(unpacked, endOffset - 1))
      return (await verdictAt(baseOffset)) ?? true;
    const mayFollowUnderstated = previous === undefined || previous.maxTimestampMs < 0 || isPage(previous);
    const isSuspect = mayFollowUnderstated && savedMs - maxTimestampMs > recentShare * retentionMs;
    return isSuspect && ((await verdictAt(baseOffset)) ?? false);
  };
}

/** Whether a block with one of these offsets has an understated batch (see `understated-batches.ts`). */
async function isUnderstatedAt(saved: SavedLogs, manifest: Manifest, ...offsets: number[]): Promise<boolean> {
  const objects: DataObject[] = [];
  for await (const object of objectsOf(saved, manifest, holding(...offsets))) objects.push(object);
  const verdicts = objects.map(async (object) => {
    const { blocks } = await saved.loadFooter(manifest, object);
    const own = offsets.filter((offset) => holding(offset)(object));
    for (const block of new Set(own.map((offset) => blocks.find(({ endOffset }) => endOffset > offset) as Block))) {
      const batches = await download(saved, manifest, object, block);
      if (batches.some(({ header }) => understatesTimestamp(header))) return true;
    }
    return false;
  });
  return (await Promise.all(verdicts)).includes(true);
}

/**
 * Searches a range of remote records for understated batches, of which manifests and footers know nothing. The range is
 * read only if samples show such a batch. The methods throw `StorageError` with the code `remote`.
 */
export class UnderstatedObjects {
  readonly #saved: SavedLogs;
  readonly #clock: Clock;

  constructor(saved: SavedLogs, clock: Clock) {
    this.#saved = saved;
    this.#clock = clock;
  }

  /** If the time runs out, returns the first record that was not examined, so that a consumer misses none. */
  async find(manifest: Manifest, timestampMs: number, from: number, to: number): Promise<TimestampOffset | undefined> {
    const target = { timestampMs, fromOffset: from, alsoDecodes: understatesTimestamp };
    for await (const { header, bytes, budget } of this.#batches(manifest, timestampMs, from, to)) {
      const { baseOffset, baseTimestampMs, partitionLeaderEpoch: leaderEpoch } = header;
      if (budget.isSpent) return { offset: Math.max(from, baseOffset), timestampMs: baseTimestampMs, leaderEpoch };
      const found = findInBatches(bytes, target, budget);
      if (found !== undefined) return found.offset < to ? found : undefined;
    }
    return undefined;
  }

  /** Raises `knownMs` to the largest timestamp that can be found in time. */
  async largest(manifest: Manifest, knownMs: number, from: number, to: number): Promise<number> {
    let largestMs = knownMs;
    for await (const { header, bytes, budget } of this.#batches(manifest, knownMs, from, to)) {
      if (budget.isSpent) break;
      if (understatesTimestamp(header))
        largestMs = Math.max(largestMs, decodeMaxTimestamp(header, bytes, budget) ?? -1);
    }
    return largestMs;
  }

  /** Yields the batches that were saved late enough to reach the timestamp. The caller stops at a spent budget. */
  async *#batches(
    manifest: Manifest,
    timestampMs: number,
    from: number,
    to: number,
  ): AsyncGenerator<BatchView & { readonly budget: DecodeBudget }> {
    const isWanted = (entry: Entry): boolean => between(from, to)(entry) && entry.savedMs + aheadMsMax >= timestampMs;
    const wanted = manifest.entries.filter(isWanted);
    if (from >= to || wanted.length === 0) return;
    const unset = wanted.find(({ maxTimestampMs }) => maxTimestampMs < 0);
    // Slow samples shorten the scan, because the whole search fails after five seconds.
    const latestMs = this.#clock.monotonicMs() + 2 * scanMsMax;
    const sampling = this.#sample(manifest, isWanted, { from, to }, unset);
    // Without a sign of such batches, a search does not fail for a store that it would otherwise not need.
    if (!(await (unset ? sampling : this.#saved.within(samplingMsMax, sampling).catch(unlessUnreachable)))) return;
    const deadlineMs = Math.min(latestMs, this.#clock.monotonicMs() + scanMsMax);
    for await (const object of objectsOf(this.#saved, manifest, isWanted)) {
      for (const block of (await this.#saved.loadFooter(manifest, object)).blocks) {
        if (block.endOffset <= from) continue;
        const budget = new DecodeBudget(this.#clock.monotonicMs() < deadlineMs ? decodedBatchBytesMax : 0);
        for (const batch of await download(this.#saved, manifest, object, block)) {
          if (batch.header.baseOffset >= to) return;
          if (batch.header.lastOffset >= from) yield { ...batch, budget };
        }
      }
    }
  }

  async #sample(
    manifest: Manifest,
    isWanted: (entry: Entry) => boolean,
    { from, to }: { readonly from: number; readonly to: number },
    unset: Entry | undefined,
  ): Promise<boolean> {
    const first: DataObject | undefined = (await objectsOf(this.#saved, manifest, isWanted).next()).value;
    if (first === undefined) return false;
    const start = Math.max(from, first.baseOffset);
    const distance = (to - 1 - start) / (samplesCount - 1);
    const offsets = Array.from({ length: samplesCount }, (_, i) => start + Math.round(i * distance));
    return isUnderstatedAt(this.#saved, manifest, Math.max(start, unset?.baseOffset ?? start), ...offsets);
  }
}

async function download(saved: SavedLogs, manifest: Manifest, object: DataObject, block: Block): Promise<BatchView[]> {
  return [...batchesOf(await saved.download(block.sizeBytes, (store) => store.loadBlocks(manifest, object, [block])))];
}

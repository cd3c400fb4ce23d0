import type { Manifest } from '../../backup-core/manifest.ts';
import { between, holding, unpack } from '../../backup-core/pages.ts';
import type { ScanBudget } from '../../log/earlier/understated-batches.ts';
import { StorageError } from '../../log/log-errors.ts';
import type { EpochEndOffset, FetchedBatches, TimestampOffset } from '../../log/log-types.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { visibleStart } from '../../metadata/log-start.ts';
import type { RemoteReader } from './remote-reader.ts';
import { type SavedLogs, unlessUnreachable } from './saved-logs.ts';
import { decidedEnd, lossyEpochOf, savedEpochEnd, savedEpochOf } from './tiering-rules.ts';
import type { UndeliveredReads } from './undelivered-reads.ts';

/** Less than the request timeout of clients, so that they receive a retriable error. */
const searchTimeoutMs = 5_000;
/** The wait for a detail that the response can do without. */
const detailTimeoutMs = 500;

/**
 * A log as clients see it: the records that only the object store has, followed by the local ones. Without remote
 * records, the store is not used. The methods throw `StorageError`.
 */
export class RetainedLog {
  readonly #log: PartitionLog;
  readonly #reader: RemoteReader;
  readonly #saved: SavedLogs;
  readonly #hiddenEnd: () => number;

  /** The local records below `hiddenEnd` count as deleted. */
  constructor(log: PartitionLog, reader: RemoteReader, hiddenEnd: () => number) {
    this.#hiddenEnd = hiddenEnd;
    this.#log = log;
    this.#reader = reader;
    this.#saved = reader.saved;
  }

  /** Comes from the metadata, so it is known after a restart and while the store is unreachable (B3). */
  get startOffset(): number {
    return this.startBefore(this.#log.logStartOffset);
  }

  /** The start that clients see if the local records begin at this offset. */
  startBefore(localStart: number): number {
    return Math.max(this.#hiddenEnd(), localStart && visibleStart(this.#saved.startOf(this.#log), localStart));
  }

  get undelivered(): UndeliveredReads {
    return this.#reader.undelivered;
  }

  isRemote(offset: number): boolean {
    return offset < this.#log.logStartOffset && offset >= this.startOffset;
  }

  async readRemote(offset: number, maxBytes: number, isReadCommitted: boolean): Promise<FetchedBatches> {
    const log = this.#log;
    // The manifest is at least as recent as this offset.
    const localStart = Math.max(log.logStartOffset, offset + 1);
    const manifest = await this.#manifestWith(offset);
    const end = isReadCommitted ? decidedEnd(manifest, this.#saved.stateOf(log), log) : manifest.endOffset;
    if (offset >= end) throw new StorageError('remote', `the transaction at offset ${end} has no saved outcome yet`);
    const read = await this.#reader.read(manifest, offset, maxBytes, Math.min(end, localStart));
    if (!isReadCommitted) return read;
    return { ...read, aborted: await this.#reader.abortedBetween(manifest, offset, read.nextOffset) };
  }

  /** The first record whose timestamp is at least `timestampMs`. */
  async offsetForTimestamp(timestampMs: number, budget?: ScanBudget): Promise<TimestampOffset | undefined> {
    for (let from = this.startOffset; ; ) {
      const to = this.#log.logStartOffset;
      const remote = from < to ? await this.#findRemote(timestampMs, from, to) : undefined;
      if (remote !== undefined) return remote;
      const local = this.#unlessHidden(await this.#log.offsetForTimestamp(timestampMs, budget));
      // Records that have left the disk in the meantime were in neither search.
      from = Math.max(to, this.startOffset);
      if (from >= this.#log.logStartOffset) return local;
    }
  }

  /** A search cannot skip hidden records, so clients repeat it until they are deleted. */
  #unlessHidden(found: TimestampOffset | undefined): TimestampOffset | undefined {
    if (found === undefined || found.offset >= this.#hiddenEnd()) return found;
    throw new StorageError('full', 'the new leader has yet to repeat a deletion, which needs free disk space');
  }

  async #findRemote(timestampMs: number, from: number, to: number): Promise<TimestampOffset | undefined> {
    const loading = this.#manifestWith(to - 1, from);
    const search = loading.then((manifest) => this.#reader.findTimestamp(manifest, timestampMs, from, to));
    const indexed = await this.#saved.within(searchTimeoutMs, search);
    const earlier = this.#reader.understated.find(await loading, timestampMs, from, indexed?.offset ?? to);
    return (await this.#saved.within(searchTimeoutMs, earlier)) ?? indexed;
  }

  /** The first record with the largest timestamp (KIP-734). */
  async maxTimestampOffset(budget?: ScanBudget): Promise<TimestampOffset | undefined> {
    const local = this.#unlessHidden(await this.#log.maxTimestampOffset(budget));
    const [from, to] = [this.startOffset, this.#log.logStartOffset];
    if (from >= to) return local;
    const manifest = await this.#saved.within(searchTimeoutMs, this.#unpackedAt(to - 1, from));
    const remote = manifest.entries.filter(between(from, to));
    const localMs = local?.timestampMs ?? 0;
    // The largest timestamp of the first object may belong to a deleted record.
    for (const candidates of [remote, remote.slice(1)]) {
      const statedMs = candidates.reduce((largest, entry) => Math.max(largest, entry.maxTimestampMs), localMs - 1);
      const start = Math.max(from, candidates[0]?.baseOffset ?? to);
      const search = this.#reader.understated.largest(manifest, statedMs, start, to);
      const largestMs = await this.#saved.within(searchTimeoutMs, search);
      const found = largestMs >= localMs ? await this.offsetForTimestamp(largestMs, budget) : local;
      if (found !== undefined) return found;
    }
    return local;
  }

  /** The end of the records in the committed point. Undefined unless the topic is tiered and some were saved. */
  async savedEnd(): Promise<number | undefined> {
    if (!this.#log.config['remote.storage.enable']) return undefined;
    return (await this.#saved.within(searchTimeoutMs, this.#saved.summaryOf(this.#log)))?.endOffset || undefined;
  }

  /** Returns -1 if the epoch of the record is unknown, as while the store is unreachable. */
  async epochOf(offset: number): Promise<number> {
    if (!this.isRemote(offset)) return this.#log.leaderEpochs.epochOf(offset);
    const manifest = await this.#saved.within(detailTimeoutMs, this.#unpackedAt(offset)).catch(unlessUnreachable);
    return manifest === undefined ? -1 : savedEpochOf(manifest, offset);
  }

  /**
   * See `LeaderEpochs.endOffsetFor`. Locally, all remote epochs seem to end at the local start. That is good enough
   * while the store is unreachable, unless an election may have lost records that a consumer has read.
   */
  async endOfEpoch(epoch: number): Promise<EpochEndOffset> {
    const { leaderEpochs, logStartOffset, logEndOffset } = this.#log;
    const local = leaderEpochs.endOffsetFor(epoch, logEndOffset);
    if (local.endOffset > logStartOffset || !this.isRemote(local.endOffset - 1)) return local;
    const search = this.#manifestWith(logStartOffset - 1).then((manifest) =>
      epoch === leaderEpochs.latest ? local : savedEpochEnd(this.#saved, manifest, epoch, logStartOffset),
    );
    const loading = this.#saved.within(detailTimeoutMs, search);
    const mayDiverge = epoch < lossyEpochOf(this.#saved.stateOf(this.#log));
    return (await (mayDiverge ? loading : loading.catch(unlessUnreachable))) ?? local;
  }

  async #unpackedAt(offset: number, other = offset): Promise<Manifest> {
    return unpack(this.#saved, await this.#manifestWith(offset, other), holding(offset, other));
  }

  /** A retained record that the point lacks is never skipped, because a later point or a repair may bring it back. */
  async #manifestWith(offset: number, from = offset): Promise<Manifest> {
    const parts = await this.#saved.readablePartsOf(this.#log);
    // A search needs all records from its start on, apart from those that were deleted in the meantime.
    const first = Math.min(offset, Math.max(from, (await this.#saved.summaryOf(this.#log))?.startOffset ?? 0));
    for (const manifest of parts) if (manifest.startOffset <= first && offset < manifest.endOffset) return manifest;
    throw new StorageError('remote', `the current restore point lacks offset ${offset}; see 'naru backup status'`);
  }
}

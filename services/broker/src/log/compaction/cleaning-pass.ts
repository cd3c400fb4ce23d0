import { type BatchHeader, batchSizeAt, CommittedBatches, readBatchHeader, validateBatch } from '@naru/record';
import type { Workers } from '@naru/runtime';
import { type LogConfig, relativeOffsetMax } from '../log-config.ts';
import type { LogDamage } from '../log-types.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { RemovalPermit } from '../removal-permit.ts';
import { storedBatchBytesMax } from '../segment/batch-scan.ts';
import { ReadBuffer } from '../segment/read-buffer.ts';
import { logSuffix, type Segment } from '../segment/segment.ts';
import { CleanedSegment } from '../segment/segment-swap.ts';
import { SegmentMatch } from '../state/segment-match.ts';
import { hasHorizon, type PlainRules, removesTombstones, withoutRecords } from './batch-filter.ts';
import type { LogToClean } from './log-to-clean.ts';
import { MarkerFilter } from './marker-filter.ts';
import { RecordFilter } from './record-filter.ts';

/** The minimum size of a read, in bytes. */
const readBytesMin = 1024 * 1024;

/** A batch whose length, CRC and header are valid, and its position in the segment. */
interface StoredBatch {
  readonly batch: Uint8Array;
  readonly header: BatchHeader;
  readonly position: number;
}

export interface PassOptions extends RemovalPermit {
  /** `log.cleaner.dedupe.buffer.size`. */
  readonly mapBytesMax: number;
  readonly nowMs: number;
  /** See `CleaningRules`. */
  readonly earlyMs: number;
  /** All replicas are in the ISR. */
  readonly isFullyReplicated: boolean;
  /** Awaited before a cleaned segment replaces the records that a backup may be reading. */
  readonly beforeSwap?: (waiter: Pick<PassOptions, 'signal' | 'isUrgent'>) => Promise<void> | undefined;
  /** Whether that wait should make the backup hurry. */
  readonly isUrgent: boolean;
  /** Where the copy in the backup ends. It would have to start over if it missed a tombstone or a marker. */
  readonly unsavedFrom?: () => Promise<number | undefined>;
  readonly workers: Workers;
  /** Aborts the pass without waiting for its worker thread. */
  readonly signal: AbortSignal;
  /** Called after every read to enforce the I/O limit. Throws to abort the pass. */
  readonly throttle: (readBytes: number) => Promise<void>;
}

export interface Cleaned {
  readonly kind: 'cleaned';
  readonly endOffset: number;
  readonly readBytes: number;
  readonly bytesBefore: number;
  readonly bytesAfter: number;
  /** The part of `bytesAfter` in markers, and in batches whose tombstones a later pass can remove. */
  readonly expiringBytes: number;
}

export type PassResult =
  | Cleaned
  /**
   * The log was truncated or closed, or records were deleted, during the pass. Segments that were swapped are valid;
   * the others are unchanged.
   */
  | { readonly kind: 'log-changed' }
  /** A batch is corrupt. It must not be filtered or copied (row 21). */
  | { readonly kind: 'damaged'; readonly damage: LogDamage };

/**
 * Cleans a log once, from its start to the end of the dirty part, or to the offset at which the offset map is full:
 *
 * 1. The map records the last offset of every key in the dirty part. Before the dirty part, a key occurs at most once,
 *    except in a range that earlier passes did not reach. Records of aborted transactions are ignored.
 * 2. Groups of segments that fit into one segment are rewritten without the records whose key has a later offset in the
 *    map. The groups are swapped in one at a time, lowest offsets first, because a tombstone must not be removed before
 *    the records that it deletes.
 *
 * Throws `RecordError` if this broker cannot decode the records of a batch. The log cannot be cleaned in that case.
 * Throws `WorkerError` if a task is lost. The pass can then be repeated.
 */
export class CleaningPass {
  readonly #target: LogToClean;
  readonly #log: PartitionLog;
  readonly #options: PassOptions;
  readonly #truncationsAtStart: number;
  readonly #lastOfProducer: ReadonlyMap<number, LastBatch>;
  readonly #records: RecordFilter;
  readonly #buffer = new ReadBuffer();
  /** The segments that are being read. */
  #segmentsInUse: readonly Segment[] = [];
  #lastEpoch = -1;
  /** Whether a transaction marker or a tombstone was removed after its delete horizon. */
  #hasRemoved = false;
  #readBytes = 0;
  #bytesBefore = 0;
  #bytesAfter = 0;
  #expiringBytes = 0;

  constructor(target: LogToClean, options: PassOptions) {
    this.#target = target;
    this.#log = target.log;
    this.#options = options;
    this.#truncationsAtStart = target.truncationsCount;
    this.#lastOfProducer = lastOffsetsOf(target.log);
    // There are at most as many keys as offsets.
    const mapLimits = { bytesMax: options.mapBytesMax, entriesWanted: this.#endOffset - target.firstDirtyOffset };
    this.#records = new RecordFilter(options.workers, options.signal, mapLimits);
  }

  async run(): Promise<PassResult> {
    try {
      const endOffset = await this.#buildMap();
      const [first] = this.#target.segments as [Segment];
      const aborted = await this.#log.committed.abortedBetween(first.baseOffset, this.#endOffset);
      const markers = new MarkerFilter(aborted, this.#options.isFullyReplicated);
      const rules: PlainRules = {
        latestOffset: endOffset - 1,
        nowMs: this.#options.nowMs,
        earlyMs: this.#options.earlyMs,
        deleteRetentionMs: this.#log.config['delete.retention.ms'],
        // A replica that is catching up may have the old value without the tombstone, and would have to start over.
        keepsAllTombstones: !this.#options.isFullyReplicated,
        unsavedFrom: await this.#options.unsavedFrom?.(),
      };
      const reached = this.#target.segments.filter((segment) => segment.baseOffset < endOffset);
      for (const group of await groupsOf(reached, this.#log.config)) {
        this.#segmentsInUse = group;
        if (!(await withOpenFiles(group, () => this.#cleanGroup(group, rules, markers))))
          return { kind: 'log-changed' };
        this.#segmentsInUse = [];
      }
      const counts = { readBytes: this.#readBytes, bytesBefore: this.#bytesBefore, bytesAfter: this.#bytesAfter };
      return { kind: 'cleaned', endOffset, ...counts, expiringBytes: this.#expiringBytes };
    } catch (error) {
      if (error instanceof FoundDamage) return { kind: 'damaged', damage: error.damage };
      if (this.#hasLogChanged) return { kind: 'log-changed' };
      throw error;
    }
  }

  get #hasLogChanged(): boolean {
    if (this.#log.state.kind === 'closed' || this.#log.truncationsCount !== this.#truncationsAtStart) return true;
    return this.#segmentsInUse.some((segment) => segment.isGone);
  }

  /** The end offset of the cleanable segments. */
  get #endOffset(): number {
    return (this.#target.segments.at(-1) as Segment).nextOffset;
  }

  /** Returns the offset at which the map ends. */
  async #buildMap(): Promise<number> {
    const { firstDirtyOffset, segments } = this.#target;
    const dirty = segments.filter((segment) => segment.nextOffset > firstDirtyOffset);
    const lastOffset = this.#endOffset;
    const committed = new CommittedBatches(await this.#log.committed.abortedBetween(firstDirtyOffset, lastOffset));
    for (const segment of dirty) {
      this.#segmentsInUse = [segment];
      const fullAt = await withOpenFiles([segment], () => this.#mapSegment(segment, committed));
      if (fullAt !== undefined) return fullAt;
    }
    return lastOffset;
  }

  /** Returns the offset of the first record for which the map had no room; undefined when all records fit. */
  async #mapSegment(segment: Segment, committed: CommittedBatches): Promise<number | undefined> {
    const { firstDirtyOffset } = this.#target;
    const { offsets } = await segment.content();
    for await (const chunk of this.#readBatches(segment, offsets.positionFor(firstDirtyOffset))) {
      const batches = chunk
        .filter(({ batch, header }) => header.lastOffset >= firstDirtyOffset && !committed.isAborted(header, batch))
        .map(({ batch }) => batch);
      const fullAt = await this.#records.mapKeys(batches, firstDirtyOffset);
      if (fullAt !== undefined) return fullAt;
    }
    return undefined;
  }

  /** Returns false when the log changed in the meantime. */
  async #cleanGroup(group: readonly Segment[], rules: PlainRules, markers: MarkerFilter): Promise<boolean> {
    if (this.#hasLogChanged) return false;
    const first = group[0] as Segment;
    // Readers that use one of the segments continue after the swap, so its file and indexes must be open by then.
    for (const segment of group) {
      await segment.file();
      await segment.content();
    }
    const cleaned = await CleanedSegment.create(first.place);
    try {
      let isChanged = group.length > 1;
      for (const segment of group) {
        const lastPosition = segment === group.at(-1) ? segment.sizeBytes : -1;
        isChanged = (await this.#cleanSegment(segment, lastPosition, cleaned, rules, markers)) || isChanged;
      }
      this.#bytesBefore += group.reduce((sum, segment) => sum + segment.sizeBytes, 0);
      this.#bytesAfter += cleaned.sizeBytes;
      if (!isChanged) {
        await cleaned.discard();
        return true;
      }
      await cleaned.finish();
      const delay = this.#options.beforeSwap?.(this.#options);
      if (delay !== undefined) await delay.then(() => this.#options.signal.throwIfAborted());
      const removalsEnd = Math.min(this.#endOffset, rules.unsavedFrom ?? this.#endOffset);
      const removals = { markers: markers.removed, below: this.#hasRemoved ? removalsEnd : 0 };
      if (await this.#log.lifecycle.replaceSegments(this.#options, group, cleaned, this.#truncationsAtStart, removals))
        return true;
      await cleaned.discard();
      return false;
    } catch (error) {
      // A failed swap also fails the log. No file is removed in that case, and recovery determines which steps
      // completed.
      if (this.#log.state.kind === 'open') await cleaned.discard();
      throw error;
    }
  }

  /** The batch that ends at the position `end` is always retained. */
  async #cleanSegment(
    segment: Segment,
    end: number,
    cleaned: CleanedSegment,
    rules: PlainRules,
    markers: MarkerFilter,
  ): Promise<boolean> {
    let isChanged = false;
    const offsets = new SegmentMatch(segment);
    for await (const chunk of this.#readBatches(segment, 0)) {
      const entries = chunk.map(({ batch, header, position }) => {
        // A corrupt offset would look valid in the cleaned segment.
        const reason = offsets.visit(header);
        if (reason !== undefined) throw new FoundDamage(segment, position, reason);
        const mustStay = this.#mustStay(header) || position + header.sizeBytes === end;
        const isAborted = markers.isAborted(header, batch);
        // The fate of markers and aborted batches does not depend on keys.
        let kept: Uint8Array | undefined;
        if (header.isControl) kept = markers.filter(batch, header, rules, mustStay);
        else if (isAborted) kept = withoutRecords(batch, header, mustStay);
        return { batch, header, mustStay, kept, needsKeys: !header.isControl && !isAborted };
      });
      const keyed = entries.filter(({ needsKeys }) => needsKeys);
      const filtered = await this.#records.filter(keyed, rules);
      for (const [index, entry] of keyed.entries()) entry.kept = filtered[index];
      for (const { batch, header, kept } of entries) {
        isChanged ||= kept !== batch;
        const isExpired = removesTombstones(header, rules);
        this.#hasRemoved ||= kept !== batch && isExpired;
        if (kept === undefined) continue;
        const keptHeader = kept === batch ? header : readBatchHeader(kept);
        if (header.isControl || (hasHorizon(keptHeader) && !isExpired)) this.#expiringBytes += kept.length;
        cleaned.append(kept, keptHeader);
      }
      cleaned.write();
    }
    return isChanged;
  }

  /**
   * Whether a batch is retained even if it has no records left. The first batch of every leader epoch is retained, so
   * that the epochs can be rebuilt from the batches (L2, row 62). The last batch of every producer is retained, so that
   * its sequence numbers can be rebuilt (row 39). If that batch is a transaction marker, its epoch fences older
   * producers.
   */
  #mustStay(header: BatchHeader): boolean {
    const isFirstOfEpoch = header.partitionLeaderEpoch > this.#lastEpoch;
    this.#lastEpoch = header.partitionLeaderEpoch;
    if (isFirstOfEpoch) return true;
    const last = this.#lastOfProducer.get(header.producerId);
    if (last === undefined || last.epoch !== header.producerEpoch) return false;
    return header.isControl ? last.lastOffset === undefined : last.lastOffset === header.lastOffset;
  }

  /** Reads and checks complete batches in order, and yields those of each read. The next read overwrites them. */
  async *#readBatches(segment: Segment, start: number): AsyncGenerator<StoredBatch[]> {
    const file = await segment.file();
    const end = segment.sizeBytes;
    let neededBytes = readBytesMin;
    for (let position = start; position < end; ) {
      if (this.#hasLogChanged) throw new Error('the log changed while it was cleaned');
      const length = Math.min(neededBytes, end - position);
      const bytes = await this.#buffer.read(file, position, length);
      if (bytes.length < length) throw new FoundDamage(segment, position, `the file has fewer than ${end} bytes`);
      const chunk: StoredBatch[] = [];
      let at = 0;
      while (at < bytes.length) {
        const size = batchSizeAt(bytes, at);
        const isLast = position + bytes.length >= end;
        if (!isLast && (size === undefined || (size <= storedBatchBytesMax && at + size > bytes.length))) break;
        const validation = validateBatch(bytes, at, { maxBatchBytes: storedBatchBytesMax, source: 'log' });
        if (validation.kind === 'invalid') throw new FoundDamage(segment, position + at, validation.message);
        chunk.push({ batch: bytes.subarray(at, validation.end), header: validation.header, position: position + at });
        at = validation.end;
      }
      yield chunk;
      // A batch that does not fit into one read is read alone.
      neededBytes = at > 0 ? readBytesMin : Math.max(readBytesMin, batchSizeAt(bytes, 0) as number);
      position += at;
      this.#readBytes += at;
      await this.#options.throttle(bytes.length);
    }
  }
}

class FoundDamage extends Error {
  readonly damage: LogDamage;

  constructor(segment: Segment, position: number, reason: string) {
    super(reason);
    this.damage = { offset: segment.baseOffset, file: segment.path(logSuffix), position, reason };
  }
}

/** Keeps files and indexes of the segments open while `work` runs. */
async function withOpenFiles<T>(segments: readonly Segment[], work: () => Promise<T>): Promise<T> {
  const [first, ...others] = segments;
  return first === undefined ? work() : first.use(() => withOpenFiles(others, work));
}

/** A producer's last batch with records. `lastOffset` is absent if the producer epoch has only a transaction marker. */
interface LastBatch {
  readonly epoch: number;
  readonly lastOffset: number | undefined;
}

function lastOffsetsOf(log: PartitionLog): Map<number, LastBatch> {
  const lasts = new Map<number, LastBatch>();
  for (const { producerId, epoch, runs, lastSequence } of log.producers.entries()) {
    const run = runs.at(-1);
    if (run !== undefined) lasts.set(producerId, { epoch, lastOffset: run.baseOffset + run.recordsCount - 1 });
    else if (lastSequence < 0) lasts.set(producerId, { epoch, lastOffset: undefined });
  }
  return lasts;
}

/**
 * Groups adjacent segments that fit into one segment even if all their records are retained
 * (Cleaner.groupSegmentsBySize). Otherwise small segments would accumulate.
 */
async function groupsOf(segments: readonly Segment[], config: LogConfig): Promise<Segment[][]> {
  const groups: { segments: Segment[]; bytes: number; indexBytes: number }[] = [];
  for (const segment of segments) {
    const { offsets, times } = await segment.use(() => segment.content());
    const indexBytes = Math.max(offsets.sizeBytes, times.sizeBytes);
    const group = groups.at(-1);
    const fits =
      group !== undefined &&
      group.bytes + segment.sizeBytes <= config['segment.bytes'] &&
      group.indexBytes + indexBytes <= config['segment.index.bytes'] &&
      segment.nextOffset - (group.segments[0] as Segment).baseOffset <= relativeOffsetMax;
    if (!fits) groups.push({ segments: [segment], bytes: segment.sizeBytes, indexBytes });
    else {
      group.segments.push(segment);
      group.bytes += segment.sizeBytes;
      group.indexBytes += indexBytes;
    }
  }
  return groups.map((group) => group.segments);
}

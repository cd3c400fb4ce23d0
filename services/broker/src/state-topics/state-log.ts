import { type KafkaErrorName, ProtocolError } from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import { type BatchView, batchesOf, decodeRecords, RecordError, readMarker } from '@naru/record';
import { type Clock, type Deadlines, releaseAll, retainAll, type Steps, type TurnEnd } from '@naru/runtime';
import type { Partition } from '../replication/partition.ts';
import type { Watcher } from '../replication/watchers.ts';
import type { RecordCodec } from './record-codec.ts';
import type { Marker, Origin, TransactionOfWrite } from './transactional-writes.ts';
import { type WriteOutcome, WriteQueue } from './write-queue.ts';

export interface StateLogOptions<StateRecord> {
  readonly partition: Partition;
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  readonly turnEnd: TurnEnd;
  /** A write that is not replicated within this time fails with `not-available`. */
  readonly writeTimeoutMs: number;
  readonly logger: Logger;
  /** The name of the log's contents in messages, for example "groups". */
  readonly contents: string;
  readonly codec: RecordCodec<StateRecord>;
  /** Called for each replicated record, in the order of the log. */
  readonly apply: (record: StateRecord, origin: Origin) => void;
  /** Called for each replicated marker. Only the logs of groups contain markers. */
  readonly applyMarker?: (marker: Marker) => void;
  /** Called when the state is complete and the owner can serve requests. */
  readonly onActive: () => void;
  /** Called when the leader epoch has ended, before the waiting writes fail with `not-coordinator`. */
  readonly onClosing: () => void;
  readonly onClosed: () => void;
}

/** Runs a part of a replay when the broker has the time and the memory for it. */
export type Replay = (steps: Steps) => Promise<void>;

/** Bytes read from the log at a time while loading. */
const loadBytes = 1024 * 1024;
const recordsPerStep = 500;

/**
 * One partition of an internal topic, during one leader epoch of this broker. The state of its coordinator is a
 * function of this log (G8; rows 50, 51).
 *
 * - loading: the log is replayed up to its end at the start of the epoch.
 * - replayed: the high watermark has to reach that offset. Until then the records that were read may still be
 *   truncated.
 * - active: the coordinator serves requests and writes records.
 * - closed: the epoch has ended.
 */
export class StateLog<StateRecord> implements Watcher {
  readonly partition: Partition;
  readonly leaderEpoch: number;
  readonly #options: StateLogOptions<StateRecord>;
  readonly #writes: WriteQueue<StateRecord>;
  readonly #loadEndOffset: number;
  #replayedCount = 0;
  #phase: 'loading' | 'replayed' | 'active' | 'closed' = 'loading';

  constructor(options: StateLogOptions<StateRecord>) {
    const { partition, deadlines, clock, writeTimeoutMs, codec, apply, applyMarker } = options;
    this.#options = options;
    this.partition = partition;
    this.leaderEpoch = partition.leaderEpoch;
    this.#loadEndOffset = partition.log.logEndOffset;
    this.#writes = new WriteQueue({
      partition,
      deadlines,
      timeoutMs: writeTimeoutMs,
      wallMs: () => clock.wallMs(),
      encode: (record) => codec.encode(record),
      apply,
      applyMarker: (marker) => applyMarker?.(marker),
    });
    partition.highWatermarkWatchers.add(this);
  }

  /** The coordinator serves requests, and the partition is still in this leader epoch. */
  get isActive(): boolean {
    return this.#phase === 'active' && this.#isCurrent;
  }

  get isLoading(): boolean {
    return this.#phase === 'loading' || this.#phase === 'replayed';
  }

  get isClosed(): boolean {
    return this.#phase === 'closed';
  }

  get #isCurrent(): boolean {
    return this.partition.isLeader && this.partition.leaderEpoch === this.leaderEpoch;
  }

  load(replay: Replay): Promise<void> {
    return this.partition.log.lifecycle.withoutCleaning(() => this.#load(replay));
  }

  async #load(replay: Replay): Promise<void> {
    const { logger, contents, clock } = this.#options;
    const startedMs = clock.monotonicMs();
    let offset = this.partition.log.logStartOffset;
    while (offset < this.#loadEndOffset && !this.isClosed) {
      const result = await this.partition.readForFollower(offset, loadBytes);
      if (!this.#isCurrent) this.close();
      if (this.isClosed) return;
      if (result.kind === 'batches' && result.nextOffset > offset) {
        retainAll(result.records);
        try {
          for (const records of result.records) await replay(this.#replay(records));
        } finally {
          releaseAll(result.records);
        }
        offset = result.nextOffset;
      } else if (result.kind === 'out-of-range' && result.logStartOffset > offset) {
        // Old segments were deleted in the meantime.
        offset = result.logStartOffset;
      } else {
        // The log is corrupt, and this broker resigns as the partition's leader (row 21).
        logger.error({ ...this.#label, offset, result: result.kind }, `could not load ${contents}`);
        return;
      }
    }
    if (this.isClosed) return;
    const tookMs = clock.monotonicMs() - startedMs;
    const size = { records: this.#replayedCount, bytes: this.partition.log.sizeBytes };
    logger.debug(
      { ...this.#label, endOffset: this.#loadEndOffset, ...size, tookMs },
      `replayed the log of the ${contents}`,
    );
    this.#phase = 'replayed';
    this.#advance();
  }

  *#replay(records: Uint8Array): Steps {
    for (const batch of batchesOf(records)) {
      try {
        yield* this.#replayBatch(batch);
      } catch (error) {
        if (!(error instanceof RecordError)) throw error;
        const offset = batch.header.baseOffset;
        this.#options.logger.error({ ...this.#label, offset, err: error }, 'skipped an unreadable batch');
      }
    }
  }

  *#replayBatch({ header, bytes }: BatchView): Steps {
    if (header.isControl) {
      const marker = readMarker(bytes);
      if (marker !== undefined) this.#options.applyMarker?.(marker);
      if (++this.#replayedCount % recordsPerStep === 0) yield;
      return;
    }
    const producerId = header.isTransactional ? header.producerId : undefined;
    for (const { offset, key, value } of decodeRecords(bytes)) {
      this.#replayRecord(key, value, { offset, producerId, timestampMs: header.maxTimestampMs });
      if (++this.#replayedCount % recordsPerStep === 0) yield;
    }
  }

  /**
   * Any producer may write to this topic. Records in another format are skipped, because no client can depend on them.
   */
  #replayRecord(key: Uint8Array | null, value: Uint8Array | null, origin: Origin): void {
    try {
      const record = key === null ? undefined : this.#options.codec.decode(key, value);
      if (record !== undefined) this.#options.apply(record, origin);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      const { offset } = origin;
      this.#options.logger.error({ ...this.#label, offset, err: error }, 'skipped an unreadable record');
    }
  }

  /**
   * Calls `onAppended` with the appended records, and then calls `done` once, possibly before this method returns. With
   * `isAtomic`, either all records are written or none.
   */
  write(
    records: readonly StateRecord[],
    done: (outcome: WriteOutcome) => void,
    onAppended?: (records: readonly StateRecord[]) => void,
    isAtomic = false,
  ): void {
    if (!this.isActive) done('not-coordinator');
    else this.#writes.write(records, done, onAppended, isAtomic);
  }

  /** Writes records that take effect with a transaction, all in one batch. */
  async writeInTransaction(
    records: readonly StateRecord[],
    transaction: TransactionOfWrite,
  ): Promise<WriteOutcome | KafkaErrorName> {
    return this.isActive ? this.#writes.writeInTransaction(records, transaction) : 'not-coordinator';
  }

  /** Called in the same turn as the append, so that the log and this queue have the same order. */
  markersAppended(markers: readonly Marker[], endOffset: number): void {
    this.#writes.markersAppended(markers, endOffset);
  }

  /** Records that are appended and not yet replicated. */
  pendingRecords(): Iterable<StateRecord> {
    return this.#writes.pending();
  }

  /** Called by the partition in the middle of a change, so the result is checked at the end of the turn. */
  wake(): void {
    this.#options.turnEnd.schedule(this.#advance);
  }

  readonly #advance = (): void => {
    if (this.isClosed) return;
    if (!this.#isCurrent) {
      this.close();
      return;
    }
    const { highWatermark } = this.partition;
    if (this.#phase === 'replayed' && highWatermark >= this.#loadEndOffset) {
      this.#phase = 'active';
      this.#options.onActive();
    }
    this.#writes.highWatermarkAdvanced(highWatermark);
  };

  /** Ends the leader epoch. The coordinator stops serving before the waiting requests receive their responses. */
  close(): void {
    if (this.isClosed) return;
    const { logger, contents, onClosing, onClosed } = this.#options;
    this.#phase = 'closed';
    this.partition.highWatermarkWatchers.delete(this);
    onClosing();
    this.#writes.failAll();
    logger.info(this.#label, `no longer coordinating ${contents}`);
    onClosed();
  }

  get #label(): { readonly partition: number; readonly leaderEpoch: number } {
    return { partition: this.partition.index, leaderEpoch: this.leaderEpoch };
  }
}

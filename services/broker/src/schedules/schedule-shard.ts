import { batchesOf, RecordReader } from '@naru/record';
import { longWorkOf, type Steps, type Timer } from '@naru/runtime';
import type { Partition } from '../replication/partition.ts';
import { type Replay, StateLog } from '../state-topics/state-log.ts';
import type { WriteOutcome } from '../state-topics/write-queue.ts';
import type { Entry } from './core/schedule-index.ts';
import { type Found, type ScheduleRecord, scheduleRecords, type Target } from './core/stored-records.ts';
import { type PartitionQueue, Timetable } from './core/timetable.ts';
import { correctDisplacedRules } from './displaced-rules.ts';
import { expireSome } from './expiry.ts';
import { PartitionDelivery, tickMs } from './partition-delivery.ts';
import type { ScheduleContext, ScheduleStore } from './schedule-context.ts';

const writeTimeoutMs = 5_000;
/** Wanted records that are closer than this share a read. */
const gapOffsetsMax = 32;
const readBytesMax = 1024 * 1024;

/**
 * The timetables in one partition of the internal topic, during one leader epoch of this broker. A change applies as
 * soon as it is appended, so the log orders cancellations and deliveries. It has no effect outside this broker, whether
 * as a response or as a delivery, until it is committed.
 */
export class ScheduleShard implements ScheduleStore {
  readonly context: ScheduleContext;
  readonly partition: Partition;
  readonly leaderEpoch: number;
  /** By topic id. */
  readonly tables = new Map<string, Timetable>();
  /** The estimated memory of the timetables. */
  bytes = 0;
  readonly #log: StateLog<ScheduleRecord>;
  readonly #deliveries = new Map<PartitionQueue, PartitionDelivery>();
  #timer: Timer | undefined;
  #expiring: Promise<void> | undefined;

  constructor(context: ScheduleContext, partition: Partition, onClosed: (shard: ScheduleShard) => void) {
    this.context = context;
    this.partition = partition;
    this.leaderEpoch = partition.leaderEpoch;
    this.#log = new StateLog({
      ...context,
      partition,
      writeTimeoutMs,
      contents: 'scheduled records',
      codec: scheduleRecords,
      apply: (record, { offset }) => this.isLoading && this.#apply(record, offset),
      onActive: () => this.#tickIn(0),
      onClosing: () => {
        this.#timer?.cancel();
        for (const delivery of this.#deliveries.values()) delivery.stop();
      },
      onClosed: () => onClosed(this),
    });
  }

  get isActive(): boolean {
    return this.#log.isActive;
  }

  get isLoading(): boolean {
    return this.#log.isLoading;
  }

  get isClosed(): boolean {
    return this.#log.isClosed;
  }

  load(replay: Replay): Promise<void> {
    return this.#log.load(replay);
  }

  close(): void {
    this.#log.close();
  }

  /** An empty timetable may be replaced during any wait. */
  tableOf(target: Target): Timetable {
    if (!this.tables.has(target.topicId)) this.tables.set(target.topicId, new Timetable(target));
    return this.tables.get(target.topicId) as Timetable;
  }

  /** Appends and applies all of the records, or returns false. */
  append(records: readonly ScheduleRecord[]): boolean {
    let isAppended = false;
    const apply = (): void => {
      let offset = this.partition.log.logEndOffset - records.length;
      for (const record of records) this.#apply(record, offset++);
      isAppended = true;
    };
    this.#log.write(records, () => {}, apply, true);
    return isAppended;
  }

  /** Waits for everything that has been appended. */
  committed(): Promise<WriteOutcome> {
    return new Promise((resolve) => this.#log.write([], resolve));
  }

  #apply(record: ScheduleRecord, offset: number): void {
    const table = this.tableOf(record.target);
    this.bytes -= table.bytes;
    table.apply(record, offset, record.kind === 'receipt' ? this.context.clock.monotonicMs() : 0);
    this.bytes += table.bytes;
  }

  /** Reads the contents of entries, except for those that are no longer in the log. Throws if a read fails. */
  async read(entries: readonly Entry[]): Promise<Map<Entry, Found>> {
    const sorted = entries.toSorted((a, b) => a.offset - b.offset);
    const wanted = new Map(sorted.map((entry) => [entry.offset, entry]));
    const found = new Map<Entry, Found>();
    let offset = this.partition.log.logStartOffset;
    for (const [index, entry] of sorted.entries()) {
      if (entry.offset < offset) continue;
      const read = await this.partition.readForFollower(entry.offset, spanBytes(sorted, index));
      if (!this.isActive || read.kind !== 'batches' || read.nextOffset <= entry.offset) {
        throw new UnreadableError(`offset ${entry.offset} of ${this.partition.topic} cannot be read`);
      }
      for (const part of read.records) for (const { bytes } of batchesOf(part)) collect(bytes, wanted, found);
      offset = read.nextOffset;
    }
    return found;
  }

  /** Delivers the records of a partition that are due, or will be before the next tick. */
  wake(table: Timetable, partition: number, nowMs: number): void {
    const queue = table.queues.get(partition);
    if (queue === undefined || !this.isActive) return;
    if (!this.#deliveries.has(queue)) this.#deliveries.set(queue, new PartitionDelivery(this, table, partition));
    this.#deliveries.get(queue)?.wake(nowMs);
  }

  #tickIn(delayMs: number): void {
    this.#timer = this.context.timers.after(delayMs, async () => {
      this.#expiring ??= this.#expire()
        .catch((err: unknown) => this.context.logger.warn({ err }, 'could not expire or correct scheduled records'))
        .finally(() => {
          this.#expiring = undefined;
        });
      await longWorkOf(this.context).run(this.#wakeAll());
      if (!this.isClosed) this.#tickIn(tickMs);
    });
  }

  /** Costs one step for each target partition, whatever the number of its records. */
  *#wakeAll(): Steps {
    for (const table of this.tables.values()) {
      const nowMs = this.context.time.reachedMs();
      for (const partition of table.queues.keys()) yield this.wake(table, partition, nowMs);
    }
  }

  async #expire(): Promise<void> {
    for (const table of this.tables.values()) {
      do await longWorkOf(this.context).next();
      while (this.isActive && (await expireSome(this, table)));
      if (this.isActive) await correctDisplacedRules(this, table);
      if (!table.isEmpty) continue;
      this.tables.delete(table.topicId);
      this.bytes -= table.bytes;
      for (const queue of table.queues.values()) this.#deliveries.delete(queue);
    }
  }
}

/** The leadership has ended, or the log is damaged and another replica will take over. */
export class UnreadableError extends Error {}

/** The size of a read that begins at an entry, and includes the entries that follow it closely. */
function spanBytes(sorted: readonly Entry[], index: number): number {
  let { offset, bytes } = sorted[index] as Entry;
  for (let i = index + 1; i < sorted.length && bytes < readBytesMax; i++) {
    const next = sorted[i] as Entry;
    if (next.offset - offset > gapOffsetsMax) break;
    bytes += (next.offset - offset) * next.bytes;
    offset = next.offset;
  }
  return Math.min(Math.ceil(1.25 * bytes), readBytesMax);
}

function collect(batch: Uint8Array, wanted: ReadonlyMap<number, Entry>, found: Map<Entry, Found>): void {
  for (const reader = new RecordReader(batch); reader.next(); ) {
    const entry = wanted.get(reader.offset);
    if (entry === undefined || reader.key === null || reader.value === null) continue;
    // The log only lends its buffers.
    const record = scheduleRecords.decode(reader.key, Buffer.from(reader.value));
    if (record?.kind === 'schedule' && record.value !== null)
      found.set(entry, { id: record.name, stored: record.value });
  }
}

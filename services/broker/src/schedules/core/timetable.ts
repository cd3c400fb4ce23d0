import { readBatchHeader } from '@naru/record';
import type { scheduleState, schedules } from '@naru/rpc';
import { itemBytes } from '../../memory/sizes.ts';
import { DueOrder, type Position } from './due-order.ts';
import { ruleText } from './recurrence.ts';
import { type Schedule, type ScheduleRecord, storedBytes, type Target } from './stored-records.ts';

/** What the coordinator keeps in memory of a scheduled record. Its contents are in the log, at `offset`. */
export interface Entry extends Position {
  readonly id: string;
  readonly bytes: number;
  readonly order: DueOrder<Entry>;
}

/** The records for one partition of the target. */
export class PartitionQueue {
  readonly waiting = new DueOrder<Entry>();
  delivery: (scheduleState.StoredDelivery & { readonly offset: number; readonly count: number }) | undefined;
  /** Why the last attempt to deliver has failed. */
  obstacle: string | undefined;
}

/** A record counts as overdue after this time, which is longer than a failover. */
const overdueMs = 30_000;

/** The scheduled records of one topic. The state is a function of the records in the internal topic. */
export class Timetable implements Target {
  readonly topic: string;
  readonly topicId: string;
  readonly entries = new Map<string, Entry>();
  readonly queues = new Map<number, PartitionQueue>();
  /** The records that could not be delivered, by the time of their removal. */
  readonly failed = new DueOrder<Entry>();
  /** For each record that repeats: its rule, and the time of its next regular occurrence if another precedes it. */
  readonly rules = new Map<
    string,
    { readonly text: string; readonly dueMs: number; readonly regularMs?: number | undefined }
  >();
  /** By sender, beginning with the oldest. `seenMs` is monotonic, so an outage expires no receipt. */
  readonly receipts = new Map<string, scheduleState.StoredReceipt & { readonly seenMs: number }>();
  losses: scheduleState.StoredScheduleLosses | undefined;
  /** The estimated memory. */
  bytes = 0;

  constructor({ topic, topicId }: Target) {
    this.topic = topic;
    this.topicId = topicId;
  }

  get isEmpty(): boolean {
    return this.entries.size + this.receipts.size === 0 && this.losses === undefined && this.#deliveringCount === 0;
  }

  get #deliveringCount(): number {
    return this.queues.values().reduce((sum, { delivery }) => sum + (delivery?.count ?? 0), 0);
  }

  /** False once the record has been replaced, cancelled or taken for delivery. */
  isCurrent(entry: Entry): boolean {
    return this.entries.get(entry.id) === entry;
  }

  apply({ kind, name, value }: ScheduleRecord, offset: number, seenMs: number): void {
    if (kind === 'schedule') this.#set(name, value, offset);
    else if (kind === 'losses') this.losses = value ?? undefined;
    else if (kind === 'delivery') {
      const stored = value && { ...value, offset, count: readBatchHeader(value.batch).recordsCount };
      this.#queueOf(Number(name)).delivery = stored ? { ...stored, batch: Buffer.from(stored.batch) } : undefined;
    } else {
      const before = this.receipts.get(name);
      this.bytes += receiptBytes(value?.outcomes.length) - receiptBytes(before?.outcomes.length);
      this.receipts.delete(name);
      if (value !== null) this.receipts.set(name, { ...value, outcomes: new Uint8Array(value.outcomes), seenMs });
    }
  }

  #set(id: string, value: Schedule | null, offset: number): void {
    const before = this.entries.get(id);
    if (before !== undefined) {
      before.order.delete(before);
      this.bytes -= entryBytes(id, this.rules.delete(id));
    }
    if (value === null) return void this.entries.delete(id);
    const { dueMs, regularMs, expiresMs, recurrence } = value;
    const order = expiresMs === undefined ? this.#queueOf(value.partition).waiting : this.failed;
    this.#add({ id: before?.id ?? id, dueMs: expiresMs ?? dueMs, offset, bytes: storedBytes(this, id, value), order });
    if (recurrence !== undefined) this.rules.set(id, { text: ruleText(recurrence), dueMs, regularMs });
    this.bytes += entryBytes(id, recurrence !== undefined);
  }

  /** Lets other records pass. The stored time does not change. */
  postpone(entry: Entry, dueMs: number): void {
    entry.order.delete(entry);
    this.#add({ ...entry, dueMs });
  }

  #add(entry: Entry): void {
    this.entries.set(entry.id, entry);
    entry.order.add(entry);
  }

  #queueOf(partition: number): PartitionQueue {
    if (!this.queues.has(partition)) {
      this.queues.set(partition, new PartitionQueue());
      this.bytes += itemBytes.scheduleQueue;
    }
    return this.queues.get(partition) as PartitionQueue;
  }

  /** The record that adds to the reported losses. */
  lossOf(count: number, cause: string, lastMs: number): ScheduleRecord {
    const value = { count: (this.losses?.count ?? 0) + count, cause, lastMs };
    return { kind: 'losses', target: this, name: '', value };
  }

  describe(nowMs: number): schedules.TopicSchedules {
    let [overdue, obstacle] = [0, ''];
    let nextDueMs: number | undefined;
    for (const [partition, queue] of this.queues) {
      const dueMs = queue.delivery?.firstDueMs ?? queue.waiting.first?.dueMs;
      if (dueMs === undefined) continue;
      nextDueMs = Math.min(nextDueMs ?? dueMs, dueMs);
      if (dueMs > nowMs - overdueMs) continue;
      overdue += (queue.delivery?.count ?? 0) + queue.waiting.countUpTo(nowMs - overdueMs);
      if (queue.obstacle !== undefined) obstacle ||= `partition ${partition}: ${queue.obstacle}`;
    }
    const waiting = this.entries.size - this.failed.size + this.#deliveringCount;
    const { count: lost = 0, cause: lossCause = '', lastMs: lastLossMs } = this.losses ?? {};
    return { topic: this.topic, waiting, overdue, nextDueMs, obstacle, lost, lossCause, lastLossMs };
  }
}

export function entryBytes(id: string, repeats: boolean): number {
  return itemBytes.scheduledRecord * (repeats ? 2 : 1) + id.length;
}

export function receiptBytes(changesCount: number | undefined): number {
  return changesCount === undefined ? 0 : itemBytes.scheduleReceipt + changesCount;
}

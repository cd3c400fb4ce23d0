import { readBatchHeader } from '@naru/record';
import type { scheduleState, schedules } from '@naru/rpc';
import { itemBytes } from '../../memory/sizes.ts';
import { ruleText } from './recurrence.ts';
import { failedList, ScheduleIndex } from './schedule-index.ts';
import { type Schedule, type ScheduleRecord, storedBytes, type Target } from './stored-records.ts';

/** The delivery to one partition of the target. */
export class PartitionQueue {
  delivery: (scheduleState.StoredDelivery & { readonly offset: number; readonly count: number }) | undefined;
  /** Why the last attempt to deliver has failed. */
  obstacle: string | undefined;
}

type RuleTiming = Pick<Schedule, 'dueMs' | 'regularMs' | 'computedMs' | 'startMs' | 'formerMs'>;

/** A record counts as overdue after this time, which is longer than a failover. */
const overdueMs = 30_000;

/** The scheduled records of one topic. The state is a function of the records in the internal topic. */
export class Timetable implements Target {
  readonly topic: string;
  readonly topicId: string;
  readonly index = new ScheduleIndex();
  readonly queues = new Map<number, PartitionQueue>();
  /** The text and the timing of each record that repeats. */
  readonly rules = new Map<string, RuleTiming & { readonly text: string }>();
  /** The latest `computedMs` since the rules were last checked against the clock. */
  latestComputedMs = 0;
  /** By sender, beginning with the oldest. `seenMs` is monotonic, so an outage expires no receipt. */
  readonly receipts = new Map<string, scheduleState.StoredReceipt & { readonly seenMs: number }>();
  losses: scheduleState.StoredScheduleLosses | undefined;
  #mapsBytes = 0;

  constructor({ topic, topicId }: Target) {
    this.topic = topic;
    this.topicId = topicId;
  }

  /** The estimated memory. */
  get bytes(): number {
    return this.#mapsBytes + this.index.size * itemBytes.scheduledRecord;
  }

  get isEmpty(): boolean {
    return this.index.size + this.receipts.size === 0 && this.losses === undefined && this.#deliveringCount === 0;
  }

  get #deliveringCount(): number {
    return [...this.queues.values()].reduce((sum, { delivery }) => sum + (delivery?.count ?? 0), 0);
  }

  apply({ kind, name, value }: ScheduleRecord, offset: number, seenMs: number): void {
    if (kind === 'schedule') this.#set(name, value, offset);
    else if (kind === 'losses') this.losses = value ?? undefined;
    else if (kind === 'delivery') {
      const stored = value && { ...value, offset, count: readBatchHeader(value.batch).recordsCount };
      this.#queueOf(Number(name)).delivery = stored ? { ...stored, batch: Buffer.from(stored.batch) } : undefined;
    } else {
      const before = this.receipts.get(name);
      this.#mapsBytes += receiptBytes(value?.outcomes.length) - receiptBytes(before?.outcomes.length);
      this.receipts.delete(name);
      if (value !== null) this.receipts.set(name, { ...value, outcomes: new Uint8Array(value.outcomes), seenMs });
    }
  }

  #set(id: string, value: Schedule | null, offset: number): void {
    if (this.rules.delete(id)) this.#mapsBytes -= ruleBytes(id);
    if (value === null) return void this.index.set(id, undefined);
    const { partition, dueMs, regularMs, expiresMs, recurrence, computedMs, startMs, formerMs } = value;
    const list = expiresMs === undefined ? partition : failedList;
    this.#queueOf(partition);
    this.index.set(id, { list, dueMs: expiresMs ?? dueMs, offset, bytes: storedBytes(this, id, value) });
    if (recurrence === undefined) return;
    this.rules.set(id, { text: ruleText(recurrence), dueMs, regularMs, computedMs, startMs, formerMs });
    this.latestComputedMs = Math.max(this.latestComputedMs, computedMs ?? 0);
    this.#mapsBytes += ruleBytes(id);
  }

  #queueOf(partition: number): PartitionQueue {
    if (!this.queues.has(partition)) {
      this.queues.set(partition, new PartitionQueue());
      this.#mapsBytes += itemBytes.scheduleQueue;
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
      const dueMs = queue.delivery?.firstDueMs ?? this.index.firstDueMs(partition);
      if (dueMs === undefined) continue;
      nextDueMs = Math.min(nextDueMs ?? dueMs, dueMs);
      if (dueMs > nowMs - overdueMs) continue;
      overdue += (queue.delivery?.count ?? 0) + this.index.count(partition, nowMs - overdueMs);
      if (queue.obstacle !== undefined) obstacle ||= `partition ${partition}: ${queue.obstacle}`;
    }
    const waiting = this.index.size - this.index.count(failedList) + this.#deliveringCount;
    const { count: lost = 0, cause: lossCause = '', lastMs: lastLossMs } = this.losses ?? {};
    return { topic: this.topic, waiting, overdue, nextDueMs, obstacle, lost, lossCause, lastLossMs };
  }
}

export function entryBytes(id: string, repeats: boolean): number {
  return itemBytes.scheduledRecord + (repeats ? ruleBytes(id) : 0);
}

function ruleBytes(id: string): number {
  return itemBytes.scheduleRule + id.length;
}

export function receiptBytes(changesCount: number | undefined): number {
  return changesCount === undefined ? 0 : itemBytes.scheduleReceipt + changesCount;
}

import type { ScheduleRecord } from './core/stored-records.ts';
import type { Timetable } from './core/timetable.ts';
import type { ScheduleContext } from './schedule-context.ts';

/** Clients repeat a request for at most ten minutes. */
const receiptMs = 15 * 60_000;
/** How long a record that could not be delivered is kept, and a loss is listed. */
export const failedMs = 7 * 86_400_000;
const recordsPerBatch = 500;
const batchesPerTick = 100;

/** Yields batches that remove what has expired, and what waits for a deleted topic. Each must be applied in turn. */
export function* expiredRecords(
  table: Timetable,
  context: ScheduleContext,
  nowMs: number,
): Generator<ScheduleRecord[]> {
  for (let i = 0; i < batchesPerTick && nowMs > 0; i++) {
    const records: ScheduleRecord[] = [];
    let lostCount = 0;
    for (const [kind, name, lost] of expiredItems(table, context, nowMs).take(recordsPerBatch)) {
      records.push({ kind, target: table, name, value: null });
      lostCount += lost;
    }
    if (lostCount > 0) records.push(table.lossOf(lostCount, 'The topic was deleted.', nowMs));
    if (records.length === 0) return;
    yield records;
  }
}

function* expiredItems(
  { topicId, failed, queues, receipts, losses }: Timetable,
  { publisher, clock }: ScheduleContext,
  nowMs: number,
): Generator<[kind: ScheduleRecord['kind'], name: string, lostCount: number]> {
  const isDeleted = !publisher.image.topicNames.has(topicId);
  for (const [partition, { waiting, delivery }] of isDeleted ? queues : []) {
    if (delivery !== undefined) yield ['delivery', String(partition), delivery.count];
    for (const { id } of waiting.after()) yield ['schedule', id, 1];
  }
  for (const { id, dueMs } of failed.after()) {
    if (dueMs > nowMs && !isDeleted) break;
    yield ['schedule', id, 0];
  }
  for (const [sender, { seenMs }] of receipts) {
    if (clock.monotonicMs() - seenMs < receiptMs) break;
    yield ['receipt', sender, 0];
  }
  if (losses !== undefined && nowMs - losses.lastMs >= failedMs) yield ['losses', '', 0];
}

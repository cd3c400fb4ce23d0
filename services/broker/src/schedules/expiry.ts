import { failedList } from './core/schedule-index.ts';
import type { ScheduleRecord } from './core/stored-records.ts';
import type { Timetable } from './core/timetable.ts';
import type { ScheduleStore } from './schedule-context.ts';

/** Clients repeat a request for at most ten minutes. */
const receiptMs = 15 * 60_000;
/** How long a record that could not be delivered is kept, and a loss is listed. */
export const failedMs = 7 * 86_400_000;
const batch = { records: 1_000, readBytes: 1024 * 1024 };

/** Removes one batch of what has expired or waits for a deleted topic. Returns whether it has removed anything. */
export async function expireSome(store: ScheduleStore, target: Timetable): Promise<boolean> {
  const { publisher, clock, time } = store.context;
  const { index, queues, receipts } = target;
  const nowMs = time.reachedMs();
  if (nowMs === 0) return false;
  const isDeleted = !publisher.image.topicNames.has(target.topicId);
  const list =
    (isDeleted ? [...queues.keys()].find((each) => index.firstDueMs(each) !== undefined) : undefined) ?? failedList;
  const entries = index.due(list, isDeleted ? Number.POSITIVE_INFINITY : nowMs, batch.readBytes);
  const contents = await store.read(entries);
  const records: ScheduleRecord[] = [];
  const remove = (kind: ScheduleRecord['kind'], name: string): void =>
    void records.push({ kind, target, name, value: null });
  let lostCount = 0;
  for (const entry of entries.filter((each) => index.has(each))) {
    const id = contents.get(entry)?.id;
    if (id === undefined) index.forget(entry);
    else remove('schedule', id);
    if (list !== failedList) lostCount++;
  }
  for (const [partition, { delivery }] of isDeleted ? queues : []) {
    if (delivery !== undefined) remove('delivery', String(partition));
    lostCount += delivery?.count ?? 0;
  }
  for (const [sender, { seenMs }] of receipts) {
    if (clock.monotonicMs() - seenMs < receiptMs || records.length >= batch.records) break;
    remove('receipt', sender);
  }
  if (lostCount > 0) records.push(target.lossOf(lostCount, 'The topic was deleted.', nowMs));
  else if (nowMs - (target.losses?.lastMs ?? nowMs) >= failedMs) remove('losses', '');
  return records.length > 0 && store.append(records) && (await store.committed()) === 'committed';
}

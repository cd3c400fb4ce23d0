import { longWorkOf } from '@naru/runtime';
import { clockErrorMs, correctedDueMs } from './core/recurrence.ts';
import type { Entry } from './core/schedule-index.ts';
import type { Timetable } from './core/timetable.ts';
import type { ScheduleStore } from './schedule-context.ts';

const batch = { records: 100, readBytes: 1024 * 1024 };

/** Resumes the rules whose next time was computed while the clocks were ahead. Costs nothing if there is none. */
export async function correctDisplacedRules(store: ScheduleStore, table: Timetable): Promise<void> {
  const { time, logger } = store.context;
  const nowMs = table.rules.size > 0 ? time.startMs() : undefined;
  if (nowMs === undefined || table.latestComputedMs <= nowMs + clockErrorMs) return;
  const batches: Entry[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  await longWorkOf(store.context).each([...table.rules.keys()], (id) => {
    const entry = (table.rules.get(id)?.computedMs ?? 0) > nowMs + clockErrorMs ? table.index.get(id) : undefined;
    if (entry === undefined) return;
    if (bytes >= batch.readBytes) {
      batches.push([]);
      bytes = 0;
    }
    batches.at(-1)?.push(entry);
    bytes += Math.max(entry.bytes, batch.readBytes / batch.records);
  });
  let [count, isComplete] = [0, true];
  for (const entries of batches) {
    await longWorkOf(store.context).each(await store.read(entries), ([entry, { id, stored }]) => {
      const dueMs = correctedDueMs(stored, nowMs);
      if (dueMs === undefined) return;
      const value = { ...stored, dueMs, computedMs: nowMs, formerMs: stored.computedMs };
      const isCurrent = table.index.has(entry) && stored.regularMs === undefined;
      if (isCurrent && store.append([{ kind: 'schedule', target: table, name: id, value }])) count++;
      else isComplete = false;
    });
    if ((await store.committed()) !== 'committed') return;
  }
  if (isComplete) table.latestComputedMs = nowMs;
  if (count > 0) logger.warn({ topic: table.topic, count }, 'the clocks were set back; repeating records resume now');
}

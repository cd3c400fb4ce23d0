import type { schedules } from '@naru/rpc';
import { DueOrder, type Position } from './core/due-order.ts';
import type { Entry, Timetable } from './core/timetable.ts';
import type { ScheduleShard } from './schedule-shard.ts';

const pageBytesMax = 1024 * 1024;
/** Whether the page ended among the failed or the waiting records, and at which position. */
export const cursorPattern = /^(?:([fw])(\d{1,16})-(\d{1,16}))?$/;

/** One page: first the records that could not be delivered, and then the waiting ones by their time. */
export async function listPage(
  shard: ScheduleShard,
  table: Timetable,
  { id, after, maxRecords }: schedules.ListSchedulesRequest,
): Promise<{ records: schedules.ListedSchedule[]; next: string; bytes: number }> {
  const cursorOf = ({ order, dueMs, offset }: Entry): string =>
    `${order === table.failed ? 'f' : 'w'}${dueMs}-${offset}`;
  const entries: Entry[] = [];
  let [next, bytes] = ['', 0];
  for (const entry of id === undefined ? entriesAfter(table, after) : [table.entries.get(id) ?? []].flat()) {
    if (entries.length === maxRecords || bytes >= pageBytesMax) {
      next = cursorOf(entries.at(-1) as Entry);
      break;
    }
    entries.push(entry);
    bytes += entry.bytes;
  }
  const contents = await shard.read(entries);
  const records = entries.flatMap((entry) => {
    const stored = contents.get(entry);
    if (stored === undefined) return [];
    const { partition, dueMs, content, recurrence, failure } = stored;
    return { id: entry.id, partition, dueMs, content, recurrence, failure, cursor: cursorOf(entry) };
  });
  return { records, next, bytes };
}

function* entriesAfter({ failed, queues }: Timetable, cursor: string): Generator<Entry> {
  const [, part, dueMs, offset] = cursorPattern.exec(cursor) ?? [];
  const position: Position = { dueMs: Number(dueMs), offset: Number(offset) };
  if (part !== 'w') yield* failed.after(part === 'f' ? position : undefined);
  const heads = new DueOrder<Entry>();
  const addNext = (order: DueOrder<Entry>, after: Position | undefined): void => {
    const [next] = order.after(after);
    if (next !== undefined) heads.add(next);
  };
  for (const { waiting } of queues.values()) addNext(waiting, part === 'w' ? position : undefined);
  for (let head = heads.first; head !== undefined; head = heads.first) {
    yield head;
    heads.delete(head);
    addNext(head.order, head);
  }
}

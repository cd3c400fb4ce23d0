import type { schedules } from '@naru/rpc';
import { type Entry, failedList } from './core/schedule-index.ts';
import { SortedRows } from './core/sorted-rows.ts';
import type { Timetable } from './core/timetable.ts';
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
  const cursorOf = ({ list, dueMs, offset }: Entry): string => `${list === failedList ? 'f' : 'w'}${dueMs}-${offset}`;
  const entries: Entry[] = [];
  let [next, bytes] = ['', 0];
  for (const entry of id === undefined ? entriesAfter(table, after) : [table.index.get(id) ?? []].flat()) {
    if (entries.length === maxRecords || bytes >= pageBytesMax) {
      next = cursorOf(entries.at(-1) as Entry);
      break;
    }
    entries.push(entry);
    bytes += entry.bytes;
  }
  const contents = await shard.read(entries);
  const records = entries.flatMap((entry) => {
    const found = contents.get(entry);
    if (found === undefined) return [];
    const { partition, dueMs, content, recurrence, failure } = found.stored;
    return { id: found.id, partition, dueMs, content, recurrence, failure, cursor: cursorOf(entry) };
  });
  return { records, next, bytes };
}

function* entriesAfter({ index, queues }: Timetable, cursor: string): Generator<Entry> {
  const [, part, time, place] = cursorPattern.exec(cursor) ?? [];
  const position = { dueMs: Number(time), offset: Number(place) };
  if (part !== 'w') yield* index.after(failedList, part === 'f' ? position : undefined);
  const heads = new SortedRows<[dueMs: number, offset: number, list: number, bytes: number]>(4);
  const addNext = (list: number, after: typeof position | undefined): void => {
    const [next] = index.after(list, after);
    if (next !== undefined) heads.add([next.dueMs, next.offset, list, next.bytes]);
  };
  for (const partition of queues.keys()) addNext(partition, part === 'w' ? position : undefined);
  for (let [head] = heads.after(); head !== undefined; [head] = heads.after()) {
    const [dueMs, offset, list, bytes] = head;
    yield { list, dueMs, offset, bytes };
    heads.delete(head);
    addNext(list, { dueMs, offset });
  }
}

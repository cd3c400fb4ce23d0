import crypto from 'node:crypto';
import { type Key, SortedRows } from './sorted-rows.ts';

/** What the coordinator keeps in memory of a scheduled record. Its id and its contents are in the log, at `offset`. */
export interface Entry {
  /** The target partition, or `failedList`. */
  readonly list: number;
  readonly dueMs: number;
  readonly offset: number;
  readonly bytes: number;
}

/** The records that could not be delivered, which are due for their removal. */
export const failedList = -1;
const dueCountMax = 1_000;

type TimeRow = readonly [dueMs: number, offset: number, bytes: number];
type IdRow = readonly [hash: number, furtherHash: number, list: number, dueMs: number, offset: number];

/** Finds the scheduled records of a topic by their ids, and those of each list in the order of their times. */
export class ScheduleIndex {
  size = 0;
  readonly #ids = new SortedRows<IdRow>(5);
  readonly #lists = new Map<number, SortedRows<TimeRow>>();

  get(id: string): Entry | undefined {
    const row = this.#ids.get(keyOf(id));
    const found = row && this.#lists.get(row[2])?.get([row[3], row[4]]);
    return found && entryOf(row[2], found);
  }

  /** False once the record has been replaced, cancelled or taken for delivery. */
  has({ list, dueMs, offset }: Entry): boolean {
    return this.#lists.get(list)?.get([dueMs, offset]) !== undefined;
  }

  set(id: string, entry: Entry | undefined): void {
    const key = keyOf(id);
    const before = this.#ids.delete(key);
    if (before !== undefined) this.forget({ list: before[2], dueMs: before[3], offset: before[4], bytes: 0 });
    if (entry === undefined) return;
    const { list, dueMs, offset, bytes } = entry;
    if (!this.#lists.has(list)) this.#lists.set(list, new SortedRows(3));
    this.#lists.get(list)?.add([dueMs, offset, bytes]);
    this.#ids.add([key[0], key[1], list, dueMs, offset]);
    this.size++;
  }

  /** Also removes an entry whose id is unknown, because its record is missing from the log. */
  forget({ list, dueMs, offset }: Entry): void {
    if (this.#lists.get(list)?.delete([dueMs, offset])) this.size--;
  }

  /** The index must not change during the iteration. */
  *after(list: number, position?: Pick<Entry, 'dueMs' | 'offset'>): Generator<Entry> {
    for (const row of this.#lists.get(list)?.after(position && [position.dueMs, position.offset]) ?? [])
      yield entryOf(list, row);
  }

  firstDueMs(list: number): number | undefined {
    const [first] = this.after(list);
    return first?.dueMs;
  }

  /** The first entries up to a time. They have at most `bytesMax`, unless there is only one. */
  due(list: number, nowMs: number, bytesMax: number): Entry[] {
    const entries: Entry[] = [];
    let bytes = 0;
    for (const entry of this.after(list)) {
      bytes += entry.bytes;
      if (entry.dueMs > nowMs || entries.length === dueCountMax || (bytes > bytesMax && entries.length > 0)) break;
      entries.push(entry);
    }
    return entries;
  }

  count(list: number, dueMsMax = Number.POSITIVE_INFINITY): number {
    return this.#lists.get(list)?.countUpTo([dueMsMax, Number.POSITIVE_INFINITY]) ?? 0;
  }
}

function entryOf(list: number, row: TimeRow): Entry {
  return { list, dueMs: row[0], offset: row[1], bytes: row[2] };
}

/** With 104 bits, the chance that two of a billion ids collide is below 1 in 10^13. */
function keyOf(id: string): Key {
  // The faster function exists since Node 20.12.
  const digits = crypto.hash?.('sha256', id) ?? crypto.createHash('sha256').update(id).digest('hex');
  return [Number.parseInt(digits.slice(0, 13), 16), Number.parseInt(digits.slice(13, 26), 16)];
}

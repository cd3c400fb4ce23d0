import type { Range, Row, Rows } from '../state/rows.ts';
import { type ByteText, bytesOf, textOf } from './byte-text.ts';
import { type CommittedTable, type Entry, sizeOf, type Walk } from './database.ts';
import { SortedMap } from './sorted-map.ts';

/** Most ranges are short or are left early, so pages begin small and grow. */
const firstPageRows = 8;
const pageRowsMax = 512;

/** Committed rows, and above them in memory all changes since the last commit. */
export class LayeredRows implements Rows {
  changes: SortedMap<Entry> = new SortedMap();
  #committed: CommittedTable | undefined;
  readonly #total: { uncommittedBytes: number };
  /** No row has a lower key. Without it a store that is used as a queue would walk over all its tombstones each time. */
  #floor: ByteText = '';

  constructor(committed: CommittedTable | undefined, total: { uncommittedBytes: number }) {
    this.#committed = committed;
    this.#total = total;
  }

  get(key: Buffer): Row<Buffer> | undefined {
    const text = textOf(key);
    const entry = this.changes.get(text) ?? this.#committed?.get(text);
    if (entry === undefined || entry.value === null) return undefined;
    return { value: bytesOf(entry.value), timestamp: entry.timestamp };
  }

  set(key: Buffer, { value, timestamp }: Row<Buffer>): void {
    const text = textOf(key);
    if (this.#floor !== '' && text < this.#floor) this.#floor = text;
    this.#change({ key: text, value: textOf(value), timestamp });
  }

  delete(key: Buffer): void {
    this.#change({ key: textOf(key), value: null, timestamp: 0 });
  }

  *range({ from, to, reverse = false }: Range<Buffer>): Iterable<readonly [Buffer, Row<Buffer>]> {
    const given = from === undefined ? '' : textOf(from);
    let raisesFloor = !reverse && given <= this.#floor;
    const low = raisesFloor ? this.#floor : given;
    const high = to === undefined ? undefined : textOf(to);
    const walk: Walk = { start: reverse ? high : low, end: reverse ? low : high, includesStart: true, reverse };
    let page: readonly Entry[] = [];
    let [index, limit] = [0, 0];
    for (let { changes } = this; ; walk.includesStart = false) {
      // A commit replaces the changes and makes the page stale.
      if (index === limit || changes !== this.changes) {
        changes = this.changes;
        limit = Math.min(pageRowsMax, limit * 4 || firstPageRows);
        page = this.#committed?.page(walk, limit) ?? [];
        index = 0;
      }
      const kept = page[index];
      const entry = earlier(changes.first(walk), kept, reverse);
      if (entry === undefined) return;
      if (entry.key === kept?.key) index++;
      walk.start = entry.key;
      if (raisesFloor) this.#floor = entry.key;
      if (entry.value === null) continue;
      raisesFloor = false;
      yield [bytesOf(entry.key), { value: bytesOf(entry.value), timestamp: entry.timestamp }];
    }
  }

  /** Forgets the changes: they are in this table now, or the rows were dropped. */
  reset(committed: CommittedTable | undefined): void {
    this.#committed = committed;
    this.changes = new SortedMap();
  }

  #change(entry: Entry): void {
    const before = this.changes.get(entry.key);
    this.#total.uncommittedBytes += sizeOf(entry) - (before === undefined ? 0 : sizeOf(before));
    this.changes.set(entry.key, entry);
  }
}

/** Of the same key, the change wins. */
function earlier(change: Entry | undefined, kept: Entry | undefined, reverse: boolean): Entry | undefined {
  if (change === undefined || kept === undefined) return change ?? kept;
  return (reverse ? change.key >= kept.key : change.key <= kept.key) ? change : kept;
}

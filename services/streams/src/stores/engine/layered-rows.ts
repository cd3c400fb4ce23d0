import type { Range, Row, Rows } from '../rows.ts';
import { compare } from './bytes.ts';
import type { CommittedTable, Entry } from './database.ts';
import type { Walk } from './key-order.ts';
import { RowMap } from './row-map.ts';

/** Most ranges are short, so pages start small and grow. One without an end is often left at its first row. */
const firstPageRows = { withEnd: 16, withoutEnd: 3 };
const pageRowsMax = 512;

/** The state that all stores of a task share. */
interface Owner {
  readonly seed: number;
  uncommittedBytes: number;
}

/** Committed rows, overlaid with the in-memory changes since the last commit. */
export class LayeredRows implements Rows {
  changes: RowMap;
  #committed: CommittedTable | undefined;
  readonly #owner: Owner;
  /** No row has a lower key. Without this bound, a store used as a queue would scan its deleted rows on every read. */
  #floor: Buffer = Buffer.alloc(0);

  constructor(committed: CommittedTable | undefined, owner: Owner) {
    this.#committed = committed;
    this.#owner = owner;
    this.changes = new RowMap(owner.seed);
  }

  get(key: Buffer): Row<Buffer> | undefined {
    const id = this.changes.find(key);
    return id < 0 ? this.#committed?.get(key) : this.changes.row(id);
  }

  set(key: Buffer, { value, timestamp }: Row<Buffer>): void {
    if (compare(key, this.#floor) < 0) this.#floor = Buffer.from(key);
    this.#change(key, value, timestamp);
  }

  delete(key: Buffer): void {
    this.#change(key, null, 0);
  }

  *range({ from, to, reverse = false }: Range<Buffer>): Iterable<Entry> {
    let raisesFloor = !reverse && (from === undefined || compare(from, this.#floor) <= 0);
    const low = raisesFloor ? this.#floor : from;
    const walk: Walk = { start: reverse ? to : low, end: reverse ? low : to, includesStart: true, reverse };
    let page: readonly Entry[] = [];
    let index = 0;
    let limit = 0;
    for (let { changes } = this; ; walk.includesStart = false) {
      // A commit replaces the changes and makes the page stale.
      if (index === limit || changes !== this.changes) {
        changes = this.changes;
        limit = Math.min(pageRowsMax, limit * 4 || firstPageRows[walk.end === undefined ? 'withoutEnd' : 'withEnd']);
        page = this.#committed?.page(walk, limit) ?? [];
        index = 0;
      }
      const kept = page[index];
      const id = changes.first(walk);
      if (id < 0 && kept === undefined) return;
      // Positive if the committed row sorts first. For equal keys, the uncommitted change wins.
      const order = id < 0 ? 1 : kept === undefined ? -1 : changes.compare(id, kept[0]) * (reverse ? -1 : 1);
      if (order >= 0) index++;
      walk.start = order > 0 ? kept![0] : changes.key(id);
      // The traversal of the changes omits the tombstones that hide committed rows.
      const row = order <= 0 ? changes.row(id) : changes.find(walk.start) < 0 ? kept![1] : undefined;
      if (raisesFloor) this.#floor = Buffer.from(walk.start);
      if (row === undefined) continue;
      raisesFloor = false;
      yield [walk.start, row];
    }
  }

  /** Discards the changes, because they are now in this table or the rows were dropped. */
  reset(committed: CommittedTable | undefined): void {
    this.#committed = committed;
    this.#owner.uncommittedBytes -= this.changes.bytes;
    this.changes = new RowMap(this.#owner.seed);
  }

  #change(key: Buffer, value: Buffer | null, timestamp: number): void {
    const before = this.changes.bytes;
    this.changes.set(key, value, timestamp);
    this.#owner.uncommittedBytes += this.changes.bytes - before;
  }
}

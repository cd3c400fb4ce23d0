import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { rowsContract } from '../../contracts/rows-contract.ts';
import type { Rows } from '../../rows.ts';
import type { TaskStorage } from '../task-storage.ts';

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const put = (rows: Rows, key: string, value = key): void => rows.set(bytes(key), { value: bytes(value), timestamp: 1 });
const contentOf = (rows: Rows): [string, string][] =>
  Array.from(rows.range({}), ([key, { value }]) => [key.toString('latin1'), value.toString('latin1')]);
const position = (store: string, offset: number) => ({ store, partition: 0, offset, topicId: 't', completeAtMs: 5 });

/**
 * The behaviour of `TaskStorage`. `reopen` closes the storage that it last returned, and opens the same state again.
 */
export function storageContract(reopen: () => TaskStorage): void {
  const empty = (): TaskStorage => {
    const storage = reopen();
    storage.wipe();
    return storage;
  };
  describe('with commits between the writes', () => rowsContract(() => committingRows(empty())));

  test('keeps rows, parts, numbers and positions of the last commit, and nothing later', () => {
    const storage = empty();
    const name = 'a"; DROP TABLE rows_0; -- ü';
    const store = storage.of(name);
    for (const part of [undefined, 0, 60]) put(store.openRows(part), `in ${part}`);
    store.numbers.set('latest', 7);
    storage.commit([position(name, 3), position('other', 1)]);
    store.dropRows(0);
    storage.commit([position(name, 4)]);
    store.dropRows(60);
    put(store.openRows(120), 'late');
    store.numbers.set('latest', 8);
    expect(contentOf(storage.committed(name).openRows(60))).toEqual([['in 60', 'in 60']]);
    const again = reopen();
    expect(again.positions).toEqual([position(name, 4), position('other', 1)]);
    expect([again.of(name).parts(), again.of(name).numbers.get('latest')]).toEqual([[60], 7]);
    expect([undefined, 0, 60].map((part) => contentOf(again.of(name).openRows(part)).length)).toEqual([1, 0, 1]);
    again.wipe();
    expect([reopen().positions, reopen().of(name).parts()]).toEqual([[], []]);
  });

  test('copies what it is given, and counts each key once until the commit', () => {
    const storage = empty();
    const rows = storage.of('s').openRows();
    const fetched = Buffer.alloc(1_000_000, 'x');
    for (let i = 0; i < 3; i++) rows.set(fetched.subarray(0, 1), { value: fetched.subarray(0, 200_000), timestamp: 0 });
    fetched.fill('y');
    expect(Math.round(storage.uncommittedBytes / 1_000)).toBe(200);
    storage.commit([]);
    expect(storage.uncommittedBytes).toBe(0);
    expect(contentOf(rows)).toEqual([['x', 'x'.repeat(200_000)]]);
  });

  test('behaves like two maps under writes, commits and crashes', () => {
    const kind = fc.constantFrom('set', 'set', 'set', 'set', 'delete', 'delete', 'commit', 'commit', 'crash');
    const steps = fc.array(fc.tuple(kind, fc.constantFrom('', 'a', 'a\x00', 'b', '\xff'), fc.string()), {
      minLength: 30,
    });
    fc.assert(
      fc.property(steps, (all) => compareWithMaps(empty(), reopen, all)),
      { numRuns: 15 },
    );
  });
}

function compareWithMaps(
  first: TaskStorage,
  reopen: () => TaskStorage,
  steps: readonly [string, string, string][],
): void {
  let storage = first;
  let [newest, committed] = [new Map<string, string>(), new Map<string, string>()];
  const sorted = (map: Map<string, string>) => [...map].sort(([a], [b]) => (a < b ? -1 : 1));
  const rows = (): Rows => storage.of('s').openRows();
  for (const [kind, key, value] of steps) {
    if (kind === 'set') {
      put(rows(), key, value);
      newest.set(key, value);
    } else if (kind === 'delete') {
      rows().delete(bytes(key));
      newest.delete(key);
    } else if (kind === 'commit') {
      storage.commit([]);
      committed = new Map(newest);
    } else [storage, newest] = [reopen(), new Map(committed)];
    expect(rows().get(bytes(key))?.value.toString('latin1')).toBe(newest.get(key));
    expect(contentOf(rows())).toEqual(sorted(newest));
    expect(contentOf(storage.committed('s').openRows())).toEqual(sorted(committed));
  }
}

/** Commits after 1, 4, 9, … writes, so that rows are in both layers and commits have all sizes. */
function committingRows(storage: TaskStorage): Rows {
  const rows = storage.of('s').openRows();
  let writes = 0;
  const written = (): void => {
    if (Number.isInteger(Math.sqrt(++writes))) storage.commit([]);
  };
  return {
    get: (key) => rows.get(key),
    range: (range) => rows.range(range),
    set: (key, row) => {
      rows.set(key, row);
      written();
    },
    delete: (key) => {
      rows.delete(key);
      written();
    },
  };
}

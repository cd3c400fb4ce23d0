import { expect, test } from 'vitest';
import { ActiveState, text } from './contracts/active-state.ts';
import { MemoryDatabase, memoryStorage } from './engine/memory-storage.ts';
import { TaskStorage } from './engine/task-storage.ts';
import { joinWindowStore } from './join-stores.ts';
import { keyValue, window } from './stores.ts';
import { suppressionBuffer } from './suppression-buffer.ts';
import { timedKey } from './timed-keys.ts';

const minute = 60_000;
const at = (start: number) => ({ key: 'a', window: { start, end: start + 1 } });

test('old segments are dropped with their indexes, and the others outlive a new retention', () => {
  const database = new MemoryDatabase();
  const open = (retention: number) =>
    new ActiveState(window('s', text, { size: 1, retention }), new TaskStorage(database));
  const first = open(2 * minute);
  const values = ({ store }: typeof first) => Array.from(store.fetchAll({ from: 0, to: Infinity }), (row) => row.value);
  for (let i = 0; i < 10; i++) {
    first.store.put(at(i * minute), `${i}`);
    expect(values(first).at(-1)).toBe(`${i}`);
    first.commit();
  }
  expect(database.checkpoint.tables).toHaveLength(6);
  expect(values(open(2 * minute))).toEqual(['8', '9']);
  const longer = open(100 * minute);
  longer.store.put(at(10 * minute), '10');
  expect(values(longer)).toEqual(['7', '8', '9', '10']);
});

test('a join overwrites no record of a changelog in which Java has begun its numbers again', () => {
  const { state, store } = new ActiveState(joinWindowStore('s', text, 100));
  for (const [time, number] of [
    [5, 1],
    [5, 2],
    [6, 1],
  ] as const)
    state.restore('s', { key: timedKey(Buffer.from('a'), time, number), value: Buffer.from('old'), timestamp: time });
  store.put('a', 'new', 5);
  expect(Array.from(store.fetch('a', { from: 5, to: 5 }), (row) => row.value)).toEqual(['old', 'old', 'new']);
});

test('a suppression buffer rejects a format that it does not know', () => {
  const { state } = new ActiveState(suppressionBuffer('s', text));
  const change = { key: Buffer.of(1), value: Buffer.alloc(60), timestamp: 0, headers: [['v', Buffer.of(4)] as const] };
  expect(() => state.restore('s', change)).toThrow('format 4');
});

test('a store that has left the topology is dropped, and one that is not logged logs nothing', () => {
  const storage = memoryStorage();
  const before = new ActiveState(keyValue('old', text), storage);
  before.store.put('a', '1');
  before.state.commit([{ store: 'old', partition: 0, offset: 1, topicId: 't' }]);
  expect(before.state.position('old')).toEqual({ offset: 1, topicId: 't' });
  const after = new ActiveState({ ...keyValue('new', text), isLogged: false }, storage);
  after.store.put('a', '2');
  after.commit();
  expect([after.store.get('a'), after.changelog, storage.positions]).toEqual(['2', [], []]);
  expect([...storage.of('old').openRows().range({})]).toEqual([]);
});

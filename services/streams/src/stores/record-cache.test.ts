import { expect, test } from 'vitest';
import { ActiveState, text } from './contracts/active-state.ts';
import type { FlushListener } from './logged-rows.ts';
import type { StoreDefinition } from './store-definition.ts';
import { keyValue, session } from './stores.ts';

function cached<Store>(definition: StoreDefinition<string, Store>, onForward = (): void => {}) {
  const task = new ActiveState({ ...definition, isCached: true });
  const forwarded: string[] = [];
  (task.store as { listen(listener: FlushListener<unknown, string>): void }).listen({
    wantsOldValues: true,
    forward: ({ value, timestamp, headers }) => {
      forwarded.push(`${value.oldValue}>${value.newValue}@${timestamp}${headers.join()}`);
      onForward();
    },
  });
  return { task, store: task.store, forwarded };
}

test('merges the updates of a key, in the order and with the records of the last ones', () => {
  const { task, store, forwarded } = cached(keyValue('s', text));
  store.put('a', 'a1', 1);
  store.put('b', 'b1', 2);
  const header = Buffer.from('x');
  task.record = { ...task.record, offset: 7n, headers: [['#', header]] };
  store.put('a', 'a2', 3);
  header.fill('y');
  expect([store.get('a'), task.changelog, forwarded, task.state.cacheBytes]).toEqual(['a2', [], [], 136]);
  expect(() => task.state.commit([])).toThrow('must be flushed');
  task.commit();
  expect(forwarded).toEqual(['null>b1@2', 'null>a2@3#,x']);
  expect(task.changelog.map(({ value }) => String(value))).toEqual(['b1', 'a2']);
  expect([task.state.cacheBytes, task.record.offset]).toEqual([0, 7n]);
});

test('ranges see cached updates, and the old value stays that of the last flush', () => {
  const { task, store, forwarded } = cached(keyValue('s', text));
  store.put('a', 'a1');
  task.commit();
  store.put('a', 'a2');
  store.put('brief', 'b');
  expect(Array.from(store.all(), ({ value }) => value)).toEqual(['a2', 'b']);
  store.delete('a');
  store.delete('brief');
  task.commit();
  expect(forwarded).toEqual(['null>a1@0', 'a1>null@0']);
  expect([task.changelog.length, ...store.all()]).toEqual([2]);
});

test('a session that is merged before the flush is never seen', () => {
  const { task, store, forwarded } = cached(session('s', text, { retention: 100 }));
  store.put({ key: 'a', window: { start: 1, end: 1 } }, '1');
  for (const { key } of store.findSessions('a', { from: 0, to: 5 })) store.put(key, null);
  store.put({ key: 'a', window: { start: 1, end: 4 } }, '2');
  task.commit();
  expect(forwarded).toEqual(['null>2@4']);
});

test('what a child writes during the flush is flushed, too', () => {
  const { task, store, forwarded } = cached(keyValue('s', text), (): void => {
    store.putIfAbsent('copy', store.get('b') ?? 'lost');
  });
  store.put('a', '1');
  store.put('b', '2');
  task.commit();
  expect(forwarded).toEqual(['null>1@0', 'null>2@0', 'null>2@0']);
});

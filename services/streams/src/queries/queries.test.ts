import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { partitionForKey, serdes } from '@naru/client';
import fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ActiveState, text } from '../stores/contracts/active-state.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import { keyValue, session, versioned, window } from '../stores/stores.ts';
import { InvalidQueryError, StoreElsewhereError, StoreNotReadyError, UnknownStoreError } from './errors.ts';
import { type QueryHandlerOptions, queryHandler } from './http-handler.ts';
import type { StoreLocation } from './options.ts';
import { runQuery } from './query.ts';
import type { QuerySource } from './query-source.ts';
import { metadataForKey, storeView } from './store-view.ts';

/** An instance whose tasks seem to be on other threads. */
function instance<Store>(definition: StoreDefinition<'s', Store>, length = 1) {
  const tasks = Array.from({ length }, () => new ActiveState({ ...definition, isCached: true }));
  const locations = tasks.map(
    (_, partition): StoreLocation => ({ partition, active: undefined, standbys: [], local: 'active' }),
  );
  const source: QuerySource = {
    stores: new Map([['s', { definition, changelogTopic: 'changelog' }]]),
    locations: () => locations,
    run: async (_, query, partition) =>
      tasks[partition] && structuredClone(runQuery(tasks[partition].state, structuredClone(query))),
  };
  const commit = (): void => {
    for (const task of tasks) task.commit();
  };
  const move = (partition: number, active: string, local?: 'standby'): void => {
    locations[partition] = { partition, active, standbys: [], local };
  };
  return { tasks, source, commit, move, store: tasks[0]!.store, view: storeView<string, string>(source, 's') };
}

async function valuesOf(rows: AsyncIterable<{ value: unknown }>): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const { value } of rows) values.push(value);
  return values;
}

describe('a view', () => {
  test('reads committed state unless it is asked for the newest', async () => {
    const { store, source, view, commit } = instance(keyValue('s', text));
    for (const key of 'abcd') store.put(key, key, 5);
    commit();
    store.put('b', 'new');
    store.delete('c');
    const newest = storeView(source, 's', { uncommitted: true });
    expect([await view.row('b'), await newest.get('b')]).toEqual([{ key: 'b', value: 'b', timestamp: 5 }, 'new']);
    expect(await valuesOf(view.range({ from: 'b', to: 'c', reverse: true }))).toEqual(['c', 'b']);
    expect(await valuesOf(newest.all())).toEqual(['a', 'new', 'd']);
    commit();
    expect(await view.get('c')).toBeUndefined();
  });

  test('pages have each window of all partitions and segments once, in order', async () => {
    const rows = fc.uniqueArray(fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.nat(9), fc.nat(2)), {
      selector: String,
      minLength: 8,
    });
    const property = fc.asyncProperty(rows, fc.nat(4), fc.boolean(), async (all, size, reverse) => {
      const { tasks, view, commit } = instance(window('s', text, { size: 1, retention: 1e6 }), 3);
      for (const [key, i, task] of all) tasks[task]!.store.put({ key, window: { start: i * 1e5, end: 0 } }, key + i);
      commit();
      const found: string[] = [];
      let after: string | undefined;
      do {
        const page = await view.page({ limit: size + 1, after, reverse, timeFrom: 2e5, timeTo: 8e5 });
        // Rows of the same key in several partitions stay together.
        expect(new Set(page.rows.map(({ value }) => value)).size).toBeLessThanOrEqual(size + 1);
        found.push(...page.rows.map(({ value }) => value));
        after = page.next;
      } while (after !== undefined);
      const expected = all.flatMap(([key, i]) => (i >= 2 && i <= 8 ? key + i : [])).sort();
      expect(found).toEqual(reverse ? expected.reverse() : expected);
    });
    await fc.assert(property, { numRuns: 30 });
  });

  test('a page ends after many rows that do not match, and after many bytes', async () => {
    const { store, view, commit } = instance(window('s', text, { size: 1, retention: 100 }));
    for (let i = 0; i < 10_001; i++) store.put({ key: `${i}`, window: { start: 0, end: 1 } }, '');
    for (const start of [1, 2, 3]) store.put({ key: 'z', window: { start, end: 0 } }, 'x'.repeat(600_000));
    commit();
    expect(await view.page({ timeFrom: 1 })).toMatchObject({ rows: [], next: expect.any(String) });
    expect((await view.page({ key: 'z' })).rows).toHaveLength(2);
    expect(await valuesOf(view.all({ timeFrom: 1 }))).toHaveLength(3);
  });

  test('fetches the sessions of a key that overlap and have not expired', async () => {
    const { store, view, commit } = instance(session('s', text, { retention: 30 }));
    for (const start of [0, 10, 20, 30])
      for (const key of ['a', 'a\0\x01']) store.put({ key, window: { start, end: start + 5 } }, key + start);
    commit();
    expect(await valuesOf(view.fetch('a'))).toEqual(['a10', 'a20', 'a30']);
    expect(await valuesOf(view.fetch('a', { timeFrom: 15, timeTo: 20 }))).toEqual(['a10', 'a20']);
    await expect(view.get('a')).rejects.toThrow('read it with fetch()');
  });

  test('finds the windows and sessions that are only in the cache', async () => {
    const windows = window('s', text, { size: 5, retention: 30 });
    for (const { store, source } of [instance(windows), instance(session('s', text, { retention: 30 }))]) {
      for (const value of ['first', 'second']) store.put({ key: 'a', window: { start: 0, end: 5 } }, value);
      expect(await valuesOf(storeView(source, 's', { uncommitted: true }).fetch('a'))).toEqual(['second']);
    }
  });

  test('reads a version as of a time', async () => {
    const { store, view, commit } = instance(versioned('s', text, { historyRetention: 100 }));
    store.put('a', 'new', 9);
    store.put('a', 'old', 1);
    commit();
    expect([await view.row('a', 5), await view.get('a')]).toEqual([
      { key: 'a', value: 'old', timestamp: 1, validTo: 9 },
      'new',
    ]);
  });

  test('reports why a query fails', async () => {
    const { tasks, source, view, move, commit } = instance(keyValue('s', text), 3);
    const partition = partitionForKey(Buffer.from('a'), 3);
    for (const key of 'ab') tasks[partition]!.store.put(key, '1');
    commit();
    const { next: after } = await view.page({ limit: 1 });
    move(partition, 'other:80', 'standby');
    expect(metadataForKey(source, 's', 'a')).toMatchObject({ partition, active: 'other:80' });
    await expect(view.get('a')).rejects.toThrow(StoreElsewhereError);
    await expect(view.page({ after })).rejects.toThrow(StoreElsewhereError);
    expect(await storeView(source, 's', { stale: true }).get('a')).toBe('1');
    await expect(view.get(7 as never)).rejects.toThrow(InvalidQueryError);
    expect(() => storeView(source, 'x')).toThrow(UnknownStoreError);
    tasks.length = 0;
    await expect(view.page()).rejects.toThrow(StoreNotReadyError);
  });
});

describe('the HTTP handler', () => {
  async function serve(source: QuerySource, options?: QueryHandlerOptions) {
    const server = createServer(queryHandler(source, options)).listen(0, '127.0.0.1');
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const get = async (path: string, method = 'GET') => {
      const response = await fetch(`http://${address}/stores${path}`, { method });
      return [response.status, await response.json()];
    };
    return { address, get };
  }

  test('redirects to the instance that has the key, but not in a loop', async () => {
    const [here, there] = [instance(keyValue('s', text)), instance(keyValue('s', text))];
    const [first, second] = [await serve(here.source), await serve(there.source)];
    const key = '../ü +&#\r\n';
    there.store.put(key, '1');
    there.commit();
    here.move(0, second.address);
    expect(await first.get(`/s?key=${encodeURIComponent(key)}`)).toEqual([200, { key, value: '1', timestamp: 0 }]);
    expect(await first.get('/s/locations?key=a')).toEqual([
      200,
      { partition: 0, active: second.address, standbys: [] },
    ]);
    there.move(0, first.address);
    expect(await first.get('/s?key=a')).toMatchObject([503, { error: 'StoreElsewhereError' }]);
  });

  test('reads and writes longs and bytes, and rejects invalid parameters', async () => {
    const { store, source, commit } = instance(keyValue('s', { key: serdes.long(), value: serdes.bytes() }));
    for (const key of [1n, 2n ** 60n + 1n]) store.put(key, Buffer.from('hi'));
    commit();
    const { get } = await serve(source);
    expect(await get('')).toEqual([200, { stores: [{ name: 's', kind: 'key-value' }] }]);
    expect(await get('/s?key=1152921504606846977')).toMatchObject([200, { key: '1152921504606846977', value: 'aGk=' }]);
    expect(await get('/s?to=0000000000000001&keyFormat=hex')).toMatchObject([200, { rows: [{ key: 1 }] }]);
    for (const bad of 'key=x kye=1 key=1&key=2 key=null limit=0 limit=-1 after=x partition=1 asOf=1 timeTo=1 stale=no key=%'.split(
      ' ',
    ))
      expect(await get(`/s?${bad}`), bad).toMatchObject([400, { error: 'InvalidQueryError' }]);
    for (const missing of ['/s?key=2', '/x', '/s/x']) expect((await get(missing))[0]).toBe(404);
    expect((await get('/s?key=1', 'DELETE'))[0]).toBe(405);
    expect((await (await serve(source, { stores: [] })).get('/s?key=1'))[0]).toBe(404);
  });

  test('reports an unexpected error to the application, not to the client', async () => {
    const errors: unknown[] = [];
    const source = { ...instance(keyValue('s', text)).source, run: () => Promise.reject(new Error('private')) };
    const { get } = await serve(source, { onError: (error) => errors.push(error) });
    expect(await get('/s')).toEqual([500, { error: 'InternalError', message: 'the store could not be read' }]);
    expect(errors).toEqual([new Error('private')]);
  });
});

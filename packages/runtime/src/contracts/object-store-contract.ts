import { randomBytes } from 'node:crypto';
import { describe, expect } from 'vitest';
import { checkObject, type ListedObject, type ObjectStore, objectStoreOf } from '../object-store/object-store.ts';
import { inWorld } from './in-world.ts';
import type { MakeWorld, World } from './world.ts';

const cases: Record<string, (store: ObjectStore) => Promise<void>> = {
  async 'get returns the bytes of a put, which may be repeated'(store) {
    for (const size of [0, 1, 3_000_001]) {
      const bytes = randomBytes(size + 2).subarray(1, -1);
      await Promise.all([store.put(`a/b/${size}`, bytes), store.put(`a/b/${size}`, bytes)]);
      (await store.get(`a/b/${size}`)).fill(0);
      expect((await store.get(`a/b/${size}`)).equals(bytes)).toBe(true);
    }
  },

  async 'a body in chunks is written whole, or not at all if any reading of it fails'(store) {
    for (const count of [2, 50]) {
      const chunks = Array.from({ length: count }, () => randomBytes(100_000));
      for (const intactReads of [0, 1, 2]) {
        let reads = 0;
        const read = async function* (): AsyncGenerator<Uint8Array> {
          yield* chunks.slice(0, -1);
          if (++reads > intactReads) throw new Error('the disk has failed');
          yield* chunks.slice(-1);
        };
        const key = `${count}-${intactReads}`;
        const problem = await store.put(key, { length: count * 100_000, read }).catch(String);
        if (reads <= intactReads) expect((await store.get(key)).equals(Buffer.concat(chunks))).toBe(true);
        else expect([problem, await listAll(store, key)]).toEqual([expect.stringContaining('the disk has failed'), []]);
      }
    }
  },

  async 'a range ends with the object'(store) {
    await store.put('digits', Buffer.from('0123456789'));
    for (const start of [0, 3, 9, 10, 11]) {
      expect(String(await store.get('digits', { start, length: 4 }))).toBe('0123456789'.slice(start, start + 4));
    }
  },

  async 'a deleted object is neither found nor listed, and can be deleted again'(store) {
    await store.put('a/b/c', Buffer.from('1'));
    await store.delete('a/b/c');
    await store.delete('a/b/c');
    await expect(store.get('a/b/c')).rejects.toMatchObject({ code: 'not-found' });
    await expect(store.get('a/b/c', { start: 0, length: 1 })).rejects.toThrow(`cannot read a/b/c in ${store.url}`);
    expect(await listAll(store, '')).toEqual([]);
  },

  async 'list yields the keys with a prefix in order'(store) {
    const keys = ['B', 'a/1/x', 'a/10/x', 'a/2', 'ab', 'b/1'];
    for (const key of keys.toReversed()) await store.put(key, Buffer.from(key));
    for (const prefix of ['', 'a', 'a/', 'a/1', 'a/1/', 'a/2', 'c/']) {
      const expected = keys
        .filter((key) => key.startsWith(prefix))
        .map((key) => ({ key, size: key.length, isArchived: false, version: expect.any(String) }));
      expect(await listAll(store, prefix)).toEqual(expected);
      for (const afterKey of [...keys, 'a/', 'a/0/x', 'a/1/', 'a0', 'b/', 'z'])
        expect(await listAll(store, prefix, afterKey)).toEqual(expected.filter(({ key }) => key > afterKey));
    }
  },

  async 'a check finds a missing object and every wrong size'(store) {
    const sizes = [0, 1, 2, 5];
    for (const size of sizes) {
      expect(await checkObject(store, `${size}`, size)).toBe('not-found');
      await store.put(`${size}`, randomBytes(size));
      for (const expected of sizes)
        expect(await checkObject(store, `${size}`, expected)).toBe(expected === size ? 'readable' : 'wrong-size');
    }
    store.close();
    await expect(checkObject(store, '1', 1)).rejects.toMatchObject({ code: 'unavailable' });
  },

  async 'a key cannot lead out of the store'(store) {
    for (const key of ['../a', 'a/../../b', '/a', 'a//b', '.uploads/a']) {
      await expect(store.get(key)).rejects.toMatchObject({ code: 'misconfigured' });
      await expect(listAll(store, key)).rejects.toMatchObject({ code: 'misconfigured' });
    }
  },

  async 'close fails pending and later requests'(store) {
    const pending = store.get('a');
    store.close();
    await expect(pending).rejects.toMatchObject({ code: 'unavailable' });
    await expect(store.delete('a')).rejects.toMatchObject({ code: 'unavailable' });
  },
};

/** The behaviour of every `ObjectStore`. `urlOf` returns the URL of an empty store. */
export function objectStoreContract(
  make: MakeWorld,
  urlOf = (world: World): string => `file://${world.directory}/the%20store`,
): void {
  describe('object store contract', () => {
    for (const [title, body] of Object.entries(cases)) {
      inWorld(make)(title, async (world) => {
        const store = objectStoreOf(world.runtime, urlOf(world));
        await world.settle(store.prepare());
        await world.settle(body(store)).finally(() => store.close());
      });
    }
  });
}

async function listAll(store: ObjectStore, prefix: string, afterKey?: string): Promise<ListedObject[]> {
  const objects: ListedObject[] = [];
  for await (const object of store.list(prefix, afterKey)) objects.push(object);
  return objects;
}

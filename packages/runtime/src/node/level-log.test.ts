import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { StoreOperation } from '../store.ts';
import { damageIn } from './level-log.ts';
import { nodeStores } from './store.ts';

let path: string;

beforeEach(() => {
  path = mkdtempSync(join(tmpdir(), 'naru-level-log-'));
});

afterEach(() => rmSync(path, { recursive: true, force: true }));

const put = (key: string, bytes: number): StoreOperation => ({ kind: 'put', key, value: Buffer.alloc(bytes, key) });

interface Round {
  readonly operations: readonly StoreOperation[];
  readonly sync: boolean;
}

/** Returns the log after these batches, and its length after each batch. */
async function logOf(rounds: readonly Round[]): Promise<{ file: string; bytes: Buffer; ends: readonly number[] }> {
  const store = await nodeStores.open(path);
  const file = join(path, readdirSync(path).find((name) => name.endsWith('.log')) as string);
  const ends: number[] = [];
  for (const { operations, sync } of rounds) {
    await store.batch(operations, { sync });
    ends.push(readFileSync(file).length);
  }
  const bytes = readFileSync(file);
  await store.close();
  return { file, bytes, ends };
}

const synced = (...operations: StoreOperation[]): Round => ({ operations, sync: true });

test('a flipped bit anywhere before the last batch is detected, in small and in large batches', async () => {
  const rounds = [synced(put('a', 10)), synced(put('b', 40_000)), synced(put('c', 300)), synced(put('d', 20))];
  const { file, bytes, ends } = await logOf(rounds);
  expect(damageIn(bytes)).toBeUndefined();
  const before = ends.at(-2) as number;
  for (let at = 0; at < before; at += at < 100 || at > before - 400 ? 1 : 997) {
    const flipped = Buffer.from(bytes);
    flipped[at] = (flipped[at] as number) ^ 4;
    expect(damageIn(flipped), `byte ${at}`).toBeLessThanOrEqual(at);
  }
  const flipped = Buffer.from(bytes);
  flipped[20] = (flipped[20] as number) ^ 1;
  writeFileSync(file, flipped);
  await expect(nodeStores.open(path)).rejects.toMatchObject({ code: 'corrupt' });
  writeFileSync(file, bytes);
  await (await nodeStores.open(path)).close();
});

test('effects of a power loss are not corruption: a torn end, and any combination of unsynced deletions', async () => {
  const removal: Round = { operations: [{ kind: 'delete', key: 'a' }], sync: false };
  const { bytes, ends } = await logOf([synced(put('a', 500)), removal, removal, removal]);
  for (let length = ends[0] as number; length <= bytes.length; length++) {
    expect(damageIn(bytes.subarray(0, length))).toBeUndefined();
  }
  const torn = Buffer.from(bytes).fill(0, ends[0], ends[1]);
  expect(damageIn(torn)).toBeUndefined();
});

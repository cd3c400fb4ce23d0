import fc from 'fast-check';
import { expect, test } from 'vitest';
import { entryKey, objectKey } from '../backup-core/keys.ts';
import type { Manifest } from '../backup-core/manifest.ts';
import { holding, unpack, walk } from '../backup-core/pages.ts';
import type { LogConfig } from '../log/log-config.ts';
import type { BackupState } from '../metadata/backup-state.ts';
import { expiredRemoteEnd, type LocalLog, savedEpochEnd, savedEpochOf } from '../replication/tiering/tiering-rules.ts';
import { Expiry } from './expiry.ts';
import { partitionId, SavedHistory } from './testing/saved-history.ts';

function expiryOf(history: SavedHistory, retainedPoints: number, held: string[] = []): () => Promise<number> {
  const state = (): BackupState => {
    const { point, id } = history;
    return {
      point,
      round: id.round,
      listedRound: id.round,
      retainedPoints,
      held,
      written: [],
    } as unknown as BackupState;
  };
  const expiry = new Expiry(history.store, async () => state());
  return () => expiry.run(state());
}

async function namedKeys({ store }: SavedHistory): Promise<string[]> {
  const keys = new Set<string>();
  for (const { name } of await store.listPoints()) {
    const id = (await store.loadPoint(name)).partitions[0]?.manifest ?? expect.unreachable();
    keys.add(`points/${name}`).add(objectKey(partitionId, id, 'manifest'));
    for await (const entry of walk(store, await store.loadManifest(partitionId, id)))
      keys.add(entryKey(partitionId, entry));
  }
  return [...keys].map((key) => `id/${key}`).sort();
}

async function answersOf({ store }: SavedHistory, manifest: Manifest, choice: number): Promise<unknown[]> {
  const { startOffset, endOffset } = manifest;
  const offset = startOffset + (choice % (endOffset - startOffset));
  const log = { logStartOffset: endOffset - (choice % 45), sizeBytes: 5 } as LocalLog;
  const expired = (ms: number, bytes: number): Promise<number> => {
    const config = {
      'cleanup.policy': ['delete'],
      'retention.ms': ms,
      'retention.bytes': bytes,
      'message.timestamp.after.max.ms': 20,
    };
    return expiredRemoteEnd(
      { pages: store, manifest },
      startOffset + (choice % 35),
      log,
      config as unknown as LogConfig,
      offset,
    );
  };
  return [
    savedEpochOf(await unpack(store, manifest, holding(offset)), offset),
    await savedEpochEnd(store, manifest, Math.floor(offset / 15), log.logStartOffset),
    await expired(1, -1),
    await expired(-1, 30_000 * (endOffset - offset)),
  ];
}

test('pages change no answer, and expiry leaves exactly what the retained and held points name', async () => {
  const round = fc.record({
    count: fc.constantFrom(1, 1, 2, 5, 70),
    retained: fc.oneof(fc.constant(10_000), fc.nat(900)),
    pageEntries: fc.constantFrom(2, 2, 2, 3, undefined),
    choice: fc.nat(),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(round, { minLength: 5, maxLength: 12 }), async (rounds) => {
      const history = new SavedHistory();
      const held: string[] = [];
      const expire = expiryOf(history, 2, held);
      for (const [index, { count, retained, pageEntries, choice }] of rounds.entries()) {
        await history.save(count, retained, pageEntries);
        if (index === 1) held.push(history.point ?? '');
        if (choice % 3 > 0) await expire();
        const manifest = await history.store.loadOutline(partitionId, history.id);
        expect(await unpack(history.store, manifest)).toEqual(history.plain);
        expect(await answersOf(history, manifest, choice)).toEqual(await answersOf(history, history.plain, choice));
      }
      await expire();
      expect(await history.store.listPoints()).toHaveLength(3);
      expect([...history.objects.keys()].sort()).toEqual(await namedKeys(history));
      held.pop();
      for (let run = 0; run < 64; run++) await expire();
      expect(await history.store.listPoints()).toHaveLength(2);
      expect([...history.objects.keys()].sort()).toEqual(await namedKeys(history));
    }),
    { numRuns: 10 },
  );
});

test('a round and its expiry cost about the same with 3 and with 30 days of history', async () => {
  const costOf = async (objects: number) => {
    const history = new SavedHistory();
    const expire = expiryOf(history, 2);
    for (let i = 0; i < objects; i += 108) await history.save(108, 10 * objects, 16);
    await expire();
    Object.assign(history.used, { requests: 0, bytes: 0 });
    for (let i = 0; i < 64; i++) await history.save(1, 10 * objects, 16).then(expire);
    return { requests: history.used.requests / 64, bytes: history.used.bytes / 64 };
  };
  const [short, long] = [await costOf(864), await costOf(8_640)];
  expect(long.requests).toBeLessThan(1.25 * short.requests);
  expect(long.bytes).toBeLessThan(1.25 * short.bytes);
});

test('a long manifest of format 1 is read through a small outline, and continues in pages', async () => {
  const history = new SavedHistory();
  await history.save(8_640, 100_000);
  expect((await history.store.loadOutline(partitionId, history.id)).entries.length).toBeLessThanOrEqual(128);
  await history.save(0, 100_000, 16);
  const storedBytes = (): number => [...history.objects.values()].reduce((sum, { length }) => sum + length, 0);
  const before = storedBytes();
  for (let i = 0; i < 32; i++) await history.save(1, 86_400, 16);
  // This holds even if no point ever expires.
  expect(storedBytes() - before).toBeLessThan(0.05 * 32 * 300_000);
});

test('the sweep finds an orphan with a few requests in each round', async () => {
  const history = new SavedHistory();
  const expire = expiryOf(history, 1);
  for (let i = 0; i < 50; i++) await history.save(10, 100_000, 16).then(expire);
  const orphan = `id/${objectKey(partitionId, { round: 40, hash: 'f'.repeat(32) }, 'data')}`;
  history.objects.set(orphan, new Uint8Array());
  for (let i = 0; i < 30; i++) {
    history.used.requests = 0;
    await expire();
    expect(history.used.requests).toBeLessThan(25);
  }
  expect([...history.objects.keys()].sort()).toEqual(await namedKeys(history));
});

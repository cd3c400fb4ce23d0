import { cpSync, linkSync, mkdtempSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Entry } from '@naru/raft';
import { createNodeRuntime } from '@naru/runtime/node';
import { afterEach, expect, test } from 'vitest';
import { RaftStorage } from './raft-storage.ts';

const { stores } = createNodeRuntime();
const folder = mkdtempSync(join(tmpdir(), 'naru-power-loss-'));

afterEach(() => rmSync(folder, { recursive: true, force: true }));

const hardState = { term: 1, vote: 1, commit: 1 };
/** The first entry that remains in the log after the snapshot. */
const keepFrom = 7_701;

function entry(index: number): Entry {
  // LevelDB compresses, so repetitive data would not fill a file.
  let seed = index;
  const data = Buffer.alloc(400);
  for (let at = 0; at < data.length; at++) {
    seed = (Math.imul(seed, 1_103_515_245) + 12_345) & 0x7fffffff;
    data[at] = seed >>> 16;
  }
  return { index, term: 1, kind: 'command', data };
}

function logFiles(directory: string): string[] {
  return readdirSync(directory)
    .filter((name) => name.endsWith('.log'))
    .sort();
}

/**
 * Writes `last` entries, removes those before a snapshot and writes one more. If LevelDB filled its log file during the
 * removals, returns that file and how much of it had been synced: LevelDB closes it without a sync, and the last synced
 * batch syncs only the next file.
 */
async function fillUp(directory: string, last: number): Promise<{ name: string; syncedBytes: number } | undefined> {
  const { storage } = await RaftStorage.open(await stores.open(directory), undefined);
  // LevelDB compacts and deletes a full log file in the background. The power fails before that, so the other files are
  // copied while the store is still idle, and a hard link keeps the log file.
  const [name] = logFiles(directory) as [string];
  const lost = `${directory}-lost`;
  cpSync(directory, lost, { recursive: true, filter: (path) => !path.endsWith(name) });
  linkSync(join(directory, name), join(lost, name));
  for (let from = 1; from <= last; from += 1_000) {
    const count = Math.min(1_000, last + 1 - from);
    await storage.write(
      Array.from({ length: count }, (_, at) => entry(from + at)),
      hardState,
    );
  }
  const syncedBytes = statSync(join(lost, name)).size;
  await storage.removeBefore(keepFrom);
  await storage.write([entry(last + 1)], hardState);
  await storage.close();
  const next = logFiles(directory).at(-1) as string;
  const isFull = next !== name && statSync(join(lost, name)).size > syncedBytes;
  if (isFull) cpSync(join(directory, next), join(lost, next));
  return isFull ? { name, syncedBytes } : undefined;
}

test('the log opens after a power loss that undoes removals in a full LevelDB log file but keeps later ones', async () => {
  for (let last = 7_800; last < 8_400; last += 10) {
    const directory = join(folder, String(last));
    const full = await fillUp(directory, last);
    if (full === undefined) continue;
    truncateSync(join(`${directory}-lost`, full.name), full.syncedBytes);
    const store = await stores.open(`${directory}-lost`);
    const { recovered } = await RaftStorage.open(store, { index: last, term: 1, configuration: configuration() });
    await store.close();
    expect(recovered.entries.at(-1)?.index).toBe(last + 1);
    expect(recovered.entries[0]?.index).toBeLessThanOrEqual(keepFrom);
    return;
  }
  expect.fail('no run filled a log file while it removed entries');
}, 60_000);

function configuration() {
  return { voters: [1], outgoing: [], learners: [] };
}

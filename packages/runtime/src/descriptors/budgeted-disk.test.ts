import { describe, expect, test } from 'vitest';
import { diskContract } from '../contracts/index.ts';
import type { DiskFile } from '../disk.ts';
import { createSimulation } from '../simulated/index.ts';
import { withDescriptorBudget } from './with-descriptor-budget.ts';

/** The share of files at the lowest limit. */
const filesMax = 4;
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

async function stage(seed = 1) {
  const simulation = createSimulation({ seed });
  const node = simulation.addNode('node');
  const runtime = withDescriptorBudget(node.runtime, 16);
  // One descriptor of the reserve is for synchronous calls.
  node.descriptors.openFilesMax = filesMax + 1;
  node.descriptors.losesWritesOfClosedFiles = true;
  const { disk, descriptors } = runtime;
  const settle = <Value>(promise: Promise<Value>): Promise<Value> => simulation.complete(promise);
  await settle(disk.makeDirectory('/data'));
  const open = async (count: number, prefix = '/data/'): Promise<DiskFile[]> => {
    const files = Array.from({ length: count }, (_, i) => disk.open(`${prefix}${i}`, { create: true }));
    return settle(Promise.all(files));
  };
  /** Takes the descriptors of all other files. */
  const crowdOut = async (): Promise<void> => {
    const others = await open(2 * filesMax, '/data/other-');
    for (const other of others) other.append([Buffer.from('x')]);
    await settle(Promise.all(others.map((other) => other.sync())));
    await settle(Promise.all(others.map((other) => other.close())));
  };
  const openOne = async (path: string, content: string): Promise<DiskFile> => {
    const file = await settle(disk.open(path, { create: true }));
    file.append([Buffer.from(content)]);
    return file;
  };
  return { simulation, node, runtime, disk, descriptors, settle, open, openOne, crowdOut };
}

describe('a disk with few descriptors', () => {
  diskContract(async () => {
    const { simulation, node, runtime, settle } = await stage();
    node.descriptors.losesWritesOfClosedFiles = false;
    const pass = (durationMs: number) => simulation.runFor(durationMs);
    return { runtime, host: 'node', directory: '/data', settle, pass, tls: () => ({}), dispose: async () => {} };
  });
});

test.each([1, 2, 3, 4, 5])('synced writes to many busy files survive a power loss (seed %i)', async (seed) => {
  const { simulation, node, disk, descriptors, settle, open } = await stage(seed);
  const files = await open(30);
  await settle(disk.syncDirectory('/data'));
  const expected = files.map(() => '');
  const calls: Promise<unknown>[] = [];
  for (let round = 0; round < 40; round++) {
    for (const [i, file] of files.entries()) {
      const choice = node.runtime.random.nextFloat();
      const content = expected[i] as string;
      if (choice < 0.6) {
        file.append([Buffer.from(`${round},`)]);
        expected[i] = `${content}${round},`;
      } else if (choice < 0.65) {
        file.truncate(content.length >> 1);
        expected[i] = content.slice(0, content.length >> 1);
      } else if (choice < 0.8) calls.push(file.sync());
      else if (choice < 0.85) calls.push(file.read(0, 10));
      else if (choice < 0.9) calls.push(disk.replaceFile(`/data/small-${round}-${i}`, Buffer.from('x')));
      else expect(text(file.readNow(0, 1_000))).toBe(content);
    }
    await simulation.runFor(0.5);
  }
  await settle(Promise.all([...calls, ...files.map((file) => file.sync())]));
  expect(descriptors.trouble).toBeUndefined();
  expect(descriptors.files.keptBytes).toBe(0);
  await settle(Promise.all(files.map((file) => file.close())));
  expect(descriptors.files.count).toBe(0);
  node.losePower({ unsynced: 'lost' });
  expect(files.map((file) => text(node.disk.contentOf(file.path)))).toEqual(expected);
});

test('a sync that fails while the descriptor is reclaimed fails the next sync and write (row 56)', async () => {
  const { node, settle, openOne, crowdOut } = await stage();
  const file = await openOne('/data/log', 'unsynced');
  node.disk.failSyncs('/data/log');
  await crowdOut();
  await expect(settle(file.sync())).rejects.toMatchObject({ code: 'io' });
  expect(() => file.append([Buffer.from('more')])).toThrow('input/output error');
});

test('a write without a descriptor reports a full disk immediately, and succeeds when there is space', async () => {
  const { node, settle, open } = await stage();
  const files = await open(10);
  for (const file of files) file.append([Buffer.from('a')]);
  const last = files.at(-1) as DiskFile;
  node.disk.fillUpAfter(0);
  expect(() => last.append([Buffer.from('b')])).toThrow(expect.objectContaining({ code: 'full' }));
  node.disk.fillUpAfter(Number.POSITIVE_INFINITY);
  last.append([Buffer.from('c')]);
  await settle(last.sync());
  expect(text(last.readNow(0, 10))).toBe('ac');
});

test('a file without a descriptor follows renames, also while they run', async () => {
  const { disk, settle, openOne, crowdOut } = await stage();
  await settle(disk.makeDirectory('/data/a'));
  const file = await openOne('/data/a/log', 'old');
  await settle(disk.rename('/data/a/log', '/data/a/log.deleted'));
  await settle(disk.replaceFile('/data/a/log', Buffer.from('new')));
  await crowdOut();
  const renaming = disk.rename('/data/a', '/data/b');
  expect(text(file.readNow(0, 10))).toBe('old');
  await settle(renaming);
  await crowdOut();
  expect(text(await settle(file.read(0, 10)))).toBe('old');
});

test('an open file stays readable when it is removed or replaced', async () => {
  const { disk, descriptors, settle, openOne, crowdOut } = await stage();
  const files = [await openOne('/data/a', 'a'), await openOne('/data/b', 'b'), await openOne('/data/c', 'c')];
  await crowdOut();
  await settle(disk.remove('/data/a'));
  await settle(disk.rename('/data/c', '/data/b'));
  await settle(disk.replaceFile('/data/b', Buffer.from('new')));
  expect(files.map((file) => text(file.readNow(0, 10)))).toEqual(['a', 'b', 'c']);
  await settle(Promise.all(files.map((file) => file.close())));
  expect(descriptors.files.count).toBe(0);
});

test('a file that someone else cut or replaced while it had no descriptor is not written to', async () => {
  const { node, openOne, crowdOut } = await stage();
  const [cut, replaced] = [await openOne('/data/cut', 'records'), await openOne('/data/replaced', 'records')];
  await crowdOut();
  node.disk.truncateFile('/data/cut', 3);
  node.disk.loseFile('/data/replaced');
  node.disk.writeAtRest('/data/replaced', Buffer.from('another'));
  expect(() => cut.append([Buffer.from('x')])).toThrow('its size has changed from 7 to 3 bytes');
  expect(() => replaced.append([Buffer.from('x')])).toThrow('it was removed or replaced');
});

test('when the system has no descriptor, idle files are closed, and asynchronous calls wait', async () => {
  const { simulation, node, disk, descriptors, settle, open } = await stage();
  const [first] = (await open(10)) as [DiskFile];
  node.descriptors.openFilesMax = 1;
  first.append([Buffer.from('a')]);
  await settle(first.sync());
  node.descriptors.openFilesMax = 0;
  const replacing = disk.replaceFile('/data/checkpoint', Buffer.from('1'));
  await simulation.runFor(1_000);
  expect(descriptors.trouble).toMatch(/disk operations are delayed: .*too many open files/);
  expect(() => first.append([Buffer.from('b')])).toThrow(expect.objectContaining({ code: 'too-many-files' }));
  node.descriptors.openFilesMax = filesMax;
  await settle(replacing);
  first.append([Buffer.from('c')]);
  await settle(first.sync());
  expect(text(first.readNow(0, 10))).toBe('ac');
  await simulation.runFor(5_000);
  expect(descriptors.trouble).toBeUndefined();
});

test('the writes that wait for a descriptor are limited', async () => {
  const { settle, open } = await stage();
  const files = await open(10);
  for (const file of files) file.append([Buffer.from('a')]);
  const last = files.at(-1) as DiskFile;
  last.append([Buffer.alloc(64 * 1_048_576)]);
  expect(() => last.append([Buffer.from('b')])).toThrow(expect.objectContaining({ code: 'too-many-files' }));
  await settle(last.sync());
  last.append([Buffer.from('b')]);
});

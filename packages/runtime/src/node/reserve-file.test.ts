import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { lockDirectory } from './directory-lock.ts';
import { spaceOf } from './reserve-file.ts';

test('blocks are counted in fragments where the system reports their size', () => {
  const counts = { bavail: 1, blocks: 10 };
  const space = { freeBytes: 4_096, totalBytes: 40_960 };
  expect(spaceOf({ ...counts, bsize: 1_048_576, frsize: 4_096 })).toEqual(space);
  expect(spaceOf({ ...counts, bsize: 4_096 })).toEqual(space);
});

test('a reserve outlives its process and a damaged lock, and never lends the space of the lock', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'naru-reserve-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const first = await lockDirectory(directory);
  first.reserve?.resize(300_000);
  await first.release();
  writeFileSync(join(directory, '.lock/CURRENT'), 'damaged');
  const second = await lockDirectory(directory);
  expect(second.reserve?.sizeBytes).toBe(300_000);
  second.reserve?.resize(0);
  expect(statSync(join(directory, '.lock/reserve')).size).toBe(65_536);
  await second.release();
});

import { Distribution } from '@naru/observability';
import type { Clock, Disk, DiskFile } from '@naru/runtime';
import { expect, test } from 'vitest';
import { WatchedDisk } from '../../observability/watched-disk.ts';
import { DirectoryGuard, slowDiskBytesPerMs } from './directory-guard.ts';

test('a hung disk leaves a thread to other directories, and its queued calls never run after the failure', async () => {
  const blocked: (() => void)[] = [];
  const disk: Partial<Disk> = { threadsCount: 4, syncDirectory: () => new Promise((resolve) => blocked.push(resolve)) };
  const guard = new DirectoryGuard(disk as Disk, '/a');
  const outcomes = Promise.allSettled(Array.from({ length: 10 }, () => guard.syncDirectory('/a')));
  expect(blocked).toHaveLength(3);
  guard.fail('it hangs');
  expect((await outcomes).filter(({ status }) => status === 'rejected')).toHaveLength(10);
  for (const resolve of blocked) resolve();
  await new Promise<void>((resolve) => void guard.release(async () => resolve()));
  expect(blocked).toHaveLength(3);
});

test('the sync of an overwritten file gets time for its bytes, like that of a file that has grown', async () => {
  const file: Partial<DiskFile> = { size: 0, writeAt: () => {}, sync: () => new Promise(() => {}) };
  const guard = new DirectoryGuard({ openNow: () => file } as unknown as Disk, '/a');
  const watched = new WatchedDisk(guard, { monotonicMs: () => 0 } as Clock, '/a', new Distribution());
  const journal = watched.disk.openNow('/a/journal');
  journal.writeAt(0, new Uint8Array(10 * slowDiskBytesPerMs));
  void journal.sync();
  guard.tick(25);
  expect([guard.stalledMs, watched.oldestSync?.bytes]).toEqual([15, 10 * slowDiskBytesPerMs]);
});

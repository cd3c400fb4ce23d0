import { Distribution } from '@naru/observability';
import type { Clock, Disk, DiskFile } from '@naru/runtime';
import { expect, test } from 'vitest';
import { DirectoryGuard, slowDiskBytesPerMs } from './directory-guard.ts';
import { tickMs } from './disk-monitor.ts';

function guarded(disk: Partial<Disk>) {
  const clock = { monotonicMs: () => 0 } as Clock;
  return new DirectoryGuard(
    {
      disk: disk as Disk,
      clock,
      syncMs: new Distribution(),
      isOneOfSeveral: true,
      space: { isInternalTopic: () => false },
    },
    '/a',
  );
}

test('a hung disk leaves a thread to other directories, and its queued calls never run after the failure', async () => {
  const blocked: (() => void)[] = [];
  const disk: Partial<Disk> = { threadsCount: 4, syncDirectory: () => new Promise((resolve) => blocked.push(resolve)) };
  const guard = guarded(disk);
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
  const guard = guarded({ openNow: () => file as DiskFile });
  const journal = guard.openNow('/a/journal');
  journal.writeAt(0, new Uint8Array(10 * slowDiskBytesPerMs));
  void journal.sync();
  guard.tick();
  guard.tick();
  expect(guard.monitor.overdueMs('sync')).toBe(tickMs - 10);
});

import type { Disk } from '@naru/runtime';
import { expect, test } from 'vitest';
import { DirectoryGuard } from './directory-guard.ts';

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

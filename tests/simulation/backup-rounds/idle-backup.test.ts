import { kindOf } from '@naru/broker/backup';
import { expect, test } from 'vitest';
import { idleBackup } from '../../harness/idle-backup.ts';

test('an idle backup downloads no object again, also after a restart, and still notices every change', async () => {
  const idle = await idleBackup({ partitions: 4, isTiered: false, retainedPoints: 2 });
  const { bucket, use, runRounds, state } = idle;
  await idle.restartRunner();
  await runRounds(16);
  expect(use.downloaded).toBeLessThan(idle.savedBytes / 10);
  use.downloaded = 0;
  await runRounds(16);
  // Less than a manifest and a footer.
  expect(use.downloaded / 16).toBeLessThan(600);
  const data = [...bucket.objects].filter(([key]) => kindOf(key) === 'data');
  for (const harm of ['lose', 'lose', 'archive', 'damage'] as const) {
    for (const [key] of data) bucket[harm](key, 1_000);
    await runRounds(2);
    const unusable = data.filter(([key, bytes]) => bucket.archived.has(key) || !bucket.objects.get(key)?.equals(bytes));
    expect([harm, unusable.length, state()?.damage]).toEqual([harm, 0, undefined]);
  }
});

import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runInWorkers } from './pool.ts';

test('a task in an endless loop is reported, and the others still run', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'naru-pool-'));
  const workerPath = join(folder.path, 'worker.mjs');
  writeFileSync(
    workerPath,
    `import { serveTasks } from ${JSON.stringify(new URL('./pool.ts', import.meta.url))};
    serveTasks(async (task) => { while (task === 'endless'); return task; }, 1);`,
  );
  const tasks = ['first', 'endless', 'last'];
  const reports: string[] = [];
  await runInWorkers({
    workerPath,
    workers: 1,
    nextTask: () => tasks.shift(),
    lost: (task, message) => `${task}: ${message}`,
    onReport: (report) => reports.push(report) > 0,
  });
  expect(reports).toEqual(['first', expect.stringMatching(/^endless: .*after 1 s of CPU time/), 'last']);
});

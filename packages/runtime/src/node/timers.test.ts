import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { formatMs } from '../clock.ts';

// Node warns only once in each process, so this needs a new one.
test('a negative or invalid delay causes no warning', () => {
  const program = `import { nodeTimers } from '${new URL('timers.ts', import.meta.url)}';
    for (const delayMs of [-5, -0.5, -Infinity, NaN]) nodeTimers.after(delayMs, () => process.stdout.write('.'));`;
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' });
  expect([stdout, stderr]).toEqual(['....', '']);
});

test('messages contain whole milliseconds', () => {
  expect([10_000 / 3, 10_698.092360000002, -0.2].map(formatMs)).toEqual(['3333 ms', '10698 ms', '0 ms']);
});

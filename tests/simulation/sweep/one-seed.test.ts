import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { invariants } from '../../invariants.ts';
import { compiledPath } from './pool.ts';

test('--trace of a failing seed ends with the violated rule and the replicas', () => {
  // Every run fails with this mutant as soon as a record is read.
  const args = ['--seed', '1', '--mutant', 'serve-consumers-up-to-the-log-end', '--trace'];
  const { status, stdout } = spawnSync(process.execPath, [join(import.meta.dirname, 'main.ts'), ...args], {
    encoding: 'utf8',
    env: { NODE_COMPILE_CACHE: compiledPath, ...process.env },
  });
  expect(status).toBe(1);
  const end = stdout.slice(stdout.indexOf(' BROKEN '));
  const [, rule = ''] = /^VIOLATION (\w+): /m.exec(end) ?? [];
  expect(end).toContain(`${rule}: ${invariants[rule]}`);
  expect(end).toMatch(/^\S+-\d+: b\d leads epoch \d+, ISR \[/m);
  expect(end).toMatch(/^VIOLATION \w+: .*\ntrace hash [0-9a-f]{16}$/m);
});

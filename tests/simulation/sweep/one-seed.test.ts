import { type SpawnSyncReturns, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { invariants } from '../../invariants.ts';
import { drawParameters } from '../swarm/parameters.ts';

/** Most seeds violate R2 with this mutant, but which of them do changes with the code. */
function failingRun(): SpawnSyncReturns<string> {
  for (let seed = 1; seed < 100; seed++) {
    const { group, transactions, hasTable, topics } = drawParameters(seed, 'some');
    // Only the records of plain topics are listed.
    if (group || transactions || hasTable || topics.some(({ replicas }) => replicas < 3)) continue;
    const args = `--seed ${seed} --transactions some --mutant admit-below-the-high-watermark --trace`.split(' ');
    const run = spawnSync(process.execPath, [join(import.meta.dirname, 'main.ts'), ...args], { encoding: 'utf8' });
    if (run.stdout.includes('acknowledged, but not in all of these logs')) return run;
  }
  throw new Error('no seed reports missing records');
}

test('--trace of a failing seed ends with the violated rule, the replicas and the records', {
  timeout: 120_000,
}, () => {
  const { status, stdout } = failingRun();
  expect(status).toBe(1);
  const end = stdout.slice(stdout.indexOf(' BROKEN '));
  expect(end).toContain(`R2: ${invariants.R2}`);
  expect(end).toMatch(/^\S+-\d+: b\d leads epoch \d+, ISR \[/m);
  expect(end).toMatch(/^ {2}b\d follower in epoch \d+: 0 to \d+, synced to/m);
  expect(end).toMatch(/^ {4}@\d+ p\d+\/\d+ to \S+, sent at \d+ ms, acknowledged at \d+ ms$/m);
  expect(end).toMatch(/ FAULT {2}#\d+ /);
  expect(end).toMatch(/^VIOLATION R2: .*\ntrace hash [0-9a-f]{16}$/m);
});

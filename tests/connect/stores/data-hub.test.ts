import { chmodSync, mkdtempDisposableSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { lastingPath } from '../../harness/guardian/run.ts';
import { Program } from '../../harness/processes.ts';
import { installTimeoutMs } from '../harness/programs.ts';

const example = join(import.meta.dirname, '../../../examples/data-hub/main.ts');
const cache = process.env.NARU_CONFORMANCE_CACHE ?? lastingPath('naru-conformance');

it.for([
  { name: 'runs to its end', status: 0, output: /index down +bulk store 5000.*index 5000.*5000 rows once/s },
  { name: 'is interrupted', status: 130, output: /Stopping the servers/, interruptAt: 'PostgreSQL' },
])('the example $name, and leaves no data', { timeout: installTimeoutMs }, async (expected, { skip }) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-hub-'));
  // PostgreSQL may run as another user.
  chmodSync(directory.path, 0o755);
  const env = { TMPDIR: directory.path, NARU_CONFORMANCE_CACHE: cache };
  // With this option, Node treats the file as Node 20 does.
  await using hub = new Program(process.execPath, ['--no-experimental-strip-types', example], { env });
  const { interruptAt } = expected;
  if (interruptAt !== undefined) {
    await hub.waitUntilReady('the example', () => hub.stdout.includes(interruptAt));
    hub.child.kill('SIGINT');
  }
  const status = await hub.exited;
  skip(hub.stderr.includes('lists the requirements'), hub.stderr);
  expect(hub.output).toMatch(expected.output);
  expect(status).toBe(expected.status);
  expect(readdirSync(directory.path).filter((name) => /^naru-(?!install)/.test(name))).toEqual([]);
});

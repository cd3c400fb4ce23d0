import { afterEach, expect, test, vi } from 'vitest';
import { NodeProcess } from './node-process.ts';

afterEach(() => void vi.unstubAllEnvs());

test.each([
  [
    'for (const all = []; ; ) all.push(Array(1e5).fill(0))',
    /^killed by SIG\w+: JavaScript heap out of memory; .*NODE_OPTIONS/,
  ],
  ['process.kill(process.pid, 9)', /^killed by SIGKILL$/],
])('a running node that ends by %s is reported with its reason', async (end, reason) => {
  const script = `console.error('a warning'); await new Promise((done) => process.stdout.write('ready\\n', done)); ${end}`;
  vi.stubEnv('NODE_OPTIONS', `--max-old-space-size=16 --import=data:text/javascript,${encodeURIComponent(script)}`);
  const status = await new Promise((onDeath, reject) => {
    const node = { name: 'broker-1', kind: 'broker' } as const;
    new NodeProcess({ node, properties: '', onDeath, onNotice: () => {}, onWarning: () => {} }).start().catch(reject);
  });
  expect(status).toMatchObject({ reason: expect.stringMatching(reason) });
});

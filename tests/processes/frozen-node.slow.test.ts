import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { freePort } from '../harness/ports.ts';
import { Program } from '../harness/processes.ts';

const limitMs = 500;
const container = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc'];
const hasNamespaces = spawnSync('unshare', [...container.slice(1), 'true']).status === 0;

/** Starts the command as a checkout does, and runs `code` in its main thread when standard input has a line. */
const entryWith = (code: string): string => `
  function compute(ms) {
    for (const start = process.threadCpuUsage(); process.threadCpuUsage(start).user < ms * 1000; ) 'ab'.repeat(9999).split('a');
  }
  process.stdin.once('data', async function culprit() {
    ${code};
    setTimeout(() => console.log('survived'), 200);
  });
  import(${JSON.stringify(new URL('../../services/cli/src/main.ts', import.meta.url))});`;

async function startNode(code: string, { kind = 'coordinator', limit = limitMs, prefix = ['env'], before = '' } = {}) {
  const cwd = mkdtempSync(join(tmpdir(), 'naru-frozen-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, 'entry.cjs'), `${before};${entryWith(code)}`);
  const [port, peer] = [await freePort(), await freePort()];
  const settings =
    kind === 'coordinator'
      ? ['node.id=1', 'data.dir=data', 'listen.host=127.0.0.1', `client.port=${port}`, `peer.port=${peer}`]
      : ['log.dirs=data', `listeners=PLAINTEXT://127.0.0.1:${port}`];
  settings.push('metrics.port=-1', 'log.file=node.log', `process.freeze.timeout.ms=${limit}`);
  const [command = '', ...argv] = [...prefix, process.execPath, 'entry.cjs', kind];
  const node = new Program(command, [...argv, ...settings.flatMap((setting) => ['--override', setting])], { cwd });
  onTestFinished(async () => void (await node.kill()));
  await node.waitUntilReady(kind, () => /^ready/m.test(node.stdout), 60_000, 10);
  const ended = once(node.child, 'close');
  node.child.stdin?.write('\n');
  return { node, ended, readLog: () => readFileSync(join(cwd, 'node.log'), 'utf8') };
}

async function expectSurvival(node: Program): Promise<void> {
  await vi.waitUntil(() => !node.isRunning || node.stdout.includes('survived'), 60_000);
  expect(node.stderr).not.toContain('frozen:');
  expect(await node.stop()).toBe(0);
}

describe.skipIf(process.platform !== 'linux')('a node', { timeout: 120_000 }, () => {
  test.each([
    ['server', 'for (;;);'],
    ['coordinator', 'for (;;) await 0'],
    ['coordinator', 'process.nextTick(culprit); return'],
    ['coordinator', "/^(a+)+$/.test('a'.repeat(99) + 'b')"],
  ])('logs where it is frozen, and ends: %s in %s', async (kind, code) => {
    const { node, ended, readLog } = await startNode(code, { kind });
    expect(await ended).toEqual([null, 'SIGKILL']);
    expect(node.stderr).toMatch(/frozen: .*process\.freeze\.timeout\.ms.*node\.log/);
    expect(node.stderr).not.toContain('Debugger listening');
    expect(readLog()).toMatch(/frozen: .*culprit \(.*entry\.cjs:[56]:/);
  });

  test('ends in native code that cannot be interrupted', async () => {
    const { node, ended } = await startNode("require('node:crypto').pbkdf2Sync('', '', 2 ** 30, 64, 'sha1')");
    expect(await ended).toEqual([null, 'SIGKILL']);
    expect(node.stderr).toContain('cannot be interrupted');
  });

  test.skipIf(!hasNamespaces)('ends as the first process of a container', async () => {
    const { ended, readLog } = await startNode('for (;;);', { prefix: container });
    expect(await ended).toEqual([1, null]);
    expect(readLog()).toContain('culprit');
  });

  const long = `compute(${2 * limitMs})`;
  const writer = `\`(\${compute})(${2 * limitMs}); require('node:fs').writeFileSync('pipe', '')\``;
  test.each([
    [
      'long work that yields',
      'for (let i = 0; i < 50; i++) await new Promise(setImmediate).then(() => compute(20))',
      {},
    ],
    ['a computation without a limit', long, { limit: 0 }],
    ['a computation under a debugger', `require('node:inspector').open(0, '127.0.0.1'); ${long}`, {}],
    [
      'a computation during its start',
      '',
      {
        before: `const { prototype } = require('node:net').Server, { listen } = prototype;
          prototype.listen = function (...given) { prototype.listen = listen; ${long}; return this.listen(...given); }`,
      },
    ],
    [
      'a blocked read beside a busy thread',
      `require('node:child_process').execFileSync('mkfifo', ['pipe']);
      new (require('node:worker_threads').Worker)(${writer}, { eval: true });
      require('node:fs').readFileSync('pipe')`,
      {},
    ],
  ])('survives %s', async (_, code, options) => {
    await expectSurvival((await startNode(code, options)).node);
  });

  test('survives SIGSTOP in the middle of a computation', async () => {
    const { node } = await startNode(
      "compute(100); console.log('stops'); process.kill(process.pid, 'SIGSTOP'); compute(100)",
    );
    await vi.waitUntil(() => node.stdout.includes('stops'), 60_000);
    await delay(4 * limitMs);
    node.child.kill('SIGCONT');
    await expectSurvival(node);
  });
});

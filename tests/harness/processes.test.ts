import { expect, test } from 'vitest';
import { Program, run } from './processes.ts';

const node = process.execPath;
const idle = ['-e', 'setTimeout(() => {}, 60_000)'];

test('run passes input and variables, and returns the status and the output', async () => {
  const script = 'process.stdin.pipe(process.stdout); console.error(process.env.WORD); process.exitCode = 3';
  const output = await run(node, ['-e', script], { input: 'in', env: { WORD: 'err' } });
  expect(output).toEqual({ status: 3, stdout: 'in', stderr: 'err\n' });
});

test('run reports a missing program and a timeout without a status', async () => {
  expect(await run('./no-such-program', [])).toMatchObject({ status: null, stderr: expect.stringContaining('ENOENT') });
  expect(await run(node, idle, { timeoutMs: 1 })).toMatchObject({ status: null, stderr: '\nkilled by SIGKILL' });
});

test('a program that exits or times out before it is ready is reported with the cause', async () => {
  const failing = new Program(node, ['-e', 'console.error("no disk"); process.exitCode = 1']);
  await expect(failing.waitUntilReady('a', () => false)).rejects.toThrow('it exited with status 1: no disk');
  const slow = new Program(node, idle);
  await expect(slow.waitUntilReady('b', () => false, 1)).rejects.toThrow(
    'b did not start; it was not ready within 1 ms',
  );
  expect(slow.isRunning).toBe(false);
});

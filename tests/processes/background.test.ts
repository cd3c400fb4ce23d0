import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { runTool } from '../harness/processes.ts';

const folder = mkdtempSync(join(tmpdir(), 'naru-background-'));

afterAll(() => rmSync(folder, { recursive: true, force: true }));

function properties(name: string, ...lines: readonly string[]): string {
  const file = join(folder, name);
  writeFileSync(file, `${lines.join('\n')}\n`);
  return file;
}

test('kafka-server-start.sh -daemon returns, prints the output file and how to stop the broker; kafka-server-stop.sh stops it', async () => {
  const coordinator = ['coordinator', '--daemon'];
  expect((await runTool('naru', coordinator)).status, 'a coordinator has no such launcher').toBe(1);
  const data = join(folder, 'data');
  // There is no server on port 1: the broker waits and reports it.
  const file = properties(
    'server.properties',
    'broker.id=7',
    `log.dirs=${data}`,
    'listeners=PLAINTEXT://127.0.0.1:0',
    'coordinator.connect=127.0.0.1:1',
  );
  const started = await runTool('kafka-server-start.sh', ['-daemon', file, '--override', 'num.partitions=2']);
  expect(started.status).toBe(0);
  expect(started.stderr).toBe('broker-7: cannot reach the coordinators 127.0.0.1:1: connection refused; retrying\n');
  const pid = Number(/\(pid (\d+)\)/.exec(started.stdout)?.[1]);
  expect(started.stdout).toContain(join(data, 'node.log'));
  expect(readFileSync(join(data, 'node.out'), 'utf8')).toBe(started.stderr);
  expect(await runTool('kafka-server-stop.sh', [file])).toMatchObject({
    status: 0,
    stdout: `the broker with pid ${pid} has stopped\n`,
  });
  expect(await runTool('kafka-server-stop.sh', [file])).toMatchObject({
    status: 1,
    stderr: `no broker to stop with ${file}\n`,
  });
}, 30_000);

test('all invalid settings are reported immediately, and no process is left running', async () => {
  const file = properties('bad.properties', 'broker.id=x', 'num.partitions=0');
  const refused = await runTool('kafka-server-start.sh', ['-daemon', file]);
  expect(refused.status).toBe(1);
  expect(refused.stderr).toContain('broker.id');
  expect(refused.stderr).toContain('num.partitions');
  expect((await runTool('kafka-server-stop.sh', [file])).status).toBe(1);
});

test('several settings may follow one --override of naru cluster start; other arguments are rejected', async () => {
  const directory = ['--data-dir', join(folder, 'none')];
  const strange = await runTool('naru', ['cluster', 'start', ...directory, 'a=1']);
  expect([strange.status, strange.stderr]).toEqual([
    1,
    expect.stringContaining("'a=1'; settings must follow --override"),
  ]);
  const many = await runTool('naru', ['cluster', 'start', ...directory, '--brokers', '0', '--override', 'a=1', 'b=2']);
  expect(many.stderr).toContain('--brokers must be');
});

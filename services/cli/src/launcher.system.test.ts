import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';

/** An installed package whose program reports how it was started. */
const cwd = realpathSync(mkdtempSync(join(tmpdir(), 'naru launcher ')));
for (const folder of ['bin', 'services/cli/bin', 'services/cli/launcher'])
  cpSync(join(import.meta.dirname, '../../..', folder), join(cwd, folder), { recursive: true });
mkdirSync(join(cwd, 'dist/cli'), { recursive: true });
writeFileSync(
  join(cwd, 'dist/cli/main.js'),
  `const { NODE_OPTIONS, NODE_COMPILE_CACHE, NARU_HEAP_OPTION } = process.env;
  const limit = NARU_HEAP_OPTION && require('node:v8').getHeapStatistics().heap_size_limit;
  process.on('SIGTERM', () => process.exit(7));
  console.log(process.argv.slice(1), NODE_OPTIONS, NODE_COMPILE_CACHE, NARU_HEAP_OPTION, limit);
  if (process.argv.includes('wait')) setTimeout(() => {}, 100_000);`,
);
afterAll(() => rmSync(cwd, { recursive: true }));

describe.each([
  { name: 'with execve', options: [] },
  { name: 'without execve', options: ['--import=data:text/javascript,delete process.execve'] },
])("npm's command $name", ({ options }) => {
  test.each([
    {},
    { KAFKA_HEAP_OPTS: '-Xmx300m -Xms1G -Xmx1G' },
    { KAFKA_HEAP_OPTS: '-Xmx4096k', NODE_OPTIONS: '--no-warnings' },
    { KAFKA_HEAP_OPTS: '-Xmx300000000 -Xmx1.5g' },
    { KAFKA_HEAP_OPTS: '-Xmx1g', NODE_OPTIONS: '--max_old_space_size=200' },
  ])('needs no other program, and starts the program as the script does: %j', (env) => {
    const argv = ['--topic', 'a "b" $c', ''];
    const expected = execFileSync('bin/kafka-topics.sh', argv, { cwd, env: { ...env, PATH: process.env.PATH } });
    const command = [...options, 'services/cli/bin/kafka-topics.mjs', ...argv];
    const ran = spawnSync(process.execPath, command, { cwd, env: { ...env, PATH: cwd }, encoding: 'utf8' });
    expect(ran).toMatchObject({ status: 0, stdout: String(expected), stderr: '' });
  });

  test.each([
    ['SIGTERM', [7, null]],
    ['SIGINT', [null, 'SIGINT']],
    ['SIGKILL', [null, 'SIGKILL']],
  ] as const)('ends with its broker after %s', async (signal, end) => {
    const child = spawn(process.execPath, [...options, 'services/cli/bin/kafka-server-start.mjs', 'wait'], { cwd });
    await once(child.stdout, 'data');
    child.kill(signal);
    // The output closes only when both processes have ended.
    expect(await once(child, 'close')).toEqual(end);
  });
});

test("a shell can also run npm's command", () => {
  expect(String(execFileSync('sh', ['services/cli/bin/kafka-topics.mjs', '--list'], { cwd }))).toContain('--list');
});

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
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
  const limit = (NARU_HEAP_OPTION || process.env.NARU_HEAP_PERCENT) && require('node:v8').getHeapStatistics().heap_size_limit;
  process.on('SIGTERM', () => process.exit(7));
  console.log(process.argv.slice(1), NODE_OPTIONS, NODE_COMPILE_CACHE, NARU_HEAP_OPTION, limit);
  if (process.argv.includes('allocator')) console.error(process.env.MALLOC_MMAP_THRESHOLD_ ?? 'default');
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

describe('the memory of a systemd unit', () => {
  /** Runs the script with the variables of a unit, on a Node that sees the given memory in MiB. */
  function start(unit: string, host: number, limit: number, variables: object, command = 'bin/naru') {
    const text = readFileSync(join(import.meta.dirname, `../../../deploy/systemd/naru-${unit}.service`), 'utf8');
    const memory = `require('os').totalmem = () => ${host} * 2 ** 20; process.constrainedMemory = () => ${limit} * 2 ** 20`;
    mkdirSync(join(cwd, 'host'), { recursive: true });
    writeFileSync(join(cwd, 'host/memory.cjs'), memory);
    writeFileSync(join(cwd, 'host/node'), `#!/bin/sh\nexec '${process.execPath}' -r ./host/memory.cjs "$@"`, {
      mode: 0o755,
    });
    const ofUnit = Object.fromEntries([...text.matchAll(/^Environment=(\w+)=(.*)/gm)].map((line) => line.slice(1)));
    const env = { ...ofUnit, NODE_COMPILE_CACHE: '', PATH: `${cwd}/host:${process.env.PATH}`, ...variables };
    const [program = '', ...argv] = command.split(' ');
    return spawnSync(program, argv, { cwd, env, encoding: 'utf8' });
  }

  test.each([
    ['broker@', 16_000, 12_800, {}, 1_600],
    ['coordinator', 16_000, 0, {}, 800],
    ['broker@', 16_000, 2_000, {}, 1_000],
    ['coordinator', 16_000, 768, {}, 400],
    ['broker@', 900, 720, {}, 400],
    ['broker@', 256_000, 2 ** 44, {}, 4_096],
    ['broker@', 16_000, 0, { NODE_OPTIONS: '--max-old-space-size=300' }, 300],
    ['broker@', 16_000, 0, { KAFKA_HEAP_OPTS: '-Xmx6g' }, 6_144],
  ])('%s on a host of %i MiB, limited to %i, with %j, has %i MiB', (unit, host, limit, variables, heap) => {
    const youngMebibytes = 24;
    expect(start(unit, host, limit, variables).stdout).toContain(` ${(heap + youngMebibytes) * 2 ** 20}\n`);
  });

  test.each([
    ['broker', 512, {}, '131072'],
    ['server', 2_047, {}, '131072'],
    ['broker', 512, { MALLOC_MMAP_THRESHOLD_: '9000000' }, '9000000'],
    ['broker', 2_048, {}, 'default'],
    ['broker', 0, {}, 'default'],
    ['coordinator', 512, {}, 'default'],
  ])('the allocator of a %s in %i MiB, with %j, has the threshold %s', (kind, limit, variables, threshold) => {
    for (const launcher of ['bin/naru', 'node services/cli/bin/naru.mjs'])
      expect(start('broker@', 16_000, limit, variables, `${launcher} ${kind} allocator`).stderr).toBe(`${threshold}\n`);
  });

  test('an invalid share is refused', () => {
    const stderr = 'naru: NARU_HEAP_PERCENT must be a number from 1 to 50\n';
    expect(start('broker@', 16_000, 0, { NARU_HEAP_PERCENT: '10%' })).toMatchObject({ status: 1, stderr });
  });
});

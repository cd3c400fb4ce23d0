// Kills real runs, and inspects what their guardians have left.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { DiskImage } from '../chaos/cluster/disk-image.ts';
import { readProcessFile, statusOf } from '../harness/guardian/process-table.ts';
import { removeTree } from '../harness/guardian/remove-tree.ts';
import { MemoryGroup } from '../harness/memory/memory-group.ts';

interface Run {
  readonly top: number;
  /** The process that has begun the run, and those that it has started. */
  readonly pids: readonly number[];
  readonly paths: readonly string[];
  /** The temporary directory of the system, as the run sees it. */
  readonly system: string;
  /** Resolves with the standard error when the guardians, which share it, have exited. */
  readonly swept: Promise<string>;
}

const url = (path: string): string => JSON.stringify(import.meta.resolve(path));

/** Starts a detached and frozen shell, whose child has no environment. */
const programWith = (steps: string): string => `
  import { execFileSync, spawn } from 'node:child_process';
  import { once } from 'node:events';
  import { mkdtempSync } from 'node:fs';
  import { tmpdir } from 'node:os';
  import { guardRun, lastingPath, removeWithRun } from ${url('../harness/guardian/run.ts')};
  guardRun();
  const paths = [mkdtempSync(tmpdir() + '/data'), mkdtempSync(lastingPath('logs'))];
  removeWithRun(paths[1]);
  const prefix = [];
  ${steps}
  const script = 'env -i /bin/sh -c "echo \\\\$\\\\$; exec sleep 300" & wait';
  const shell = spawn('env', [...prefix, 'sh', '-c', script], { detached: true });
  const pids = [process.pid, shell.pid, Number(await once(shell.stdout, 'data'))];
  shell.kill('SIGSTOP');
  process.on('SIGUSR2', () => process.exit());
  console.log(JSON.stringify({ pids, paths }));`;

async function start(command: string, steps = '', system = mkdtempSync(join(tmpdir(), 'a b'))): Promise<Run> {
  const cwd = mkdtempSync(join(tmpdir(), 'program-'));
  writeFileSync(join(cwd, 'run.mjs'), programWith(steps));
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ scripts: { start: '"$OWN_NODE" run.mjs' } }));
  const env = { ...process.env, TMPDIR: system, OWN_NODE: process.execPath, NODE_DISABLE_COMPILE_CACHE: '1' };
  const top = spawn(`exec ${command}`, { shell: true, cwd, env, detached: true });
  onTestFinished(() => void top.kill('SIGKILL'));
  const swept = top.stderr.toArray().then((chunks) => chunks.join(''));
  const line = await Promise.race([once(top.stdout, 'data'), swept.then(expect.fail)]);
  const run: Run = { top: top.pid, system, swept, ...JSON.parse(String(line)) };
  expect(remainsOf(run)).toEqual([...run.pids, ...run.paths]);
  return run;
}

function remainsOf({ pids, paths }: Run): (number | string)[] {
  return [...pids.filter(statusOf), ...paths.filter(existsSync)];
}

async function expectNoRemains(run: Run): Promise<void> {
  expect(await run.swept).not.toContain('cannot clean up');
  await expect.poll(() => remainsOf(run)).toEqual([]);
}

const node = '"$OWN_NODE" run.mjs';
const npm = 'npm start --silent --no-update-notifier';

beforeEach(({ skip }) => skip(process.platform !== 'linux', 'only Linux has /proc'));

test.for([
  { end: 'a normal exit', command: node, signal: 'SIGUSR2' },
  { end: 'Ctrl-C', command: node, signal: 'SIGINT', isToGroup: true },
  { end: 'SIGKILL to the group', command: node, signal: 'SIGKILL', isToGroup: true },
  { end: 'SIGHUP', command: node, signal: 'SIGHUP' },
  { end: 'SIGTERM to npm', command: npm, signal: 'SIGTERM' },
  { end: 'SIGKILL to npm', command: npm, signal: 'SIGKILL' },
])('$end leaves nothing', async ({ command, signal, isToGroup }) => {
  const run = await start(command);
  process.kill(isToGroup ? -run.top : run.top, signal);
  await expectNoRemains(run);
  expect(readdirSync(run.system)).toEqual([]);
});

test('vitest and this worker have each begun a run', () => {
  const inheritedBy = (pid: number) => /NARU_TEST_RUN=([^\0]*)/.exec(readProcessFile(pid, 'environ'))?.[1];
  expect(new Set([inheritedBy(process.ppid), inheritedBy(process.pid), process.env.NARU_TEST_RUN]).size).toBe(3);
  expect(tmpdir()).toBe(process.env.NARU_TEST_RUN);
});

test('a run ends with the run that has started it', async () => {
  const stage = `spawn(process.execPath, ['run.mjs', 'inner'], { detached: true, stdio: 'inherit' })`;
  const run = await start(node, `if (process.argv[2] !== 'inner') await once(${stage}, 'exit');`);
  process.kill(run.top, 'SIGKILL');
  await expectNoRemains(run);
  expect(readdirSync(run.system)).toEqual([]);
});

test('another run, a process of the user and kept files remain', async () => {
  const run = await start(node, `removeWithRun(mkdtempSync(lastingPath('kept')))();`);
  const other = await start(node, '', run.system);
  using visitor = spawn('sleep', ['300'], { cwd: run.paths[0], env: { PATH: process.env.PATH } });
  process.kill(run.top, 'SIGKILL');
  await expectNoRemains(run);
  expect(remainsOf(other)).toEqual([...other.pids, ...other.paths]);
  expect(statusOf(visitor.pid as number)).toBeDefined();
  expect(readdirSync(run.system)).toContainEqual(expect.stringMatching(/^kept/));
});

test('namespaces, mounts, loop devices and control groups are removed, but not what was mounted', async ({ skip }) => {
  skip(!DiskImage.isAvailable('ext4') || MemoryGroup.obstacle() !== undefined, 'needs mounts and control groups');
  const foreign = mkdtempSync(join(tmpdir(), 'foreign-'));
  writeFileSync(join(foreign, 'file'), '');
  const steps = `
    import { DiskImage } from ${url('../chaos/cluster/disk-image.ts')};
    import { NamespaceNetwork } from ${url('../harness/faults/namespaces.ts')};
    import { MemoryGroup } from ${url('../harness/memory/memory-group.ts')};
    const [limit, enter] = [new MemoryGroup(64).command, new NamespaceNetwork(['a']).commandPrefix('a')];
    prefix.push(...limit, ...enter);
    paths.push(limit.at(-1), '/run/netns/' + enter.at(-1), new DiskImage(2 ** 23, 'ext4').path);
    execFileSync('mount', ['--bind', ${JSON.stringify(foreign)}, paths[0]]);`;
  const run = await start(node, steps);
  const loopDevices = (): string => execFileSync('losetup', ['--list'], { encoding: 'utf8' });
  expect(loopDevices()).toContain(run.system);
  process.kill(-run.top, 'SIGKILL');
  await expectNoRemains(run);
  await expect.poll(loopDevices).not.toContain(run.system);
  expect(readdirSync(foreign)).toEqual(['file']);
});

// The names of network namespaces are such mounts on a host with systemd.
test('namespaces are removed if propagation has doubled their mounts', ({ skip }) => {
  skip(!DiskImage.isAvailable('ext4'), 'needs mounts');
  const cwd = mkdtempSync(join(tmpdir(), 'shared-'));
  const script = `
    mkdir run; mount -t tmpfs --make-shared naru run; mkdir run/netns; mount --bind run/netns run/netns
    mkdir run/netns/a; mount -t tmpfs naru run/netns/a`;
  execFileSync('sh', ['-ec', script], { cwd });
  removeTree(join(cwd, 'run/netns/a'));
  expect(readdirSync(join(cwd, 'run/netns'))).toEqual([]);
  removeTree(cwd);
});

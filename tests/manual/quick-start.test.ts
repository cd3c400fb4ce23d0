// Follows the tutorials in docs/start/ as a reader would. The commands, programs and expected output come from the
// pages. Only the ports are changed.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePortOffset } from '../harness/ports.ts';
import { run } from '../harness/processes.ts';
import { type CodeBlock, codeBlocks, read, root } from './pages.ts';

const timeout = 240_000;
const [start, ...quickStart] = codeBlocks(read('docs/start/quick-start.md'));
const firstProgram = codeBlocks(read('docs/start/first-program.md'));

let directory: string;
let portOffset: number;
let cluster: ChildProcess;
let exited: Promise<unknown[]>;
let startOutput = '';

function withFreePorts(text: string): string {
  return text.replaceAll(/(?<=localhost:)\d+/g, (port) => String(Number(port) + portOffset));
}

function codeIn(blocks: readonly CodeBlock[], language: string): string[] {
  return blocks.filter((block) => block.language === language).map(({ code }) => withFreePorts(code));
}

/** Runs commands in one shell, which stops at the first failure. Returns the output as a terminal would show it. */
async function shell(commands: string): Promise<string> {
  const env = { PATH: `${dirname(process.execPath)}:${process.env.PATH}` };
  const argv = ['-e', '-o', 'pipefail', '-c', `exec 2>&1\n${commands}`];
  const { status, stdout, stderr } = await run('bash', argv, { cwd: directory, env, timeoutMs: timeout });
  expect(status, stdout + stderr).toBe(0);
  return stdout;
}

/** Creates a directory that has the scripts, tools and packages of a clone. */
async function createProject(): Promise<void> {
  directory = await mkdtemp(join(tmpdir(), 'naru-start-'));
  for (const name of ['bin', 'services', 'node_modules']) await symlink(join(root, name), join(directory, name));
  const { scripts } = JSON.parse(read('package.json'));
  await writeFile(join(directory, 'package.json'), JSON.stringify({ scripts }));
}

beforeAll(async () => {
  await createProject();
  portOffset = await freePortOffset(3, 3);
  // A separate process group lets the test signal npm and the cluster together, as Ctrl-C does.
  const command = `${start?.code.trim()} -- --port-offset ${portOffset} 2>&1`;
  cluster = spawn(command, { cwd: directory, shell: true, detached: true, stdio: ['ignore', 'pipe', 'ignore'] });
  exited = once(cluster, 'close');
  await new Promise<void>((resolve, reject) => {
    cluster.stdout?.setEncoding('utf8').on('data', (text: string) => {
      startOutput += text;
      if (startOutput.includes('/console\n')) resolve();
    });
    exited.then(() => reject(new Error(`the cluster exited:\n${startOutput}`)), reject);
  });
}, timeout);

afterAll(async () => {
  if (cluster?.pid !== undefined && cluster.exitCode === null) process.kill(-cluster.pid, 'SIGINT');
  await exited;
  await rm(directory, { recursive: true });
}, timeout);

test('the cluster prints the output that the README shows', () => {
  const normalize = (text: string): string => text.replace(/after [\d.]+ s/, 'after … s').replaceAll(/\s+/g, ' ');
  const [session = ''] = codeIn(codeBlocks(read('README.md')), 'console');
  const [, shown] = session.split('$ npm start\n');
  expect(shown).toContain('Naru is ready');
  expect(normalize(startOutput)).toContain(normalize(shown as string));
});

test("the README's sample runs in a clone", { timeout }, async () => {
  const readme = read('README.md');
  await writeFile(join(directory, 'app.mjs'), codeIn(codeBlocks(readme), 'js').join(''));
  expect(await shell(/`(npx .*?)`/.exec(readme)?.[1] as string)).toBe('u1: hello\n');
});

test('the first program prints the output that its page shows, and its test passes', { timeout }, async () => {
  for (const code of codeIn(firstProgram, 'js'))
    await writeFile(join(directory, /^\/\/ (\S+)/.exec(code)?.[1] as string), code);
  const [runProgram = '', runTest = ''] = codeIn(firstProgram, 'sh').filter((code) => code.startsWith('node '));
  expect(await shell(runProgram)).toContain(codeIn(firstProgram, 'text')[0]);
  expect(await shell(runTest)).toMatch(/ pass 1$/m);
});

// This test is the last, because the quick start ends by stopping the cluster.
test('the commands of the quick start print the output that the page shows', { timeout }, async () => {
  const output = await shell(codeIn(quickStart, 'sh').join(''));
  // While a broker is down, the tools may also log warnings.
  const printed = output.replaceAll(/^naru WARN .*\n/gm, '').replace(/\(pid \d+\)/, '(pid …)');
  expect(printed).toBe(codeIn(quickStart, 'text').join(''));
  expect(await exited).toEqual([0, null]);
});

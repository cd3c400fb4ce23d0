import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { appendFileSync, mkdirSync, mkdtempSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { command } from './logs.ts';

const main = fileURLToPath(new URL('../main.ts', import.meta.url));

let folder: string;
const children: ChildProcess[] = [];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'naru-logs-'));
});

afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
  rmSync(folder, { recursive: true, force: true });
});

interface Outcome {
  readonly status: number;
  readonly lines: readonly string[];
  readonly errors: string;
}

function logs(argv: readonly string[], input = ''): Promise<Outcome> {
  return new Promise((resolve) => {
    const options = { cwd: folder, env: { ...process.env, NO_COLOR: '1' }, timeout: 30_000 };
    const child = execFile(process.execPath, [main, 'logs', ...argv], options, (error, stdout, errors) => {
      resolve({ status: Number(error?.code ?? 0), lines: stdout.split('\n').slice(0, -1), errors });
    });
    child.stdin?.end(input);
  });
}

/** Returns a line that a node writes `second` seconds after its first line. */
function line(node: string, second: number, fields: object = {}): string {
  const time = new Date(Date.UTC(2026, 2, 1) + second * 1_000).toISOString();
  return `${JSON.stringify({ level: 'info', time, name: node, ...fields, msg: `m${second}` })}\n`;
}

function logOf(node: string, text: string): string {
  mkdirSync(join(folder, '.naru', node), { recursive: true });
  const file = join(folder, '.naru', node, 'node.log');
  writeFileSync(file, text);
  return file;
}

const messages = ({ lines }: Outcome): string[] => lines.map((text) => / (m\d+)/.exec(text)?.[1] ?? text.trim());

test('the logs of all nodes are merged by time, and filtered by node, level and time', async () => {
  logOf('broker-1', line('broker-1', 1) + line('broker-1', 4, { level: 'warn' }));
  logOf('broker-2', line('broker-2', 2, { topic: 'a b', partition: 3 }) + line('broker-2', 3, { level: 'error' }));
  const all = await logs([]);
  expect(messages(all)).toEqual(['m1', 'm2', 'm3', 'm4']);
  expect(all.lines[1]).toBe('2026-03-01T00:00:02.000Z broker-2 info  m2  topic="a b"  partition=3');
  expect(messages(await logs(['broker-2']))).toEqual(['m2', 'm3']);
  expect(messages(await logs(['--level', 'warn']))).toEqual(['m3', 'm4']);
  expect(messages(await logs(['--since', '2026-03-01T00:00:03']))).toEqual(['m3', 'm4']);
  expect(messages(await logs(['.naru/broker-1/node.log', '.naru/broker-2']))).toEqual(['m1', 'm2', 'm3', 'm4']);
  const json = (await logs(['--json', '--lines', '1'])).lines.map((text) => JSON.parse(text));
  expect(json).toEqual([JSON.parse(line('broker-1', 4, { level: 'warn' }))]);
});

test('the last lines of all nodes together are printed, also if they are far from the ends of the files', async () => {
  const padding = { padding: 'x'.repeat(500) };
  const many = Array.from({ length: 2_000 }, (_, i) => line('broker-1', 10 + i, { level: 'debug', ...padding }));
  logOf('broker-1', line('broker-1', 3) + line('broker-1', 5) + many.join(''));
  logOf('broker-2', line('broker-2', 1) + line('broker-2', 4) + line('broker-2', 6));
  expect(messages(await logs(['--level', 'info', '--lines', '3']))).toEqual(['m4', 'm5', 'm6']);
  expect(messages(await logs(['--level', 'info', '--lines', 'all']))).toEqual(['m1', 'm3', 'm4', 'm5', 'm6']);
  const limited = await logs([]);
  expect(limited.lines).toHaveLength(100);
  expect(limited.errors).toContain('--lines all');
  expect(messages(await logs(['--since', '2026-03-01T00:33:28Z']))).toEqual(['m2008', 'm2009']);
});

test('user input cannot control the terminal', async () => {
  const evil = '\u001b]0;title\u0007\u009b2J\u202e\r\n';
  logOf('broker-1', `${line('broker-1', 1, { topic: evil, [evil]: 1, name: evil })}\u001b[2J plain\n`);
  for (const output of [await logs([]), await logs(['--json'])]) {
    expect(output.lines).toHaveLength(2);
    expect(output.lines.join('')).not.toMatch(/[\p{Cc}\u202e]/u);
    expect(output.lines[0]).toContain('\\u009b2J');
  }
});

test('lines that are not JSON keep their position; a fragment does not hide the line that follows it', async () => {
  logOf('broker-1', `${line('broker-1', 1)}out of memory\n{"level":"info","ti${line('broker-1', 3)}{"level":"inf`);
  logOf('broker-2', line('broker-2', 2));
  const found = messages(await logs([]));
  expect(found.filter((text) => text !== 'm2')).toEqual([
    'm1',
    'broker-1       out of memory',
    'broker-1       {"level":"info","ti',
    'm3',
    'broker-1       {"level":"inf',
  ]);
  expect(found.indexOf('m2')).toBe(3);
});

test('following continues through new lines, halves of lines, truncation and rotation', async () => {
  const file = logOf('broker-1', line('broker-1', 1));
  const child = spawn(process.execPath, [main, 'logs', '-f'], { cwd: folder, env: { ...process.env, NO_COLOR: '1' } });
  children.push(child);
  let output = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
  });
  const seen = (text: string) => expect.poll(() => output, { timeout: 20_000 }).toContain(` ${text}\n`);
  await seen('m1');
  const second = line('broker-1', 2);
  appendFileSync(file, line('broker-1', 11) + second.slice(0, 20));
  await seen('m11');
  appendFileSync(file, second.slice(20));
  await seen('m2');
  truncateSync(file);
  await new Promise((resolve) => setTimeout(resolve, 600));
  appendFileSync(file, line('broker-1', 3));
  await seen('m3');
  appendFileSync(file, line('broker-1', 4));
  renameSync(file, `${file}.1`);
  writeFileSync(file, line('broker-1', 5));
  await seen('m5');
  expect(output.match(/ m\d+$/gm)).toEqual([' m1', ' m11', ' m2', ' m3', ' m4', ' m5']);
});

test('standard input is formatted as well', async () => {
  const input = line('broker-1', 1) + line('broker-2', 2) + line('broker-1', 3).trimEnd();
  expect(messages(await logs(['-', 'broker-1'], input))).toEqual(['m1', 'm3']);
});

test.each([
  [['broker-9'], 'no log of broker-9 in FOLDER/.naru; there are broker-1'],
  [['FOLDER/missing'], 'FOLDER/missing does not exist'],
  [['FOLDER/empty'], 'no log files in FOLDER/empty'],
  [['--level', 'warning'], '--level must be debug, info, warn, error'],
  [['--since', 'yesterday'], '--since must be 30s, 10m'],
  [['--lines', '-3'], '--lines must be a whole number'],
  [['--data-dir', 'FOLDER/empty'], 'no logs in FOLDER/empty; start a cluster'],
  [['FOLDER/old.log'], 'old.log is compressed; use: zcat FOLDER/old.log | naru logs -'],
])('%j is rejected: %s', async (argv, message) => {
  logOf('broker-1', line('broker-1', 1));
  mkdirSync(join(folder, 'empty'));
  writeFileSync(join(folder, 'old.log'), Buffer.from([0x1f, 0x8b, 8, 0]));
  const inFolder = (text: string): string => text.replaceAll('FOLDER', folder);
  const words = ['--data-dir', join(folder, '.naru'), ...argv.map(inFolder)];
  await expect(command.run(words)).rejects.toThrow(inFolder(message));
});

// Runs the programs and commands of the page on job queues, and its example, on the cluster of `startCluster`.
import { readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Client } from '@naru/client';
import { startCluster } from '@naru/testing';
import { afterAll, expect, test } from 'vitest';
import { temporaryDirectory } from '../compatibility/archives.ts';
import { createQueue, lettersOf } from '../conformance/on-kafka/worker.ts';
import { Program, run } from '../harness/processes.ts';
import { codeBlocks, read, root } from './pages.ts';

const patience = { timeout: 120_000 };
const cluster = await startCluster({ brokers: 1, settings: { 'offsets.topic.num.partitions': 1 } });
const directory = await temporaryDirectory();
const { bootstrapServers } = cluster;
const blocks = codeBlocks(read('docs/clients/queues.md').replaceAll('localhost:9092', bootstrapServers));
const codeIn = (name: string): string[] => blocks.filter(({ language }) => language === name).map(({ code }) => code);
const linesOf = (text = ''): string[] => text.trim().split('\n').sort();

afterAll(() => Promise.all([cluster.stop(), directory[Symbol.asyncDispose]()]));

test('the programs print what the page shows, and its commands succeed', patience, async () => {
  await symlink(join(root, 'node_modules'), join(directory.path, 'node_modules'));
  const statuses: unknown[] = [];
  for (const [i, code] of codeIn('ts').entries()) {
    await writeFile(join(directory.path, 'app.mts'), code);
    await using program = new Program(process.execPath, ['app.mts'], { cwd: directory.path });
    await expect.poll(() => linesOf(program.stdout), patience).toEqual(linesOf(codeIn('text')[i]));
    statuses.push(await program.stop());
  }
  expect(statuses).toEqual([null, 0]);
  const output = await run('bash', ['-e', '-c', codeIn('sh').join('')], { cwd: root, timeoutMs: patience.timeout });
  expect(output).toMatchObject({ status: 0, stdout: expect.stringMatching(/mailers +emails +0/) });
});

test('the page on ordered jobs prints its lines in order, and its command succeeds', patience, async () => {
  const page = read('docs/clients/ordered-jobs.md').replaceAll('localhost:9092', bootstrapServers);
  const [code = '', text = '', command = ''] = codeBlocks(page).map((block) => block.code);
  await using program = new Program(process.execPath, ['--input-type=module', '-e', code], { cwd: root });
  await expect.poll(() => program.stdout.trim(), patience).toBe(text.trim());
  expect(await run('bash', ['-c', command], { cwd: root, timeoutMs: patience.timeout })).toMatchObject({ status: 0 });
});

test('the example completes, retries and rejects its numbers', patience, async () => {
  await using client = new Client({ bootstrapServers });
  await createQueue({ client, pause }, 'numbers', ['1', '3', '7']);
  const out = join(directory.path, 'out');
  const argv = ['examples/job-queue.ts', '--bootstrap-server', bootstrapServers, '--out', out];
  await using program = new Program(process.execPath, argv, { cwd: root });
  expect(await lettersOf({ client, pause }, 'numbers', 1)).toMatchObject([{ value: '7' }]);
  await expect.poll(() => readFile(out, 'utf8').then(linesOf), patience).toEqual(['1', '3']);
  expect(await program.stop()).toBe(0);
  expect(program.stdout).toBe('{ accepted: 2, released: 3, rejected: 1, unconfirmed: 0 }\n');
});

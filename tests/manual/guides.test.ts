// Runs the program with which each guide to the SDK begins. Only the addresses of the brokers are changed.
import { symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { startCluster } from '@naru/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { temporaryDirectory } from '../compatibility/archives.ts';
import { Program, run } from '../harness/processes.ts';
import { codeBlocks, read, root } from './pages.ts';

const patience = { timeout: 120_000 };
const cluster = await startCluster({ brokers: 1, settings: { 'offsets.topic.num.partitions': 1 } });
const directory = await temporaryDirectory();
const cwd = directory.path;

beforeAll(() => symlink(join(root, 'node_modules'), join(cwd, 'node_modules')));
afterAll(() => Promise.all([cluster.stop(), directory[Symbol.asyncDispose]()]));

/** Saves the first sample of a guide, and returns the name of its file. */
async function saveSample(guide: string): Promise<string> {
  const code = codeBlocks(read(`docs/clients/${guide}.md`))[0]?.code ?? '';
  await writeFile(join(cwd, `${guide}.mts`), code.replaceAll(/localhost:9092[^']*/g, cluster.bootstrapServers));
  return `${guide}.mts`;
}

// As for a reader, the later guides use the topic and the record of the first one.
test.each([
  ['producer', /^orders-\d@0$/m],
  ['admin-client', /name: 'orders'/],
  ['apache-kafka', /name: 'orders'/],
  ['transactions', /^committed$/m],
  ['observability', /status: 'ready'/],
])('the first program of %s.md prints its result and exits', patience, async (guide, printed) => {
  const output = await run(process.execPath, [await saveSample(guide)], { cwd, timeoutMs: patience.timeout });
  expect(output).toMatchObject({ status: 0, stdout: expect.stringMatching(printed) });
});

test.each([
  ['consumer', /^\d 0n \{"item":"tea"\}$/m, 0],
  ['consumer-groups', /^assigned \[\s+\{ topic: 'orders'/m, null],
  ['serialization', /^jam$/m, null],
])('the first program of %s.md reads until it is stopped', patience, async (guide, printed, status) => {
  await using program = new Program(process.execPath, [await saveSample(guide)], { cwd });
  await expect.poll(() => program.stdout, patience).toMatch(printed);
  expect(await program.stop()).toBe(status);
});

// The examples of the base release run unchanged. Other tests run today's examples with faults.
import { glob, readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { startCluster } from '@naru/testing';
import { expect } from 'vitest';
import { freePortOffset } from '../harness/ports.ts';
import { Program } from '../harness/processes.ts';
import { waitUntil } from '../harness/wait.ts';
import { root, runOrThrow } from '../package/packed.ts';
import { extract, recorded } from './archives.ts';
import { base } from './releases.ts';

interface Expectation {
  readonly flags?: readonly string[];
  /** Matches the output, followed by the content of the file `--out`. */
  readonly result: RegExp;
  /** By default, SIGTERM stops the example with status 0. */
  readonly end?: 'by-itself' | 'killed';
}

const input = {
  numbers: ['0', '1', '2', '3'],
  lines: ['to be or not to be'],
  customers: ['Ada Lovelace'],
  orders: ['{"customer":"ada","total":30}', '{"customer":"ada","total":12}'],
  squares: [],
  log: [],
  spread: [],
};
const handled = /\n0\n1\n2\n3\n$/;
const expectations: Readonly<Record<string, Expectation>> = {
  'at-least-once.ts': { result: /offset 3\n0\n1\n2\n3\n$/, end: 'killed' },
  'at-most-once.ts': { result: handled, end: 'killed' },
  'custom-partitioner.ts': { flags: ['--topic=spread', '--count=10'], result: /0: 5 records/, end: 'by-itself' },
  'exactly-once.ts': { result: /stored up to offset 3/ },
  'graceful-shutdown.ts': { result: /(\n[0-3]){4}\n$/ },
  'idempotent.ts': { flags: ['--topic=log', '--count=10'], result: /10 records are in/, end: 'by-itself' },
  'job-queue.ts': { result: /(^[0-3]\n){4}/m },
  'orders-with-customers.ts': { result: /Ada Lovelace ordered for 12/ },
  'plain-grpc.ts': { result: /numbers-0: end offset 4/, end: 'by-itself' },
  'rebalance-listener.ts': { result: handled },
  'retry-topics.ts': { result: /numbers-retry-1 3 processed/ },
  'revenue-by-window.ts': { result: /ada: 42/ },
  'transactions.ts': { result: /numbers-0: at offset 0/ },
  'word-count.ts': { result: /be: 2/ },
};
const sharedModules = ['orders.ts', 'settings.ts'];

const count = async (cwd: string, files: string): Promise<number> =>
  (await Array.fromAsync(glob(files, { cwd }))).length;

/** Extracts the examples into a folder, from which they must be able to import the packages. */
export async function extractExamples(directory: string): Promise<void> {
  await extract(recorded(`${base.version}/examples.tar.gz`), directory);
  await symlink(join(root, 'proto'), join(directory, 'proto'));
}

export async function checkExamples(directory: string): Promise<void> {
  await using cluster = await startCluster({ brokers: 1 });
  const { bootstrapServers } = cluster;
  await using client = new Client({ bootstrapServers });
  const topics = Object.keys(input).map((name) => ({ name, partitions: name === 'spread' ? 2 : 1 }));
  await client.admin().createTopics(topics).orThrow();
  // The orders share one window, and are later than their customer.
  const now = Date.now();
  const records = Object.entries(input).flatMap(([topic, values], i) =>
    values.map((value) => ({ topic, key: 'ada', value, timestamp: now + i })),
  );
  await client.producer().sendMany(records);

  const cwd = join(directory, 'examples');
  const examples = (await readdir(cwd)).filter((name) => !sharedModules.includes(name));
  expect(examples.sort()).toEqual(Object.keys(expectations));
  for (const name of examples) {
    const { flags = [], result, end } = expectations[name] as Expectation;
    const out = join(cwd, `${name}.out`);
    const port = `--port=${9092 + (await freePortOffset(1, 1))}`;
    const argv = [name, '--bootstrap-server', bootstrapServers, '--out', out, port, ...flags];
    await using program = new Program(process.execPath, argv, { cwd, env: { TMPDIR: cwd } });
    const seen = async () => program.stderr + program.stdout + (await readFile(out, 'latin1').catch(() => ''));
    await waitUntil(async () => !program.isRunning || result.test(await seen()), 60_000);
    expect(await seen(), name).toMatch(result);
    const status = await (end === 'by-itself' ? program.closeInput() : program.stop());
    expect(status, `${name}: ${program.output}`).toBe(end === 'killed' ? null : 0);
  }
}

export async function checkTestClusterExamples(directory: string): Promise<void> {
  const [ofNode, ofVitest] = ['services/testing/examples/*.mjs', 'services/testing/examples/*.test.{js,ts}'];
  const forNode = ['--test', '--test-isolation=none', '--test-reporter=tap', ofNode];
  expect(await runOrThrow(process.execPath, forNode, directory)).toContain(
    `# pass ${await count(directory, ofNode)}\n`,
  );
  // With its globals, vitest also runs the examples for jest.
  const configuration = `export default { test: {
    include: ['${ofVitest}'],
    globals: true, isolate: false, maxWorkers: 1, testTimeout: 60_000, hookTimeout: 60_000,
  } };`;
  await writeFile(join(directory, 'vitest.config.js'), configuration);
  const forVitest = [join(root, 'node_modules/vitest/vitest.mjs'), 'run'];
  expect(await runOrThrow(process.execPath, forVitest, directory)).toContain(
    `${await count(directory, ofVitest)} passed`,
  );
}

// Pastes the advice of `naru apply` and `naru export` into a shell.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { Client } from '@naru/client';
import { startCluster } from '@naru/testing';
import { afterAll, expect, test } from 'vitest';
import { launcher, type Output, Program, run, runTool } from '../harness/processes.ts';

const cluster = await startCluster({ brokers: 2 });
const client = new Client({ bootstrapServers: cluster.bootstrapServers });
const admin = client.admin();
const folder = mkdtempSync(join(tmpdir(), "naru's $advice "));
afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

const [file, settings] = [join(folder, 'cluster.yaml'), join(folder, 'client.properties')];
writeFileSync(settings, 'client.id=deployment');
const connection = ['--bootstrap-server', cluster.bootstrapServers, '--command-config', settings];

function apply(text: string, ...flags: string[]): Promise<Output> {
  writeFileSync(file, text);
  return runTool('naru', ['apply', file, ...connection, ...flags]);
}

async function paste({ stderr }: Output): Promise<void> {
  const command = /run: (.*)/.exec(stderr)?.[1] ?? stderr;
  expect(command).toMatch(/^naru .* --command-config/);
  const PATH = [dirname(launcher('naru')), process.env.PATH].join(delimiter);
  const pasted = await run('sh', ['-c', command], { env: { PATH } });
  expect(pasted.status, pasted.stderr).toBe(0);
}

const clean = { status: 0, stderr: '' };

test.each(['apply', 'export'])(
  'the advice of %s evens out the replicas of only that topic',
  async (command) => {
    const [name, similar] = [`--${command}.a`, `--${command}-a`];
    await admin.createTopics([name, similar].map((one) => ({ name: one, assignments: [[1], [1]] }))).orThrow();
    await admin.alterPartitionReassignments([{ topic: name, partition: 0, replicas: [1, 2] }]).orThrow();
    await expect.poll(() => admin.listPartitionReassignments(), { timeout: 30_000 }).toEqual([]);
    const text = `topics: [{name: ${name}, replicationFactor: 2}, {name: ${similar}, replicationFactor: 1}]`;
    const output = await (command === 'apply' ? apply(text) : runTool('naru', ['export', ...connection]));
    expect(output.status).toBe(command === 'apply' ? 1 : 0);
    await paste(output);
    expect(await apply(text)).toMatchObject(clean);
  },
  120_000,
);

test('the suggested flags confirm the changes, and the suggested command enables compression', async () => {
  await admin.createTopics([{ name: 'logs', partitions: 1 }]).orThrow();
  const text = 'topics: {name: logs, partitions: 2, configs: {retention.ms: 1000, compression.type: zstd}}';
  const flags = (await apply(text)).stderr.match(/(?<=confirm it with )\S+/g) ?? [];
  await paste(await apply(text, ...flags));
  expect(await apply(text)).toMatchObject(clean);
}, 120_000);

test.each(['SIGTERM', 'SIGINT'] as const)(
  '%s lists the changes, and the same command finishes',
  async (signal) => {
    const entity = { clientId: 'deployment' };
    const text = `topics: [${[1, 2, 3].map((i) => `{name: ${signal}${i}, partitions: 1}`)}]`;
    await admin.alterClientQuotas([{ entity, set: { controller_mutation_rate: 0.001 } }]).orThrow();
    writeFileSync(file, text);
    await using program = new Program(launcher('naru'), ['apply', file, ...connection]);
    await program.waitUntilReady('the wait', () => program.stderr.includes('Waiting for the quota'));
    await program.stop(signal);
    expect(program.exitReason).toBe(`was killed by ${signal}`);
    const created = (await admin.listTopics()).map(({ name }) => name).filter((name) => name.startsWith(signal));
    expect(program.stderr.match(/(?<=^\+ topic )\w+/gm) ?? []).toEqual(created);
    expect(program.stderr).toContain('Run the same command again');
    await admin.alterClientQuotas([{ entity, remove: ['controller_mutation_rate'] }]).orThrow();
    expect((await apply(text)).stdout).toContain(`Made ${3 - created.length} changes.`);
  },
  120_000,
);

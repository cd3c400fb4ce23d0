import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bundleName, publicSourcesOf, publishedEntries, readManifest } from '../../scripts/package/manifest.ts';
import { freePortOffset } from '../harness/ports.ts';
import { checkInstalledConnect } from './installed-connect.ts';
import {
  copyRepository,
  emptyProject,
  install,
  installFromRepository,
  nodes,
  packNaru,
  pinnedNode,
  root,
  run,
  runOrThrow,
} from './packed.ts';
import { streamsProgram, topologyModule } from './streams-program.ts';

let project: string;
/** Why the package's dependencies are not available. */
let missing: string | undefined;

beforeAll(async () => {
  project = await emptyProject();
  // The manual says that the packed file needs no install script. The installation from git below runs the scripts.
  missing = await install(project, ['--ignore-scripts', await packNaru(project)]);
}, 500_000);

afterAll(() => rm(project, { recursive: true, force: true }));

describe('the package.json of the repository, which is that of the package naru', () => {
  const manifest = readManifest(root);

  test('has every command of bin/', async () => {
    const commands = (await readdir(join(root, 'bin'))).map((name) => [
      name,
      `services/cli/bin/${name.replace('.sh', '')}.mjs`,
    ]);
    expect(manifest).toMatchObject({ bin: Object.fromEntries(commands) });
    expect(Object.keys((manifest as unknown as { bin: object }).bin)).toHaveLength(commands.length);
  });

  test('exports the SDK and the test cluster, and has their dependencies', async () => {
    const ofClient = readManifest(join(root, 'services/client'));
    const ofTesting = readManifest(join(root, 'services/testing'));
    const client = Object.keys(publicSourcesOf(ofClient)).map((path) => [path, `./dist/client/${bundleName(path)}`]);
    const libraries = ['streams', 'connect', 'schema-registry'].map((name) => [`./${name}`, `./dist/client/${name}`]);
    const entries = { ...Object.fromEntries([...client, ...libraries]), './testing': './dist/testing/index' };
    const { dependencies, optionalDependencies } = ofTesting;
    const { peerDependencies } = ofClient;
    expect(manifest).toMatchObject({
      ...publishedEntries(entries),
      dependencies,
      optionalDependencies,
      peerDependencies,
    });
  });
});

test('the links of the README lead to files of the package', async ({ skip }) => {
  skip(missing !== undefined, missing);
  const folder = join(project, 'node_modules', 'naru');
  const targets = (await readFile(join(folder, 'README.md'), 'utf8')).match(/(?<=\]\()(?![a-z]+:|#)[^)#\s]+/g) ?? [];
  expect(targets).toContain('docs/README.md');
  expect(targets.filter((target) => !existsSync(join(folder, target)))).toEqual([]);
});

test('the installed command starts a cluster on Node 20 and on the pinned version, for the tools and the SDK', async ({
  skip,
}) => {
  skip(missing !== undefined, missing);
  await writeFile(join(project, 'hello.mjs'), helloProgram);
  for (const node of await nodes()) {
    const place = { cwd: project, path: dirname(node) };
    const offset = await freePortOffset(3, 3);
    const servers = `localhost:${9092 + offset}`;
    const starter = spawn(command('naru'), ['cluster', 'start', '--port-offset', `${offset}`], {
      cwd: project,
      env: { ...process.env, PATH: `${dirname(node)}${delimiter}${process.env.PATH}` },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    try {
      expect(await firstLineOf(starter)).toMatch(/^Naru is ready .* 3 brokers, 3 coordinators/);
      const topic = ['--bootstrap-server', servers, '--topic', 'hello'];
      const created = await run(command('kafka-topics.sh'), [...topic, '--create', '--replication-factor', '3'], place);
      expect(created).toEqual({ status: 0, stdout: 'Created topic hello.\n', stderr: '' });
      expect(await run('node', ['hello.mjs', servers], place)).toEqual({ status: 0, stdout: 'hello\n', stderr: '' });
      const read = await run(
        command('kafka-console-consumer.sh'),
        [...topic, '--partition', '0', '--offset', '0', '--max-messages', '1'],
        place,
      );
      expect(read.stdout).toBe('hello\n');
    } finally {
      await runOrThrow(command('naru'), ['cluster', 'stop'], place);
      await rm(join(project, '.naru'), { recursive: true });
    }
  }
}, 120_000);

test('the SDK and the test cluster load with require and with import', async ({ skip }) => {
  skip(missing !== undefined, missing);
  const required =
    "console.log(typeof require('naru').Client, typeof require('naru/streams').KStream, typeof require('naru/testing').startCluster)";
  const imported =
    "import { Client } from 'naru'; import { KStream } from 'naru/streams'; import { startCluster } from 'naru/testing'; console.log(typeof Client, typeof KStream, typeof startCluster)";
  for (const node of await nodes()) {
    expect(await runOrThrow(node, ['-e', required], project)).toBe('function function function\n');
    expect(await runOrThrow(node, ['--input-type=module', '-e', imported], project)).toBe(
      'function function function\n',
    );
  }
});

test('the types of all entries compile in a strict project, library files included', async ({ skip }) => {
  skip(missing !== undefined, missing);
  for (const name of ['@opentelemetry/api', '@types/node']) await installFromRepository(project, name);
  const lines = Object.keys(readManifest(root).exports).map(
    (path, i) => `export * as e${i} from '${join('naru', path)}';\n`,
  );
  const files = ['typed.mts', 'typed.cts'];
  for (const file of files) await writeFile(join(project, file), lines.join(''));
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const options = ['--strict', '--noEmit', '--module', 'nodenext', '--target', 'es2022'];
  expect(await run(pinnedNode, [compiler, ...options, ...files], project)).toEqual({
    status: 0,
    stdout: '',
    stderr: '',
  });
});

test('Connect and the schema registry run and load on Node 20 and on the pinned version', async ({ skip }) => {
  skip(missing !== undefined, missing);
  const check = "console.log(typeof connect.sink, Object.keys(registry).includes('SchemaRegistryClient'))";
  const required = `const connect = require('naru/connect'), registry = require('naru/schema-registry'); ${check}`;
  const imported = `import * as connect from 'naru/connect'; import * as registry from 'naru/schema-registry'; ${check}`;
  for (const node of await nodes()) {
    expect(await runOrThrow(node, ['-e', required], project)).toBe('function true\n');
    expect(await runOrThrow(node, ['--input-type=module', '-e', imported], project)).toBe('function true\n');
    await checkInstalledConnect(command('naru'), project, node);
  }
}, 300_000);

test('an application of streams runs in a worker thread, and its process exits', async ({ skip }) => {
  skip(missing !== undefined, missing);
  await writeFile(join(project, 'topology.mjs'), topologyModule);
  await writeFile(join(project, 'visits.mjs'), streamsProgram);
  for (const node of await nodes()) expect(await runOrThrow(node, ['visits.mjs'], project)).toBe('1\n');
});

test('the command reports that it needs a newer Node or a built package', async () => {
  const folder = join(project, 'unbuilt');
  const old = join(project, 'old');
  await mkdir(old);
  await writeFile(join(old, 'node'), '#!/bin/sh\necho v18.20.4\n', { mode: 0o755 });
  await cp(join(root, 'bin'), join(folder, 'bin'), { recursive: true });
  const naru = join(folder, 'bin', 'naru');
  const unbuilt = await run(naru, ['--version'], project);
  expect(unbuilt).toMatchObject({ status: 1, stderr: expect.stringMatching(/^naru: .*without --ignore-scripts.*\n$/) });
  await mkdir(join(folder, 'dist/cli'), { recursive: true });
  await writeFile(join(folder, 'dist/cli/main.js'), '');
  const tooOld = await run(naru, ['--version'], { cwd: project, path: old });
  expect(tooOld).toEqual({ status: 1, stdout: '', stderr: 'naru: Node 20 or later is needed, and this is v18.20.4\n' });
});

test('npm install of a git URL, with a branch, gives the same package', async ({ skip }) => {
  skip(missing !== undefined, missing);
  const repository = join(project, 'repository');
  await copyRepository(repository);
  const git = (...argv: string[]) =>
    runOrThrow('git', ['-c', 'user.name=t', '-c', 'user.email=t@localhost', ...argv], repository);
  await git('init', '--quiet', '--initial-branch=stable');
  await git('add', '--all');
  await git('commit', '--quiet', '--message=all');
  const other = await emptyProject();
  try {
    expect(await install(other, [`git+file://${repository}#stable`])).toBeUndefined();
    expect(await filesOf(other)).toEqual(await filesOf(project));
    expect(await runOrThrow('npx', ['naru', 'topics', '--help'], other)).toContain('Usage');
  } finally {
    await rm(other, { recursive: true, force: true });
  }
}, 500_000);

const helloProgram = `
import { Client } from 'naru';

const client = new Client({ bootstrapServers: process.argv[2] });
await client.producer().send({ topic: 'hello', value: 'hello' });
const consumer = client.consumer({ groupId: 'readers', autoOffsetReset: 'earliest' });
consumer.subscribe(['hello']);
for await (const { value } of consumer) {
  console.log(String(value));
  break;
}
await client.close();
`;

function command(name: string): string {
  return join(project, 'node_modules', '.bin', name);
}

function firstLineOf(child: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    const lines = createInterface({ input: child.stdout as NodeJS.ReadableStream });
    lines.once('line', resolve);
    lines.once('close', () => resolve('(exited without output)'));
  });
}

async function filesOf(installed: string): Promise<string[]> {
  const folder = join(installed, 'node_modules', 'naru');
  return (await readdir(folder, { recursive: true })).filter((file) => !file.startsWith('node_modules')).sort();
}

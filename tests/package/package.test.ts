import { existsSync } from 'node:fs';
import { copyFile, mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Client } from '@naru/client';
import { startCluster, type TestCluster } from '@naru/testing';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readManifest } from '../../scripts/package/manifest.ts';
import { withSdkImports } from '../../scripts/package/pages.ts';
import {
  emptyProject,
  exampleOf,
  installFromRepository,
  nodes,
  pack,
  pinnedNode,
  root,
  run,
  runOrThrow,
} from './packed.ts';
import { streamsProgram, topologyModule } from './streams-program.ts';

let project: string;
let cluster: TestCluster;

beforeAll(async () => {
  [project, cluster] = await Promise.all([emptyProject(), startCluster({ brokers: 1 })]);
  const [client, streams, testing] = await pack(['client', 'streams', 'testing'], project);
  // Works without a registry, because all dependencies of the client are optional.
  const argv = [
    'install',
    '--offline',
    '--omit=optional',
    '--no-audit',
    '--no-fund',
    client as string,
    streams as string,
  ];
  await runOrThrow('npm', argv, project);
  const directory = join(project, 'node_modules', '@naru', 'testing');
  await mkdir(directory);
  await runOrThrow('tar', ['-xzf', testing as string, '--strip-components=1', '-C', directory], project);
}, 500_000);

afterAll(async () => {
  await cluster?.stop();
  await rm(project, { recursive: true, force: true });
});

describe('the tarball of @naru/client in an empty project', () => {
  test('contains nothing native and installs no other package', async () => {
    expect(await readdir(join(project, 'node_modules', '@naru', 'client'))).toEqual([
      'LICENSE',
      'README.md',
      'dist',
      'docs',
      'package.json',
    ]);
    const installed = (await readdir(join(project, 'node_modules'))).filter((name) => !name.startsWith('.'));
    expect(installed).toEqual(['@naru']);
  });

  test('takes less than 8 MB together with its native modules', async () => {
    const client = join(project, 'node_modules/@naru/client');
    const { packages } = JSON.parse(await readFile(join(root, 'package-lock.json'), 'utf8'));
    const natives = Object.keys(readManifest(client).optionalDependencies ?? {})
      .flatMap((name) => [name, ...Object.keys(packages[`node_modules/${name}`].optionalDependencies)])
      // npm 10 also installs the binaries for the other C library.
      .filter((name) => !name.includes('musl'))
      .map((name) => join(root, 'node_modules', name));
    let bytes = 0;
    for (const folder of [client, ...natives.filter((path) => existsSync(path))])
      for (const entry of await readdir(folder, { recursive: true, withFileTypes: true }))
        if (entry.isFile()) bytes += (await stat(join(entry.parentPath, entry.name))).size;
    expect(bytes).toBeLessThan(8e6);
  });

  test("runs the sample of the project's README", async () => {
    const sample = await exampleOf('README.md', 'app.mjs');
    await writeFile(join(project, 'app.mjs'), sample.replace(/localhost:9092[^']*/, cluster.bootstrapServers));
    for (const node of await nodes()) expect(await runOrThrow(node, ['app.mjs'], project)).toBe('u1: hello\n');
  });

  test('has the pages for its users, and their links lead to files of the package', async () => {
    const folder = join(project, 'node_modules', '@naru', 'client');
    const pages = (await readdir(folder, { recursive: true })).filter((path) => path.endsWith('.md'));
    expect(pages).toEqual(
      expect.arrayContaining(['README.md', 'docs/clients/producer.md', 'docs/clients/from-java.md']),
    );
    const targets = await Promise.all(
      pages.map(async (page) => {
        const links = (await readFile(join(folder, page), 'utf8')).matchAll(/\]\((?![a-z]+:|#)([^)#\s]+)/g);
        return Array.from(links, ([, target]) => join(dirname(page), target as string));
      }),
    );
    expect(targets.flat().length).toBeGreaterThan(pages.length);
    expect(targets.flat().filter((target) => !existsSync(join(folder, target)))).toEqual([]);
  });

  const required = (module: string) => (code: string) =>
    `const { Client } = require('${module}');\n(async () => {${code.replace(/^import.*$/m, '')}})();\n`;
  test.each([
    { name: 'plain.mjs', edit: (code: string) => code },
    { name: 'required.cjs', edit: required('@naru/client') },
    { name: 'commonjs.cjs', edit: required('./node_modules/@naru/client/dist/index.cjs') },
  ])(
    '$name of the README produces and consumes against a running cluster, on Node 20 and the pinned one',
    async ({ name, edit }) => {
      await writeFile(join(project, name), edit(await exampleOf('services/client/README.md', 'plain.mjs')));
      for (const node of await nodes()) {
        const { status, stdout, stderr } = await run(node, [name, cluster.bootstrapServers], project);
        expect({ node, status, stderr }).toEqual({ node, status: 0, stderr: '' });
        expect(stdout).toMatch(/^wrote greetings-0@\d+\nread greetings-0@\d+: world hello\n$/);
      }
    },
  );

  test('writes and reads every codec without native modules; writes zstd if Node supports it, and otherwise explains what to install', async () => {
    await writeFile(join(project, 'codecs.mjs'), codecsProgram);
    for (const node of await nodes()) {
      const hasZstd = (await runOrThrow(node, ['-p', 'typeof zlib.zstdCompressSync'], project)).trim() === 'function';
      const { status, stdout, stderr } = await run(node, ['codecs.mjs', cluster.bootstrapServers], project);
      expect({ node, status, stderr }).toEqual({ node, status: 0, stderr: '' });
      const [zstd, ...rest] = stdout.trim().split('\n').reverse();
      expect(rest).toEqual(['lz4 true', 'snappy true', 'gzip true', 'none true']);
      expect(zstd).toMatch(hasZstd ? /^zstd true$/ : /^zstd .*run Node 22.15 or later/);
    }
    await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
    const consumer = client.consumer({ autoOffsetReset: 'earliest' });
    consumer.assign([{ topic: 'codecs', partition: 0 }]);
    // The native modules read what the fallbacks have written.
    expect((await consumer.poll(5_000)).slice(0, 4).map(({ key, value }) => `${key} ${value?.length}`)).toEqual([
      'none 100000',
      'gzip 100000',
      'snappy 100000',
      'lz4 100000',
    ]);
  });

  test('the entry for OpenTelemetry loads with require and with import, and names its missing peer dependency', async () => {
    const required = "require('@naru/client/opentelemetry').instrument()()";
    const imported = "import { instrument } from '@naru/client/opentelemetry'; instrument()();";
    expect((await run(pinnedNode, ['-e', required], project)).stderr).toContain("'@opentelemetry/api'");
    await installFromRepository(project, '@opentelemetry/api');
    for (const node of await nodes()) {
      expect(await run(node, ['-e', required], project)).toEqual({ status: 0, stdout: '', stderr: '' });
      expect(await run(node, ['--input-type=module', '-e', imported], project)).toEqual({
        status: 0,
        stdout: '',
        stderr: '',
      });
    }
  });

  test('the name of every error is that of its class, also in the bundle', async () => {
    const program = `import * as sdk from '@naru/client';
      const classes = Object.entries(sdk).filter(([, one]) => typeof one === 'function' && one.prototype instanceof Error);
      const create = (one) => new one(one === sdk.PostponeError ? 1_000 : '', {});
      console.log(classes.length, classes.filter(([name, one]) => name !== create(one).name).map(([name]) => name));`;
    const output = await runOrThrow(pinnedNode, ['--input-type=module', '-e', program], project);
    expect(output).toMatch(/^\d\d \[\]\n$/);
  });

  test('reads zstd even if Node does not support it', async () => {
    await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
    await client.admin().createTopics([{ name: 'zstd', partitions: 1 }]);
    const value = 'a line that repeats. '.repeat(10_000);
    await client.producer({ compressionType: 'zstd' }).send({ topic: 'zstd', value });
    await writeFile(join(project, 'zstd.mjs'), zstdProgram);
    for (const node of await nodes()) {
      const read = await run(node, ['zstd.mjs', cluster.bootstrapServers], project);
      expect({ node, ...read }).toEqual({ node, status: 0, stdout: `${value.length}\n`, stderr: '' });
    }
  });
});

const zstdProgram = `
import { Client } from '@naru/client';

const client = new Client({ bootstrapServers: process.argv[2] });
const consumer = client.consumer({ autoOffsetReset: 'earliest' });
consumer.assign([{ topic: 'zstd', partition: 0 }]);
for await (const { value } of consumer) {
  console.log(value.length);
  break;
}
await client.close();
`;

const codecsProgram = `
import { Client } from '@naru/client';

const client = new Client({ bootstrapServers: process.argv[2] });
await client.admin().createTopics([{ name: 'codecs', partitions: 1 }]);
const value = Buffer.from('some text that repeats. '.repeat(5_000).slice(0, 100_000));
const consumer = client.consumer();
for (const compressionType of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
  try {
    const producer = client.producer({ compressionType });
    const { offset } = await producer.send({ topic: 'codecs', key: compressionType, value });
    consumer.assign([{ topic: 'codecs', partition: 0 }]);
    consumer.seek({ topic: 'codecs', partition: 0 }, offset);
    const [record] = await consumer.poll(5_000);
    console.log(compressionType, record.value.equals(value));
  } catch (error) {
    console.log(compressionType, error.message);
  }
}
await client.close();
`;

describe('the tarball of @naru/testing in the same project', () => {
  beforeAll(async () => {
    for (const name of ['level', 'pino', 're2js']) await installFromRepository(project, name);
  });

  test.each([
    { name: 'cluster.mjs', program: () => clusterProgram },
    // Jest loads the packages in this way.
    { name: 'cluster.cjs', program: () => commonJsOf(clusterProgram) },
  ])('runs a cluster and the client against it: $name', async ({ name, program }) => {
    await writeFile(join(project, name), program());
    for (const node of await nodes()) {
      const { status, stdout, stderr } = await run(node, [name], project);
      expect({ node, status, stdout, stderr }).toEqual({ node, status: 0, stdout: 'before after\n', stderr: '' });
    }
  });

  test('runs @naru/streams, which uses the classes of the installed SDK', async () => {
    await writeFile(join(project, 'topology.mjs'), withSdkImports(topologyModule));
    await writeFile(join(project, 'visits.mjs'), withSdkImports(streamsProgram));
    for (const node of await nodes()) expect(await runOrThrow(node, ['visits.mjs'], project)).toBe('1\n');
    const folder = join(project, 'node_modules/@naru/streams');
    expect(readManifest(folder).peerDependencies).toEqual({ '@naru/client': readManifest(root).version });
    expect(await readFile(join(folder, 'dist/index.js'), 'utf8')).not.toMatch(/(?:Kafka|Network|Config)Error = class/);
  });

  test("its example for Node's test runner passes", async () => {
    await copyFile(join(root, 'services/testing/examples/node.test.mjs'), join(project, 'node.test.mjs'));
    for (const node of await nodes()) {
      const { status, stdout } = await run(node, ['--test', '--test-reporter=tap', 'node.test.mjs'], project);
      expect({ node, status, stdout }).toEqual({ node, status: 0, stdout: expect.stringContaining('# pass 1') });
    }
  });
});

/**
 * Rewrites the program to use the CommonJS bundles. A Node that can require ES modules would not choose them by
 * default.
 */
function commonJsOf(program: string): string {
  const body = program.replace(/^import \{ (\w+) \} from '(@naru\/\w+)';$/gm, (_all, name, from) => {
    return `const { ${name} } = require('./node_modules/${from}/dist/index.cjs');`;
  });
  return `(async () => {${body}})();\n`;
}

const clusterProgram = `
import { Client } from '@naru/client';
import { startCluster } from '@naru/testing';

const cluster = await startCluster({ brokers: 3 });
const client = new Client({ bootstrapServers: cluster.bootstrapServers });
await client.admin().createTopics([{ name: 't', partitions: 1, configs: { 'min.insync.replicas': 2 } }]);
const producer = client.producer({ lingerMs: 0 });
await producer.send({ topic: 't', value: 'before' });
const [{ leader }] = await producer.partitionsFor('t').then((found) => found.map((one) => ({ leader: one.leaderId })));
await cluster.kill(leader);
await producer.send({ topic: 't', value: 'after' });
const consumer = client.consumer({ autoOffsetReset: 'earliest' });
consumer.assign([{ topic: 't', partition: 0 }]);
const values = [];
while (values.length < 2) for (const { value } of await consumer.poll(1_000)) values.push(String(value));
console.log(values.join(' '));
await client.close();
await cluster.stop();
`;

import { cp, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { startCluster, type TestCluster } from '@naru/testing';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  emptyProject,
  install,
  installFromRepository,
  nodes,
  pack,
  pinnedNode,
  root,
  run,
  runOrThrow,
} from './packed.ts';

/** The build tools of users' projects, from the registry. */
const tools = ['typescript@5.9.3', 'esbuild@0.28.2', 'webpack@5.113.0'];
const nativeModules = ['@node-rs/crc32', 'snappy', 'lz4-napi'];

let project: string;
let toolbox: string;
let cluster: TestCluster;
/** Why the tools are not available. */
let missing: string | undefined;

beforeAll(async () => {
  [project, toolbox, cluster] = await Promise.all([emptyProject(), emptyProject(), startCluster({ brokers: 1 })]);
  const [tarballs, reason] = await Promise.all([
    pack(['client', 'streams', 'testing'], project),
    install(toolbox, tools),
  ]);
  missing = reason;
  for (const [i, name] of ['client', 'streams', 'testing'].entries()) {
    const directory = join(project, 'node_modules', '@naru', name);
    await mkdir(directory, { recursive: true });
    await runOrThrow('tar', ['-xzf', tarballs[i] as string, '--strip-components=1', '-C', directory], project);
  }
  for (const name of ['@opentelemetry/api', '@types/node']) await installFromRepository(project, name);
}, 500_000);

afterAll(async () => {
  await cluster?.stop();
  for (const directory of [project, toolbox]) await rm(directory, { recursive: true, force: true });
});

describe('the types in a strict project for ES2021, library files included', () => {
  const settings = [
    { module: 'node16' },
    { module: 'node18' },
    { module: 'node20' },
    { module: 'nodenext' },
    { module: 'commonjs' },
    { module: 'preserve', moduleResolution: 'bundler' },
    { module: 'esnext', moduleResolution: 'bundler' },
  ].flatMap((setting) => ['commonjs', 'module'].map((type) => ({ type, ...setting })));
  const common = {
    strict: true,
    noEmit: true,
    target: 'es2021',
    lib: ['es2021'],
    types: ['node'],
    skipLibCheck: false,
  };

  beforeAll(async () => {
    for (const type of ['commonjs', 'module']) {
      await mkdir(join(project, type));
      await writeFile(join(project, type, 'package.json'), JSON.stringify({ type }));
      await writeFile(join(project, type, 'typed.ts'), typed);
    }
  });

  test.each(settings)('newest TypeScript: $type project, module $module', async ({ type, ...setting }) => {
    const configuration = { compilerOptions: { ...common, ...setting }, files: ['typed.ts'] };
    await writeFile(join(project, type, 'tsconfig.json'), JSON.stringify(configuration));
    const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
    expect(await run(pinnedNode, [compiler, '-p', type], project)).toEqual({ status: 0, stdout: '', stderr: '' });
  });

  test('TypeScript 5, with every module resolution', async ({ skip }) => {
    skip(missing !== undefined, missing);
    const requested = [
      { type: 'commonjs', module: 'node16' },
      { type: 'module', module: 'node16' },
      { type: 'commonjs', module: 'nodenext' },
      // The old resolution, which ignores `exports`, is the default for `commonjs` here.
      { type: 'commonjs', module: 'commonjs' },
      { type: 'module', module: 'esnext', moduleResolution: 'bundler' },
    ].map(({ type, ...setting }) => ({ type, options: { ...common, ...setting } }));
    await writeFile(join(toolbox, 'compile.cjs'), compileProgram);
    const printed = await runOrThrow(pinnedNode, [join(toolbox, 'compile.cjs'), JSON.stringify(requested)], project);
    expect(JSON.parse(printed)).toEqual(
      requested.map(({ type, options: { module } }) => ({ type, module, errors: [] })),
    );
  }, 200_000);
});

/** Uses one process for all settings, so that the types of Node and of the language are read only once. */
const compileProgram = `
const ts = require('typescript');
const shared = new Map();
const results = JSON.parse(process.argv[2]).map(({ type, options: requested }) => {
  const { options, errors } = ts.convertCompilerOptionsFromJson(requested, '.');
  const host = ts.createCompilerHost(options);
  const read = host.getSourceFile;
  host.getSourceFile = (name, ...rest) => {
    if (!/[/]typescript[/]lib[/]/.test(name)) return read(name, ...rest);
    if (!shared.has(name)) shared.set(name, read(name, ...rest));
    return shared.get(name);
  };
  const diagnostics = ts.getPreEmitDiagnostics(ts.createProgram([type + '/typed.ts'], options, host));
  const texts = [...errors, ...diagnostics].map(({ file, messageText }) => {
    return (file?.fileName ?? '') + ': ' + ts.flattenDiagnosticMessageText(messageText, ' ');
  });
  return { type, module: requested.module, errors: texts };
});
console.log(JSON.stringify(results));
`;

/** Code that must not compile is marked with @ts-expect-error. */
const typed = `
import { Client, type ConsumerRecord, KafkaError, Producer, type ProducerRecord, type Serializer } from '@naru/client';
import { instrument, traced } from '@naru/client/opentelemetry';
import { StreamsBuilder } from '@naru/streams';
import { startCluster, type TestCluster } from '@naru/testing';

const numbers: Serializer<number> = { serialize: (value) => Buffer.from(String(value)) };
const record: ProducerRecord<string, number> = { topic: 't', key: 'k', value: 1, headers: { trace: 'x' } };

export async function use(cluster: TestCluster): Promise<bigint> {
  const client = new Client({ 'bootstrap.servers': cluster.bootstrapServers, clientId: 'app' });
  const producer: Producer<string, number> = client.producer<string, number>({ lingerMs: 0, value: numbers });
  try {
    await producer.send(record);
  } catch (error) {
    if (error instanceof KafkaError && error.outcome === 'definite') console.log(error.code, error.retriable);
  }
  const consumer = client.consumer({ 'group.id': 'g', autoOffsetReset: 'earliest' });
  consumer.subscribe(['t']);
  const stop: () => void = instrument();
  await consumer.run({}, traced(async ({ value }) => String(value)));
  stop();
  const [first]: ConsumerRecord[] = await consumer.poll(1_000);
  // @ts-expect-error: a value of another type
  await producer.send({ topic: 't', value: 'text' });
  // @ts-expect-error: an unknown setting
  client.producer({ lingerMillis: 5 });
  // @ts-expect-error: made by the client alone
  new Producer();
  return first?.offset ?? -1n;
}

// @ts-expect-error: a serializer cannot read
new StreamsBuilder().stream('t', { value: numbers });

export const started: Promise<TestCluster> = startCluster({ brokers: 1 });
`;

const bundlers = [
  { output: 'esbuild.cjs', argv: ['.bin/esbuild', 'app.js', '--bundle', '--platform=node', '--outfile=esbuild.cjs'] },
  {
    output: 'esbuild.mjs',
    argv: ['.bin/esbuild', 'app.js', '--bundle', '--platform=node', '--format=esm', '--outfile=esbuild.mjs'],
  },
  { output: 'webpack.cjs', argv: ['../webpack.cjs'] },
];

describe.each([
  { natives: 'without native modules', installed: [] },
  { natives: 'with native modules installed', installed: nativeModules },
])('a program that uses the SDK, put together by a bundler $natives', ({ installed }) => {
  beforeAll(async () => {
    for (const name of installed) await installFromRepository(project, name);
    await writeFile(join(project, 'app.js'), bundledProgram);
    await writeFile(join(toolbox, 'webpack.cjs'), webpackProgram);
  });

  test.for(bundlers)('$output produces and consumes from an empty folder', async ({ output, argv }, { skip }) => {
    skip(missing !== undefined, missing);
    const [tool, ...rest] = [join(toolbox, 'node_modules', argv[0] as string), ...argv.slice(1)] as [string];
    const [program, first] = tool.endsWith('.cjs') ? [pinnedNode, [tool]] : [tool, []];
    const built = await run(program, [...first, ...rest], project);
    expect({ status: built.status, said: built.stdout }).toEqual({ status: 0, said: '' });
    expect(built.stderr).not.toMatch(/warning|error/i);
    const elsewhere = await emptyProject();
    try {
      await cp(join(project, output), join(elsewhere, output));
      for (const node of await nodes()) {
        const ran = await run(node, [output, cluster.bootstrapServers], elsewhere);
        expect({ node, ...ran }).toEqual({ node, status: 0, stdout: 'snappy\nlz4\n', stderr: '' });
      }
    } finally {
      await rm(elsewhere, { recursive: true, force: true });
    }
  });
});

/** Prints webpack's errors and warnings, but not the list of files. */
const webpackProgram = `
const webpack = require('webpack');
const output = { path: process.cwd(), filename: 'webpack.cjs' };
webpack({ mode: 'none', target: 'node', context: process.cwd(), entry: './app.js', output }, (error, stats) => {
  if (error) throw error;
  process.stdout.write(stats.toString({ all: false, errors: true, warnings: true }));
});
`;

/** Uses every codec that has a native module. */
const bundledProgram = `
import { Client } from '@naru/client';

async function main() {
  const client = new Client({ bootstrapServers: process.argv[2] });
  await client.admin().createTopics([{ name: 'bundled', partitions: 1 }]);
  const consumer = client.consumer();
  consumer.assign([{ topic: 'bundled', partition: 0 }]);
  for (const compressionType of ['snappy', 'lz4']) {
    const { offset } = await client.producer({ compressionType }).send({ topic: 'bundled', value: compressionType });
    consumer.seek({ topic: 'bundled', partition: 0 }, offset);
    for await (const { value } of consumer) {
      console.log(String(value));
      break;
    }
  }
  await client.close();
}
main();
`;

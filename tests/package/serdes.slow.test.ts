import { globSync, statSync } from 'node:fs';
import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { type LocalCluster, startLocalCluster } from '../harness/local-cluster.ts';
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

let project: string;
let toolbox: string;
let cluster: LocalCluster;
let missing: string | undefined;

/** Prints one line for each format: the value after a round trip, or the reason why its serde cannot be created. */
const program = `
const registry = new serdes.SchemaRegistryClient(process.argv[2]);
const formats = {
  avroSerde: { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'string' }] },
  protobufSerde: 'syntax = "proto3"; import "google/protobuf/descriptor.proto"; message Order { string id = 1; }',
  jsonSchemaSerde: { type: 'object', properties: { id: { type: 'string', format: 'date' } } },
};
(async () => {
  for (const [topic, schema] of Object.entries(formats)) {
    let serde;
    try { serde = serdes[topic](registry, { schema }); } catch (error) { console.log(String(error)); continue; }
    const context = { topic, part: 'value', headers: [] };
    const { id } = await serde.deserialize(await serde.serialize({ id: '2026-01-02' }, context), context);
    try { serde.serialize({ id: 1 }, context); } catch (error) { console.log(id, error instanceof serdes.SchemaError); }
  }
})();
`;
const works = '2026-01-02 true';

beforeAll(async () => {
  [project, toolbox] = await Promise.all([emptyProject(), emptyProject()]);
  const tarballs = await pack(['client', 'schema-registry'], project);
  missing = (await install(project, tarballs)) ?? (await install(toolbox, ['esbuild@0.28.2']));
  cluster = await startLocalCluster({ brokers: 1, coordinators: 1, services: ['schema-registry'] });
  await writeFile(join(project, 'app.mjs'), `import * as serdes from '@naru/schema-registry';${program}`);
  const commonJs = './node_modules/@naru/schema-registry/dist/index.cjs';
  await writeFile(join(project, 'app.cjs'), `const serdes = require('${commonJs}');${program}`);
}, 500_000);

beforeEach(({ skip }) => skip(missing !== undefined, missing));

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  for (const directory of [project, toolbox]) await rm(directory, { recursive: true, force: true });
});

/** Runs the program as an ES module, as CommonJS, and as a bundle in a folder without the libraries. */
async function expectLines(...expected: unknown[]): Promise<void> {
  const bundle = join(toolbox, 'bundle.mjs');
  const flags = ['--bundle', '--platform=node', '--format=esm', `--outfile=${bundle}`];
  await runOrThrow(join(toolbox, 'node_modules/.bin/esbuild'), ['app.mjs', ...flags], project);
  for (const node of await nodes()) {
    for (const file of ['app.mjs', 'app.cjs', bundle]) {
      const { stdout, stderr } = await run(
        node,
        [file, `http://localhost:${8081 + cluster.layout.portOffset}`],
        project,
      );
      expect({ lines: stdout.trim().split('\n'), stderr }, `${node} ${file}`).toEqual({ lines: expected, stderr: '' });
    }
  }
}

test('the SDK and the serdes install in under 10 MB, without the libraries of Protobuf and JSON Schema', async () => {
  const cwd = join(project, 'node_modules');
  const files = globSync('**', { cwd }).map((path) => statSync(join(cwd, path)));
  expect(files.reduce((bytes, { size }) => bytes + size, 0)).toBeLessThan(10_000_000);
  expect((await readdir(cwd)).filter((name) => /protobuf|ajv|level|pino/.test(name))).toEqual([]);
});

test('the types need no library of a format', async () => {
  await installFromRepository(project, '@types/node');
  const text = `import { Client } from '@naru/client';
    import { avroSerde, SchemaRegistryClient } from '@naru/schema-registry';
    const value = avroSerde<number>(new SchemaRegistryClient(''));
    // @ts-expect-error: the values are numbers
    new Client({ bootstrapServers: '' }).consumer({ value }).poll(1).then(([record]) => record?.value?.length);`;
  for (const file of ['typed.mts', 'typed.cts']) await writeFile(join(project, file), text);
  const argv = ['--strict', '--noEmit', '--module', 'nodenext', 'typed.mts', 'typed.cts'];
  const compiled = await run(pinnedNode, [join(root, 'node_modules/typescript/bin/tsc'), ...argv], project);
  await rm(join(project, 'node_modules/@types'), { recursive: true });
  expect(compiled).toEqual({ status: 0, stdout: '', stderr: '' });
});

test('Avro works at once, and each other format after the command that its error names', async () => {
  const [protobuf, json] = ['protobufjs@8', 'ajv@8 ajv-formats@3'];
  const needs = (packages: string): unknown => expect.stringMatching(`^ConfigError: .*run "npm install ${packages}"$`);
  await expectLines(works, needs(protobuf), needs(json));
  // An application may have older versions for other purposes.
  expect(await install(project, ['protobufjs@7', 'ajv@6'])).toBeUndefined();
  await expectLines(works, needs(protobuf), needs(json));
  expect(await install(project, [protobuf])).toBeUndefined();
  await expectLines(works, works, needs(json));
  expect(await install(project, json.split(' '))).toBeUndefined();
  await expectLines(works, works, works);
}, 300_000);

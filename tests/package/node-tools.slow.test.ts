// The packed package in the tools that change a program: minifiers, second copies and fake timers.
import { cp, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { startCluster } from '@naru/testing';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { emptyProject, install, installFromRepository, nodes, packNaru, pinnedNode, runOrThrow } from './packed.ts';

let project: string;
/** Why the tools are not available. */
let missing: string | undefined;

beforeAll(async () => {
  project = await emptyProject();
  missing = await install(project, [await packNaru(project), 'esbuild@0.28.2', 'jest@30.5.2']);
  if (missing !== undefined) return;
  await installFromRepository(project, 'vitest');
  await cp(join(project, 'node_modules/naru'), join(project, 'node_modules/second'), { recursive: true });
  await writeFile(join(project, 'copies.mjs'), copiesProgram);
  await writeFile(join(project, 'second.cjs'), secondCopy);
}, 500_000);

beforeEach(({ skip }) => skip(missing !== undefined, missing));

afterAll(() => rm(project, { recursive: true, force: true }));

test.each([
  { file: 'copies.mjs', format: undefined },
  { file: 'minified.mjs', format: 'esm' },
  { file: 'minified.cjs', format: 'cjs' },
])(
  '$file recognizes the errors of a second copy, and isolates the contexts of jobs',
  async ({ file, format }) => {
    if (format !== undefined) {
      const argv = ['copies.mjs', '--bundle', '--minify', '--platform=node', `--format=${format}`, `--outfile=${file}`];
      // esbuild needs this for any CommonJS module in an ES bundle.
      const banner = "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);";
      if (format === 'esm') argv.push(`--banner:js=${banner}`);
      await runOrThrow(join(project, 'node_modules/.bin/esbuild'), argv, project);
    }
    for (const node of await nodes()) {
      await using cluster = await startCluster({ brokers: 1 });
      expect(JSON.parse(await runOrThrow(node, [file, cluster.bootstrapServers], project))).toEqual({
        runs: ['later in main', 'invalid in main'],
        letter: 'UnrecoverableError',
      });
    }
  },
  120_000,
);

const secondCopy = `
module.exports = [require('second'), require('second/streams'), require('second/connect'), require('second/schema-registry')];
`;

const copiesProgram = `
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import * as sdk from 'naru';
import * as connect from 'naru/connect';
import * as registry from 'naru/schema-registry';
import * as streams from 'naru/streams';
import second from './second.cjs';

const classes = [sdk, streams, connect, registry].flatMap((library, i) =>
  Object.entries(library)
    .filter(([, value]) => value?.prototype instanceof Error)
    .map(([name, own]) => ({ name, own, other: second[i][name] })),
);
assert.ok(classes.length > 80);
for (const { name, own, other } of classes) {
  assert.notEqual(own, other);
  assert.deepEqual([own.name, other.name], [name, name]);
  for (const base of classes) {
    const isBase = base.own === own || base.own.isPrototypeOf(own);
    assert.equal(Object.create(other.prototype) instanceof base.own, isBase, name + ' and ' + base.name);
  }
}

const storage = new AsyncLocalStorage();
storage.run('main', async () => {
  const client = new sdk.Client({ bootstrapServers: process.argv[2], logger: false });
  await client.admin().createTopics(['jobs', 'dead'].map((name) => ({ name, partitions: 1 }))).orThrow();
  await client.producer().sendMany(['later', 'invalid'].map((value) => ({ topic: 'jobs', value })));
  const runs = [];
  client.worker({ groupId: 'g', topics: ['jobs'], deadLetter: 'dead', retry: { backoffMs: 0 } }, ({ value }) => {
    runs.push(value + ' in ' + storage.getStore());
    storage.enterWith('job');
    throw String(value) === 'later' ? new second[0].PostponeError(600_000) : new second[0].UnrecoverableError('no');
  });
  const consumer = client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign([{ topic: 'dead', partition: 0 }]);
  const [{ headers }] = await consumer.poll(60_000);
  console.log(JSON.stringify({ runs, letter: String(Object.fromEntries(headers)['dead-letter.error']) }));
  await client.close();
});
`;

const runners = [
  { name: 'jest', api: 'jest', load: 'require', argv: ['jest/bin/jest.js', '--runInBand'] },
  {
    name: 'jest-configured',
    api: 'jest',
    load: 'require',
    argv: ['jest/bin/jest.js', '--runInBand', '--config={"fakeTimers":{"enableGlobally":true}}'],
  },
  { name: 'vitest', api: 'vi', load: 'await import', argv: ['vitest/vitest.mjs', 'run', '--globals'] },
];

test.each(runners)(
  'the SDK and a cluster ignore the fake timers of $name',
  async ({ name, api, load, argv }) => {
    const imports = `const { Client } = ${load}('naru'); const { startCluster } = ${load}('naru/testing');`;
    const fake = `${api}.useFakeTimers({ now: 0 });`;
    const starts = name === 'jest-configured' ? [imports] : [fake + imports, imports + fake];
    await mkdir(join(project, name));
    const files = starts.map((_, i) => join(name, `${i}.test.js`));
    for (const [i, file] of files.entries()) await writeFile(join(project, file), starts[i] + fakeTimeTests(api));
    await runOrThrow(pinnedNode, [`node_modules/${argv[0]}`, ...argv.slice(1), ...files], project);
  },
  130_000,
);

const fakeTimeTests = (api: string): string => `
let cluster;
const clients = [];

test.each(['naru', 'kafka'])('protocol %s', async (protocol) => {
  cluster ??= await startCluster({ brokers: 1 });
  const client = new Client({ bootstrapServers: cluster.bootstrapServers, protocol, logger: false });
  clients.push(client);
  const topic = protocol;
  await client.admin().createTopics([{ name: topic, partitions: 1 }]).orThrow();
  await client.producer({ transactionalId: topic }).transaction((t) => t.send({ topic, value: 'a' }));
  await expect(client.producer().send({ topic, value: 5 })).rejects.toThrow('serializer');
  ${api}.advanceTimersByTime(30 * 86_400_000);
  const consumer = client.consumer({ groupId: topic, autoOffsetReset: 'earliest' });
  consumer.subscribe([topic]);
  expect(await consumer.poll(20_000)).toHaveLength(1);
  expect(${api}.getTimerCount()).toBe(0);
}, 30_000);

test('a job is retried after its backoff, and a broker restarts', async () => {
  await cluster.restart(1);
  await new Promise((resolve) => {
    const options = { groupId: 'workers', topics: ['naru'], retry: { backoffMs: 50 } };
    clients[0].worker(options, (_, { attempt }) => (attempt === 1 ? Promise.reject(new Error('no')) : resolve()));
  });
}, 30_000);

test('records have the real time, unless only the date is faked', async () => {
  const producer = clients[0].producer();
  const send = async () => (await producer.send({ topic: 'naru', value: 'b' })).timestamp;
  ${api}.setSystemTime(0);
  expect(await send()).toBeGreaterThan(0);
  ${api}.useRealTimers();
  const fakeMs = Date.now() - 1_000;
  ${api}.spyOn(Date, 'now').mockReturnValue(fakeMs);
  expect(await send()).toBe(fakeMs);
}, 30_000);

afterAll(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await cluster.stop();
}, 30_000);
`;

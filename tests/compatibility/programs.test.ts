// These tests share today's packages, which take long to build. The suites run at the same time, because the
// clusters often wait.
import { copyFile, glob, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PostgresServer } from '../connect/database/postgres-server.ts';
import { ifAvailable, Unavailable } from '../harness/installed.ts';
import { pinnedNode, root, run, runOrThrow } from '../package/packed.ts';
import { extract, recorded, type TemporaryDirectory, temporaryDirectory } from './archives.ts';
import { promised } from './breaks.ts';
import { compareDeclarations } from './declarations.ts';
import { checkExamples, checkTestClusterExamples, extractExamples } from './examples.ts';
import { installPackages, runProgram } from './packages.ts';
import { base } from './releases.ts';
import { programFlags, restoreCluster } from './restored-cluster.ts';
import { currentRoutes } from './routes.ts';

let directory: TemporaryDirectory;
let project: string;

beforeAll(async () => {
  directory = await temporaryDirectory();
  project = await installPackages(directory.path);
}, 500_000);

afterAll(() => directory?.[Symbol.asyncDispose]());

describe.concurrent('types', { timeout: 400_000 }, () => {
  /** Compares today's types with those of the base release, in which `changes` rewrites some files first. */
  async function compare(name: string, changes: Readonly<Record<string, (text: string) => string>> = {}) {
    const folder = join(directory.path, name);
    await extract(recorded(`${base.version}/contracts.tar.gz`), join(folder, 'released'));
    for (const [path, change] of Object.entries(changes)) {
      const file = join(folder, 'released/node_modules/naru/dist/client/types/services', path);
      const text = await readFile(file, 'utf8');
      expect(change(text), path).not.toBe(text);
      await writeFile(file, change(text));
    }
    return compareDeclarations(project, folder, await promised('documented'));
  }

  test.sequential("today's exports are assignable to the documented types of the base release", async () => {
    expect(await compare('base')).toMatchObject({ status: 0, stdout: '' });
  });

  test.sequential('the comparison finds a changed type in a chain of Streams', async () => {
    const { stdout } = await compare('changed', {
      'streams/src/dsl/streams.d.ts': (text) =>
        text
          .replace('): KStream<K, V | null>', '): KStream<K, V>')
          .replace('): KTable<Windowed<K>, bigint>', '): KTable<Windowed<K>, number>')
          .replace('RowAggregators<V, V>', 'RowAggregators<K, V>'),
    });
    for (const method of ['toStream', 'count', 'reduce']) expect(stdout).toContain(`'${method}`);
  });

  test.sequential('the comparison finds a removed export or method, unless it was not documented', async () => {
    const { stdout } = await compare('removed', {
      'client/src/index.d.ts': (text) => `${text}\nexport declare const undocumented: 1, StreamsBuilder: 1;`,
      'streams/src/dsl/streams-builder.d.ts': (text) =>
        text.replace(/class StreamsBuilder \{\n/, '$&    undocumented(): void;\n    commitSync(): void;\n'),
    });
    for (const name of ['StreamsBuilder', 'commitSync']) expect(stdout).toContain(`Property '${name}' is missing`);
    expect(stdout).not.toContain('undocumented');
  });
});

describe.concurrent('examples', { timeout: 300_000 }, () => {
  const examples = (): string => join(project, 'examples');
  beforeAll(() => extractExamples(examples()));

  test.sequential('the examples of the base release give their results', () => checkExamples(examples()));

  test.sequential('the examples of the test cluster pass', () => checkTestClusterExamples(examples()));
});

/** The settings with which the data of release 0.2.0 was written, and no wait for further members of a group. */
const overrides = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS',
  'offsets.retention.minutes=52560000',
  'group.initial.rebalance.delay.ms=0',
  'group.streams.initial.rebalance.delay.ms=0',
].flatMap((setting) => ['--override', setting]);

const routes = ['metrics', 'livez', 'readyz', 'startupz', 'v1/can-restart', 'v1/maintenance', 'v1/log-level'];

describe.concurrent('programs', () => {
  test.sequential('a program of release 0.2.0 continues with its data; users, ACLs, quotas and HTTP routes remain', async () => {
    const data = join(directory.path, 'data');
    await extract(recorded('0.2.0/data.tar.gz'), data);
    await using cluster = await restoreCluster(join(data, 'cluster'), overrides);

    await copyFile(recorded('0.2.0/program.mjs'), join(project, 'program.mjs'));
    const argv = ['program.mjs', 'check', cluster.bootstrapServers, join(data, 'state')];
    const { status, stdout, stderr } = await run(pinnedNode, argv, { cwd: project, timeoutMs: 200_000 });
    expect(status, `${stdout}${stderr}`).toBe(0);

    expect(await cluster.tool('kafka-acls.sh', '--list', '--topic', 'payroll')).toMatch(/User:shop.*WRITE/);
    const user = await cluster.tool(
      'kafka-configs.sh',
      '--describe',
      '--entity-type',
      'users',
      '--entity-name',
      'shop',
    );
    expect(user).toContain('SCRAM-SHA-512');
    expect(user).toContain('producer_byte_rate');
    for (const route of routes) {
      const response = await fetch(`${cluster.httpAddress}/${route}`, { redirect: 'manual' });
      await response.body?.cancel();
      expect(`${response.status}`, route).toMatch(/^(?:[23]\d\d|503)$/);
    }
  }, 400_000);

  test.sequential('a program of release 0.3.0 continues with its data; directories and coordinators remain', async () => {
    const data = join(directory.path, 'data-0.3.0');
    await extract(recorded('0.3.0/data.tar.gz'), data);
    const replicas = async () => (await Array.fromAsync(glob('cluster/*/data*/spread-*', { cwd: data }))).sort();
    const recordedReplicas = await replicas();
    await using cluster = await restoreCluster(join(data, 'cluster'), programFlags);
    await runProgram({ project, version: '0.3.0', mode: 'check', data, cluster });
    expect(await replicas()).toEqual(recordedReplicas);

    // The cluster was created with two coordinators, and the third was added while it ran.
    const status = ['coordinator', 'status', '--config', 'cluster/coordinator-3/coordinator.properties'];
    const quorum = await runOrThrow(join(root, 'bin/naru'), status, data);
    expect(quorum.match(/voter +(?:leader|follower)/g), quorum).toHaveLength(3);
  }, 400_000);

  test.sequential('a program of release 0.4.0 continues with its jobs and databases after a crash', async (context) => {
    const server = await ifAvailable(() => PostgresServer.start());
    await using postgres = server instanceof Unavailable ? undefined : server;
    const data = join(directory.path, 'data-0.4.0');
    await extract(recorded('0.4.0/data.tar.gz'), data);
    await using cluster = await restoreCluster(join(data, 'cluster'), programFlags);
    await runProgram({ project, version: '0.4.0', mode: 'check', data, cluster, postgres });
    if (server instanceof Unavailable) context.skip(`change capture was left out: ${server.message}`);
  }, 900_000);

  test.sequential.each([
    ['0.5.0', 'tiered topic, dead jobs and sinks'],
    ['0.7.0', 'epochs, rules and joined stream'],
    ['0.8.0', 'ordered queues'],
    ['0.9.0', 'rotated files, gaps and check'],
  ])(
    'a program of release %s continues with its %s after a crash',
    async (version) => {
      const data = join(directory.path, `data-${version}`);
      await extract(recorded(`${version}/data.tar.gz`), data);
      await using cluster = await restoreCluster(join(data, 'cluster'), programFlags);
      await runProgram({ project, version, mode: 'check', data, cluster });
    },
    400_000,
  );

  test.sequential('a program of release 0.9.1 continues its group, counts, queue and sink with the new defaults; routes remain', async () => {
    const data = join(directory.path, 'data-0.9.1');
    await extract(recorded('0.9.1/data.tar.gz'), data);
    await using cluster = await restoreCluster(join(data, 'cluster'), programFlags);
    const current = await currentRoutes(cluster);
    expect((await promised('routes')).filter((route) => !current.includes(route))).toEqual([]);
    await runProgram({ project, version: '0.9.1', mode: 'check', data, cluster });
  }, 400_000);

  test.sequential('a program of release 0.6.0 continues with its schedules, store and merged topic after a crash', async () => {
    const data = join(directory.path, 'data-0.6.0');
    await extract(recorded('0.6.0/data.tar.gz'), data);
    await using cluster = await restoreCluster(join(data, 'cluster'), programFlags);
    await runProgram({ project, version: '0.6.0', mode: 'check', data, cluster });

    // The headers of these batches have -1, and their records are a minute apart.
    for (const offset of [0, 15, 333, 599]) {
      const time = offset === 599 ? 'max-timestamp' : `${1_700_000_000_000 + 60_000 * offset - 1}`;
      const found = await cluster.tool('kafka-get-offsets.sh', '--topic', 'unset-timestamps.*', '--time', time);
      expect(found.trim().split('\n')).toEqual([`unset-timestamps:0:${offset}`, `unset-timestamps-tiered:0:${offset}`]);
    }
  }, 400_000);
});

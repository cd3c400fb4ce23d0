import { copyFile, glob, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { pack, packNaru, pinnedNode, root, run, runOrThrow } from '../package/packed.ts';
import { extract, recorded, type TemporaryDirectory, temporaryDirectory } from './archives.ts';
import { restoreCluster } from './restored-cluster.ts';
import { currentRoutes } from './routes.ts';

let directory: TemporaryDirectory;
/** A project with today's packages in `node_modules`, and the declarations of each release in a folder of its name. */
let project: string;

/**
 * The methods that were added to classes with private members. A program can pass only real instances of such a class,
 * so a parameter of that type must not demand these methods from the released declaration. They are made optional,
 * which fails the check if a release has one of them.
 */
const addedMethods =
  /^\s+(?:describeConditions|describePermissions|currentMoves|moveDirectories|subjectsOf|referencedBy|worker|\w+ShareGroup\w+)(?=[(<])/gm;

beforeAll(async () => {
  directory = await temporaryDirectory();
  project = join(directory.path, 'project');
  await symlink(join(root, 'node_modules'), join(directory.path, 'node_modules'));
  const [client, testing] = await pack(['client', 'testing'], directory.path);
  await extract(client as string, join(project, 'node_modules/@naru/client'));
  await extract(testing as string, join(project, 'node_modules/@naru/testing'));
  await extract(await packNaru(directory.path), join(project, 'node_modules/naru'));
  await extract(recorded('0.1.0/declarations.tar.gz'), join(project, '0.1.0'));
  await extract(recorded('0.2.0/contracts.tar.gz'), join(project, '0.2.0'));
  await extract(recorded('0.3.0/contracts.tar.gz'), join(project, '0.3.0'));
  await writeFile(join(project, 'package.json'), '{"type":"module"}');
  // Private members would make classes nominal. Only the public members must be compatible.
  for await (const file of glob(join(project, '**/*.d.ts'))) {
    const text = (await readFile(file, 'utf8')).replaceAll(/^\s*(?:#private|private .*);$/gm, '');
    const isCurrent = file.startsWith(join(project, 'node_modules'));
    await writeFile(file, isCurrent ? text.replaceAll(addedMethods, '$&?') : text);
  }
}, 500_000);

afterAll(() => directory?.[Symbol.asyncDispose]());

test.each([
  {
    version: '0.1.0',
    entries: {
      '@naru/client': 'client/types/services/client/src/index.js',
      '@naru/client/opentelemetry': 'client/types/services/client/src/opentelemetry/index.js',
      '@naru/testing': 'testing/types/services/testing/src/index.js',
    },
  },
  {
    version: '0.2.0',
    entries: {
      naru: 'dist/client/index.js',
      'naru/streams': 'dist/client/streams.js',
      'naru/opentelemetry': 'dist/client/opentelemetry.js',
      'naru/testing': 'dist/testing/index.js',
    },
  },
  {
    version: '0.3.0',
    // The generic types of Streams are slow to compare, so they are compared only with those of 0.2.0.
    entries: {
      naru: 'dist/client/index.js',
      'naru/opentelemetry': 'dist/client/opentelemetry.js',
      'naru/connect': 'dist/client/connect.js',
      'naru/schema-registry': 'dist/client/schema-registry.js',
      'naru/testing': 'dist/testing/index.js',
    },
  },
])(
  "today's exports are assignable to the types of release $version",
  async ({ version, entries }) => {
    const assignments = Object.entries(entries).map(
      ([name, released], i) => `
      import * as current${i} from '${name}';
      import * as released${i} from './${version}/${released}';
      export const entry${i}: typeof released${i} = current${i};`,
    );
    await writeFile(join(project, 'check.ts'), assignments.join('\n'));
    const compilerOptions = {
      noEmit: true,
      strict: true,
      skipLibCheck: true,
      target: 'es2024',
      lib: ['es2024', 'esnext.disposable'],
      module: 'nodenext',
      types: ['node'],
    };
    await writeFile(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['check.ts'] }));
    expect(await run(join(root, 'node_modules/.bin/tsc'), ['-p', '.'], project)).toMatchObject({
      status: 0,
      stdout: '',
    });
  },
  150_000,
);

/** The settings with which the data of release 0.2.0 was written. */
const overrides = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS',
  'offsets.retention.minutes=52560000',
].flatMap((setting) => ['--override', setting]);

const routes = ['metrics', 'livez', 'readyz', 'startupz', 'v1/can-restart', 'v1/maintenance', 'v1/log-level'];

test('a program of release 0.2.0 continues with its data; users, ACLs, quotas and HTTP routes remain', async () => {
  const data = join(directory.path, 'data');
  await extract(recorded('0.2.0/data.tar.gz'), data);
  await using cluster = await restoreCluster(join(data, 'cluster'), overrides);

  await copyFile(recorded('0.2.0/program.mjs'), join(project, 'program.mjs'));
  const argv = ['program.mjs', 'check', cluster.bootstrapServers, join(data, 'state')];
  const { status, stdout, stderr } = await run(pinnedNode, argv, { cwd: project, timeoutMs: 200_000 });
  expect(status, `${stdout}${stderr}`).toBe(0);

  expect(await cluster.tool('kafka-acls.sh', '--list', '--topic', 'payroll')).toMatch(/User:shop.*WRITE/);
  const user = await cluster.tool('kafka-configs.sh', '--describe', '--entity-type', 'users', '--entity-name', 'shop');
  expect(user).toContain('SCRAM-SHA-512');
  expect(user).toContain('producer_byte_rate');
  for (const route of routes) {
    const response = await fetch(`${cluster.httpAddress}/${route}`, { redirect: 'manual' });
    await response.body?.cancel();
    expect(`${response.status}`, route).toMatch(/^(?:[23]\d\d|503)$/);
  }
}, 400_000);

test('a program of release 0.3.0 continues with its data; directories, coordinators and routes remain', async () => {
  const data = join(directory.path, 'data-0.3.0');
  await extract(recorded('0.3.0/data.tar.gz'), data);
  const replicas = async () => (await Array.fromAsync(glob('cluster/*/data*/spread-*', { cwd: data }))).sort();
  const recordedReplicas = await replicas();
  // The recorded data must not expire as the archive ages.
  const retention = ['--override', 'log.retention.ms=-1', '--override', 'offsets.retention.minutes=52560000'];
  await using cluster = await restoreCluster(join(data, 'cluster'), ['--connect', '--schema-registry', ...retention]);

  const program = join(project, 'program.mjs');
  await copyFile(recorded('0.3.0/program.mjs'), program);
  const argv = [program, 'check', cluster.bootstrapServers, cluster.registryUrl, cluster.connectUrl];
  await runOrThrow(pinnedNode, argv, { cwd: data, timeoutMs: 200_000 });
  expect(await replicas()).toEqual(recordedReplicas);

  // The cluster was created with two coordinators, and the third was added while it ran.
  const status = ['coordinator', 'status', '--config', 'cluster/coordinator-3/coordinator.properties'];
  const quorum = await runOrThrow(join(root, 'bin/naru'), status, data);
  expect(quorum.match(/voter +(?:leader|follower)/g), quorum).toHaveLength(3);

  const released = (await readFile(recorded('0.3.0/routes.txt'), 'utf8')).trimEnd().split('\n');
  const current = await currentRoutes(cluster);
  expect(released.filter((route) => !current.includes(route))).toEqual([]);
}, 400_000);

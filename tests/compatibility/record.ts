/**
 * Records the release that is checked out: `node tests/compatibility/record.ts`. The folder with the name of its
 * version must contain `program.mjs`. This needs git, GNU tar and PostgreSQL.
 */
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { askControl, successOf } from '../../services/cli/src/local-cluster/control.ts';
import { PostgresServer } from '../connect/database/postgres-server.ts';
import { root, runOrThrow } from '../package/packed.ts';
import { recorded, temporaryDirectory } from './archives.ts';
import { documentedNames } from './documented.ts';
import { currentNames } from './names.ts';
import { installPackages, runProgram } from './packages.ts';
import { releases } from './releases.ts';
import { programFlags, restoreCluster } from './restored-cluster.ts';
import { currentRoutes } from './routes.ts';

/** Sinks commit nothing before the crash, and the restored worker does not wait long for its predecessor. */
const workerSettings = `exactly.once.source.support=enabled
offset.flush.interval.ms=3600000
session.timeout.ms=6000
consumer.session.timeout.ms=6000
scheduled.rebalance.max.delay.ms=0
`;
/** These contain paths or process ids of the machine, or only reserve space. */
const omitted = [
  'server.properties',
  'coordinator.properties',
  'schema-registry.properties',
  'node.log',
  'node.pid',
  'LOG',
  'cluster.sock',
  '.lock',
];

const { version }: { version: keyof typeof releases } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
if (!(version in releases)) throw new Error(`add ${version} to releases.ts first`);
const { commit } = releases[version];
// Fails if anything but the tests differs from the release.
await runOrThrow('git', ['diff', '--exit-code', '--stat', commit, '--', ':!tests'], root);

await using directory = await temporaryDirectory();
const project = await installPackages(directory.path);
const declarations = globSync('node_modules/**/{package.json,*.d.ts}', { cwd: project }).sort();
await archive('contracts', ['--exclude=types-commonjs', '-C', project, ...declarations, '-C', root, 'proto']);
const examples = [':(glob)examples/*.ts', 'services/testing/examples'];
await runOrThrow('git', ['archive', '-o', recorded(`${version}/examples.tar.gz`), commit, ...examples], root);
writeLines('names', await currentNames());
const typeFiles = declarations.filter((file) => file.endsWith('.d.ts')).map((file) => join(project, file));
writeLines('documented', documentedNames(typeFiles));

const data = join(directory.path, 'data');
const workerFile = join(data, 'cluster/connect/connect.properties');
mkdirSync(join(workerFile, '..'), { recursive: true });
writeFileSync(workerFile, workerSettings);
await writeAndCrash(join(data, 'cluster'));
// The start has added paths and ports.
writeFileSync(workerFile, workerSettings);
await archive('data', [...omitted.map((name) => `--exclude=${name}`), '-C', data, '.']);

async function writeAndCrash(dataDirectory: string): Promise<void> {
  await using postgres = await PostgresServer.start();
  await using cluster = await restoreCluster(dataDirectory, programFlags);
  writeLines('routes', await currentRoutes(cluster));
  await runProgram({ project, version, mode: 'write', data, cluster, postgres });
  // The program may have killed a node.
  const { pid, nodes } = successOf(await askControl(dataDirectory, { command: 'status' }), dataDirectory);
  // A suspended process cannot react to the end of another one.
  for (const signal of ['SIGSTOP', 'SIGKILL'])
    for (const each of [...nodes.flatMap((node) => node.pid ?? []), pid]) process.kill(each, signal);
}

function writeLines(name: string, lines: readonly string[]): void {
  writeFileSync(recorded(`${version}/${name}.txt`), `${lines.join('\n')}\n`);
}

async function archive(name: string, argv: readonly string[]): Promise<void> {
  const file = recorded(`${version}/${name}.tar.gz`);
  await runOrThrow('tar', ['-czf', file, '--sort=name', '--owner=0', '--group=0', '--numeric-owner', ...argv], root);
  const content = gunzipSync(readFileSync(file));
  for (const path of [root, directory.path]) if (content.includes(path)) throw new Error(`${file} contains ${path}`);
}

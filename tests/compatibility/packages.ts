import { copyFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { PostgresServer } from '../connect/database/postgres-server.ts';
import { pack, pinnedNode, root, runOrThrow } from '../package/packed.ts';
import { extract, recorded } from './archives.ts';
import type { RestoredCluster } from './restored-cluster.ts';

const names = ['naru', 'client', 'schema-registry', 'streams', 'testing'];

/** Creates a project that has today's published packages, and the libraries of the checkout. Returns its path. */
export async function installPackages(directory: string): Promise<string> {
  const project = join(directory, 'project');
  await symlink(join(root, 'node_modules'), join(directory, 'node_modules'));
  for (const [i, tarball] of (await pack(names, directory)).entries())
    await extract(tarball, join(project, 'node_modules', names[i] === 'naru' ? 'naru' : `@naru/${names[i]}`));
  await writeFile(join(project, 'package.json'), '{"type":"module"}');
  return project;
}

interface ProgramRun {
  readonly project: string;
  readonly version: string;
  readonly mode: 'write' | 'check';
  /** The folder that `data.tar.gz` contains. */
  readonly data: string;
  readonly cluster: RestoredCluster;
  readonly postgres?: PostgresServer | undefined;
}

/** Runs the program of release 0.3.0 or later with the packages of the project. Throws if the program fails. */
export async function runProgram({ project, version, mode, data, cluster, postgres }: ProgramRun): Promise<void> {
  const program = join(project, `${version}.mjs`);
  await copyFile(recorded(`${version}/program.mjs`), program);
  const argv = [program, mode, cluster.bootstrapServers, cluster.registryUrl, cluster.connectUrl];
  if (postgres !== undefined) {
    const { 'connection.url': url, 'connection.user': user, 'connection.password': password } = postgres.sqlSettings;
    argv.push(`${url?.replace('jdbc:', '')}?user=${user}&password=${password}`);
  }
  await runOrThrow(pinnedNode, argv, { cwd: data, timeoutMs: 300_000 });
}

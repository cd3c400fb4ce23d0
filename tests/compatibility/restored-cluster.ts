import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { freePortOffset } from '../harness/ports.ts';
import { root, runOrThrow } from '../package/packed.ts';

export interface RestoredCluster extends AsyncDisposable {
  readonly bootstrapServers: string;
  /** The HTTP port of the first broker, as a URL. */
  readonly httpAddress: string;
  /** The URLs of the services, which run only if the flags select them. */
  readonly registryUrl: string;
  readonly connectUrl: string;
  /** Runs a command of `bin/` against the cluster and returns its output. Throws if the command fails. */
  tool(name: string, ...argv: string[]): Promise<string>;
}

/** Runs today's `naru cluster start`, on free ports, in a data directory that an earlier release wrote. */
export async function restoreCluster(dataDirectory: string, flags: readonly string[] = []): Promise<RestoredCluster> {
  const portOffset = await freePortOffset(3, 3);
  const layout = join(dataDirectory, 'cluster.json');
  await writeFile(layout, JSON.stringify({ ...JSON.parse(await readFile(layout, 'utf8')), portOffset }));
  const start = ['cluster', 'start', '--data-dir', dataDirectory, '--port-offset', `${portOffset}`, ...flags];
  // The relative paths of connectors start beside the data directory.
  const cwd = dirname(dataDirectory);
  const child = spawn(join(root, 'bin/naru'), start, { cwd, stdio: ['ignore', 'pipe', 'pipe'] });
  const exited = once(child, 'exit');
  await new Promise<void>((resolve, reject) => {
    let output = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => {
        output += chunk;
        if (output.includes('is ready')) resolve();
      });
    }
    exited.then(() => reject(new Error(`the cluster did not start:\n${output}`)), reject);
  });
  const bootstrapServers = [9092, 9102].map((port) => `127.0.0.1:${port + portOffset}`).join(',');
  return {
    bootstrapServers,
    httpAddress: `http://127.0.0.1:${9404 + portOffset}`,
    registryUrl: `http://localhost:${8081 + portOffset}`,
    connectUrl: `http://localhost:${8083 + portOffset}`,
    tool: (name, ...argv) =>
      runOrThrow(join(root, 'bin', name), ['--bootstrap-server', bootstrapServers, ...argv], root),
    [Symbol.asyncDispose]: async () => {
      child.kill('SIGTERM');
      await exited;
    },
  };
}

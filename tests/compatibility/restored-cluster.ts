import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { ClusterLayout } from '@naru/cli';
import { freePortOffset } from '../harness/ports.ts';
import { root, runOrThrow } from '../package/packed.ts';

export interface RestoredCluster extends AsyncDisposable {
  readonly bootstrapServers: string;
  /** The HTTP port of the first broker, as a URL. */
  readonly httpAddress: string;
  /** The same for the first coordinator. */
  readonly coordinatorUrl: string;
  /** The URLs of the services, which run only if the flags select them. */
  readonly registryUrl: string;
  readonly connectUrl: string;
  /** Runs a command of `bin/` against the cluster and returns its output. Throws if the command fails. */
  tool(name: string, ...argv: string[]): Promise<string>;
}

/** The flags for the programs of release 0.3.0 and later. The recorded data must not expire as the archive ages. */
export const programFlags: readonly string[] = [
  '--connect',
  '--schema-registry',
  '--override=log.retention.ms=-1',
  '--override=offsets.retention.minutes=52560000',
  '--override=group.initial.rebalance.delay.ms=0',
  '--override=group.streams.initial.rebalance.delay.ms=0',
];

/** Runs `naru cluster start` on free ports, in a recorded or a new data directory. */
export async function restoreCluster(dataDirectory: string, flags: readonly string[] = []): Promise<RestoredCluster> {
  const portOffset = await freePortOffset(3, 3);
  const file = join(dataDirectory, 'cluster.json');
  const layout = async (): Promise<ClusterLayout> => JSON.parse(await readFile(file, 'utf8'));
  if (existsSync(file)) await writeFile(file, JSON.stringify({ ...(await layout()), portOffset }));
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
  const ports = [9092, 9102].slice(0, (await layout()).brokers);
  const bootstrapServers = ports.map((port) => `127.0.0.1:${port + portOffset}`).join(',');
  return {
    bootstrapServers,
    httpAddress: `http://127.0.0.1:${9404 + portOffset}`,
    coordinatorUrl: `http://127.0.0.1:${9405 + portOffset}`,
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

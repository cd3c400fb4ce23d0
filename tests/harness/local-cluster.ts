import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { bootstrapServers, type ClusterLayout, Supervisor } from '@naru/cli';
import { keepLogs } from './logs.ts';
import { freePortOffset } from './ports.ts';
// Enables the compile cache for the nodes.
import './processes.ts';

export interface LocalCluster extends AsyncDisposable {
  readonly supervisor: Supervisor;
  readonly layout: ClusterLayout;
  readonly bootstrapServers: string;
  readonly dataDirectory: string;
  /** Milliseconds until all processes were ready. */
  readonly startMs: number;
}

export interface LocalClusterOptions {
  readonly brokers?: number;
  readonly coordinators?: number;
  /** The number of data directories of each broker. */
  readonly logDirs?: number;
  readonly brokerSettings?: Readonly<Record<string, string>>;
  /** Enables TLS and authentication, like `naru cluster start --secure`. */
  readonly isSecure?: boolean;
  readonly services?: ClusterLayout['services'];
  /** A directory that outlives the cluster. The default is a temporary directory that is deleted with the cluster. */
  readonly dataDirectory?: string;
  /** Names the copy of the nodes' logs in `$NARU_TEST_LOGS`. */
  readonly name?: string;
}

/** Starts a cluster on free ports, with the supervisor that `naru cluster start` uses. */
export async function startLocalCluster(options: LocalClusterOptions = {}): Promise<LocalCluster> {
  const dataDirectory = options.dataDirectory ?? mkdtempSync(join(tmpdir(), 'naru-'));
  const size = { brokers: options.brokers ?? 3, coordinators: options.coordinators ?? 3 };
  const layout: ClusterLayout = {
    version: 1,
    ...size,
    portOffset: await freePortOffset(size.brokers, size.coordinators),
    ...(options.logDirs === undefined ? {} : { logDirs: options.logDirs }),
    ...(options.services && { services: options.services }),
    ...(options.isSecure ? { isSecure: true } : {}),
  };
  const cleanUp = (): void => {
    keepLogs(dataDirectory, options.name);
    if (options.dataDirectory === undefined) rmSync(dataDirectory, { recursive: true, force: true });
  };
  const startedAtMs = performance.now();
  const supervisor = await Supervisor.start({
    dataDirectory,
    layout,
    brokerSettings: options.brokerSettings ?? {},
  }).catch((error) => {
    cleanUp();
    throw error;
  });
  return {
    supervisor,
    layout,
    bootstrapServers: bootstrapServers(layout),
    dataDirectory,
    startMs: performance.now() - startedAtMs,
    [Symbol.asyncDispose]: async () => {
      await supervisor.stop();
      cleanUp();
    },
  };
}

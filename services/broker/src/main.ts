import { dirname, join } from 'node:path';
import process from 'node:process';
import { ConfigError, type ConfigInput } from '@naru/config';
import { formatAddress, type Runtime } from '@naru/runtime';
import { type NodeEdges, type RunningNode, runService, type Service } from '@naru/service-process';
import { createBroker } from './broker.ts';
import { type BrokerConfig, brokerConfigDefinition, parseBrokerConfig } from './config/broker-config.ts';
import { readBrokerConfig } from './config/process-config.ts';
import { addConsole, checkConsole } from './console/add-console.ts';
import { readIdentity } from './log/files/directory-identity.ts';
import { StorageError } from './log/log-errors.ts';
import type { Endpoint } from './metadata/endpoint.ts';
import { withFittingBuffers } from './start/buffer-defaults.ts';
import { addInitialUsers } from './start/initial-users.ts';
import { withWritableNodeDirectory } from './start/node-directory.ts';

export const service: Service<BrokerConfig> = {
  name: 'broker',
  settings: brokerConfigDefinition.settings,
  parse: (input) => parseBrokerConfig(input),
  parseWithEnvironment: (given, sources) => withWritableNodeDirectory(readBrokerConfig(given, sources)),
  nodeOf: (config) => ({
    id: config['broker.id'],
    directory: config.nodeDirectory,
    data: {
      setting: 'log.dirs',
      path: config.dataDirectories[0] as string,
      isGiven: config.givenSettings.has('log.dirs') || config.givenSettings.has('log.dir'),
      markers: ['meta.properties', 'coordinator'],
      port: config.listening.bound[0]?.address.port,
    },
    privatePaths: [
      ...config.dataDirectories,
      ...(config.ownCoordinator === undefined ? [] : [String(config.ownCoordinator.settings['data.dir'])]),
      config['audit.log.file'] || join(config.nodeDirectory, 'audit.log'),
    ],
    logLevel: config['log.level'],
    logFile: config['log.file'],
    openFilesMax: config['max.open.files'],
    freezeTimeoutMs: config['process.freeze.timeout.ms'],
  }),
  remarksOn: (config) => [...(config.advice ?? []), ...config.remarks],
  start: async (runtime, config, edges) => {
    // Wrong settings of the console must fail before the broker joins the cluster.
    checkConsole(config);
    const broker = await createBroker(runtime, withFittingBuffers(config, edges.load.heap), edges);
    const console = addConsole(runtime, config, broker);
    return {
      clientAddress: (broker.endpoints[0] as Endpoint).address,
      onFailure: (callback) => broker.onFailure(callback),
      close: async (how) => {
        await console?.close();
        await broker.close({ controlled: !how?.withCluster });
      },
    };
  },
  closeTimeoutMs: 25_000,
};

/** Starts a coordinator in this process. The `naru` command provides it, because a broker does not contain one. */
export type CoordinatorStart = (runtime: Runtime, settings: ConfigInput, edges: NodeEdges) => Promise<RunningNode>;

/** Starts the nodes that Kafka's `process.roles` asks for. The coordinator starts first and stops last. */
export async function startRoles(
  runtime: Runtime,
  config: BrokerConfig,
  edges: NodeEdges,
  startCoordinator: CoordinatorStart | undefined,
): Promise<RunningNode> {
  if (config.ownCoordinator === undefined) return startWithUsers(runtime, config, edges);
  if (startCoordinator === undefined) throw new ConfigError('process.roles', "start this node with 'naru broker'");
  // Kafka would no longer start with the coordinator's folder in its directory. The broker handles all other errors.
  await readIdentity(runtime.disk, dirname(String(config.ownCoordinator.settings['data.dir']))).catch((error) => {
    if (error instanceof StorageError && error.code === 'foreign-directory') throw error;
  });
  const host = config['host.id'] === undefined ? {} : { 'host.id': config['host.id'] };
  const load = { ...edges.load, hasBroker: !config.ownCoordinator.isAlone };
  const coordinator = await startCoordinator(
    runtime,
    { ...config.ownCoordinator.settings, ...host },
    { ...edges, load },
  );
  const hasFreePort = config.ownCoordinator.settings['client.port'] === 0;
  const connected = hasFreePort
    ? { ...config, 'coordinator.connect': [formatAddress(coordinator.clientAddress)] }
    : config;
  if (config.ownCoordinator.isAlone) await addInitialUsers(runtime, connected);
  const broker = config.ownCoordinator.isAlone ? undefined : await startWithUsers(runtime, connected, edges);
  return {
    name: broker === undefined ? 'coordinator' : 'broker',
    clientAddress: (broker ?? coordinator).clientAddress,
    onFailure: (callback) => {
      coordinator.onFailure(callback);
      broker?.onFailure(callback);
    },
    close: async () => {
      await broker?.close();
      await coordinator.close();
    },
  };
}

/** The users should exist before a port opens. But only a starting broker reports that it waits for other nodes. */
async function startWithUsers(runtime: Runtime, config: BrokerConfig, edges: NodeEdges): Promise<RunningNode> {
  const hasQuorum = config.ownCoordinator !== undefined && config['coordinator.connect'].length === 1;
  if (hasQuorum) await addInitialUsers(runtime, config);
  const broker = await service.start(runtime, config, edges);
  if (!hasQuorum) await addInitialUsers(runtime, config);
  return broker;
}

/** Runs one broker and resolves with its exit status. */
export function main(argv: readonly string[], startCoordinator?: CoordinatorStart): Promise<number> {
  return runService({ ...service, start: (...start) => startRoles(...start, startCoordinator) }, argv);
}

if (import.meta.main) process.exit(await main(process.argv.slice(2)));

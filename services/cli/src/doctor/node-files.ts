import { hostname } from 'node:os';
import { parseBrokerConfig } from '@naru/broker';
import { readProperties } from '@naru/config';
import { initialMembers, parseCoordinatorConfig } from '@naru/coordinator';
import { withProviders } from '../config-providers.ts';
import { readBytes } from '../text-file.ts';
import type { TlsUse } from './certificates.ts';
import { type CoordinatorAddress, httpAddressOf } from './cluster-view.ts';

/** The settings in a node's properties file that concern this host. */
export interface NodeFile {
  readonly path: string;
  readonly name: string;
  readonly logFile: string | undefined;
  /** The HTTP port of a broker, which responds while the broker starts. */
  readonly httpAddress?: string | undefined;
  /** The coordinators that the file names. */
  readonly coordinators: readonly CoordinatorAddress[];
  readonly kind: 'broker' | 'coordinator';
  /** The directories with the records of a broker or the log of a coordinator. */
  readonly dataDirectories: readonly string[];
  /** The directory that contains `node.pid`. */
  readonly nodeDirectory: string;
  /** `max.connections` of a broker. */
  readonly connectionsMax: number;
  /** The number of coordinators that a coordinator's file lists, or 0 for a broker. */
  readonly members: number;
  readonly tls: readonly TlsUse[];
}

/** Throws a `ConfigError` if a node could not start with the file. */
export function readNodeFile(path: string): NodeFile {
  const values = withProviders(readProperties(readBytes(path)).values);
  // Kafka 4 calls the id of a broker `node.id`, too.
  if ('node.id' in values && !['broker.id', 'listeners', 'log.dirs', 'process.roles'].some((key) => key in values)) {
    const config = parseCoordinatorConfig(values);
    const directory = config['data.dir'];
    const name = `coordinator ${config['node.id']}`;
    const members = config.join ? 0 : initialMembers(config).length;
    return {
      path,
      name,
      logFile: config['log.file'],
      coordinators: initialMembers(config).map(({ clientAddress }) => ({
        address: clientAddress,
        isEncrypted: config['security.protocol'] === 'SSL',
      })),
      kind: 'coordinator',
      dataDirectories: [directory],
      nodeDirectory: directory,
      connectionsMax: 0,
      members,
      tls: config['security.protocol'] === 'SSL' || config['port.unification'] ? [{ values: config }] : [],
    };
  }
  const config = parseBrokerConfig(values);
  const listeners = [...config.listenerTls].map(([name, values]) => {
    return {
      values,
      host: config.listening.advertised.find(({ listener }) => listener === name)?.address.host || hostname(),
    };
  });
  return {
    name: `broker ${config['broker.id']}`,
    path,
    kind: 'broker',
    logFile: config['log.file'],
    httpAddress: httpAddressOf('localhost', config['metrics.host'], config['metrics.port']),
    coordinators: config['coordinator.connect'].map((address) => ({
      address,
      isEncrypted: config['coordinator.security.protocol'] === 'SSL',
    })),
    dataDirectories: config.dataDirectories,
    nodeDirectory: config.nodeDirectory,
    connectionsMax: config['max.connections'],
    members: 0,
    tls: [...listeners, ...(config['coordinator.security.protocol'] === 'SSL' ? [{ values: config }] : [])],
  };
}

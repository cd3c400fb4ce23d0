import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseProperties } from '@naru/config';
import { securityProperties } from './security-files.ts';
import { updateFile } from './update-file.ts';

/** The size of a local cluster, from which the names, directories and ports of its nodes follow. */
export interface ClusterLayout {
  readonly version: 1;
  readonly brokers: number;
  readonly coordinators: number;
  /** The ids of the nodes, if they may differ from 1, 2, 3 and so on. */
  readonly ids?: Readonly<Partial<Record<NodeKind, readonly number[]>>>;
  /** The number of data directories of each broker. The default is 1. */
  readonly logDirs?: number;
  readonly portOffset: number;
  /** Connections use TLS, and clients must authenticate. */
  readonly isSecure?: boolean;
  /** They start in this order after the brokers. */
  readonly services?: readonly ServiceName[];
}

export const serviceNames = ['schema-registry', 'connect'] as const;
export type ServiceName = (typeof serviceNames)[number];

export type NodeKind = 'broker' | 'coordinator';

export interface NodeLayout {
  /** For example `broker-2`. It is also the name of the directory. */
  readonly name: string;
  readonly kind: NodeKind;
  readonly id: number;
  readonly clientPort: number;
}

export const defaultDataDirectory = '.naru';
export const brokersMax = 99;
export const coordinatorsMax = 7;

const host = 'localhost';

/** Node n has the well-known port plus 10·(n−1). */
function port(base: number, id: number, layout: ClusterLayout): number {
  return base + 10 * (id - 1) + layout.portOffset;
}

export function idsOf(layout: ClusterLayout, kind: NodeKind): readonly number[] {
  return layout.ids?.[kind] ?? Array.from({ length: layout[`${kind}s`] }, (_, i) => i + 1);
}

export function withIds(layout: ClusterLayout, kind: NodeKind, ids: readonly number[]): ClusterLayout {
  return { ...layout, [`${kind}s`]: ids.length, ids: { ...layout.ids, [kind]: ids } };
}

/** The id of the next node. A removed node keeps its directory, and thereby its id. */
export function nextId(dataDirectory: string, layout: ClusterLayout, kind: NodeKind): number {
  let id = Math.max(...idsOf(layout, kind)) + 1;
  while (existsSync(join(dataDirectory, `${kind}-${id}`))) id++;
  return id;
}

export function nodeOf(layout: ClusterLayout, kind: NodeKind, id: number): NodeLayout {
  return { name: `${kind}-${id}`, kind, id, clientPort: port(kind === 'broker' ? 9092 : 2181, id, layout) };
}

export function nodesOf(layout: ClusterLayout, kinds: readonly NodeKind[] = ['coordinator', 'broker']): NodeLayout[] {
  return kinds.flatMap((kind) => idsOf(layout, kind).map((id) => nodeOf(layout, kind, id)));
}

function logDirectories(nodeDirectory: string, { logDirs = 1 }: ClusterLayout): string[] {
  return Array.from({ length: logDirs }, (_, i) => join(nodeDirectory, i === 0 ? 'data' : `data-${i + 1}`));
}

/** The cluster id in the directories of the brokers. */
export function clusterIdIn(dataDirectory: string, layout: ClusterLayout): string | undefined {
  const file = nodesOf(layout, ['broker'])
    .flatMap(({ name }) => logDirectories(join(dataDirectory, name), layout))
    .map((directory) => join(directory, 'meta.properties'))
    .find((path) => existsSync(path));
  return file && parseProperties(readFileSync(file, 'utf8'))['cluster.id'];
}

export function bootstrapServers(layout: ClusterLayout): string {
  return nodesOf(layout)
    .filter((node) => node.kind === 'broker')
    .map((node) => `${host}:${node.clientPort}`)
    .join(',');
}

/** Every broker serves the console. */
export function consoleUrls(layout: ClusterLayout): string[] {
  const scheme = layout.isSecure ? 'https' : 'http';
  return nodesOf(layout, ['broker']).map((node) => `${scheme}://${httpAddress(node, layout)}/console`);
}

export function consoleUrl(layout: ClusterLayout): string {
  return consoleUrls(layout)[0] as string;
}

export function coordinatorAddresses(layout: ClusterLayout): string[] {
  return nodesOf(layout)
    .filter((node) => node.kind === 'coordinator')
    .map((node) => `${host}:${node.clientPort}`);
}

/** Returns the address of a node's health endpoints. */
export function httpAddress({ kind, id }: NodeLayout, layout: ClusterLayout): string {
  return `${host}:${port(kind === 'broker' ? 9404 : 9405, id, layout)}`;
}

function layoutFile(dataDirectory: string): string {
  return join(dataDirectory, 'cluster.json');
}

/** The layout of the cluster that was last started in this directory. */
export function readLayout(dataDirectory: string): ClusterLayout | undefined {
  try {
    return JSON.parse(readFileSync(layoutFile(dataDirectory), 'utf8')) as ClusterLayout;
  } catch {
    return undefined;
  }
}

export function writeLayout(dataDirectory: string, layout: ClusterLayout): void {
  updateFile(layoutFile(dataDirectory), `${JSON.stringify(layout)}\n`);
}

export function propertiesFile(dataDirectory: string, node: NodeLayout): string {
  return join(dataDirectory, node.name, node.kind === 'broker' ? 'server.properties' : 'coordinator.properties');
}

/** The properties that make a node part of this cluster. They override any properties that a user added to the file. */
export function nodeProperties(dataDirectory: string, node: NodeLayout, layout: ClusterLayout): Record<string, string> {
  const directory = join(dataDirectory, node.name);
  const security = layout.isSecure ? securityProperties(dataDirectory, node) : {};
  if (node.kind === 'coordinator') {
    const members = idsOf(layout, 'coordinator').map(
      (id) => `${id}@${host}:${port(2888, id, layout)}:${port(2181, id, layout)}`,
    );
    return {
      'node.id': String(node.id),
      'data.dir': directory,
      'listen.host': host,
      'client.port': String(node.clientPort),
      'peer.port': String(port(2888, node.id, layout)),
      'metrics.port': String(port(9405, node.id, layout)),
      members: members.join(','),
      ...security,
    };
  }
  const clients = layout.isSecure ? 'SASL_SSL' : 'PLAINTEXT';
  return {
    'broker.id': String(node.id),
    'node.dir': directory,
    'log.dirs': logDirectories(directory, layout).join(','),
    listeners: `${clients}://${host}:${node.clientPort},INTERNAL://${host}:${port(9093, node.id, layout)}`,
    'listener.security.protocol.map': `${clients}:${clients},INTERNAL:${layout.isSecure ? 'SSL' : 'PLAINTEXT'}`,
    'inter.broker.listener.name': 'INTERNAL',
    'metrics.port': String(port(9404, node.id, layout)),
    'coordinator.connect': coordinatorAddresses(layout).join(','),
    // The delay lets many consumers join a new group in one rebalance. A local cluster has few consumers.
    'group.initial.rebalance.delay.ms': '0',
    'group.streams.initial.rebalance.delay.ms': '0',
    ...security,
  };
}

/** Releases up to 0.9.1 wrote this pair into each broker's file. It would not follow the size of the cluster. */
export function withoutFormerDefaults(properties: Record<string, string>): Record<string, string> {
  const { 'default.replication.factor': factor, 'min.insync.replicas': minimum, ...others } = properties;
  return ['1 1', '2 2', '3 2'].includes(`${factor} ${minimum}`) ? others : properties;
}

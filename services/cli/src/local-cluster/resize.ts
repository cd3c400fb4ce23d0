import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { addCoordinator, QuorumClient, removeCoordinator } from '@naru/coordinator';
import { quoted } from '@naru/observability';
import { createNodeRuntime } from '@naru/runtime/node';
import { CommandError } from '../command.ts';
import { readCoordinatorConfig } from '../commands/coordinator-actions.ts';
import { describeTopics, readClientSettings } from '../connection.ts';
import {
  bootstrapServers,
  brokersMax,
  type ClusterLayout,
  coordinatorsMax,
  idsOf,
  type NodeKind,
  type NodeLayout,
  nextId,
  nodeOf,
  nodesOf,
  propertiesFile,
  withIds,
} from './layout.ts';
import type { NodeProcess } from './node-process.ts';
import { authorityFile, clientFile, keystoreFile } from './security-files.ts';

/** A running local cluster whose nodes can change. */
export interface Resizable {
  readonly dataDirectory: string;
  layout(): ClusterLayout;
  /** Rewrites the files of all nodes, creates the processes of new nodes and stops those of removed nodes. */
  apply(layout: ClusterLayout): Promise<void>;
  process(name: string): NodeProcess;
  report(line: string): void;
}

export async function addNode(cluster: Resizable, kind: NodeKind): Promise<void> {
  const { dataDirectory } = cluster;
  const before = cluster.layout();
  const node = nodeOf(before, kind, nextId(dataDirectory, before, kind));
  const countMax = kind === 'broker' ? brokersMax : coordinatorsMax;
  if (idsOf(before, kind).length >= countMax)
    throw new CommandError(`a local cluster has at most ${countMax} ${kind}s`);
  if (before.isSecure && !existsSync(keystoreFile(dataDirectory, node.name))) {
    throw new CommandError(
      `no spare certificate is left for ${node.name}; stop the cluster, delete ${authorityFile(dataDirectory)} and start it again, which issues new certificates`,
    );
  }
  await quorumOf(cluster, nodesOf(before)[0] as NodeLayout).leader();
  await cluster.apply(withIds(before, kind, [...idsOf(before, kind), node.id]));
  const quorum = kind === 'coordinator' ? quorumOf(cluster, node) : undefined;
  try {
    if (quorum !== undefined) await addCoordinator(quorum);
    await cluster.process(node.name).start();
  } catch (error) {
    await quorum?.change('remove', quorum.self);
    await cluster.apply(before);
    throw error;
  }
  await quorum?.change('promote', quorum.self);
  const role = quorum ? 'it is a voter' : `move replicas to it with: naru rebalance ${toolFlags(cluster)}`;
  cluster.report(`${node.name} is running on localhost:${node.clientPort}; ${role}`);
}

export async function removeNode(cluster: Resizable, name: string): Promise<void> {
  const node = named(cluster, name);
  const ids = idsOf(cluster.layout(), node.kind).filter((id) => id !== node.id);
  if (ids.length === 0) throw new CommandError(`${name} is the only ${node.kind}; add another one first`);
  const after = withIds(cluster.layout(), node.kind, ids);
  if (node.kind === 'broker') await unregister(cluster, node, after);
  else {
    const quorum = quorumOf(cluster, nodeOf(after, node.kind, ids[0] as number));
    if ((await quorum.leader()).members.some(({ id }) => id === node.id)) await removeCoordinator(quorum, node.id);
  }
  await cluster.apply(after);
  cluster.report(`${name} was removed; its files in ${join(cluster.dataDirectory, name)} can be deleted`);
}

/** The new coordinator votes before the old one leaves, so the quorum tolerates as many failures as before. */
export async function replaceNode(cluster: Resizable, name: string): Promise<void> {
  if (named(cluster, name).kind === 'broker') {
    throw new CommandError(`only a coordinator can be replaced; add a broker, drain ${name} and remove it`);
  }
  await addNode(cluster, 'coordinator');
  await removeNode(cluster, name);
}

function named(cluster: Resizable, name: string): NodeLayout {
  const nodes = nodesOf(cluster.layout());
  const node = nodes.find((each) => each.name === name);
  if (node !== undefined) return node;
  throw new CommandError(`unknown node '${name}'; available: ${nodes.map((each) => each.name).join(', ')}`);
}

function quorumOf({ dataDirectory }: Resizable, node: NodeLayout): QuorumClient {
  return new QuorumClient(createNodeRuntime(), readCoordinatorConfig(propertiesFile(dataDirectory, node)));
}

function toolFlags({ dataDirectory, layout }: Resizable): string {
  const settings = layout().isSecure ? ` --command-config ${quoted(clientFile(dataDirectory))}` : '';
  return `--bootstrap-server ${bootstrapServers(layout())}${settings}`;
}

async function unregister(cluster: Resizable, { id, name }: NodeLayout, after: ClusterLayout): Promise<void> {
  const settings = readClientSettings(after.isSecure ? clientFile(cluster.dataDirectory) : undefined);
  const client = new Client({ clientId: 'naru-cli', ...settings, 'bootstrap.servers': bootstrapServers(after) });
  try {
    const admin = client.admin({ 'default.api.timeout.ms': 15_000 });
    const names = (await admin.listTopics({ includeInternal: true })).map((topic) => topic.name);
    const held = (await describeTopics(admin, names)).flatMap((topic) =>
      topic.partitions
        .filter(({ replicas }) => replicas.includes(id))
        .map(({ partition }) => `${topic.name}-${partition}`),
    );
    if (held.length > 0) {
      const shown = `${held.slice(0, 5).join(', ')}${held.length > 5 ? ` and ${held.length - 5} more` : ''}`;
      throw new CommandError(
        `${name} holds replicas of ${shown}; move them first with: naru drain ${id} ${toolFlags(cluster)}`,
      );
    }
    await cluster.process(name).stop();
    await admin.unregisterBroker(id);
  } finally {
    await client.close();
  }
}

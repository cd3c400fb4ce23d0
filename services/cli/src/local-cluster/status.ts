import { existsSync } from 'node:fs';
import { Client } from '@naru/client';
import { coordinatorStatus } from '@naru/coordinator-client';
import { createNodeRuntime } from '@naru/runtime/node';
import { describeTopics, readClientSettings } from '../connection.ts';
import { encryptedConnection } from '../doctor/encrypted-connection.ts';
import { askControl, successOf } from './control.ts';
import { bootstrapServers, type ClusterLayout, coordinatorAddresses, idsOf } from './layout.ts';
import type { NodeStatus } from './node-process.ts';
import { clientFile } from './security-files.ts';
import { serviceUrl } from './services.ts';

/** How long to wait for the response of a node, in milliseconds. */
const responseTimeoutMs = 2_000;

/**
 * Prints the processes, the roles of the coordinators, the brokers, the controller and the under-replicated partitions.
 * Returns the exit status, which is 1 if the cluster is not healthy.
 */
export async function printStatus(dataDirectory: string): Promise<number> {
  const { layout, nodes } = successOf(await askControl(dataDirectory, { command: 'status' }), dataDirectory);
  // The file is created together with the first user, during the first start of the cluster.
  const file = layout.isSecure && existsSync(clientFile(dataDirectory)) ? clientFile(dataDirectory) : undefined;
  const coordinators = await coordinatorLines(layout, nodes, file);
  const brokers = await brokerReport(layout, nodes, file);
  const { services = [] } = layout;
  const serviceLines = services.map((name) => `${name}: ${serviceUrl(name, layout)}, ${processText(nodes, name)}`);
  process.stdout.write(`${[...coordinators.lines, ...brokers.lines, ...serviceLines].join('\n')}\n`);
  const hasConditions = nodes.some(({ conditions }) => conditions.length > 0);
  const servicesRun = services.every((name) => nodes.some((node) => node.name === name && node.state === 'running'));
  return coordinators.healthy && brokers.healthy && servicesRun && !hasConditions ? 0 : 1;
}

interface Report {
  readonly lines: readonly string[];
  readonly healthy: boolean;
}

/** The line of a node, followed by the conditions that it reports. */
function withConditions(line: string, nodes: readonly NodeStatus[], name: string): string {
  const conditions = nodes.find((status) => status.name === name)?.conditions ?? [];
  return [line, ...conditions.map(({ severity, text }) => `  ${severity}: ${text}`)].join('\n');
}

function processText(nodes: readonly NodeStatus[], name: string): string {
  const node = nodes.find((status) => status.name === name);
  if (node === undefined) return 'unknown';
  return node.state === 'down' ? `down (${node.reason})` : `${node.state} (pid ${node.pid})`;
}

async function coordinatorLines(
  layout: ClusterLayout,
  nodes: readonly NodeStatus[],
  clientProperties: string | undefined,
): Promise<Report> {
  const plain = createNodeRuntime();
  const runtime = (clientProperties && encryptedConnection(plain, clientProperties)) || plain;
  let leaders = 0;
  let isAnswerMissing = false;
  const lines = await Promise.all(
    coordinatorAddresses(layout).map(async (address, i) => {
      const name = `coordinator-${idsOf(layout, 'coordinator')[i]}`;
      const left = `${name.padEnd(15)}${address.padEnd(18)}${processText(nodes, name)}`;
      try {
        const status = await coordinatorStatus(runtime, address, { timeoutMs: responseTimeoutMs });
        if (status.role === 'leader') leaders++;
        const sessions = status.role === 'leader' ? `, ${status.sessions} sessions` : '';
        const role = `${status.role}, term ${status.term}, zxid ${status.appliedZxid}${sessions}`;
        return withConditions(`${left}  ${role}`, nodes, name);
      } catch {
        isAnswerMissing = true;
        return withConditions(`${left}  no answer`, nodes, name);
      }
    }),
  );
  return { lines, healthy: leaders === 1 && !isAnswerMissing };
}

async function brokerReport(
  layout: ClusterLayout,
  nodes: readonly NodeStatus[],
  clientProperties: string | undefined,
): Promise<Report> {
  const servers = bootstrapServers(layout);
  const ids = idsOf(layout, 'broker');
  const settings = readClientSettings(clientProperties);
  const client = new Client({ clientId: 'naru-cli', ...settings, 'bootstrap.servers': servers });
  const names = servers.split(',').map((address, i) => [`broker-${ids[i]}`, address] as const);
  const line = ([name, address]: readonly [string, string], rest: string) =>
    withConditions(`${name.padEnd(15)}${address.padEnd(18)}${processText(nodes, name)}${rest}`, nodes, name);
  try {
    const admin = client.admin({ 'default.api.timeout.ms': responseTimeoutMs });
    const cluster = await admin.describeCluster();
    const topics = await admin.listTopics({ includeInternal: true });
    const described = await describeTopics(
      admin,
      topics.map((topic) => topic.name),
    );
    const partitions = described.flatMap((topic) =>
      topic.partitions.map((partition) => ({ topic: topic.name, ...partition })),
    );
    const underReplicated = partitions.filter((partition) => partition.isr.length < partition.replicas.length);
    const offline = partitions.filter((partition) => partition.leader === undefined);
    const lines = names.map(([name, address], i) => {
      const id = ids[i];
      const registered = cluster.brokers.some((broker) => broker.id === id);
      const leads = partitions.filter((partition) => partition.leader === id).length;
      const role = cluster.controller === id ? ', controller' : '';
      return line([name, address], registered ? `  registered, leads ${leads} partitions${role}` : '  not registered');
    });
    const shown = underReplicated
      .slice(0, 10)
      .map((p) => `${p.topic}-${p.partition} (isr ${p.isr.join(',')} of ${p.replicas.join(',')})`);
    const more = underReplicated.length > shown.length ? `, … ${underReplicated.length - shown.length} more` : '';
    return {
      lines: [
        ...lines,
        `cluster ${cluster.clusterId}: controller ${cluster.controller ?? 'none'}, ${topics.length} topics, ${partitions.length} partitions`,
        `under-replicated partitions: ${underReplicated.length}${shown.length > 0 ? ` — ${shown.join(', ')}${more}` : ''}`,
        `offline partitions: ${offline.length}`,
      ],
      healthy:
        underReplicated.length === 0 && cluster.controller !== undefined && cluster.brokers.length === names.length,
    };
  } catch (error) {
    return {
      lines: [...names.map((name) => line(name, '  no answer')), `no broker responds: ${(error as Error).message}`],
      healthy: false,
    };
  } finally {
    await client.close();
  }
}

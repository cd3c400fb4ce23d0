import { createNodeRuntime } from '@naru/runtime/node';
import { withClient } from '../connection.ts';
import { findingsOf } from './cluster-findings.ts';
import { type ClusterView, connectProblem, viewCluster } from './cluster-view.ts';
import { encryptedConnection } from './encrypted-connection.ts';
import type { Examination, Finding } from './finding.ts';

export interface Connection {
  readonly 'bootstrap-server': string;
  readonly 'command-config': string | undefined;
}

/** Checks a cluster as a client on this machine. */
export async function examineCluster(connection: Connection): Promise<Examination> {
  const servers = connection['bootstrap-server'].split(',').map((server) => server.trim());
  const runtime = createNodeRuntime();
  try {
    const encrypted = encryptedConnection(runtime, connection['command-config']);
    const view = await withClient(connection, {}, (client) => viewCluster(runtime, client, encrypted));
    const silent = await Promise.all(servers.map(async (server) => unreachableServer(server, await problemAt(server))));
    return { seen: [summaryOf(view)], findings: [...silent.flat(), ...findingsOf(view)], notChecked: missingIn(view) };
  } catch (error) {
    if (!(error instanceof Error) || error.name === 'UsageError' || error.name === 'ConfigError') throw error;
    const finding: Finding = {
      severity: 'error',
      what: `no broker responds at ${servers.join(', ')}: ${error.message}`,
      why: 'clients cannot start.',
      remedy: 'check the address and port, that the brokers are running, and that no firewall blocks the connection.',
    };
    return { seen: [], findings: [finding], notChecked: [] };
  }

  function problemAt(server: string): Promise<string | undefined> {
    const { hostname, port } = new URL(`tcp://${server}`);
    return connectProblem(runtime, { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) });
  }
}

function unreachableServer(server: string, problem: string | undefined): readonly Finding[] {
  if (problem === undefined) return [];
  return [
    {
      severity: 'warning',
      what: `the bootstrap server ${server} cannot be reached: ${problem}`,
      why: 'clients can start only while another bootstrap server is running.',
      remedy: 'start it, or remove it from bootstrap.servers of the clients.',
    },
  ];
}

function summaryOf({ cluster, brokers, topics }: ClusterView): string {
  const partitions = topics.reduce((sum, topic) => sum + topic.partitions.length, 0);
  const ids = brokers.map(({ id }) => id).join(', ');
  return `cluster ${cluster.clusterId}: brokers ${ids}, controller ${cluster.controller ?? 'none'}, ${topics.length} topics with ${partitions} partitions`;
}

function missingIn({ brokers, quorum }: ClusterView): readonly string[] {
  const silent = brokers.filter(({ health, unreachable }) => health === undefined && unreachable === undefined);
  const ids = silent.map(({ id }) => id).join(', ');
  return [
    ...(silent.length > 0
      ? [`clock and conditions of broker ${ids}, whose metrics.port is not open to this machine`]
      : []),
    ...(quorum === undefined ? ['the coordinators, which do not respond to this machine'] : []),
  ];
}

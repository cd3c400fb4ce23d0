import type { Address } from '@naru/runtime';
import { RenewableTls } from '@naru/runtime/certificates';
import { createNodeRuntime } from '@naru/runtime/node';
import { withClient } from '../connection.ts';
import { expiryFinding, presentedExpiry, storeFindings } from './certificates.ts';
import { findingsOf } from './cluster-findings.ts';
import { type ClusterView, connectProblem, viewCluster } from './cluster-view.ts';
import { type ClientTls, clientTlsOf, encryptedConnection } from './encrypted-connection.ts';
import type { Examination, Finding } from './finding.ts';

export interface Connection {
  readonly 'bootstrap-server': string;
  readonly 'command-config': string | undefined;
}

/** Checks a cluster as a client on this machine. */
export async function examineCluster(connection: Connection): Promise<Examination> {
  const servers = connection['bootstrap-server'].split(',').map((server) => server.trim());
  const runtime = createNodeRuntime();
  const tls = clientTlsOf(connection['command-config']);
  const own = storeFindings(`the client in ${connection['command-config']}`, tls.isEnabled ? [tls] : [], Date.now());
  try {
    const encrypted = encryptedConnection(runtime, connection['command-config']);
    const view = await withClient(connection, {}, (client) => viewCluster(runtime, client, encrypted));
    const silent = await Promise.all(servers.map(async (server) => unreachableServer(server, await problemAt(server))));
    const presented = await presentedFindings(
      tls,
      view.brokers.filter(({ health }) => health === undefined).map((broker) => [`broker ${broker.id}`, broker]),
    );
    const findings = [...own, ...silent.flat(), ...presented, ...findingsOf(view)];
    return { seen: [summaryOf(view)], findings, notChecked: missingIn(view) };
  } catch (error) {
    if (!(error instanceof Error) || error.name === 'UsageError' || error.name === 'ConfigError') throw error;
    const finding: Finding = {
      severity: 'error',
      what: `no broker responds at ${servers.join(', ')}: ${error.message}`,
      why: 'clients cannot start.',
      remedy:
        'check the address and port, that the brokers are running, and that no firewall blocks the connection. ' +
        "A broker that has just started serves nothing while the coordinators have no leader: 'naru coordinator status' names the cause, and 'naru coordinator elect' ends their wait for a lost coordinator.",
    };
    const ports = servers.filter((server) => URL.canParse(`tcp://${server}`));
    const presented = await presentedFindings(
      tls,
      ports.map((server) => [`the broker at ${server}`, addressOf(server)]),
    );
    return { seen: [], findings: [...own, ...presented, finding], notChecked: [] };
  }

  function problemAt(server: string): Promise<string | undefined> {
    return connectProblem(runtime, addressOf(server));
  }
}

function addressOf(server: string): Address {
  const { hostname, port } = new URL(`tcp://${server}`);
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) };
}

/** Checks the certificates of brokers whose conditions are not available. */
async function presentedFindings(
  { values, isEnabled }: ClientTls,
  brokers: readonly (readonly [name: string, address: Address])[],
): Promise<Finding[]> {
  if (!isEnabled) return [];
  const [settings, days = 0] = [new RenewableTls(values).source(), values['ssl.expiry.warning.days']];
  const findings = brokers.map(async ([name, at]) => expiryFinding(name, await presentedExpiry(at, settings, days)));
  return (await Promise.all(findings)).flat();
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

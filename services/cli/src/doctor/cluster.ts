import { type Address, groupBy } from '@naru/runtime';
import { RenewableTls } from '@naru/runtime/certificates';
import { createNodeRuntime } from '@naru/runtime/node';
import { withClient } from '../connection.ts';
import { examineBackup } from './backup.ts';
import { expiryFinding, presentedExpiry, storeFindings } from './certificates.ts';
import { findingsOf } from './cluster-findings.ts';
import { brokerAsker, type ClusterView, type CoordinatorAddress, viewCluster } from './cluster-view.ts';
import { type ClientTls, clientTlsOf } from './encrypted-connection.ts';
import type { Examination, Finding } from './finding.ts';
import { counted } from './finding.ts';
import type { NodeReport } from './node-report.ts';
import { examineRules } from './unmatchable-rules.ts';
import { upgradeFindings } from './upgrade.ts';

export interface Connection {
  readonly 'bootstrap-server': string;
  readonly 'command-config': string | undefined;
}

export interface ClusterExamination extends Examination {
  readonly reports: readonly NodeReport[];
  /** The hosts of the brokers. */
  readonly hostIds: readonly string[];
  readonly coordinators: readonly CoordinatorAddress[];
}

/** Enough to pass over two brokers that hang. */
const clientSettings = { 'default.api.timeout.ms': 8_000, inspects: true };

const untrustedRemedy =
  "add the CA of the brokers to the client's truststore. If this client could connect before and the brokers log " +
  'ca-replaced, their CA has changed; see "Replace the CA" in docs/security/tls.md.';

/** Checks a cluster as a client on this machine. */
export async function examineCluster(connection: Connection): Promise<ClusterExamination> {
  const servers = connection['bootstrap-server'].split(',').map((server) => server.trim().replace(/^\w+:\/\//, ''));
  const ports = servers.filter((server) => URL.canParse(`tcp://${server}`) && addressOf(server).port > 0);
  const tls = clientTlsOf(connection['command-config']);
  const findings = storeFindings(
    `the client in ${connection['command-config']}`,
    tls.isEnabled ? [tls] : [],
    Date.now(),
  );
  const reports: NodeReport[] = [];
  try {
    const [view, backup, rules] = await withClient(connection, clientSettings, async (client) => {
      const admin = client.admin();
      const ask = brokerAsker(createNodeRuntime(), admin);
      // A broker that has lost its session is missing from the metadata, and only that broker knows the cause.
      const asked = ports.map(async (server) => {
        const response = await ask(addressOf(server));
        if (typeof response === 'string') findings.push(unreachableServer(server, response));
        else if (!(response instanceof Error)) reports.push(...response);
      });
      const viewed = Promise.all([viewCluster(admin, ask), examineBackup(admin), examineRules(admin)]);
      await Promise.allSettled([viewed, ...asked]);
      await Promise.all(asked);
      return viewed;
    });
    const { brokers } = view;
    const unreported = brokers.filter((broker) => broker.reports.length === 0);
    const presented = await presentedFindings(
      tls,
      unreported.map((broker) => [`broker ${broker.id}`, broker]),
    );
    const hasBackupCondition = brokers
      .flatMap((broker) => broker.reports.flatMap(({ conditions }) => conditions))
      .some(({ name }) => name === 'backup-damaged' || name === 'backup-overdue');
    return {
      seen: [summaryOf(view), ...backup.seen, ...timeZoneData(view)],
      findings: [
        ...findings,
        ...presented,
        ...findingsOf(view),
        ...upgradeFindings(view),
        ...rules.findings,
        ...(hasBackupCondition ? [] : backup.findings),
      ],
      notChecked: [...missingIn(view), ...backup.notChecked, ...rules.notChecked],
      reports: [...reports, ...brokers.flatMap((broker) => broker.reports)],
      hostIds: brokers.flatMap(({ hostId }) => hostId ?? []),
      coordinators: brokers.find(({ coordinators }) => coordinators?.length)?.coordinators ?? [],
    };
  } catch (error) {
    if (!(error instanceof Error) || error.name === 'UsageError' || error.name === 'ConfigError') throw error;
    findings.push(
      ...(await presentedFindings(
        tls,
        ports.map((server) => [`the broker at ${server}`, addressOf(server)]),
      )),
      {
        severity: 'error',
        what: `no broker responds at ${servers.join(', ')}: ${error.message}`,
        why: 'clients cannot start.',
        remedy: error.message.includes('not signed by a trusted CA')
          ? untrustedRemedy
          : 'check the address and port, that the brokers are running, and that no firewall blocks the connection. ' +
            "A broker that has just started serves nothing while the coordinators have no leader: 'naru coordinator status' names the cause, and 'naru coordinator elect' ends their wait for a lost coordinator.",
      },
    );
    return { seen: [], findings, notChecked: [], reports, hostIds: [], coordinators: [] };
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

function unreachableServer(server: string, problem: string): Finding {
  return {
    severity: 'warning',
    what: `the bootstrap server ${server} cannot be reached: ${problem}`,
    why: 'clients can start only while another bootstrap server is running.',
    remedy: 'start it, repair the network, or remove it from bootstrap.servers of the clients.',
  };
}

function summaryOf({ cluster, brokers, topics }: ClusterView): string {
  const partitions = topics.reduce((sum, topic) => sum + topic.partitions.length, 0);
  const ids = brokers.map(({ id }) => id).join(', ');
  return `cluster ${cluster.clusterId}: brokers ${ids}, controller ${cluster.controller ?? 'none'}, ${counted(topics.length, 'topic')} with ${counted(partitions, 'partition')}`;
}

function timeZoneData({ brokers }: ClusterView): string[] {
  return [...groupBy(brokers, ({ reports }) => reports[0]?.timeZoneData)].flatMap(([version, some]) =>
    version === undefined ? [] : `time zone data ${version}: brokers ${some.map(({ id }) => id).join(', ')}`,
  );
}

function missingIn({ brokers, topicsError }: ClusterView): readonly string[] {
  const refusals = brokers.flatMap(({ id, refusal, reports }) =>
    refusal === undefined ? [] : `${reports.length > 0 ? 'some' : 'the'} conditions of broker ${id}: ${refusal}`,
  );
  return [...refusals, ...(topicsError === undefined ? [] : [`the topics: ${topicsError}`])];
}

import { quoted } from '@naru/observability';
import { RenewableTls } from '@naru/runtime/certificates';
import { createNodeRuntime } from '@naru/runtime/node';
import { examineCluster } from './cluster.ts';
import { coordinators } from './cluster-findings.ts';
import type { CoordinatorAddress } from './cluster-view.ts';
import { withConnectorNames } from './connector-names.ts';
import { clientTlsOf, encryptedConnection } from './encrypted-connection.ts';
import { combined, type Examination, type Finding } from './finding.ts';
import { examineHost, readNode, type StartCommand } from './host.ts';
import { askCoordinator, askHttpPort, type NodeReport } from './node-report.ts';
import { reportFindings } from './report-findings.ts';
import { coordinatorHosts } from './shared-hosts.ts';

export interface Subject {
  readonly servers: string | undefined;
  /** The properties files of the nodes on this host. */
  readonly files: readonly string[];
  readonly clientSettings?: string | undefined;
  /** Connect workers and schema registries. */
  readonly services?: readonly { readonly name: string; readonly url: string }[];
  /** The command that starts a node or a service of a local cluster, such as `broker-1`. */
  readonly localStart?: (name: string) => string;
}

/** Runs all checks. The findings of the host come first, because a stopped process explains many others. */
export async function examine(subject: Subject): Promise<Examination> {
  const { servers, clientSettings, localStart } = subject;
  const read = subject.files.map(readNode);
  const nodes = read.filter((each) => 'kind' in each);
  const unusable = read.filter((each) => 'severity' in each);
  const configured = nodes.flatMap(({ members }) => (members > 0 ? coordinators(members) : []));
  const services = await askServices(subject);
  if (servers === undefined) {
    const findings = [...unusable, ...configured, ...services.findings, ...reportFindings(services.reports, '')];
    return combined([{ seen: [], findings, notChecked: [] }, ...(await examineHost(nodes, () => undefined))]);
  }
  const cluster = await examineCluster({ 'bootstrap-server': servers, 'command-config': clientSettings });
  const silent = nodes.filter(({ name }) => !cluster.reports.some(({ node }) => node === name));
  const [quorum, starting] = await Promise.all([
    askQuorum(
      cluster.coordinators.length > 0 ? cluster.coordinators : nodes.flatMap((node) => node.coordinators),
      clientSettings,
    ),
    Promise.all(
      silent.flatMap(({ name, httpAddress }) => (httpAddress ? askHttpPort(name, `http://${httpAddress}`) : [])),
    ),
  ]);
  const reports = [...starting.filter((each) => 'node' in each), ...cluster.reports, ...quorum, ...services.reports];
  // A node that responds is running, even if its process is hidden in a container.
  const startOf: StartCommand = ({ name, kind, path }) =>
    reports.some(({ node }) => node === name)
      ? undefined
      : (localStart?.(name.replace(' ', '-')) ?? `naru ${kind} --config ${quoted(path)}`);
  const flags = [
    '--bootstrap-server',
    servers,
    ...(clientSettings === undefined ? [] : ['--command-config', clientSettings]),
  ];
  const derived = new Set(cluster.findings.flatMap(({ condition }) => condition ?? []));
  const reported = reportFindings(reports, flags.map(quoted).join(' ')).filter(
    ({ condition = '' }) => !derived.has(condition),
  );
  // The files still list the old members after a coordinator has been replaced.
  const voters = quorum[0]?.status.members.filter(({ voter }) => voter);
  const findings = [
    ...unusable,
    ...services.findings,
    ...reported,
    ...(voters?.length ? coordinators(voters.length) : configured),
    ...coordinatorHosts(
      quorum.map(({ status }) => status),
      voters?.map(({ id }) => id) ?? [],
      cluster.hostIds,
    ),
  ];
  const missing = reports.some(({ node }) => node.startsWith('coordinator')) ? 'the clocks and the number of ' : '';
  const notChecked = quorum.length === 0 ? [`${missing}the coordinators, which do not respond to this machine`] : [];
  return combined([
    { seen: cluster.seen, findings: [], notChecked },
    ...(await examineHost(nodes, startOf)),
    { seen: [], findings: [...findings, ...cluster.findings], notChecked: cluster.notChecked },
  ]);
}

async function askQuorum(addresses: readonly CoordinatorAddress[], clientSettings: string | undefined) {
  const plain = createNodeRuntime();
  const encrypted = encryptedConnection(plain, clientSettings);
  const runtimes = new Map(addresses.map(({ address, isEncrypted }) => [address, isEncrypted ? encrypted : plain]));
  const reports = await Promise.all(
    [...runtimes].map(([address, runtime]) => runtime && askCoordinator(runtime, address)),
  );
  return reports.filter((report) => report !== undefined);
}

async function askServices({
  services = [],
  clientSettings,
  localStart,
}: Subject): Promise<{ reports: NodeReport[]; findings: Finding[] }> {
  const results = await Promise.all(
    services.map(async ({ name, url }): Promise<NodeReport | Finding> => {
      const tls = url.startsWith('https:') ? new RenewableTls(clientTlsOf(clientSettings).values).source() : undefined;
      const report = await askHttpPort(`${name} at ${url}`, url, tls);
      if ('node' in report) return withConnectorNames(report, { url, tls, clientSettings });
      const what = `${name} at ${url} does not report its state: ${report.message}`;
      const remedy = 'start it, or correct the URL.';
      return {
        severity: 'error',
        what,
        why: 'its connectors or schemas may be unavailable.',
        remedy,
        command: localStart?.(name),
      };
    }),
  );
  return { reports: results.filter((each) => 'node' in each), findings: results.filter((each) => 'what' in each) };
}

/**
 * Monitors a real cluster with a real Prometheus and the shipped configuration. Every expression must return data, no
 * alert may fire while the cluster is healthy, and the expected alerts must fire after failures.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { type LocalCluster, startLocalCluster } from '../../harness/local-cluster.ts';
import { freePort } from '../../harness/ports.ts';
import { isInstalled, Program, run, runTool } from '../../harness/processes.ts';
import { waitUntil } from '../../harness/wait.ts';
import type { Part, Results } from '../part.ts';
import { alertTests, ruleFile } from './alert-series.ts';
import { dashboardTests } from './dashboard-series.ts';
import { dashboardExpressions, dashboardFiles, type Expression, withBoolComparisons } from './expressions.ts';
import { jmxExpressions } from './jmx-dashboard.ts';
import { copyConfiguration, Prometheus, shippedFolder } from './prometheus.ts';
import { failuresOf } from './promtool.ts';
import { startServices } from './services.ts';
import { Traffic } from './traffic.ts';

const nodeExporter = 'prometheus-node-exporter';
/** The time limit for an expected event, such as the second scrape or an alert. */
const waitMs = 60_000;
/** The labels of its metric name a slow broker, so a healthy cluster has no series. */
const slowBrokerAlert = 'NaruBrokerSlow';

export const part: Part = {
  name: 'monitoring',
  async run(results, form) {
    for (const tool of ['promtool', 'prometheus'])
      if (!(await isInstalled(tool)))
        return results.skip('all', `${tool} is not installed (Debian package prometheus)`);
    await checkFiles(results);
    const folder = mkdtempSync(join(tmpdir(), 'naru-monitoring-'));
    const hostPort = (await isInstalled(nodeExporter)) ? await freePort() : undefined;
    await using _exporter =
      hostPort === undefined ? undefined : new Program(nodeExporter, [`--web.listen-address=127.0.0.1:${hostPort}`]);
    try {
      await using cluster = await startLocalCluster();
      const { portOffset } = cluster.layout;
      copyConfiguration(folder, { portOffset, hostPort });
      await enableBackup(cluster, join(folder, 'backup'));
      await using _services = await startServices(cluster.bootstrapServers, folder);
      await using prometheus = await Prometheus.start(folder);
      {
        await using _traffic = await Traffic.start(cluster.bootstrapServers);
        await checkHealthyCluster(results, prometheus);
        await checkPages(results, portOffset);
        await checkFrozenBroker(results, cluster, prometheus);
      }
      await checkFailures(results, cluster, prometheus, form === 'whole');
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  },
};

/** Only a cluster with a backup has the metrics of one. */
async function enableBackup({ bootstrapServers }: LocalCluster, store: string): Promise<void> {
  const { status, stderr } = await runTool('naru', ['backup', 'enable', store, '--bootstrap-server', bootstrapServers]);
  if (status !== 0) throw new Error(stderr);
}

async function checkFiles(results: Results): Promise<void> {
  await judge(results, ['check', 'config', join(shippedFolder, 'prometheus.yml')]);
  await judge(results, ['test', 'rules', join(import.meta.dirname, 'alerts.yml')]);
  const ofAlerts = await failuresOf(alertTests(), [ruleFile]);
  results.check('every alert fires for exactly the clusters with its fault, and ends', ofAlerts === '', ofAlerts);
  const ofDashboards = await failuresOf(dashboardTests(), []);
  results.check('no query of a dashboard mixes clusters', ofDashboards === '', ofDashboards);
}

/** A warning from promtool also counts as a failure. */
async function judge(results: Results, argv: readonly string[], input = '', subject = ''): Promise<void> {
  const { status, stdout, stderr } = await run('promtool', argv, { input });
  const what = argv.map((word) => basename(word)).join(' ');
  results.check(`promtool ${what}${subject}`, status === 0 && !/warning/i.test(stdout), `${stdout}${stderr}`.trim());
}

async function checkPages(results: Results, portOffset: number): Promise<void> {
  for (const [node, port] of [['broker', 9404] as const, ['coordinator', 9405] as const]) {
    const page = await (await fetch(`http://localhost:${port + portOffset}/metrics`)).text();
    await judge(results, ['check', 'metrics'], page, ` accepts /metrics of a ${node}`);
  }
}

async function checkHealthyCluster(results: Results, prometheus: Prometheus): Promise<void> {
  for (const file of dashboardFiles()) {
    const name = `the dashboard ${basename(file, '.json')}`;
    if (name.endsWith('hosts') && !(await isInstalled(nodeExporter)))
      results.skip(name, `${nodeExporter} is not installed`);
    else await checkExpressions(results, prometheus, name, dashboardExpressions(file));
  }
  const alerts = (await alertExpressions(prometheus)).filter(({ place }) => place !== slowBrokerAlert);
  await checkExpressions(results, prometheus, 'the alerts', alerts);
  await checkExpressions(results, prometheus, "the dashboard for Kafka's JMX names", jmxExpressions);
  const fired = await prometheus.firedAlerts();
  results.check('no alert fires on a healthy cluster', fired.length === 0, fired.join(', '));
}

async function checkFrozenBroker(results: Results, cluster: LocalCluster, prometheus: Prometheus): Promise<void> {
  const alerts = (await alertExpressions(prometheus)).filter(({ place }) => place === slowBrokerAlert);
  kill(cluster, 'broker-3', 'SIGSTOP');
  try {
    await checkExpressions(results, prometheus, 'the alert about a frozen broker', alerts);
  } finally {
    kill(cluster, 'broker-3', 'SIGCONT');
  }
  // Otherwise, the next failure would find its alerts already firing.
  const active = 'ALERTS{alertname=~"NaruBrokerSlow|NaruNodeDown|NaruUnderReplicated"}';
  const haveEnded = await until(async () => (await prometheus.series(active)).length === 0);
  results.check('the alerts end after the broker has continued', haveEnded, active);
}

async function alertExpressions(prometheus: Prometheus): Promise<Expression[]> {
  return (await prometheus.alerts()).map(({ name, query }) => ({ place: name, text: query }));
}

/** Rates return data only after the second scrape, so expressions with an empty result are retried for a while. */
async function checkExpressions(
  results: Results,
  prometheus: Prometheus,
  subject: string,
  expressions: readonly Expression[],
): Promise<void> {
  let silent = expressions;
  await until(async () => {
    const series = await Promise.all(silent.map(({ text }) => prometheus.series(withBoolComparisons(text))));
    silent = silent.filter((_, i) => series[i]?.length === 0);
    return silent.length === 0;
  });
  const isGood = expressions.length > 0 && silent.length === 0;
  const detail = silent.map(({ place, text }) => `${place}: ${text}`).join('\n');
  results.check(`all ${expressions.length} expressions of ${subject} return data`, isGood, `no data for\n${detail}`);
}

async function checkFailures(
  results: Results,
  cluster: LocalCluster,
  prometheus: Prometheus,
  isWhole: boolean,
): Promise<void> {
  const expectAfter = async (nodes: readonly string[], expected: readonly string[]): Promise<void> => {
    for (const node of nodes) kill(cluster, node);
    const killedMs = Date.now();
    let missing = expected;
    await until(async () => {
      const fired = await prometheus.firedAlerts(Date.now() - killedMs + 1);
      missing = expected.filter((name) => !fired.includes(name));
      return missing.length === 0;
    });
    results.check(
      `kill -9 of ${nodes.join(' and ')} fires ${expected.join(' and ')}`,
      missing.length === 0,
      `missing: ${missing.join(', ')}`,
    );
  };
  await expectAfter(['broker-3'], ['NaruNodeDown', 'NaruUnderReplicated']);
  if (!isWhole) return;
  await expectAfter(['broker-2'], ['NaruWritesRefused']);
  await expectAfter(['coordinator-1', 'coordinator-2'], ['NaruCoordinatorsWithoutLeader', 'NaruNodeBlocked']);
}

function kill({ supervisor }: LocalCluster, node: string, signal: NodeJS.Signals = 'SIGKILL'): void {
  const pid = supervisor.statuses.find(({ name }) => name === node)?.pid;
  if (pid === undefined) throw new Error(`${node} does not run`);
  process.kill(pid, signal);
}

function until(isDone: () => Promise<boolean>): Promise<boolean> {
  return waitUntil(isDone, waitMs, 500);
}

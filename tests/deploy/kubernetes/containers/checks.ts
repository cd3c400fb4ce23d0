import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitUntil } from '../../../harness/wait.ts';
import { read } from '../../../manual/pages.ts';
import type { Form, Results } from '../../part.ts';
import { deploymentOf } from '../deployment.ts';
import { type Manifest, replacingCommand } from '../manifests.ts';
import { ClusterSecrets } from '../secrets.ts';
import { PodCluster } from './pod-cluster.ts';
import type { RunningPod } from './running-pod.ts';
import { checkRenewal, checkSecrecy } from './secret-checks.ts';
import { checkServices, createServiceUsers } from './service-checks.ts';
import { credentials, topic, writeSome, writeUntil } from './writing.ts';

export const readyLimitMs = 240_000;

/** Runs the pods of a deployment as processes, with their commands, settings, probes and preStop hooks. */
export async function checkPods(results: Results, manifests: readonly Manifest[], form: Form): Promise<void> {
  const refusal = namespacesUnavailable();
  if (refusal !== undefined) {
    results.skip('the processes of the pods', refusal);
    return;
  }
  const secrets = new ClusterSecrets();
  // IPv6 is the stricter test, because a port that is bound to 0.0.0.0 cannot be reached with it.
  const family = existsSync('/proc/net/if_inet6') ? 'IPv6' : 'IPv4';
  if (family === 'IPv4') results.skip('pods with IPv6 addresses', 'the kernel has no IPv6');
  const cluster = new PodCluster(deploymentOf([...manifests, ...secrets.manifests]), family);
  try {
    cluster.start([...cluster.pods, cluster.client]);
    const late = await cluster.waitUntilReady(cluster.pods, readyLimitMs);
    results.check('all pods start concurrently and become ready', late.length === 0, late.map(lastWords).join('; '));
    if (late.length > 0) return;
    await checkProbes(results, cluster);
    await checkClients(results, cluster);
    await checkSecrecy(results, cluster, secrets);
    if (form === 'short') return;
    await createServiceUsers(results, cluster, secrets);
    cluster.start(cluster.services);
    const waiting = await cluster.waitUntilReady(cluster.services, readyLimitMs);
    results.check('the workers and the registry become ready', waiting.length === 0, waiting.map(lastWords).join('; '));
    if (waiting.length === 0) await checkServices(results, cluster, secrets);
    const renewal = checkRenewal(results, cluster, secrets);
    await checkLostDisk(results, cluster);
    await renewal;
    await checkRollingUpdate(results, cluster);
    await checkClusterStop(results, cluster);
  } finally {
    await cluster.remove();
    secrets.remove();
  }
}

/** Returns the reason why the test cannot create namespaces on this machine, if there is one. */
export function namespacesUnavailable(): string | undefined {
  if (process.getuid?.() !== 0) return 'only root may create network namespaces';
  const { status, stderr, error } = spawnSync('unshare', ['--net', '--mount', '--pid', '--fork', 'ip', 'link'], {
    encoding: 'utf8',
  });
  return status === 0 ? undefined : `this machine has no namespaces: ${error?.message ?? stderr.trim()}`;
}

export function lastWords({ pod, output }: RunningPod): string {
  const lines = output.trim().split('\n').slice(-3).join(' | ');
  return `${pod.name}: ${lines.slice(-500)}`;
}

async function checkProbes(results: Results, { pods }: PodCluster): Promise<void> {
  const probed = await Promise.all(pods.map((pod) => pod.probe(pod.pod.container.livenessProbe)));
  results.check(
    'liveness probes succeed',
    probed.every((status) => status === 200),
    probed.join(),
  );
  const wrong = await Promise.all(pods.map((pod) => pod.probe({ httpGet: { path: '/no-such-page', port: 'http' } })));
  results.check(
    'a probe with another path would fail',
    wrong.every((status) => status === 404),
    wrong.join(),
  );
}

async function checkClients(results: Results, { client }: PodCluster): Promise<void> {
  const create = ['--create', '--topic', topic, '--partitions', '6'];
  const created = await client.exec(['kafka-topics.sh', '--bootstrap-server', 'naru:9096', ...credentials, ...create]);
  results.check('a client in the namespace authenticates and creates a topic', created.status === 0, created.stderr);
  const { acked, errors } = await writeSome(client, ['broker-1.logs.example.com:9098', ...credentials], 100);
  results.check('a client outside writes through the advertised addresses', acked === 100, errors);
}

/** Follows the manual's procedure for a coordinator that has lost its disk. */
async function checkLostDisk(results: Results, cluster: PodCluster): Promise<void> {
  const lost = cluster.coordinators[1] as RunningPod;
  await cluster.stop(lost);
  lost.loseDisk();
  const { container, command } = lost.pod;
  cluster.start([lost], [...replacingCommand, ...command.slice(container.command.length)]);
  const end = Date.now() + readyLimitMs;
  const isReplaced = (): boolean => lost.output.includes('coordinator 2 is a voter again');
  while (!isReplaced() && !lost.hasEnded && Date.now() < end) await sleep(200);
  results.check('a coordinator copies the state of the others', isReplaced(), lastWords(lost));
  await lost.kill();
  await checkRestart(results, cluster, lost);
}

/**
 * Imitates the rolling update of a StatefulSet, which restarts the pod with the highest ordinal first and continues
 * when that pod is ready. A concurrent node drain has to wait.
 */
async function checkRollingUpdate(results: Results, cluster: PodCluster): Promise<void> {
  const ending = new AbortController();
  const writing = writeUntil(ending.signal, cluster.client, ['naru:9096', ...credentials]);
  const [first, second, third] = cluster.brokers as [RunningPod, RunningPod, RunningPod];
  await cluster.stop(third);
  const secondStops = cluster.stop(second);
  await checkRestart(results, cluster, third);
  const { beforeStopMs, shutdownMs } = await secondStops;
  results.say(`broker 2 stopped ${beforeStopMs} ms after it was asked to, within ${shutdownMs} ms`);
  const hasWaited = second.output.includes('before-stop: waiting until it is safe to stop');
  results.check('a broker stops only when the others are in sync', hasWaited, second.output.slice(-300));
  await checkRestart(results, cluster, second);
  await cluster.stop(first);
  await checkRestart(results, cluster, first);
  ending.abort();
  const { sent, acked, errors } = await writing;
  results.check(`no write failed during the rolling update (${sent} records)`, sent > 0 && sent === acked, errors);
}

/** Follows the manual's procedure for stopping all pods. */
async function checkClusterStop(results: Results, cluster: PodCluster): Promise<void> {
  const marking = /-- (touch \S+)/.exec(read('docs/operations/kubernetes.md'))?.[1] ?? 'false';
  for (const pod of cluster.pods) await pod.exec(marking.split(' '));
  for (const pods of [cluster.brokers, cluster.coordinators]) await Promise.all(pods.map((pod) => cluster.stop(pod)));
  const late = cluster.pods.filter(
    ({ output }) => !output.includes('not waiting') || output.includes('did not finish'),
  );
  results.check('no pod waits when the whole cluster stops', late.length === 0, late.map(lastWords).join('; '));
  const [broker] = cluster.brokers as [RunningPod];
  const { length } = broker.output;
  cluster.start([broker]);
  await waitUntil(() => broker.output.includes('could not add user', length), readyLimitMs, 500);
  void broker.terminate();
  results.check('an init container ends on SIGTERM', await waitUntil(() => broker.hasEnded, 60_000, 100));
}

async function checkRestart(results: Results, cluster: PodCluster, pod: RunningPod): Promise<void> {
  cluster.start([pod]);
  const late = await cluster.waitUntilReady([pod], readyLimitMs);
  results.check(`${pod.pod.name} restarts with a new address`, late.length === 0, late.map(lastWords).join());
}

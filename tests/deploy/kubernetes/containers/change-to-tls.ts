import type { Results } from '../../part.ts';
import { type Deployment, deploymentOf } from '../deployment.ts';
import { renderOwn, stepsToTls } from '../manifests.ts';
import { ClusterSecrets } from '../secrets.ts';
import { lastWords, readyLimitMs } from './checks.ts';
import { PodCluster } from './pod-cluster.ts';
import type { RunningPod } from './running-pod.ts';
import { credentials, topic, writeUntil } from './writing.ts';

const overlay = 'three-zones-plaintext';

/** Follows the manual's procedure for enabling TLS on a running cluster, while clients write continuously. */
export async function checkChangeToTls(results: Results): Promise<void> {
  const secrets = new ClusterSecrets();
  const deploymentWith = async (...components: readonly string[]): Promise<Deployment> => {
    return deploymentOf([...(await renderOwn(overlay, [...components, 'outside'])), ...secrets.manifests]);
  };
  const [accepting, using, secured] = await Promise.all(stepsToTls.map((step) => deploymentWith(step)));
  const cluster = new PodCluster(await deploymentWith());
  try {
    const pod = secured?.brokerPods[0] ?? cluster.client.pod;
    cluster.client.update({ ...pod, name: 'client', command: cluster.client.pod.command, before: [] });
    cluster.start([...cluster.pods, cluster.client]);
    const late = await cluster.waitUntilReady(cluster.pods, readyLimitMs);
    results.check('a cluster without TLS starts', late.length === 0, late.map(lastWords).join('; '));
    if (late.length > 0) return;
    const create = ['--create', '--topic', topic, '--partitions', '6'];
    await cluster.client.exec(['kafka-topics.sh', '--bootstrap-server', 'naru:9092', ...create]);
    await checkSteps(results, cluster, ['naru:9092'], [accepting, using]);
    await checkSteps(results, cluster, ['naru:9096', ...credentials], [secured]);
    await checkRefusal(results, cluster);
  } finally {
    await cluster.remove();
    secrets.remove();
  }
}

async function checkSteps(
  results: Results,
  cluster: PodCluster,
  server: readonly string[],
  steps: readonly (Deployment | undefined)[],
): Promise<void> {
  const ending = new AbortController();
  const writing = writeUntil(ending.signal, cluster.client, server);
  for (const step of steps) {
    // As in Kubernetes, coordinators and brokers restart at the same time.
    const late = await Promise.all([
      restartAll(cluster, cluster.coordinators, step?.coordinatorPods ?? []),
      restartAll(cluster, cluster.brokers, step?.brokerPods ?? []),
    ]);
    results.check(
      `a step to TLS completes, with clients of ${server[0]}`,
      late.flat().length === 0,
      late.flat().join('; '),
    );
  }
  ending.abort();
  const { sent, acked, errors } = await writing;
  results.check(`no write to ${server[0]} failed meanwhile (${sent} records)`, sent > 0 && sent === acked, errors);
}

/** Returns the output of the pods that do not become ready in time. */
async function restartAll(
  cluster: PodCluster,
  running: readonly RunningPod[],
  next: Deployment['brokerPods'],
): Promise<readonly string[]> {
  for (const [i, pod] of [...running.entries()].toReversed()) {
    await cluster.stop(pod);
    pod.update(next[i] ?? pod.pod);
    cluster.start([pod]);
    const late = await cluster.waitUntilReady([pod], readyLimitMs);
    if (late.length > 0) return late.map(lastWords);
  }
  return [];
}

async function checkRefusal(results: Results, { client }: PodCluster): Promise<void> {
  const list = ['kafka-topics.sh', '--list', '--bootstrap-server'];
  const host = 'naru-broker-1.naru-brokers.naru.svc';
  const [plaintext, anonymous, admin] = await Promise.all([
    client.exec([...list, `${host}:9092`]),
    client.exec([...list, `${host}:9096`]),
    client.exec([...list, `${host}:9096`, ...credentials]),
  ]);
  const isRight = plaintext.status !== 0 && anonymous.status !== 0 && admin.stdout.includes(topic);
  const seen = [plaintext, anonymous, admin].map(({ status, stdout, stderr }) => `${status} ${stdout}${stderr}`);
  results.check('afterwards, clients without TLS are rejected', isRight, seen.join('; '));
}

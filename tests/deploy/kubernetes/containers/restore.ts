/** Follows "Backup and restore" in docs/operations/kubernetes.md, with the processes of the pods. */
import { spawn } from 'node:child_process';
import { run } from '../../../harness/processes.ts';
import { waitUntil } from '../../../harness/wait.ts';
import type { Results } from '../../part.ts';
import { s3ServerAt } from '../../s3-server.ts';
import { type Deployment, deploymentOf } from '../deployment.ts';
import type { Pod } from '../kubelet.ts';
import { renderOwn } from '../manifests.ts';
import { ClusterSecrets } from '../secrets.ts';
import { lastWords, readyLimitMs } from './checks.ts';
import { hostAddress } from './network.ts';
import { PodCluster } from './pod-cluster.ts';
import type { RunningPod } from './running-pod.ts';
import { credentials, topic, writeSome } from './writing.ts';

export async function checkRestore(results: Results): Promise<void> {
  const { command, createBucket, backupUrl } = await s3ServerAt(hostAddress);
  const secrets = new ClusterSecrets();
  const render = async (...components: string[]): Promise<Deployment> =>
    deploymentOf([...(await renderOwn('three-zones', components, backupUrl)), ...secrets.manifests]);
  const usual = await render('backup', 'backup-keys');
  const restoring = await render('backup', 'restore', 'backup-keys');
  const cluster = new PodCluster(usual);
  const server = spawn('nsenter', [cluster.hostNetwork, 'setpriv', '--pdeathsig=KILL', ...command], {
    stdio: 'ignore',
  });
  try {
    await run('nsenter', [cluster.hostNetwork, ...createBucket], { timeoutMs: readyLimitMs });
    apply(cluster, usual);
    cluster.start([cluster.client]);
    await start(cluster, cluster.pods);
    await tool(cluster, `kafka-topics.sh --create --topic ${topic} --partitions 1`);
    await writeSome(cluster.client, ['naru:9096', ...credentials], 100);
    await tool(cluster, `naru backup enable ${backupUrl}`);
    await tool(cluster, 'naru backup now');
    const reading = `kafka-console-consumer.sh --topic ${topic} --from-beginning --max-messages 100 --timeout-ms 60000`;
    const saved = await tool(cluster, reading);

    for (const pod of cluster.pods) await cluster.kill(pod);
    apply(cluster, restoring);
    await refuseVolumesWithData(cluster, results);
    for (const pod of cluster.pods) pod.loseDisk();
    await restoreWithFirstPodLast(cluster);
    const restored = await tool(cluster, reading);
    results.check('the records are restored onto empty volumes', saved !== '' && restored === saved, restored);

    const first = cluster.coordinators[0] as RunningPod;
    await cluster.stop(first);
    await start(cluster, [first]);
    results.check('a restart does not repeat the restore', first.output.includes('already restored'), lastWords(first));
  } finally {
    server.kill();
    await cluster.remove();
    secrets.remove();
  }
}

async function refuseVolumesWithData(cluster: PodCluster, results: Results): Promise<void> {
  const { coordinators } = cluster;
  cluster.start(coordinators);
  await waitUntil(() => coordinators.every(({ hasEnded }) => hasEnded), readyLimitMs, 200);
  const messages = coordinators.map(lastWords);
  const isRefused = messages.every((message) => /is not empty|has the metadata of a cluster/.test(message));
  results.check('every coordinator refuses a volume with data', isRefused, messages.join('; '));
}

/** The other pods must not found an empty cluster in the meantime. */
async function restoreWithFirstPodLast(cluster: PodCluster): Promise<void> {
  const others = cluster.pods.slice(1);
  cluster.start(others);
  await waitUntil(
    () => others.filter(({ output }) => output.includes('Waiting until')).length === 2,
    readyLimitMs,
    200,
  );
  await start(cluster, cluster.pods.slice(0, 1));
}

function apply(cluster: PodCluster, { coordinatorPods, brokerPods }: Deployment): void {
  for (const [index, running] of cluster.pods.entries()) {
    const pod = [...coordinatorPods, ...brokerPods][index] as Pod;
    running.update({ ...pod, environment: { ...pod.environment, AWS_EC2_METADATA_DISABLED: 'true' } });
  }
}

async function start(cluster: PodCluster, pods: readonly RunningPod[]): Promise<void> {
  cluster.start(pods);
  const late = await cluster.waitUntilReady(cluster.pods, readyLimitMs);
  if (late.length > 0) throw new Error(`not ready: ${late.map(lastWords).join('; ')}`);
}

async function tool({ client }: PodCluster, line: string): Promise<string> {
  const { status, stdout, stderr } = await client.exec([
    ...line.split(' '),
    '--bootstrap-server',
    'naru:9096',
    ...credentials,
  ]);
  if (status !== 0) throw new Error(`${line}: ${stderr}`);
  return stdout;
}

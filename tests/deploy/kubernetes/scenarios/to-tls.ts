import { asAdmin, inPlaintext } from '../harness/client-pod.ts';
import { namespace } from '../harness/operator.ts';
import type { Scenario } from '../harness/scenario.ts';
import type { Site } from '../harness/site.ts';
import { blockOf } from '../harness/steps.ts';
import { stepsToTls } from '../manifests.ts';
import { checkOrders, writeOrders } from './procedures.ts';

const plaintext = { 'overlays/staging': 'overlays/staging-plaintext' };

export const toTls: Scenario = {
  name: 'to-tls',
  async run(site) {
    const { operator, client } = site;
    await installWithKubectl(site);
    await writeOrders(site, inPlaintext);
    await operator.follow('createSecrets');
    await client.receiveCredentials();
    await checkGuard(site);

    const take = async (step: string): Promise<void> => {
      const components = `components:\n  - ../naru/deploy/k8s/components/${step}`;
      await operator.follow('kustomization', { ...plaintext, 'components:': components });
      await operator.follow('rollout');
    };
    const [acceptBoth, useTls, secured] = stepsToTls;
    await site.underLoad(acceptBoth, () => take(acceptBoth), inPlaintext);
    await operator.follow('clusterFile');
    await site.underLoad(useTls, () => take(useTls), inPlaintext);
    await site.underLoad(secured, () => take(secured), asAdmin);
    await checkOrders(site, 'over TLS');
    const list = (port: number) =>
      client.attempt(`kafka-topics.sh --list --bootstrap-server naru-broker-1.naru-brokers:${port}`);
    const accepted = (await Promise.all([9092, 9096].map(list))).filter(({ child }) => child.exitCode === 0);
    site.checkNone(
      'clients without TLS are rejected',
      accepted.map(({ output }) => output),
    );
  },
};

/** The Job starts together with the nodes, and has no Secret. */
async function installWithKubectl(site: Site): Promise<void> {
  const { operator, client } = site;
  await operator.follow('kustomization', plaintext);
  operator.write('my-cluster/cluster.yaml', 'topics: [{name: orders, partitions: 6}]\n');
  await operator.kubectl(`create namespace ${namespace}`);
  await operator.kubectl('apply -k my-cluster');
  await site.untilUp('a plaintext cluster starts');
  await operator.kubectl('wait --for=condition=Complete --timeout=10m job/naru-apply');
  await client.create();
  const topic = await client.run(`kafka-topics.sh ${inPlaintext} --describe --topic orders`);
  site.checkText('the Job creates the topic after kubectl apply', topic, /PartitionCount: 6\s+ReplicationFactor: 3/);
}

async function checkGuard(site: Site): Promise<void> {
  const stopped = site.pods.watchStops();
  await site.operator.follow('kustomization');
  const twice = /(StatefulSet\S* \\?"naru-\w+\\?" is invalid.*){2}/s;
  await site.checkFailure('rollout rejects the secured overlay', blockOf('rollout').code, twice);
  await site.checkFailure('kubectl rejects it too', `kubectl -n ${namespace} apply -k my-cluster`, twice);
  site.checkNone('the plaintext pods keep running', stopped());
}

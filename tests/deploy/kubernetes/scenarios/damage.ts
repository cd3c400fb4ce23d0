import { asAdmin } from '../harness/client-pod.ts';
import { kustomizationFile, namespace } from '../harness/operator.ts';
import { allNodes } from '../harness/pod-history.ts';
import type { Scenario } from '../harness/scenario.ts';
import { naruKubernetes, type Site } from '../harness/site.ts';
import { blockOf } from '../harness/steps.ts';
import { setCounts } from './procedures.ts';

const records = 600;

/** The defaults that the manual of kubectl recommends. */
const kuberc = {
  apiVersion: 'kubectl.config.k8s.io/v1beta1',
  kind: 'Preference',
  defaults: [
    { command: 'apply', options: [{ name: 'server-side', default: 'true' }] },
    { command: 'delete', options: [{ name: 'interactive', default: 'true' }] },
  ],
};
const preferences = 'export HOME=$PWD/home\n';
const rollout = preferences + blockOf('rollout').code;

export const damage: Scenario = {
  name: 'damage',
  async run(site) {
    const { operator, client, results } = site;
    await site.install();
    operator.write('home/.kube/kuberc', JSON.stringify(kuberc));
    const { stderr } = await operator.attempt(
      `${preferences}kubectl delete --raw /api/v1/namespaces/${namespace}/pods/none`,
    );
    if (!stderr.includes('--interactive'))
      results.skip("the user's defaults for kubectl", `they have no effect: ${stderr}`);
    await client.run(`
      kafka-topics.sh ${asAdmin} --create --topic single --partitions 6 --replication-factor 1
      seq ${records} | sed 's/.*/&\\t&/' | kafka-console-producer.sh ${asAdmin} --topic single --property parse.key=true`);
    await revertDirectory(site, 'broker', 'log.dirs', /without a leader: single/);
    results.check('the revert brings all records back', await client.readsNumbers(asAdmin, 'single', records));
    await revertDirectory(site, 'coordinator', 'data.dir', /add --give-up=\/data\/coordinator/);
    const stop = `${preferences}${naruKubernetes} stop naru-coordinator-1; ${naruKubernetes} start`;
    site.checkText('a node is stopped and started', await operator.run(stop), /is stopped.*is ready/s);
    await revertAfterShutdown(site);
  },
};

async function revertDirectory(site: Site, role: string, setting: string, finding: RegExp): Promise<void> {
  const { operator, results } = site;
  const original = operator.read(kustomizationFile);
  const stopped = site.pods.watchStops();
  operator.patchContainers(`naru-${role}`, 'args/-', `--override=${setting}=/data/other`);
  const message = new RegExp(`left its data in /data/${role}, and now uses /data/other.*${finding.source}`, 's');
  for (const attempt of ['a rollout', 'its repetition'])
    await site.checkFailure(`${attempt} with another ${setting} names what is worse`, rollout, message);
  results.check(`only one ${role} has restarted`, stopped().length === 1, stopped().join());
  operator.write(kustomizationFile, original);
  site.checkText(
    'the revert passes without a warning',
    (await operator.attempt(rollout)).output,
    /^(?!.*WARNING).*up to date and ready/s,
  );
  results.check(`the revert restarts only that ${role}`, new Set(stopped()).size === 1, stopped().join());
}

/** All brokers start on a wrong directory together, so the partitions with three replicas have no leader either. */
async function revertAfterShutdown(site: Site): Promise<void> {
  const { operator, client, results } = site;
  const original = operator.read(kustomizationFile);
  for (const name of allNodes) await operator.kubectl(`exec ${name} -- touch /dev/shm/cluster-stops`);
  setCounts(site, 0, 0);
  await operator.run(rollout);
  await operator.kubectl(`wait --for=delete --timeout=5m pod ${allNodes.join(' ')}`);
  operator.write(kustomizationFile, original);
  operator.patchContainers('naru-broker', 'args/-', '--override=log.dirs=/data/third');
  const start = operator.start(rollout);
  await site.untilPrinted('a start on wrong directories does not succeed', start, /Partitions without a leader/);
  await start.closeInput();
  operator.write(kustomizationFile, original);
  await operator.run(rollout);
  results.check('its revert brings all records back', await client.readsNumbers(asAdmin, 'single', records));
}

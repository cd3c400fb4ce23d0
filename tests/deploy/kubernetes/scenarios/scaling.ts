import { asAdmin } from '../harness/client-pod.ts';
import type { Scenario } from '../harness/scenario.ts';
import { naruKubernetes, type Site } from '../harness/site.ts';
import { blockOf } from '../harness/steps.ts';
import { checkOrders, setCounts, writeOrders } from './procedures.ts';

export const scaling: Scenario = {
  name: 'scaling',
  async run(site) {
    await site.install();
    await writeOrders(site);
    await site.underLoad('from three brokers to five and back', () => growAndShrink(site));
    await removeWithKubectl(site);
    await changeCoordinators(site);
    await checkOrders(site, 'after all changes');
    await shrinkWithoutCluster(site);
  },
};

function refuse(site: Site, what: string, message: RegExp): Promise<string> {
  return site.checkRefusal(`${what} is refused`, blockOf('rollout').code, message);
}

async function growAndShrink(site: Site): Promise<void> {
  const { operator, client, pods } = site;
  setCounts(site, 5);
  await operator.paste(await refuse(site, 'a broker without a certificate', /naru-broker-5 has no certificate/));
  await client.run(`naru rebalance ${asAdmin}`);
  setCounts(site, 0);
  await refuse(site, 'a cluster without brokers', /stops all brokers/);
  setCounts(site, 3);
  await operator.kubectl('delete statefulset naru-broker --cascade=orphan');
  await refuse(site, 'the removal of orphaned pods with replicas', /naru drain 4 5/);
  setCounts(site, 5);
  await operator.follow('rollout');

  setCounts(site, 3);
  const refusal = await refuse(site, 'the removal of brokers with replicas', /naru drain 4 5/);
  for (const id of [4, 5]) pods.retire(`naru-broker-${id}`);
  await operator.paste(await operator.paste(refusal));
  await checkThreeBrokers(site);
  const known = await client.run(`kafka-cluster.sh list-endpoints --include-fenced-brokers ${asAdmin}`);
  site.checkNone('the removed brokers are unregistered', known.match(/^[45] .*/gm) ?? []);
}

async function checkThreeBrokers(site: Site): Promise<void> {
  const partitions = (await site.client.run(`kafka-topics.sh ${asAdmin} --describe`)).match(/.*Isr.*/g) ?? ['none'];
  const isWhole = /Replicas: [123],[123],[123]\tIsr: \d,\d,\d\t/;
  site.checkNone(
    'brokers 1 to 3 have all replicas in sync',
    partitions.filter((line) => !isWhole.test(line)),
  );
  site.checkNone('the other pods are gone', (await site.operator.kubectl('get pods')).match(/broker-[45]/g) ?? []);
}

async function removeWithKubectl(site: Site): Promise<void> {
  const { operator, client } = site;
  setCounts(site, 4);
  await operator.follow('rollout');
  await client.run(`naru rebalance ${asAdmin}`);
  setCounts(site, 3);
  await operator.kubectl('apply -k my-cluster');
  await refuse(site, 'a rollout right after kubectl has removed a broker', /naru drain 4 /);
  await operator.kubectl('wait --for=delete --timeout=10m pod/naru-broker-4');
  await operator.paste(
    await site.checkFailure('so is one without a directory', `${naruKubernetes} rollout`, /drain 4 /),
  );
  await checkThreeBrokers(site);
}

async function changeCoordinators(site: Site): Promise<void> {
  const { operator } = site;
  for (const count of [5, 1]) {
    setCounts(site, 3, count);
    await refuse(site, `a count of ${count} coordinators`, /Set the count to 3/);
  }
  setCounts(site, 3);
  for (const count of [4, 2]) {
    await operator.kubectl(`scale statefulset/naru-coordinator --replicas=${count}`);
    await site.checkFailure(
      `kubectl's count of ${count} is reported`,
      `${naruKubernetes} rollout`,
      /Set the count to 3/,
    );
    await operator.follow('rollout');
  }
  setCounts(site, 3, 2);
  await operator.paste(await refuse(site, 'the removal of a voter', /coordinator remove 3/));
  const status = await operator.follow('coordinatorStatus');
  site.results.check('the advice leaves two voters', status.match(/ voter /g)?.length === 2, status);
}

/** No pod can be scheduled, so nobody knows whether the fourth broker has replicas. */
async function shrinkWithoutCluster(site: Site): Promise<void> {
  const { operator } = site;
  await operator.kubectl('cordon --selector kubernetes.io/os');
  await operator.kubectl('scale statefulset/naru-broker --replicas=4');
  await operator.kubectl('delete pod --grace-period=1 naru-broker-{1,2,3}');
  const refusal = await refuse(site, 'a lower count for an unreachable cluster', /may have replicas/);
  await operator.kubectl('scale statefulset/naru-broker --replicas=3');
  await operator.kubectl('uncordon --selector kubernetes.io/os');
  await operator.paste(refusal);
  await checkThreeBrokers(site);
}

import { base } from '../../../compatibility/releases.ts';
import { control } from '../cluster/cluster.ts';
import { asAdmin } from '../harness/client-pod.ts';
import { brokers, coordinators } from '../harness/pod-history.ts';
import type { Scenario } from '../harness/scenario.ts';
import type { Site } from '../harness/site.ts';
import { blockOf } from '../harness/steps.ts';
import {
  checkImages,
  checkOrders,
  expendableMachine,
  installRelease,
  renewElsewhere,
  rollOutBehindDrain,
  uninstall,
  untilNoBrokerIsReady,
  writeOrders,
} from './procedures.ts';

export const lifecycle: Scenario = {
  name: 'lifecycle',
  needsOwnNodes: 'crashes a machine and limits the size of volumes',
  volumeSize: '128m',
  async run(site) {
    await installRelease(site, base);
    await site.underLoad('an upgrade, a lost machine, full volumes and a renewal', async () => {
      await upgrade(site);
      await writeOrders(site);
      await loseMachine(site);
      await fillVolumes(site);
      await renewElsewhere(site);
      await checkOrders(site, 'after the renewal');
    });
    await copyThroughExport(site);
  },
};

/** The operator's files stay as they are. */
async function upgrade(site: Site): Promise<void> {
  const { operator } = site;
  operator.useCheckout();
  await operator.follow('createSecrets');
  await rollOutBehindDrain(site);
  await checkImages(site);
}

async function loseMachine(site: Site): Promise<void> {
  const { operator, pods } = site;
  await untilInSync(site, 'after the upgrade');
  const machine = expendableMachine(site);
  const lostOf = (names: readonly string[]): string => names.find((name) => pods.machineOf(name) === machine) ?? '';
  const names = { 'naru-broker-2': lostOf(brokers), 'naru-coordinator-2': lostOf(coordinators) };
  pods.crashedMachines.add(machine);
  await control('stop-node', machine.replace('node-', ''));
  await checkOrders(site, 'right after a machine has crashed');
  await operator.kubectl(`delete node ${machine}`);
  await operator.follow('replaceVolumes', names);
  await site.untilUp('new pods replace those of the lost machine');
  await untilInSync(site, 'on the new volume');
}

function untilInSync(site: Site, when: string): Promise<void> {
  const describe = `kafka-topics.sh ${asAdmin} --describe --under-replicated-partitions`;
  return site.eventually(`all replicas are in sync ${when}`, async () => (await site.client.run(describe)) === '');
}

async function fillVolumes(site: Site): Promise<void> {
  const { operator, client } = site;
  await client.run(`kafka-topics.sh ${asAdmin} --create --topic clicks --partitions 3 --config segment.bytes=4000000`);
  const flags = '--topic clicks --num-records 2000 --record-size 100000 --throughput 100';
  const producer = client.start(`kafka-producer-perf-test.sh ${asAdmin} ${flags}`.split(' '));
  await untilNoBrokerIsReady(site, /disk-full/);
  const [doctor] = await Promise.all([
    operator.attempt(blockOf('doctor').code),
    checkOrders(site, 'while all volumes are full'),
    producer.stop('KILL'),
  ]);
  site.checkText('the doctor names the remedy', doctor.output, /lower the retention/);
  await operator.follow('lowerRetention');
  await site.eventually('the remedy makes all brokers ready', async () => {
    const responses = await Promise.all(brokers.map((name) => site.httpGet(name, '/readyz')));
    return responses.every((text) => /^\S+ 200/.test(text));
  });
}

async function copyThroughExport(site: Site): Promise<void> {
  const { operator } = site;
  await site.client.run(`kafka-configs.sh ${asAdmin} --alter --user shop --add-config producer_byte_rate=1000000`);
  const exported = await operator.follow('export');
  site.checkText('the export has every section', exported, /topics:.*retention.bytes.*users:.*acls:.*quotas:/s);
  await uninstall(site);
  await site.install(() => operator.write('my-cluster/cluster.yaml', exported));
  const copied = await operator.follow('export');
  site.results.check('the export gives an empty cluster the same export', copied === exported, copied);
  await writeOrders(site);
  await checkOrders(site, 'in the copy, with the same password');
}

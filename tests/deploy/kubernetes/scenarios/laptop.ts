import type { Scenario } from '../harness/scenario.ts';
import type { Site } from '../harness/site.ts';
import { blockOf } from '../harness/steps.ts';
import { checkOrders, writeOrders } from './procedures.ts';

export const laptop: Scenario = {
  name: 'laptop',
  needsOwnNodes: 'listens on the fixed ports of the manual',
  async run(site) {
    await useSingleServer(site);
    await useCluster(site);
  },
};

async function useSingleServer(site: Site): Promise<void> {
  const { operator } = site;
  const inPod = '--bootstrap-server naru-server:9092';
  await operator.follow('serverKustomization');
  await operator.follow('deployServer');
  await site.client.create();
  await writeOrders(site, inPod);
  await operator.kubectl('delete pod naru-server-0');
  await site.untilUp('the single server restarts', ['naru-server-0']);
  await checkOrders(site, 'from the single server', inPod);
  const log = await operator.kubectl('logs naru-server-0');
  site.checkNone('the server does not warn about its volume', log.match(/.*lost with the container.*/g) ?? []);
  const forwarding = operator.start(blockOf('forwardServer').code);
  await site.untilPrinted('a port leads to the server', forwarding, /Forwarding from/);
  await checkLaptop(site, '--bootstrap-server localhost:19092');
  await forwarding.closeInput();
}

async function useCluster(site: Site): Promise<void> {
  const { operator } = site;
  await site.install(() => operator.follow('laptopComponent'));
  await writeOrders(site);
  const forwarding = operator.start(`${blockOf('forwardBrokers').code}\nwait`);
  await site.untilPrinted('a port leads to each broker', forwarding, /(Forwarding from 127.*){3}/s);
  site.checkText('the laptop lists the topic', await operator.follow('laptopClient'), /^orders$/m);
  await checkLaptop(site, '--bootstrap-server localhost:19091 --command-config certificates/shop.properties');
}

/** Unlike a laptop, the test could also reach the pods directly, so it checks the advertised addresses. */
async function checkLaptop(site: Site, connection: string): Promise<void> {
  const { operator } = site;
  const addresses = (await operator.run(`kafka-broker-api-versions.sh ${connection}`)).match(/^\S+(?= \(id)/gm);
  site.checkText('only forwarded ports are advertised', `${addresses}`, /^(localhost:1909\d,?)+$/);
  await operator.run(`echo laptop | kafka-console-producer.sh ${connection} --topic orders`);
  const flags = '--topic orders --group shop --from-beginning --max-messages 101 --timeout-ms 120000';
  const lines = (await operator.run(`kafka-console-consumer.sh ${connection} ${flags}`)).trim().split('\n');
  site.results.check('the laptop writes and reads', new Set(lines).size === 101, lines.join());
}

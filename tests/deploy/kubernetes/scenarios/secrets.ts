import { asAdmin } from '../harness/client-pod.ts';
import { kustomizationFile } from '../harness/operator.ts';
import { allNodes } from '../harness/pod-history.ts';
import type { Scenario } from '../harness/scenario.ts';
import { naruKubernetes, type Site } from '../harness/site.ts';
import { checkOrders, renewElsewhere, untilServed, writeOrders } from './procedures.ts';

const fourth = 'naru-broker-4';

export const secrets: Scenario = {
  name: 'secrets',
  async run(site) {
    const { operator, client } = site;
    await site.install();
    await writeOrders(site);
    await site.underLoad('a fourth broker and a renewal', async () => {
      for (const step of ['fourthCertificate', 'fourBrokers', 'rollout'] as const) await operator.follow(step);
      await renewElsewhere(site, [...allNodes, fourth]);
      await checkOtherDirectories(site);
      await operator.kubectl(`delete pod ${fourth}`);
      await site.untilUp('the fourth broker restarts with its certificate', [fourth]);
      operator.edit(kustomizationFile, { 'count: 4': 'count: 3' });
      await operator.follow('rollout');
      await operator.kubectl(`wait --for=delete --timeout=10m pod/${fourth}`);
      await client.run(`kafka-cluster.sh unregister ${asAdmin} --id 4`);
      site.checkText('a removed broker leaves its volume', await operator.follow('listClaims'), /data-naru-broker-4/);
    });
    await replaceCredentials(site);
  },
};

async function checkOtherDirectories(site: Site): Promise<void> {
  const { operator } = site;
  const digest = (): Promise<string> => operator.kubectl('get secrets -o json | sha256sum');
  const before = await digest();
  await operator.follow('createSecrets');
  await operator.run('naru certificates foreign other=localhost');
  const renew = `${naruKubernetes} secrets --renew --dir foreign`;
  await site.checkFailure('a directory with another CA is refused', renew, /is not the CA of the Secret/);
  site.results.check('neither that directory nor an outdated one changes a Secret', (await digest()) === before);
}

/** What an operator does after the directory has been disclosed. */
async function replaceCredentials(site: Site): Promise<void> {
  const { operator, client } = site;
  await operator.follow('replaceAuthority');
  site.results.check(
    'the CA is new',
    operator.read('new-certificates/ca.pem') !== operator.read('certificates/ca.pem'),
  );
  await operator.run('cp new-certificates/*.pem certificates; printf changed | tee certificates/{password,users/shop}');
  await client.receiveCredentials();
  await untilServed(site, operator);
  await operator.kubectl(`patch secret naru-admin --patch '{"stringData": {"password": "changed"}}'`);
  await operator.kubectl(`patch secret naru-users --patch '{"stringData": {"shop": "changed"}}'`);
  const stopped = site.pods.watchStops();
  await operator.follow('restart');
  site.results.check('rollout --restart replaces every pod', stopped().length === allNodes.length, stopped().join());
  await operator.follow('rollout');
  site.checkText('the tools use the new password of admin', await operator.follow('listTopics'), /orders/);
  await checkOrders(site, 'with the new CA and its new password');
}

import { outdated } from '../../hosts/releases.ts';
import { storeRecords, type Tools } from '../../hosts/stored.ts';
import { quoted } from '../harness/operator.ts';
import type { Scenario } from '../harness/scenario.ts';
import { checkImages, checkOrders, installRelease, writeOrders } from './procedures.ts';

/** Follows the manual's steps for a release that allows no rolling upgrade. */
export const upgradeStopped: Scenario = {
  name: 'upgrade-stopped',
  async run(site) {
    const { operator } = site;
    // A broker's pod has the tools of the release that is running.
    const tools: Tools = {
      must: (...argv) => operator.kubectl(`exec naru-broker-1 -c broker -- ${quoted(argv)}`),
      bin: site.client.bin,
      connection: ['--bootstrap-server', 'naru:9096', '--command-config', '/etc/naru/admin.properties'],
    };
    await installRelease(site, outdated);
    const checkRecords = await storeRecords(tools);

    await operator.follow('uninstall');
    operator.useCheckout();
    await operator.follow('createSecrets');
    await operator.follow('rollout');

    await checkImages(site);
    await checkRecords(tools, site.results);
    await writeOrders(site);
    await checkOrders(site, 'with the earlier password and CA');
  },
};

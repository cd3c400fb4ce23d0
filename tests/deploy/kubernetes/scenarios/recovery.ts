import { Load } from '../../hosts/load.ts';
import { asAdmin } from '../harness/client-pod.ts';
import { namespace } from '../harness/operator.ts';
import { brokers, coordinators } from '../harness/pod-history.ts';
import type { Scenario } from '../harness/scenario.ts';
import { naruKubernetes, type Site } from '../harness/site.ts';
import { checkOrders, loseVolumes, untilNoBrokerIsReady, writeOrders } from './procedures.ts';

export const recovery: Scenario = {
  name: 'recovery',
  async run(site) {
    const { operator } = site;
    await site.install();
    await writeOrders(site);
    await checkOrders(site, 'before any failure');

    await recover(site, 'a surviving coordinator', async () => {
      await operator.run(`${naruKubernetes} stop --force naru-coordinator-{2,3}`);
      await untilNoBrokerIsReady(site, /coordinators-unreachable/);
      await checkOrders(site, 'while the coordinators have no majority');
      for (const name of coordinators.slice(1))
        await operator.kubectl(`exec ${name} -c stopped -- rm -r /data/coordinator`);
      await operator.follow('recoverFromSurvivor');
    });
    await recover(site, 'a snapshot', async () => {
      await operator.follow('saveSnapshot');
      await loseAllCoordinators(site);
      await operator.follow('restoreSnapshot');
    });
    await recover(site, 'the brokers alone', async () => {
      await loseAllCoordinators(site);
      await operator.follow('recoverFromBrokers');
    });
    await checkStoppedBroker(site);
    await checkInterruptedStop(site);
  },
};

async function checkStoppedBroker(site: Site): Promise<void> {
  const { operator } = site;
  site.checkText('a stopped broker offers its files', await operator.follow('stopAndStart'), /meta.properties/);
  await operator.run(`${naruKubernetes} stop naru-broker-2`);
  await site.checkFailure('a second broker is not stopped', `${naruKubernetes} stop naru-broker-1`, /--force/);
  const log = operator.start(`kubectl -n ${namespace} logs --follow naru-broker-1`);
  await operator.kubectl('delete pod naru-broker-1 --wait=false');
  await site.untilPrinted('a deleted broker waits for the stopped one', log, /waiting until it is safe to stop/);
  await operator.run(`${naruKubernetes} start`);
  await site.untilUp('both brokers return');
  site.checkNone('the deleted broker has stopped safely', log.stdout.match(/.*although it is not safe.*/g) ?? []);
}

async function checkInterruptedStop(site: Site): Promise<void> {
  const { operator } = site;
  const initContainers = 'get statefulset naru-broker -o jsonpath={.spec.template.spec.initContainers[*].name}';
  const stop = operator.start(`${naruKubernetes} stop naru-broker-3`);
  await site.eventually('a stop begins', () => !site.pods.isUp('naru-broker-3'));
  stop.closeInput();
  await stop.exited;
  site.checkText('an interrupted stop leaves its container', await operator.kubectl(initContainers), /stopped/);
  await operator.run(`${naruKubernetes} start naru-broker-3`);
  await site.untilUp('a start undoes the interrupted stop');
  site.checkNone('the template is as before', (await operator.kubectl(initContainers)).match(/stopped/g) ?? []);
}

async function loseAllCoordinators(site: Site): Promise<void> {
  await loseVolumes(site, coordinators);
  await site.untilUp('empty coordinators start', coordinators);
  // Brokers crash in a foreign cluster, or wait if it is behind a recovery that they have seen.
  const refusal = /naru coordinator recover|coordinator is behind this session/;
  await site.eventually('the brokers refuse the empty coordinators', () => site.haveLogged(brokers, refusal));
}

/** Writes may fail during the outage, but no acknowledged record may be lost. */
async function recover(site: Site, source: string, loseAndRecover: () => Promise<void>): Promise<void> {
  const { operator } = site;
  const load = await Load.start(site.client, asAdmin.split(' '));
  const before = await operator.follow('export');
  await loseAndRecover();
  await site.untilUp(`all pods are ready after a recovery from ${source}`);
  await checkOrders(site, `after a recovery from ${source}`);
  const faults = (await load.stop()).filter((fault) => !/^\d+ failed/.test(fault));
  site.checkNone(`a recovery from ${source} keeps every acknowledged record`, faults);
  const after = await operator.follow('export');
  site.results.check('the topics, users and ACLs are the same', after === before, after);
  await site.eventually('all coordinators are voters', async () =>
    /( voter .*){3}/s.test(await operator.follow('coordinatorStatus')),
  );
}

import { namespace } from '../harness/operator.ts';
import { allNodes } from '../harness/pod-history.ts';
import type { Scenario } from '../harness/scenario.ts';
import type { Site } from '../harness/site.ts';
import { blockOf } from '../harness/steps.ts';
import { checkOrders, checkRetentionHours, rollOutBehindDrain, uninstall, writeOrders } from './procedures.ts';

export const install: Scenario = {
  name: 'install',
  async run(site) {
    const { operator } = site;
    await site.install();
    site.checkText('the cluster has the topic of the file', await operator.follow('listTopics'), /^orders$/m);
    await writeOrders(site);
    await checkOrders(site, 'as the user of the file');
    await checkSecrecy(site);
    await checkRepetition(site);
    await operator.follow('changeRetention');
    await site.underLoad('a change of settings', () => rollOutBehindDrain(site));
    await checkRetentionHours(site, 72);
    site.checkNone('no liveness probe has received an error', await failedLivenessProbes(site));

    const logs = allNodes.map((name) => operator.start(`kubectl -n ${namespace} logs --follow ${name}`));
    await uninstall(site);
    const waiting = allNodes.filter((_, index) => !logs[index]?.stdout.includes('not waiting'));
    site.checkNone('no pod waits when the whole cluster stops', waiting);
  },
};

async function checkSecrecy(site: Site): Promise<void> {
  const { operator } = site;
  const keys = ['ca.key', ...allNodes.map((name) => `${name}.pem`)];
  const secretIn = (file: string): string => {
    const text = operator.read(`certificates/${file}`);
    return /PRIVATE KEY-----\n.+\n(.+)/.exec(text)?.[1] ?? text.trim();
  };
  const shown = [operator.read('commands.log'), await operator.kubectl('get pods,configmaps -o yaml')];
  for (const name of ['naru-coordinator-1', 'naru-broker-1']) {
    shown.push(await operator.kubectl(`logs --all-containers ${name}`));
    shown.push(await operator.kubectl(`exec ${name} -- cat /proc/1/cmdline /proc/1/environ`));
    for (const page of ['metrics', 'readyz', 'livez', 'startupz', 'v1/can-restart'])
      shown.push(await site.httpGet(name, `/${page}`));
  }
  site.checkText('the nodes have metrics', shown.join(), /^naru_/m);
  const leaks = ['password', 'token', 'users/shop', ...keys].filter((file) => shown.join().includes(secretIn(file)));
  site.checkNone('no output, argument, variable, log or page has a secret', leaks);
  const added = await operator.run('git init --quiet && git add --dry-run .');
  site.results.check('Git ignores all secrets', /my-cluster/.test(added) && !/certificates/.test(added), added);
}

/** Repeats the installation, with a mistake in the file. */
async function checkRepetition(site: Site): Promise<void> {
  const { operator } = site;
  const stopped = site.pods.watchStops();
  const state = async (): Promise<string> =>
    (await operator.kubectl('get secrets -o json | sha256sum')) + (await operator.follow('export'));
  const before = await state();
  await operator.follow('createSecrets');
  await operator.follow('clusterFile', { 'topics:': 'topics:\n  - name: returns', partitions: 'partitons' });
  await site.checkFailure('a mistake in the file names its line', blockOf('rollout').code, /\b5\b.*partitons/);
  const after = await state();
  site.results.check('the Secrets, topics and users are unchanged', after === before, after);
  site.checkNone('a repeated installation restarts no pod', stopped());
  await operator.follow('clusterFile');
}

/** A wrong path would restart a pod only after a minute. */
async function failedLivenessProbes({ operator }: Site): Promise<string[]> {
  return (await operator.kubectl('get events')).match(/.*Liveness probe failed.*statuscode: 4.*/g) ?? [];
}

import { base, releases } from '../../../compatibility/releases.ts';
import { releasedArchive, unpacked } from '../cluster/images.ts';
import { kustomizationFile, namespace } from '../harness/operator.ts';
import type { Scenario } from '../harness/scenario.ts';
import { naruKubernetes, type Site } from '../harness/site.ts';
import { blockOf } from '../harness/steps.ts';
import { checkOrders, checkTopic, writeOrders } from './procedures.ts';

/** The last release that stored shared Secrets and a second password of admin. Only its command `secrets` runs. */
const unguarded = releases['0.7.0'];
const others = ['naru-first', 'naru-production', 'naru-restored'] as const;
const [first, production, restored] = others;
const secretsIn = (name: string): string => `NAMESPACE=${name}; ${blockOf('createSecrets').code.trim()}`;

export const sharing: Scenario = {
  name: 'sharing',
  needsOwnNodes: 'creates further namespaces',
  async run(site) {
    const { operator } = site;
    await operator.kubectl(`delete namespace --ignore-not-found ${others.join(' ')}`);
    await releasedArchive(unguarded);
    await site.cluster.load(await releasedArchive(base));
    operator.useCheckout(unpacked(unguarded));
    for (const name of [first, namespace]) await operator.run(secretsIn(name));
    operator.useCheckout(unpacked(base));
    await site.install();
    await writeOrders(site);
    await lockOutAndUpgrade(site);
    await protectAdmin(site);
    await replaceShared(site);
    await addNamespaces(site);
  },
};

async function sharedBetween({ operator }: Site, one: string, other: string): Promise<string[]> {
  const digestsOf = async (name: string): Promise<string[]> =>
    (await operator.run(`NAMESPACE=${name}; ${blockOf('findShared').code}`)).trim().split('\n');
  const known = await digestsOf(one);
  return (await digestsOf(other)).filter((line) => known.includes(line));
}

const allShared = /naru-admin\/password.*naru-users\/shop.*naru-metrics\/token.*naru-ca\/ca.key/;

async function lockOutAndUpgrade(site: Site): Promise<void> {
  const { operator } = site;
  const withAdmin = `${secretsIn(namespace)} --user admin`;
  operator.write('my-cluster/cluster.yaml', await operator.follow('export'));
  operator.useCheckout(unpacked(unguarded));
  await operator.run(withAdmin);
  await operator.kubectl(
    'exec naru-broker-1 -c broker -- naru configs --bootstrap-server naru:9096 ' +
      "--command-config /etc/naru/admin.properties --alter --user admin --add-config 'SCRAM-SHA-512=[password=other]'",
  );
  await site.checkFailure('a second password locks out the tools', blockOf('listTopics').code, /Authentication failed/);
  operator.useCheckout();
  site.checkText('the same script now warns', await operator.run(`${withAdmin} 2>&1`), /second password/);
  await operator.paste(
    await site.checkRefusal('the second password is refused', blockOf('rollout').code, /second password/),
  );
  await checkTopic(site, 'the advice lets the tools in again', 'orders');
  await operator.paste(await site.checkRefusal('--user admin is refused', withAdmin, /lock out/));
}

async function protectAdmin(site: Site): Promise<void> {
  const { operator } = site;
  await operator.kubectl(`patch secret naru-users --patch '{"stringData": {"admin": "other"}}'`);
  await operator.kubectl('apply -k my-cluster');
  await site.eventually('the Job itself refuses a second password', () =>
    site.haveLogged(['job/naru-apply'], /lock out/),
  );
  await operator.kubectl(`patch secret naru-users --patch '{"data": {"admin": null}}'`);
  operator.edit(kustomizationFile, { '    files:': '    literals: [password=other]\n    files:' });
  await operator.follow('clusterFile', { 'users:': 'users:\n  - {name: admin, passwordFile: password}' });
  await operator.follow('rollout');
  await checkTopic(site, 'a password in the file does not lock out the tools', 'orders');
}

async function replaceShared(site: Site): Promise<void> {
  const { operator, client } = site;
  const renewal = await operator.run(`${naruKubernetes} secrets --renew 2>&1`);
  site.checkText('a shared directory still renews, with a warning', renewal, /WARNING.*naru-first.*updated/s);
  site.checkText('the manual finds the shared secrets', `${await sharedBetween(site, first, namespace)}`, allShared);
  await operator.follow('replaceShared');
  site.checkNone('its procedure leaves nothing shared', await sharedBetween(site, first, namespace));
  await operator.run(`cp unshared-${namespace}/ca.pem certificates`);
  await client.receiveCredentials();
  for (const user of ['admin', 'shop']) {
    const list = `kafka-topics.sh --list --bootstrap-server naru:9096 --command-config certificates/${user}.properties`;
    site.checkText(
      `the previous password of ${user} is rejected`,
      (await client.attempt(list)).output,
      /Authentication failed/,
    );
  }
  await operator.run(`rm -r certificates; mv unshared-${namespace} certificates`);
  await client.receiveCredentials();
  await checkOrders(site, 'with the new CA and password');
}

async function addNamespaces(site: Site): Promise<void> {
  const { operator } = site;
  await operator.paste(
    await site.checkFailure('another namespace is refused', secretsIn(production), /naru-staging.*--reuse/),
  );
  site.checkNone('the advice gives it secrets of its own', await sharedBetween(site, namespace, production));
  await operator.run(`${secretsIn(restored)} --reuse; ${secretsIn(restored)} --renew`);
  site.checkText('--reuse serves a restore', `${await sharedBetween(site, namespace, restored)}`, allShared);
}

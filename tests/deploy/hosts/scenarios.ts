import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { withVariables } from '../ansible/manual.ts';
import { playbookFolder } from '../ansible/output.ts';
import type { Form, Results } from '../part.ts';
import { refuseBadInput } from './bad-input.ts';
import type { Access, Cluster } from './cluster.ts';
import { checkDryRuns } from './dry-run.ts';
import type { Host } from './host.ts';
import { Load } from './load.ts';
import { earlier, outdated, type Releases, unpackRelease } from './releases.ts';
import { checkBackupAndRestore } from './restore.ts';
import { deployServices } from './services.ts';
import { storeRecords } from './stored.ts';
import { checkSecurityFolder, monitorWithExistingTools } from './surroundings.ts';

/** Longer than the sessions of brokers and coordinators, so that all leaders move. */
const cutMs = 20_000;

/** Sets up a cluster of the current release and performs operations on it. */
export async function deploy(cluster: Cluster, form: Form, results: Results): Promise<void> {
  // Together, the two playbooks with Kafka's names must leave nothing for site.yml to do.
  await setUp(cluster, form === 'whole' ? ['zookeeper', 'kafka'] : ['site'], results);
  await checkSecurityFolder(cluster, results);
  await applyFile(cluster, form, results);
  if (form === 'whole') await cluster.expectNoChange();
  if (form === 'whole') await checkDryRuns(cluster, results);
  const [first, second, third] = cluster.hosts as [Host, Host, Host];
  await underLoad(cluster, results, async () => {
    await killBroker(cluster, second, results);
    if (form === 'short') return;
    await cluster.play('rolling-restart');
    await cutOff(cluster, first, results);
    await replace(cluster, third, results);
  });
  if (form === 'whole') await cluster.expectNoChange();
  if (form === 'whole') await monitorWithExistingTools(cluster, results);
  await refuseBadInput(cluster, form, results);
  if (form === 'short') return;
  await deployServices(cluster, results);
  await checkBackupAndRestore(cluster, results);
}

/** Sets up a cluster with the playbooks of the earlier release, and upgrades it with those of the current one. */
export async function upgrade(cluster: Cluster, releases: Releases, results: Results): Promise<void> {
  const { version } = releases;
  cluster.usePlaybooks(join(await unpackRelease(releases, earlier), 'deploy/ansible'));
  await setUp(cluster, ['site'], results);
  cluster.usePlaybooks(playbookFolder);
  await underLoad(cluster, results, () => cluster.upgrade(version));
  await expectRelease(cluster, version, results);
  await cluster.expectNoChange();
}

/** Follows the manual's steps for a release that allows no rolling upgrade. */
export async function upgradeStopped(cluster: Cluster, releases: Releases, results: Results): Promise<void> {
  const folder = await unpackRelease(releases, outdated);
  cluster.usePlaybooks(join(folder, 'deploy/ansible'));
  await setUp(cluster, ['site'], results);
  const { world } = cluster.site;
  const tools = { must: world.must.bind(world), connection: cluster.connection('secure') };
  const checkRecords = await storeRecords({ ...tools, bin: join(folder, 'bin') });

  cluster.usePlaybooks(playbookFolder);
  cluster.edit((inventory) => withVariables(inventory, { naru_version: releases.version }));
  const { isGood, changed, output, reason } = await cluster.refuse('site', (inventory) => inventory);
  const isRefused = !isGood && changed === 0 && output.includes('A release before 0.9.0 runs on');
  results.check(
    'site.yml refuses the running cluster, and changes nothing',
    isRefused,
    `${changed} changes: ${reason}`,
  );

  for (const units of ["'naru-broker@*'", 'naru-coordinator'])
    for (const host of cluster.hosts) await host.must(`systemctl stop ${units}`);
  await cluster.play('site');
  await expectRelease(cluster, releases.version, results);
  await checkRecords({ ...tools, bin: join(playbookFolder, '../../bin') }, results);
  await cluster.expectAllInSync();
}

async function expectRelease(cluster: Cluster, version: string, results: Results): Promise<void> {
  for (const host of cluster.hosts) {
    const { stdout } = await host.ssh('readlink /usr/local/naru');
    results.check(`${host.name} runs ${version}`, stdout.trim().endsWith(`naru-${version}`), stdout);
  }
}

/**
 * Enables TLS and authentication on a plaintext cluster, first while plaintext clients are running, and then closes the
 * plaintext ports.
 */
export async function migrateToTls(cluster: Cluster, results: Results): Promise<void> {
  cluster.edit((inventory) => withVariables(inventory, { security: 'plaintext' }));
  await setUp(cluster, ['site'], results);
  cluster.edit((inventory) => withVariables(inventory, { security: undefined }));
  await cluster.expectNoChange();
  await underLoad(cluster, results, () => cluster.play('secure'), 'plaintext');
  await cluster.expectNoChange();
  await underLoad(cluster, results, () => cluster.play('secure', '-e', 'close_plaintext=true'));
  const [first] = cluster.hosts as [Host];
  const { stdout } = await first.ssh('ss --tcp --listening --numeric --no-header');
  results.check('the ports without TLS are closed', !/:909[23]\s/.test(stdout) && /:9094\s/.test(stdout), stdout);
  await cluster.expectNoChange();
}

async function setUp(cluster: Cluster, playbooks: readonly string[], results: Results): Promise<void> {
  results.say('starting three hosts');
  await Promise.all(cluster.hosts.map((host) => host.start()));
  for (const playbook of playbooks) await cluster.play(playbook);
  for (const host of cluster.hosts) {
    const exemption = await host.ssh('cat /etc/needrestart/conf.d/naru.conf');
    results.check(`needrestart skips the nodes on ${host.name}`, exemption.stdout.includes('^naru-'), exemption.stderr);
    if (playbooks.includes('kafka')) {
      const tool = await host.ssh('/usr/local/kafka/bin/kafka-topics.sh --version');
      results.check(`${host.name} has the tools in /usr/local/kafka/bin`, tool.status === 0, tool.stderr);
    }
    const { stdout, stderr } = await host.ssh(
      'systemctl --failed --quiet; systemd-analyze verify /etc/systemd/system/naru-*.service',
    );
    results.check(`systemd accepts the units on ${host.name}`, `${stdout}${stderr}` === '', stdout + stderr);
  }
}

async function applyFile(cluster: Cluster, form: Form, results: Results): Promise<void> {
  writeFileSync(join(cluster.site.world.folder, 'cluster.yaml'), 'users: [name: declared]');
  const variables = JSON.stringify({ apply_file: 'cluster.yaml', apply_passwords: { declared: 'secret' } });
  const { output } = await cluster.play(form === 'whole' ? 'site' : 'apply', '-e', variables);
  results.check('the user of apply_file is created', output.includes('+ user declared'), output.slice(-400));
}

/** Writes and reads while `operate` runs. No write may fail or be lost. */
async function underLoad(
  cluster: Cluster,
  results: Results,
  operate: () => Promise<unknown>,
  access: Access = 'secure',
): Promise<void> {
  const load = await Load.start(cluster.site.world, cluster.connection(access));
  await operate();
  await cluster.expectAllInSync(access);
  const faults = await load.stop();
  results.say(`${load.acknowledged} writes were acknowledged`);
  results.check('no write failed or was lost, duplicated or reordered', faults.length === 0, faults.join('; '));
}

async function cutOff(cluster: Cluster, host: Host, results: Results): Promise<void> {
  results.say(`disconnecting ${host.name} from the network`);
  await host.cutOff();
  await new Promise((resolve) => setTimeout(resolve, cutMs));
  await host.reconnect();
  await cluster.expectAllInSync();
}

async function killBroker(cluster: Cluster, host: Host, results: Results): Promise<void> {
  results.say(`killing the broker on ${host.name}`);
  const read = 'systemctl show --value --property NRestarts "naru-broker@*"';
  const before = (await host.ssh(read)).stdout.trim();
  await host.ssh('systemctl kill --signal KILL "naru-broker@*"');
  // Wait for the restart, because the other brokers consider this broker in sync until then.
  const wait = `for i in $(seq 60); do [ "$(${read})" = ${before} ] || break; sleep 1; done; ${read}`;
  const after = (await host.ssh(wait, 90_000)).stdout.trim();
  results.check('systemd restarts a killed broker', Number(after) === Number(before) + 1, `${before} → ${after}`);
  await cluster.expectAllInSync();
}

/** The data of the host is lost. Its coordinator and its broker recover their data from the other nodes. */
async function replace(cluster: Cluster, host: Host, results: Results): Promise<void> {
  results.say(`replacing ${host.name} with a new machine`);
  await host.replace();
  await cluster.play('site');
  await cluster.expectAllInSync();
}

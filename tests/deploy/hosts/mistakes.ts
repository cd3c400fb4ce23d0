/** Runs the playbooks with input that does not describe the running cluster, and follows the advice of the refusals. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { launcher } from '../../harness/processes.ts';
import type { Results } from '../part.ts';
import type { Cluster } from './cluster.ts';
import { type Host, sshOptions } from './host.ts';

type Edit = (inventory: string) => string;
/** Checks the outcome of a playbook with its arguments, and returns its messages. */
type Expect = (what: string, line: string, outcome: 'succeeds' | RegExp, edit?: Edit) => Promise<string>;

export async function checkMistakes(cluster: Cluster, results: Results): Promise<void> {
  const expect: Expect = async (what, line, outcome, edit = (text) => text) => {
    const [name = '', ...argv] = line.split(' ');
    const { isGood, reason, warnings } = await cluster.refuse(name, edit, ...argv);
    const isExpected = outcome === 'succeeds' ? isGood : !isGood && outcome.test(reason);
    const title = `${name}.yml ${outcome === 'succeeds' ? 'accepts' : 'fails with'} ${what}`;
    results.check(title, isExpected && warnings.length === 0, `success: ${isGood}; ${reason} ${warnings}`);
    return reason;
  };
  await Promise.all(cluster.hosts.map((host) => host.start()));
  await checkNewCluster(cluster, expect);
  await checkLimit(cluster, expect, results);
  await checkForeignInput(cluster, expect, results);
  await checkLostHosts(cluster, expect);
  await checkUnreadyBrokers(cluster, expect, results);
}

const flagIn = (advice: string): string => /add (-e \w+=true)/.exec(advice)?.[1] ?? '--no-advice';

async function paste(host: Host, advice: string): Promise<void> {
  for (const [, command] of advice.matchAll(/`(.*?)`/g)) await host.must(`runuser -u admin -- ${command}`);
}

async function checkNewCluster(cluster: Cluster, expect: Expect): Promise<void> {
  await cluster.site.world.must(launcher('naru'), 'certificates', cluster.securityFolder, 'operator');
  writeFileSync(join(cluster.securityFolder, 'client.properties'), '');
  const advice = await expect('used keys for new hosts', 'checks', /a cluster that is not on these hosts/);
  await cluster.play('site', ...flagIn(advice).split(' '));
}

async function checkLimit(cluster: Cluster, expect: Expect, results: Results): Promise<void> {
  const { world } = cluster.site;
  const [first, second] = cluster.hosts as [Host, Host];
  writeFileSync(join(world.folder, 'cluster.yaml'), 'topics: {name: orders, partitions: 3, replicationFactor: 3}');
  await cluster.play('apply', '-eapply_file=cluster.yaml', '--limit', second.name);
  const topics = await world.must(launcher('kafka-topics.sh'), '--list', ...cluster.connection('secure'));
  results.check('apply.yml works without the first host', topics.includes('orders'), topics);
  writeFileSync(join(world.folder, 'cluster.yaml'), 'topics: {name: orders, partitions: 3, replicationFactor: 2}');
  const { output } = await cluster.refuse('apply', (text) => text, '-eapply_file=cluster.yaml');
  await paste(first, /run on this host: .*/.exec(output)?.[0] ?? '');
  await expect('a replication factor after its advice', 'apply -eapply_file=cluster.yaml', 'succeeds');
  const renumbered: Edit = (text) => text.replace('node_id=3', 'node_id=4');
  await expect('a new id outside of --limit', `checks --limit ${first.name}`, /Set node_id=3/, renumbered);
  await expect('--limit', `secure --limit ${first.name} --check -e security_found=0`, /without --limit/);
  await first.cutOff();
  await world.run(['ssh', ...sshOptions(cluster.site), '-O', 'exit', `admin@${first.name}`]);
  await expect('a lost host outside of --limit', `checks --timeout 3 --limit !${first.name}`, 'succeeds');
  await first.reconnect();
  await cluster.expectAllInSync();
}

async function checkForeignInput(cluster: Cluster, expect: Expect, results: Results): Promise<void> {
  const { world } = cluster.site;
  for (const line of ['apply -eapply_file=cluster.yaml', 'reset-data -edelete_all_data_of=staging'])
    await expect('the hosts of another cluster', `${line} -ecluster_name=staging`, /belongs to the cluster 'naru'/);
  const before = join(world.folder, 'before');
  await world.must('mv', cluster.securityFolder, before);
  await world.must(launcher('naru'), 'certificates', cluster.securityFolder, 'operator');
  const advice = await expect('another CA', 'checks', /do not trust the CA/);
  await cluster.play('site', ...flagIn(advice).split(' '));
  await cluster.expectAllInSync();
  const [old, current] = [before, cluster.securityFolder].map((path) => readFileSync(join(path, 'password'), 'utf8'));
  results.check('a new directory replaces the password of admin', old !== current, 'it is the same');
}

async function checkLostHosts(cluster: Cluster, expect: Expect): Promise<void> {
  const [first, , third] = cluster.hosts as [Host, Host, Host];
  const twoBrokers: Edit = (text) => text.replace(/.*node_id=3.*\n/, '');
  const advice = await expect('a lost broker', 'checks', /not in the inventory: 3\./, twoBrokers);
  await expect('a confirmed loss', `checks ${flagIn(advice)}`, 'succeeds', twoBrokers);
  await paste(first, advice);
  const oneCoordinator: Edit = (text) => twoBrokers(text).replace(/(?<=\[coordinators\]\n.*\n).*\n.*\n/, '');
  await paste(first, await expect('lost coordinators', 'checks', /Coordinator 2 .*Coordinator 3 /, oneCoordinator));
  await expect('the inventory after its advice', 'checks', 'succeeds', oneCoordinator);
  const brief = `-e wait_seconds=2 --limit ${third.name}`;
  await expect('a coordinator outside of the quorum', `coordinator ${brief}`, /did not become ready/);
}

async function checkUnreadyBrokers(cluster: Cluster, expect: Expect, results: Results): Promise<void> {
  const [first, , third] = cluster.hosts as [Host, Host, Host];
  for (const host of cluster.hosts) await host.must('systemctl stop naru-coordinator');
  await third.must('systemctl kill --signal KILL naru-broker@3; systemctl restart naru-broker@3');
  const line = `broker -e wait_seconds=2 --limit ${third.name},${first.name}`;
  await expect('a broker that does not start', line, /Broker 3 .*did not become ready/);
  const { output } = await cluster.play('broker', '-ewait_seconds=2', '--limit', first.name);
  results.check(
    'a started broker that is not ready causes a warning',
    output.includes('NOT READY'),
    output.slice(-400),
  );
}

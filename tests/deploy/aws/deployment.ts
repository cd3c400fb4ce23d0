/** Runs all of aws-up.yml, from an empty account to a monitored cluster, and then adds a host and loses a volume. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { launcher } from '../../harness/processes.ts';
import { waitUntil } from '../../harness/wait.ts';
import { type Curl, checkConsole } from '../console.ts';
import { type Host, hostTools, openSite, type Site } from '../hosts/host.ts';
import { debianImage } from '../hosts/image.ts';
import { buildReleases } from '../hosts/releases.ts';
import { checkMachine, controlAddress, type World } from '../hosts/world.ts';
import type { Results } from '../part.ts';
import type { Account } from './account.ts';
import { createVolume, Machines } from './machines.ts';

export const mirrorTools: readonly string[] = ['promtool', 'prometheus-alertmanager', 'prometheus-node-exporter'];
/** The variables with which monitoring.yml installs from the mirror of `startWebServer`. */
export const mirrorVariables: Readonly<Record<string, unknown>> = {
  monitoring_mirror: `http://${controlAddress}`,
  monitoring_uses_packages: false,
  prometheus_version: '1',
  alertmanager_version: '1',
  node_exporter_version: '1',
  grafana_version: '1',
};
const tools = [...hostTools, 'losetup', ...mirrorTools];
const waitMs = 300_000;

export async function checkDeployment(account: Account, world: World, results: Results): Promise<void> {
  let image: string;
  try {
    await checkMachine(tools);
    await createVolume(world, 'probe');
    image = await debianImage((line) => results.say(line));
  } catch (error) {
    return results.skip('systemd hosts with volumes', (error as Error).message);
  }
  results.skip('Amazon Linux', 'there is no image of it; Debian hosts install from archives, as Amazon Linux does');
  results.skip('Grafana', 'Debian has no package of it; a stand-in is installed');
  const site = await openSite(world, image, 3);
  await configure(account, site);
  const posted = await startWebServer(world);
  const machines = new Machines(site);
  await up(account, machines, [1]);
  const [bastion, first] = machines.hosts as [Host, Host];
  const security = join(world.folder, 'naru-security');
  const curl: Curl = (argv) => world.run(['curl', '--cacert', join(security, 'ca.pem'), ...argv]);
  await checkConsole(results, curl, 'node-1.naru.internal', readFileSync(join(security, 'password'), 'utf8').trim());
  const check = (what: string, text: string, expected: RegExp): void => results.check(what, expected.test(text), text);
  const settings = await first.must('grep -E "^(broker.rack|replica.selector)" /etc/naru/broker-1.properties');
  check('the zone is the rack for nearby reads', settings, /rack=ap-northeast-2a\n.*RackAwareReplicaSelector/);

  const connection = ['--bootstrap-server=node-1.naru.internal:9094', `--command-config=${security}/client.properties`];
  await world.must(launcher('kafka-topics.sh'), ...connection, '--create', '--topic=orders', '--partitions=12');
  const volumesInUse = 'df --output=target /data/naru/*/*/orders-* | sort -u';
  check('replicas are on both volumes', await first.must(volumesInUse), /disk1\n.*disk2\n/);

  // Connect and the registry restart, because their bootstrap.servers lists every broker.
  const listProcesses = 'systemctl show -p MainPID "*-broker@*" "*-coordinator*" "*alert*" "prom*" "grafana*" | sort';
  const processes = async (): Promise<string> =>
    (await first.must(listProcesses)) + (await bastion.must(listProcesses));
  const before = await processes();
  await up(account, machines, [1, 2]);
  results.check('adding a host restarts no node or monitor', (await processes()) === before, before);
  await account.play('kafka-scaleout.yml', { move_partitions: true });
  const second = machines.hosts[2] as Host;
  check('the new host receives replicas', await second.must(volumesInUse), /disk\d/);
  const get = 'import sys, urllib.request as r; print(r.urlopen(sys.argv[1]).read())';
  const ask = (path: string): Promise<string> =>
    bastion.must(`python3 -c '${get}' 'http://127.0.0.1:9090/api/v1/${path}'`);
  const scraped = (): Promise<string> => ask('query?query=sum(up)');
  await waitUntil(async () => (await scraped()).includes('"7"'), waitMs, 2_000);
  check('Prometheus scrapes three nodes, two services and two hosts', await scraped(), /"7"/);
  check('Prometheus has the metrics of topics', await ask('label/topic/values'), /"orders"/);
  check('other hosts cannot query Prometheus', await bastion.must('ss -Hltn sport = :9090'), / 127\.0\.0\.1:9090 /);

  await second.must('systemctl stop naru-broker@2; umount /data/naru/disk1; systemctl start naru-broker@2');
  const alert = /"alertname":"NaruLogDirectoryOffline"[^}]*disk1\/broker-2/;
  await waitUntil(() => alert.test(posted()), waitMs, 1_000);
  check('a broker starts without one of its volumes, and the alert reaches the webhook', posted(), alert);
  check('nothing is written to the empty mount point', await second.must('ls -A /data/naru/disk1'), /^$/);
}

/** Runs aws-up.yml, and boots the hosts while the playbook waits for them. */
async function up(account: Account, machines: Machines, nodeIds: readonly number[]): Promise<void> {
  const boot = async (): Promise<void> => {
    await waitUntil(async () => (await account.act('list')).records.length > nodeIds.length, 4 * waitMs, 5_000);
    await machines.boot(await account.act('list'));
    // Debian's build of Alertmanager reads these templates from files. The released build contains them.
    await machines.hosts[0]?.must(
      'for name in default email; do install -D /dev/null /usr/share/prometheus/alertmanager/$name.tmpl; done',
    );
  };
  await Promise.all([account.play('aws-up.yml', { aws_node_ids: nodeIds }), boot()]);
}

async function configure(account: Account, site: Site): Promise<void> {
  const { world, key } = site;
  const sshSettings = join(world.folder, 'ssh_config');
  writeFileSync(sshSettings, `UserKnownHostsFile ${join(world.folder, 'known_hosts')}\n`);
  await world.must('mount', '--bind', sshSettings, '/etc/ssh/ssh_config');
  const inventory = readFileSync(account.inventory, 'utf8').replaceAll(
    /# (connect|schema_registry): .*/g,
    '$1: node_id | int == 1',
  );
  writeFileSync(account.inventory, inventory);
  Object.assign(account.variables, {
    aws_ssh_key: key,
    aws_system: 'debian',
    aws_coordinators: 1,
    replication_factor: 1,
    naru_releases: (await buildReleases()).folder,
    alert_webhook_url: `http://${controlAddress}/alerts`,
    ...mirrorVariables,
  });
}

/** Starts the mirror and the webhook. Returns a function that returns what the webhook has received. */
export async function startWebServer(world: World): Promise<() => string> {
  const mirror = join(world.folder, 'mirror');
  const packed = await world.run([join(import.meta.dirname, 'mirror.sh'), mirror], { timeoutMs: waitMs });
  if (packed.status !== 0) throw new Error(`mirror.sh: ${packed.stderr}`);
  const server = world.start([process.execPath, join(import.meta.dirname, 'web-server.ts'), mirror, controlAddress]);
  const received: Buffer[] = [];
  server.process.stdout?.on('data', (bytes: Buffer) => received.push(bytes));
  return () => Buffer.concat(received).toString();
}

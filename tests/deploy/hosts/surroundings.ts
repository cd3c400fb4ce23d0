/** Checks how the playbooks fit in with what an operator already has: git, kcat, Prometheus and Grafana. */
import { join } from 'node:path';
import { isInstalled, lastLine } from '../../harness/processes.ts';
import type { Results } from '../part.ts';
import type { Cluster } from './cluster.ts';
import type { Host } from './host.ts';

export async function checkSecurityFolder(cluster: Cluster, results: Results): Promise<void> {
  const { world } = cluster.site;
  const repository = join(world.folder, 'repository');
  await world.must('git', 'init', '--quiet', repository);
  await world.must('cp', '-r', cluster.securityFolder, repository);
  const added = await world.must('git', '-C', repository, 'add', '--dry-run', '.');
  results.check('git ignores the keys and the password', added === '', added);

  const what = 'kcat connects with librdkafka.properties';
  if (!(await isInstalled('kcat'))) return results.skip(what, 'kcat is not installed');
  const settings = join(cluster.securityFolder, 'librdkafka.properties');
  const { stdout, stderr } = await world.run(['kcat', '-F', settings, '-L', '-m', '30']);
  results.check(what, stdout.includes(' 3 brokers:'), lastLine(stderr));
}

/** The files of the operator's own Prometheus and Grafana. Their names are those that Naru's files would have. */
const ownFiles = [
  '/etc/prometheus/prometheus.yml',
  '/etc/prometheus/rules/naru.yml',
  '/etc/prometheus/targets/naru.yml',
  '/etc/grafana/provisioning/datasources/prometheus.yml',
];

/** The hosts cannot reach a package source, so the playbook fails if it tries to install anything. */
export async function monitorWithExistingTools(cluster: Cluster, results: Results): Promise<void> {
  const [first] = cluster.hosts as [Host];
  for (const host of cluster.hosts) {
    await host.ssh('systemd-run python3 -m http.server 9100; until ss -Hltn | grep -q :9100; do sleep 1; done');
  }
  for (const file of ownFiles) await first.ssh(`mkdir -p "$(dirname ${file})"; echo "# mine" > ${file}`);
  cluster.monitorFrom(first);
  await cluster.play('site');
  const { output } = await cluster.play('monitoring');
  const kept = await first.ssh(`cat ${ownFiles.join(' ')}`);
  results.check('existing files are kept', kept.stdout === '# mine\n'.repeat(ownFiles.length), kept.stdout);
  results.check('the missing step is reported', /Add the entries in \S+\/naru\/additions\.yml/.test(output));

  const { stdout } = await first.ssh('cat /etc/prometheus/naru/targets/naru.yml');
  const urls = Array.from(stdout.matchAll(/targets: \["(.+)"\]/g), ([, target]) => `http://${target}/metrics`);
  const script = 'import sys, urllib.request as r; print(*(r.urlopen(url).status for url in sys.argv[1:]))';
  const scraped = await first.ssh(`python3 -c "${script}" ${urls.join(' ')}`);
  const isScraped = scraped.stdout.trim() === Array(6).fill(200).join(' ');
  results.check('the monitoring host reaches all six nodes', isScraped, scraped.stdout + lastLine(scraped.stderr));
}

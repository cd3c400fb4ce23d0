/** `--check --diff` must change nothing, show no secret, and predict the restarts of the real run. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sha256 } from '../../../scripts/release/archive.ts';
import type { Results } from '../part.ts';
import { accessKey } from '../s3-server.ts';
import type { Cluster } from './cluster.ts';
import type { Host } from './host.ts';

const { secret } = accessKey;

export async function checkDryRuns(cluster: Cluster, results: Results): Promise<void> {
  const idle = await dryRun(cluster, results, 'site');
  results.check('--check finds no change in an installed cluster', idle.changed === 0 && idle.plan.length === 0);
  await checkLargeChange(cluster, results);
  await checkPrediction(cluster, results);
}

/** A new release, new brokers and new secrets need files that a dry run must not create. */
async function checkLargeChange(cluster: Cluster, results: Results): Promise<void> {
  const archive = join(cluster.site.world.folder, 'next.tar.gz');
  writeFileSync(archive, '');
  const { output, plan } = await dryRun(cluster, results, 'site', {
    naru_version: '99.0.0',
    naru_release: archive,
    naru_release_sha256: await sha256(archive),
    naru_services: { connect: { members: ['naru-1.example.com'], port: 8083 } },
    brokers_per_host: 2,
    admin_password: secret,
    coordinator_settings: { 'ssl.key.password': secret },
    broker_settings: {
      'log.retention.hours': 72,
      'ssl.keystore.key': `first line\\\n${secret}=`,
      'console.schema.registry.url': `https://user:${secret}@naru-1.example.com`,
      'listener.name.clients.plain.sasl.jaas.config': `PlainLoginModule required user_a="${secret}";`,
    },
  });
  results.check('--diff shows a changed setting', output.includes('\n+log.retention.hours=72\n'));
  const counts = [' restart', ' start'].map((action) => plan.filter((line) => line.endsWith(action)).length);
  results.check('six nodes would restart, and three would start', counts.join() === '6,3', plan.join('; '));
}

async function checkPrediction(cluster: Cluster, results: Results): Promise<void> {
  const [first, second] = cluster.hosts as [Host, Host];
  await first.must('touch /etc/naru/coordinator.properties');
  await second.must(`echo ssl.key.password=${secret} >> /etc/naru/broker-2.properties`);
  const { plan } = await dryRun(cluster, results, 'site');
  const before = await processesOf(cluster);
  await cluster.play('site');
  const restarted = (await processesOf(cluster)).filter((line) => !before.includes(line));
  const actual = restarted.map((line) => line.replace(/: \d+$/, ' would restart'));
  const isPredicted = actual.length === 2 && plan.join() === actual.join();
  results.check('site.yml restarts the nodes that --check has named', isPredicted, `${plan} | ${actual}`);
}

interface DryRun {
  readonly output: string;
  readonly changed: number;
  /** The sentences about the processes that would start or restart. */
  readonly plan: readonly string[];
}

export async function dryRun(cluster: Cluster, results: Results, playbook: string, variables = {}): Promise<DryRun> {
  const before = await stateOf(cluster);
  const { output, changed } = await cluster.play(playbook, '--check', '--diff', '-v', '-e', JSON.stringify(variables));
  const differences = [...(await stateOf(cluster)).symmetricDifference(before)];
  results.check('--check changes no file and no process', differences.length === 0, differences.join('; '));
  const stored = ['password', 'metrics-token'].map((name) => readFileSync(join(cluster.securityFolder, name), 'utf8'));
  const secrets = [secret, 'PRIVATE KEY', '=admin:', ...stored.map((text) => text.trim())];
  const shown = output.split('\n').filter((line) => secrets.some((text) => line.includes(text)));
  results.check('--diff shows no secret', shown.length === 0, shown.join('; '));
  return { output, changed, plan: [...new Set(output.match(/(?<=")[^"\n]+ on \S+ would (re)?start/g))] };
}

async function stateOf(cluster: Cluster): Promise<Set<string>> {
  const list = `find /etc /usr/local /var/tmp -printf "$(hostname) %p %C@\\n"`;
  const files = await Promise.all([
    ...cluster.hosts.map((host) => host.must(list)),
    cluster.site.world.must('find', cluster.securityFolder, '-type', 'f', '-printf', '%p %C@\\n'),
  ]);
  return new Set([...files.join('').split('\n'), ...(await processesOf(cluster))]);
}

async function processesOf({ hosts }: Cluster): Promise<string[]> {
  const lines = ['Coordinator', 'Broker'].flatMap((kind) =>
    hosts.map(async (host, index) => {
      const pid = await host.must(`systemctl show --value --property MainPID "naru-${kind.toLowerCase()}*.service"`);
      return `${kind} ${index + 1} on ${host.name}: ${pid.trim()}`;
    }),
  );
  return Promise.all(lines);
}

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Results } from '../part.ts';
import { checkRestApis } from '../rest-apis.ts';
import type { Cluster } from './cluster.ts';
import { dryRun } from './dry-run.ts';
import type { Host } from './host.ts';

const secret = 'back\\slash "ä"';
const plugin = `import { source } from 'naru/connect';
import value from 'driver';
export default source({
  config: { secret: { type: 'string' } },
  async *read({ config }) {
    if (config.secret === ${JSON.stringify(secret)}) yield { value };
  },
});`;

/** Adds two workers and a registry to a running cluster. The source needs an installed package and a secret. */
export async function deployServices(cluster: Cluster, results: Results): Promise<void> {
  const { world } = cluster.site;
  const [first, second, third] = cluster.hosts as [Host, Host, Host];
  const plugins = join(world.folder, 'plugins');
  mkdirSync(join(plugins, 'node_modules/driver'), { recursive: true });
  writeFileSync(join(plugins, 'node_modules/driver/index.js'), "module.exports = 'a line';");
  writeFileSync(join(plugins, 'own.mjs'), plugin);
  await world.must('tar', '-czf', `${plugins}.tar.gz`, '-C', plugins, '.');
  cluster.addGroup('connect', [second, third]);
  cluster.addGroup('schema_registry', [first]);
  const variables = JSON.stringify({
    connect_plugins: `${plugins}.tar.gz`,
    // Without a host for monitoring, the ports for probes would be bound to the loopback interface.
    http_host: '',
    connect_secrets: { own: secret },
    connect_settings: { 'exactly.once.source.support': 'enabled' },
  });
  const { plan } = await dryRun(cluster, results, 'connect', JSON.parse(variables));
  results.check('--check names the three services that would start', plan.length === 3, plan.join('; '));
  await cluster.play('connect', '-e', variables);
  const secretIn = (name: string): string => readFileSync(join(cluster.securityFolder, name), 'utf8').trim();
  await checkRestApis(results, {
    curl: (argv) => world.run(['curl', '--cacert', join(cluster.securityFolder, 'ca.pem'), ...argv]),
    workers: [second.name, third.name],
    registry: first.name,
    broker: first.name,
    passwordOf: (service) => secretIn(`${service}-rest-password`),
    registryPassword: secretIn('schema-registry-password'),
    metricsToken: secretIn('metrics-token'),
    source: { 'connector.class': './own.mjs', secret: `\${file:/etc/naru-connect/secrets.properties:own}` },
    sinkFile: '/var/lib/naru-connect/lines.txt',
  });
  const { stderr } = await second.ssh('runuser -u naru-connect -- ls /etc/naru');
  results.check("a worker cannot read the nodes' keys", stderr.includes('Permission denied'), stderr);
  const { changed } = await cluster.play('connect', '-e', variables);
  results.check('another run of connect.yml changes nothing', changed === 0, `${changed} changes`);
}

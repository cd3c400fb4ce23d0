import { read } from '../../../manual/pages.ts';
import { type Curl, checkConsole } from '../../console.ts';
import type { Results } from '../../part.ts';
import { checkRestApis } from '../../rest-apis.ts';
import { type ClusterSecrets, services } from '../secrets.ts';
import type { PodCluster } from './pod-cluster.ts';

/** Creates the users of the workers and the registry as docs/connect/deployment.md describes. */
export async function createServiceUsers(
  results: Results,
  { client }: PodCluster,
  { password }: ClusterSecrets,
): Promise<void> {
  const command = /exec -i naru-broker-1 -c broker -- sh -c '([^']+)'/.exec(read('docs/connect/deployment.md'))?.[1];
  const script = `echo ${password} | (${command?.replaceAll('/usr/local/naru', '/opt/naru')})`;
  const create = async (service: string): Promise<void> => {
    const { status, stderr } = await client.exec(['sh', '-c', script, service]);
    results.check(`the manual's command creates the user ${service}`, status === 0, stderr);
  };
  await Promise.all(services.map(create));
}

export async function checkServices(
  results: Results,
  cluster: PodCluster,
  { password, metricsToken }: ClusterSecrets,
): Promise<void> {
  const curl: Curl = (argv) =>
    cluster.client.exec(['curl', '--cacert', '/run/secrets/naru-broker-certificates/ca.pem', ...argv]);
  await checkRestApis(results, {
    curl,
    workers: ['naru-connect-1.naru-workers', 'naru-connect-2.naru-workers'],
    registry: 'naru-schema-registry',
    broker: 'naru-broker-1.naru-brokers.naru.svc',
    passwordOf: () => password,
    registryPassword: password,
    metricsToken,
    source: { 'connector.class': 'FileStreamSource', file: '/etc/naru/connect.properties' },
    sinkFile: '/data/lines.txt',
  });
  await checkConsole(results, curl, 'naru-broker-1.naru-brokers.naru.svc', password);
  results.check('the services log no password', !cluster.services.some(({ output }) => output.includes(password)));
}

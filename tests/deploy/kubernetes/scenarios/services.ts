import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Curl, checkConsole } from '../../console.ts';
import { checkRestApis } from '../../rest-apis.ts';
import { cache } from '../cluster/cluster.ts';
import { asAdmin } from '../harness/client-pod.ts';
import { kustomizationFile, namespace, quoted } from '../harness/operator.ts';
import { brokers, coordinators } from '../harness/pod-history.ts';
import type { Scenario } from '../harness/scenario.ts';
import type { Site } from '../harness/site.ts';
import { checkOrders } from './procedures.ts';

export const services: Scenario = {
  name: 'services',
  needsOwnNodes: 'needs three zones, only IPv6, and routes to the pods',
  // A port that is bound to 0.0.0.0 cannot be reached with IPv6.
  family: 'IPv6',
  async run(site) {
    const { operator } = site;
    await site.install(async () => {
      operator.edit(kustomizationFile, { 'overlays/staging': 'overlays/three-zones' });
      // The machine may be smaller than one broker of this overlay.
      operator.patchContainers('.*', 'resources/requests', { cpu: '200m', memory: '256Mi' });
      await operator.follow('outsideComponent');
      await operator.follow('outsideNames');
    });
    await checkZones(site);
    await checkOutside(site);
    await operator.follow('serviceSecrets');
    await operator.follow('serviceComponents', { '/naru-connect:': '/naru:' });
    operator.addComponents('metrics-token');
    await operator.follow('rollout');
    await checkServices(site);
  },
};

async function checkZones(site: Site): Promise<void> {
  const machines = [brokers, coordinators].map((names) => new Set(names.map((name) => site.pods.machineOf(name))).size);
  site.checkText('each zone has a broker and a coordinator', machines.join(), /^3,3$/);
  const racks = (await site.client.run(`kafka-broker-api-versions.sh ${asAdmin}`)).match(/(?<=rack: )[\w-]+/g);
  site.checkText('the brokers know their zones', `${racks?.sort()}`, /^zone-1,zone-2,zone-3$/);
}

/** The cluster has no load balancers, so the external names lead to the internal addresses of their Services. */
async function checkOutside(site: Site): Promise<void> {
  const { operator } = site;
  const lines = brokers.map(async (name) => {
    const address = await operator.kubectl(`get service ${name}-outside -o 'jsonpath={.spec.clusterIP}'`);
    return `${address} ${name.replace('naru-', '')}.logs.example.com\n`;
  });
  writeFileSync(join(cache, 'run/hosts'), (await Promise.all(lines)).join(''));
  const host = 'broker-1.logs.example.com';
  await site.eventually(
    'the names resolve',
    async () => (await operator.attempt(`getent hosts ${host}`)).stdout !== '',
  );
  const connection = `--bootstrap-server ${host}:9098 --command-config certificates/shop.properties`;
  await operator.run(`seq 100 | kafka-console-producer.sh ${connection} --topic orders`);
  await checkOrders(site, 'that an external client has written');
}

async function checkServices(site: Site): Promise<void> {
  const { operator, results } = site;
  const secretIn = (file: string): string => operator.read(`certificates/${file}`).trim().replace('admin=', '');
  const search = `LOCALDOMAIN='${namespace}.svc.cluster.local cluster.local'`;
  const curl: Curl = (argv) => operator.attempt(`${search} curl --cacert certificates/ca.pem ${quoted(argv)}`);
  const broker = `naru-broker-1.naru-brokers.${namespace}.svc`;
  const registryAddress = await operator.kubectl(
    "get pods --selector app.kubernetes.io/component=schema-registry -o 'jsonpath={.items[0].status.podIP}'",
  );
  await checkRestApis(results, {
    curl,
    workers: ['naru-connect-1.naru-workers', 'naru-connect-2.naru-workers'],
    registry: 'naru-schema-registry',
    registryInstance: `[${registryAddress}]`,
    broker,
    passwordOf: (service) => secretIn(`${service}/users.properties`),
    registryPassword: secretIn('schema-registry/password'),
    metricsToken: secretIn('token'),
    source: { 'connector.class': 'FileStreamSource', file: '/etc/naru/connect.properties' },
    sinkFile: '/data/lines.txt',
  });
  await checkConsole(results, curl, broker, secretIn('password'));
  const logs = await operator.kubectl(
    "logs --tail=-1 --selector 'app.kubernetes.io/component in (connect, schema-registry)'",
  );
  const files = ['connect', 'schema-registry'].flatMap((name) => [`${name}/password`, `${name}/users.properties`]);
  results.check('the services log no password', logs !== '' && !files.some((file) => logs.includes(secretIn(file))));
}

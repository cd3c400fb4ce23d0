/** Installs what each playbook manages, and runs the edits of its variables. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isInstalled } from '../../harness/processes.ts';
import { type Account, own } from '../aws/account.ts';
import { mirrorTools, mirrorVariables, startWebServer } from '../aws/deployment.ts';
import type { Cluster } from '../hosts/cluster.ts';
import type { Host } from '../hosts/host.ts';
import type { Results } from '../part.ts';
import { edits } from './cases.ts';
import { checkEdits, type Target } from './edit.ts';
import { Installed } from './installed.ts';

export async function editCluster(cluster: Cluster, results: Results): Promise<void> {
  const installed = new Installed(cluster);
  await installed.install();
  writeFileSync(join(cluster.site.world.folder, 'cluster.yaml'), 'users: [name: declared]');
  await checkEdits(installed.target('site'), edits.site, results);
}

export async function editServices(cluster: Cluster, results: Results): Promise<void> {
  const [first] = cluster.hosts as [Host];
  const installed = new Installed(cluster);
  cluster.addGroup('connect', [first]);
  cluster.addGroup('schema_registry', [first]);
  cluster.monitorFrom(first);
  await installed.install();
  await cluster.play('connect');
  await checkEdits(withSchema(installed.target('connect'), await registerSchema(cluster)), edits.connect, results);

  for (const tool of mirrorTools)
    if (!(await isInstalled(tool))) return results.skip('the edits of monitoring.yml', `${tool} is not installed`);
  await startWebServer(cluster.site.world);
  await first.must(
    'for name in default email; do install -D /dev/null /usr/share/prometheus/alertmanager/$name.tmpl; done',
  );
  await cluster.play('monitoring', '-e', JSON.stringify(mirrorVariables));
  await checkEdits(installed.target('monitoring', mirrorVariables), edits.monitoring, results);
}

/** Returns a function that lists the subjects of the registry. */
async function registerSchema({ hosts, site, securityFolder }: Cluster): Promise<() => Promise<string>> {
  const password = readFileSync(join(securityFolder, 'schema-registry-rest-password'), 'utf8').trim();
  const curl = ['curl', '-sSf', '--cacert', join(securityFolder, 'ca.pem'), '--user', `admin:${password}`];
  const subjects = `https://${hosts[0]?.name}:8081/subjects`;
  await site.world.must(...curl, '--json', JSON.stringify({ schema: '"string"' }), `${subjects}/kept/versions`);
  return async () => (await site.world.run([...curl, subjects])).stdout;
}

function withSchema(target: Target, subjects: () => Promise<string>): Target {
  const faults = async (): Promise<string[]> => [
    ...(await target.faults()),
    ...((await subjects()).includes('"kept"') ? [] : ['the registry has lost its schema']),
  ];
  return { ...target, faults };
}

/** moto runs no cluster, so the instances and their volumes stand for its records. */
export async function editResources(account: Account, results: Results): Promise<void> {
  await account.act('lookalikes');
  await account.play('aws-resources.yml');
  const attachments = async (): Promise<string[]> => {
    const { instances, volumes } = await account.act('list');
    const running = own(instances).flatMap(({ InstanceId, State }) => (State.Name === 'running' ? InstanceId : []));
    return [...running, ...own(volumes).map((one) => `${one.VolumeId} of ${one.Attachments?.[0]?.InstanceId}`)];
  };
  const before = new Set(await attachments());
  const evidence = async (): Promise<string> => JSON.stringify(await account.act('list'));
  const target: Target = {
    // The collection amazon.aws warns about its own results.
    play: async (variables) => ({ ...(await account.attempt('aws-resources.yml', variables)), warnings: [] }),
    state: async () => (await evidence()).split('},'),
    evidence,
    faults: async () => [...before.difference(new Set(await attachments()))].map((name) => `${name} is gone`),
  };
  await checkEdits(target, edits['aws-resources'], results);
}

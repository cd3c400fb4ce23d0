/** Enables the backup of a running cluster, loses all its hosts and its keys, and restores it onto new hosts. */
import { rmSync } from 'node:fs';
import { launcher } from '../../harness/processes.ts';
import { withVariables } from '../ansible/manual.ts';
import type { Results } from '../part.ts';
import { accessKey, s3ServerAt } from '../s3-server.ts';
import type { Cluster } from './cluster.ts';
import { dryRun } from './dry-run.ts';
import type { Host } from './host.ts';
import { controlAddress } from './world.ts';

const recordCount = 1_000;
const backup_environment = {
  AWS_ACCESS_KEY_ID: accessKey.id,
  AWS_SECRET_ACCESS_KEY: accessKey.secret,
  AWS_EC2_METADATA_DISABLED: 'true',
};

export async function checkBackupAndRestore(cluster: Cluster, results: Results): Promise<void> {
  const { world } = cluster.site;
  const { command, createBucket, backupUrl } = await s3ServerAt(controlAddress);
  world.start(command).process.stderr?.resume();
  await world.must(...createBucket);
  const variables = { backup_url: backupUrl, backup_environment };
  const { output, plan } = await dryRun(cluster, results, 'site', variables);
  results.check('--check announces the backup', output.includes('would be enabled') && plan.length === 3, plan.join());
  await cluster.play('site', '-e', JSON.stringify(variables));
  const saved = await save(cluster);
  const removed = await cluster.refuse('checks', (text) => text);
  results.check(
    'the variables of a backup in use must stay',
    /would lose their access/.test(removed.reason),
    removed.reason,
  );
  const { reason } = await cluster.refuse('restore', (text) => withVariables(text, { backup_url: backupUrl }));
  results.check('restore.yml refuses hosts that have data', reason.includes('Nothing was restored'), reason);

  await Promise.all(cluster.hosts.map((host) => host.replace()));
  rmSync(cluster.securityFolder, { recursive: true });
  const missing = await cluster.refuse('restore', (text) => withVariables(text, { backup_url: '/mnt/absent' }));
  results.check('restore.yml names a wrong location', /again: .*absent/.test(missing.reason), missing.reason);
  await restore(cluster, results, variables, saved);
}

/** Writes and consumes records, takes a point, and returns the contents of the cluster. */
async function save(cluster: Cluster): Promise<string> {
  await tool(cluster, 'kafka-topics.sh --create --topic saved --partitions 3');
  await tool(cluster, `kafka-verifiable-producer.sh --topic saved --max-messages ${recordCount}`);
  await tool(cluster, 'kafka-consumer-groups.sh --group billing --topic saved --reset-offsets --to-latest --execute');
  await tool(cluster, 'kafka-acls.sh --add --allow-principal User:shop --producer --topic saved');
  await tool(cluster, 'naru backup now');
  return contentsOf(cluster);
}

async function restore(cluster: Cluster, results: Results, variables: object, saved: string): Promise<void> {
  // The brokers of a host start in turn, and none becomes ready before the last has downloaded its replicas.
  const options = ['-e', JSON.stringify({ ...variables, brokers_per_host: '{{ 2 if node_id | int == 1 else 1 }}' })];
  const { output: advice } = await cluster.play('restore', ...options);
  const restored = await contentsOf(cluster);
  results.check('records, offsets and ACLs are restored', restored === saved, restored.slice(0, 400));
  const { changed, output } = await cluster.play('site', ...options);
  results.check('site.yml leaves the backup suspended', changed === 0 && output.includes('is suspended'), `${changed}`);
  await (cluster.hosts[0] as Host).must(`${/`(.* backup resume .*)`/.exec(advice)?.[1]} --force`);
  await tool(cluster, 'naru backup now');
  const { stdout } = await cluster.site.world.run([launcher('naru'), 'doctor', ...cluster.connection('secure')]);
  results.check('the doctor shows the new point', /backup: active, .* is \d+ s old/.test(stdout), stdout);
}

async function contentsOf(cluster: Cluster): Promise<string> {
  const positions = '--property print.partition=true --property print.offset=true';
  const outputs = [
    await tool(
      cluster,
      `kafka-console-consumer.sh --topic saved --from-beginning --max-messages ${recordCount} ${positions}`,
    ),
    await tool(cluster, 'kafka-consumer-groups.sh --describe --group billing'),
    await tool(cluster, 'kafka-acls.sh --list'),
  ];
  return outputs.join('').split('\n').sort().join('\n');
}

function tool(cluster: Cluster, line: string): Promise<string> {
  const [name = '', ...argv] = line.split(' ');
  return cluster.site.world.must(launcher(name), ...argv, ...cluster.connection('secure'));
}

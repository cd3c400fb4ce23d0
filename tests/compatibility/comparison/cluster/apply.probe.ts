import { Client } from '@naru/client';
import { startCluster } from '@naru/testing';
import { run } from '../../../harness/processes.ts';
import { waitUntil } from '../../../harness/wait.ts';
import type { Code } from '../probe.ts';

/** Observes `naru apply` and `naru export` with uneven replicas, and with a number as Helm prints it. */
export default async function observe(_: unknown, { root }: Code): Promise<object> {
  await using cluster = await startCluster({ brokers: 2 });
  const { bootstrapServers } = cluster;
  await using client = new Client({ bootstrapServers });
  const admin = client.admin();
  const naru = (argv: string[], input = '') =>
    run(`${root}/bin/naru`, [...argv, '--bootstrap-server', bootstrapServers], { input });
  const statusOf = async (fields: string) => (await naru(['apply', '-'], `topics: {name: a, ${fields}}`)).status;
  const configs = { 'retention.ms': '6.048e+08' };
  await admin.createTopics([{ name: 'a', assignments: [[1], [1]], configs }]).orThrow();
  await admin.alterPartitionReassignments([{ topic: 'a', partition: 1, replicas: [1, 2] }]).orThrow();
  await waitUntil(async () => (await admin.listPartitionReassignments()).length === 0, 60_000, 50);
  const [described] = await admin.describeConfigs([{ type: 'topic', name: 'a' }]);
  return {
    'described number': described?.entries.find(({ name }) => name === 'retention.ms')?.value,
    'status with the same number': await statusOf('configs: {retention.ms: 6.048e+08}'),
    'status with too few replicas': await statusOf('replicationFactor: 2'),
    'status with too many replicas': await statusOf('replicationFactor: 1'),
    'exported factor': /replicationFactor: (\d+)/.exec((await naru(['export'])).stdout)?.[1],
  };
}

import { beforeAll, expect, test } from 'vitest';
import type { Output } from '../harness/processes.ts';
import { TestCluster } from './test-cluster.ts';

const cluster = new TestCluster({ brokers: 3, coordinators: 1 });

beforeAll(async () => {
  const admin = cluster.client.admin();
  await admin.createTopics([
    {
      name: 't',
      assignments: [
        [1, 2],
        [2, 3],
      ],
    },
  ]);
  await admin.close();
  const producer = cluster.client.producer();
  await producer.sendMany(
    Array.from({ length: 100 }, (_, i) => ({ topic: 't', partition: i % 2, value: `${i}`.padEnd(1_000) })),
  );
  await producer.close();
}, 60_000);

const file = (name: string, content: unknown): string => cluster.file(name, JSON.stringify(content));
const reassign = cluster.tool('kafka-reassign-partitions.sh');
const elect = cluster.tool('kafka-leader-election.sh');

const current =
  '{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2],"log_dirs":["any","any"]},{"topic":"t","partition":1,"replicas":[2,3],"log_dirs":["any","any"]}]}';

/** Verifies repeatedly until no reassignment is in progress. Returns the output. */
async function verified(path: string): Promise<string> {
  for (;;) {
    const { stdout, status, stderr } = await reassign('--verify', '--reassignment-json-file', path);
    expect([status, stderr]).toEqual([0, '']);
    if (!stdout.includes('still in progress')) return stdout;
  }
}

test('kafka-reassign-partitions.sh proposes, executes and verifies, with the output of Kafka', async () => {
  const topics = file('topics.json', { topics: [{ topic: 't' }], version: 1 });
  const generated = await reassign('--generate', '--topics-to-move-json-file', topics, '--broker-list', '1,3');
  expect(generated.stdout.split('\n').slice(0, 4)).toEqual([
    'Current partition replica assignment',
    current,
    '',
    'Proposed partition reassignment configuration',
  ]);
  const proposal = JSON.parse(generated.stdout.split('\n')[4] as string);
  for (const { replicas } of proposal.partitions) expect([...replicas].sort()).toEqual([1, 3]);

  const target = {
    version: 1,
    partitions: [
      { topic: 't', partition: 0, replicas: [3, 1] },
      { topic: 't', partition: 1, replicas: [1, 3, 2] },
    ],
  };
  const path = file('move.json', target);
  expect(await reassign('--execute', '--reassignment-json-file', path)).toEqual({
    status: 0,
    stderr: '',
    stdout:
      `Current partition replica assignment\n\n${current}\n\n` +
      'Save this to use as the --reassignment-json-file option during rollback\n' +
      'Successfully started partition reassignments for t-0,t-1\n',
  });
  expect(await verified(path)).toBe(
    'Status of partition reassignment:\nReassignment of partition t-0 is completed.\nReassignment of partition t-1 is completed.\n',
  );
  expect((await reassign('--list')).stdout).toBe('No partition reassignments found.\n');
  expect((await reassign('--cancel', '--reassignment-json-file', path)).stdout).toBe(
    'None of the specified partition reassignments are active.\n',
  );

  // KIP-73: the throttle stays until a `--verify` after the reassignment removes it.
  const back = file('back.json', JSON.parse(current));
  const throttled = await reassign('--execute', '--reassignment-json-file', back, '--throttle', '5000000');
  expect(throttled.stdout).toContain('The inter-broker throttle limit was set to 5000000 B/s\n');
  expect(await verified(back)).toContain('\nClearing topic-level throttles on topics t\n');
  expect((await reassign('--verify', '--reassignment-json-file', back)).stdout).not.toContain('Clearing');
  expect(await reassign('--execute', '--reassignment-json-file', path)).toMatchObject({ status: 0, stderr: '' });
  await verified(path);

  // Kafka's tool prints the broker's own directory in the plan for a rollback. PowerShell saves files as UTF-16.
  const admin = cluster.client.admin();
  const directory = (await admin.describeLogDirs([1])).get(1)?.[0]?.path;
  await admin.close();
  const move = (path: string | undefined) =>
    JSON.stringify({ partitions: [{ topic: 't', partition: 0, replicas: [3, 1], log_dirs: ['any', path] }] });
  const rollback = cluster.file('rollback.json', Buffer.from(`\ufeff${move(directory)}`, 'utf16le'));
  expect(await reassign('--execute', '--reassignment-json-file', rollback)).toMatchObject({ status: 0, stderr: '' });
  const elsewhere = cluster.file('elsewhere.json', move('/no/such'));
  expect((await reassign('--execute', '--reassignment-json-file', elsewhere)).stderr).toContain(
    `broker 1 has no directory '/no/such': "log_dirs" of t-0 can be '${directory}' or "any"`,
  );

  const consumer = cluster.client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign([0, 1].map((partition) => ({ topic: 't', partition })));
  let read = 0;
  while (read < 100) read += (await consumer.poll(1_000)).length;
  await consumer.close();

  const refused = await reassign(
    '--execute',
    '--reassignment-json-file',
    file('nowhere.json', { version: 1, partitions: [{ topic: 't', partition: 0, replicas: [9] }] }),
  );
  expect(refused.status).toBe(1);
  expect(refused.stderr).toContain('Error reassigning partition(s):\nt-0: ');
  expect(refused.stderr).toContain('broker 9, but no such broker is registered');
}, 60_000);

test('kafka-leader-election.sh elects preferred leaders, with the output of Kafka', async () => {
  const all = await elect('--election-type', 'preferred', '--all-topic-partitions');
  expect([all.status, all.stderr]).toEqual([0, '']);
  const one = ['--election-type', 'PREFERRED', '--topic', 't', '--partition', '0'];
  expect((await elect(...one)).stdout).toBe('Valid replica already elected for partitions t-0\n');
  const admin = cluster.client.admin();
  const [topic] = await admin.describeTopics(['t']).settled();
  if (topic === undefined || 'error' in topic) throw new Error('t cannot be described');
  expect(topic.partitions.map(({ leader }) => leader)).toEqual([3, 1]);
  await admin.alterPartitionReassignments([{ topic: 't', partition: 0, replicas: [1, 3] }]);
  expect((await elect(...one)).stdout).toBe('Successfully completed leader election (PREFERRED) for partitions t-0\n');
  await admin.close();
  const list = file('elect.json', { partitions: [{ topic: 't', partition: 7 }] });
  const failed = await elect('--election-type', 'unclean', '--path-to-json-file', list);
  expect(failed).toMatchObject({ status: 1, stderr: '1 replica(s) could not be elected\n' });
  expect(failed.stdout).toMatch(/^Error completing leader election \(UNCLEAN\) for partition: t-7: /);
}, 60_000);

test('invalid input is a one-line error and changes nothing', async () => {
  const usage = async (finished: Promise<Output>): Promise<string> => (await finished).stderr;
  expect(await usage(reassign())).toContain('exactly one action');
  expect(await usage(reassign('--execute'))).toContain('--reassignment-json-file is missing');
  expect(await reassign('--list', '--throttle', '100')).toMatchObject({
    status: 0,
    stderr: '--throttle has no effect without --execute\n',
  });
  expect(await usage(reassign('--list', '--throttle', 'slow'))).toContain('--throttle must be a whole number');
  const twice = file('twice.json', { partitions: [1, 1].map(() => ({ topic: 't', partition: 0, replicas: [1] })) });
  expect(await usage(reassign('--verify', '--reassignment-json-file', twice))).toContain('t-0 is listed twice');
  expect(await usage(elect('--election-type', 'any', '--all-topic-partitions'))).toContain('preferred or unclean');
  expect(await usage(elect('--election-type', 'preferred'))).toContain('exactly one of');
}, 60_000);

test('kafka-cluster.sh prints the cluster id and its brokers, and does not unregister a running one', async () => {
  const tool = cluster.tool('kafka-cluster.sh');
  expect((await tool('cluster-id')).stdout).toMatch(/^Cluster ID: [\w-]{22}\n$/);
  expect((await tool('list-endpoints')).stdout.match(/^[123] +localhost +\d+ +null +broker/gm)).toHaveLength(3);
  const { stdout } = await tool('list-endpoints', '--include-fenced-brokers');
  expect(stdout.match(/^[123] +localhost +\d+ +null +unfenced +broker/gm)).toHaveLength(3);
  expect(await tool('unregister', '--id', '2')).toMatchObject({ status: 1, stdout: '' });
  expect((await tool('unregister')).stderr).toContain('unregister needs --id');
}, 60_000);

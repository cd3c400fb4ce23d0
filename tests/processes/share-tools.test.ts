import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PostponeError } from '@naru/client';
import { beforeAll, expect, test, vi } from 'vitest';
import { launcher } from '../harness/processes.ts';
import { createTopic } from '../harness/topics.ts';
import { TestCluster } from './test-cluster.ts';

vi.setConfig({ testTimeout: 240_000, hookTimeout: 120_000 });
const cluster = new TestCluster({ brokers: 1, coordinators: 1 });
const groups = (flags: string) => cluster.run('kafka-share-groups.sh', flags.split(' '));
const consume = (flags: string) => cluster.run('kafka-console-share-consumer.sh', `--topic jobs ${flags}`.split(' '));
const admin = () => cluster.client.admin();
const start = (group: string) =>
  admin()
    .alterShareGroupOffsets(group, [{ topic: 'jobs', partition: 0, offset: 0n }])
    .orThrow();
const countsOf = async (group: string) => (await admin().listShareGroupOffsets(group).settled())[0]?.counts;

beforeAll(async () => {
  const { client } = cluster;
  for (const [name, partitions] of Object.entries({ t: 2, u: 1, jobs: 1 }))
    await createTopic(client, { name, partitions });
  await using producer = client.producer();
  await producer.sendMany(Array.from({ length: 20 }, (_, i) => ({ topic: 't', partition: i % 2, value: `${i}` })));
  await producer.sendMany([...'abcdef'].map((value) => ({ topic: 'jobs', value })));
  await admin()
    .alterGroupOffsets('plain', [{ topic: 't', partition: 0, offset: 1n }])
    .orThrow();
  const worker = client.worker({ groupId: 'busy', clientId: 'tester', topics: ['u'] }, () => {});
  await vi.waitUntil(() => worker.health().assignedPartitions === 1, 60_000);
});

/** Masks the address, the member id and the epochs, and sorts the lines, because Kafka's rows have no order. */
function comparable(text: string): string[] {
  const masked = text
    .replace(/\S+:\d+ {2}\(\d+\) +/, ({ length }) => 'x'.repeat(length))
    .replace(/CONSUMER-ID +|\S+ (?=\/127)/g, '')
    .replace(/^busy .*/m, (row) => (text.includes('EPOCH') ? row.replace(/ \d /g, ' n ') : row));
  return masked.split('\n').sort();
}

test("kafka-share-groups.sh prints what Kafka's tool prints, over both protocols in turn", async () => {
  const [, ...cases] = readFileSync(join(import.meta.dirname, 'share-tools.txt'), 'utf8').split(/^\$ /m);
  expect(cases).toHaveLength(18);
  for (const [i, text] of cases.entries()) {
    const flags = text.slice(0, text.indexOf('\n'));
    const config = cluster.file('client.properties', `protocol=${i % 2 === 0 ? 'naru' : 'kafka'}`);
    const { status, stdout, stderr } = await groups(`${flags} --command-config ${config}`);
    expect.soft([status, comparable(stdout)], flags + stderr).toEqual([0, comparable(text.slice(flags.length + 1))]);
  }
});

test.for([
  ['--delete --group plain --group busy', /'plain' could not be deleted.*\n.*'busy' could not be deleted/],
  ['--delete --all-groups --dry-run', /--dry-run needs --reset-offsets/],
  ['--delete --group busy --keys', /--keys needs --describe/],
  ['--describe --group busy --keys 101', /at most 100 keys/],
  ['--describe --group absent', /'absent' cannot be described/],
  ['--reset-offsets --group busy --topic u --to-latest --execute', /is not empty/],
  ['--reset-offsets --group plain --topic t --to-latest --dry-run', /is not a share group/],
  ['--reset-offsets --group new --topic t --to-latest', /either --dry-run or --execute/],
  ['--delete-offsets --group busy --topic u:0', /without partitions/],
] as const)('%s fails', async ([flags, message]) => {
  const { status, stdout, stderr } = await groups(flags);
  expect([status, stdout + stderr]).toEqual([1, expect.stringMatching(message)]);
});

test('kafka-consumer-groups.sh leaves share groups alone, and says so', async () => {
  await start('kept');
  const tool = cluster.tool('kafka-consumer-groups.sh');
  const hint = expect.stringContaining('kafka-share-groups.sh');
  expect(await tool('--list')).toMatchObject({ status: 0, stdout: 'plain\n', stderr: hint });
  expect(await tool('--describe', '--group', 'kept')).toMatchObject({ status: 1, stdout: hint });
  expect(await tool('--delete', '--all-groups')).toMatchObject({ status: 0, stderr: hint });
  expect(await admin().listGroups()).toMatchObject([{ groupId: 'busy' }, { groupId: 'kept' }]);
});

test.for(['naru', 'kafka'])('the consumer acknowledges only what it prints, over the protocol of %s', async (name) => {
  await start(name);
  const print = (flags: string) =>
    consume(`--group ${name} --command-property protocol=${name} --formatter-property print.delivery=true ${flags}`);
  const stderr = 'Processed a total of 1 messages\n';
  expect(await print('--max-messages 1 --release')).toMatchObject({ status: 0, stdout: 'Delivery:1\ta\n', stderr });
  expect(await print('--max-messages 1 --reject')).toMatchObject({ status: 0, stdout: 'Delivery:2\ta\n', stderr });
  expect((await print('--max-messages 2')).stdout).toBe('Delivery:1\tb\nDelivery:1\tc\n');
  expect(await countsOf(name)).toMatchObject({ waiting: 3, locked: 0, dead: 1 });
  expect((await print('--max-messages 1')).stdout).toBe('Delivery:1\td\n');
});

test('the consumer returns a record that it cannot print, unless it is told to reject it', async () => {
  const flags = '--value-deserializer long';
  expect(await consume(flags)).toMatchObject({ status: 1, stderr: expect.stringContaining('jobs-0 at offset 0') });
  const argv = ['--bootstrap-server', cluster.bootstrapServers, '--topic', 'jobs'];
  const unread = spawn(launcher('kafka-console-share-consumer.sh'), argv);
  unread.stdout.destroy();
  await once(unread, 'exit');
  expect((await consume('--max-messages 1 --property print.delivery=true')).stdout).toBe('Delivery:1\ta\n');
  expect(await consume(`${flags} --reject-message-on-error --max-messages 5`)).toMatchObject({ status: 0, stdout: '' });
  expect(await countsOf('console-share-consumer')).toMatchObject({ waiting: 0, dead: 5 });
  expect(await consume('--timeout-ms 300')).toMatchObject({ status: 0, stderr: 'Processed a total of 0 messages\n' });
});

test('--keys names the keys that hold up the most jobs, and leads to the blocking record', async () => {
  await createTopic(cluster.client, { name: 'steps', partitions: 1 });
  await cluster.client
    .producer()
    .sendMany([...'abbbacc'].map((key, i) => ({ topic: 'steps', key, value: `job ${i}` })));
  await using _worker = cluster.client.worker({ groupId: 'shop', topics: ['steps'], orderBy: 'key' }, () => {
    throw new PostponeError(3_600_000);
  });
  await vi.waitUntil(async () => (await countsOf('shop'))?.delayed === 3, 60_000);
  const { status, stdout, stderr } = await groups('--describe --group shop --keys 2');
  expect([
    status,
    stdout
      .replace(/\d+s|\S+Z/g, 'TIME')
      .replace(/ +/g, ' ')
      .trim()
      .split('\n'),
  ]).toEqual([
    0,
    [
      "Jobs of the share group 'shop' that wait for their keys: 4",
      '',
      'TOPIC PARTITION WAITING OFFSET STATE DELIVERIES AGE MEMBER NEXT-ATTEMPT KEY',
      'steps 0 2 1 postponed 0 TIME - TIME "b"',
      'steps 0 1 0 postponed 0 TIME - TIME "a"',
    ],
  ]);
  const [, tool = '', flags = ''] = /run (\S+) with (.*)/.exec(stderr) ?? [];
  expect((await cluster.run(tool, flags.split(' '))).stdout).toBe('job 1\n');
  expect((await groups('--describe --group busy --keys')).stdout).toContain('does not order its jobs by key');
});

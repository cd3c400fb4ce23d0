// Each command destroys only what it names, and says what that is. The commands run in this process.
import { Client, UnrecoverableError } from '@naru/client';
import { startCluster } from '@naru/testing';
import { afterAll, expect, test, vi } from 'vitest';
import type { Command } from '../../services/cli/src/command.ts';

const cluster = await startCluster({
  settings: {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  },
});
const client = new Client({ bootstrapServers: cluster.bootstrapServers, logger: false });
const admin = client.admin();

afterAll(async () => {
  await client.close();
  await cluster.stop();
});

/** Returns the lines of standard error. */
async function run(name: string, line: string, ...more: string[]): Promise<string[]> {
  const { command }: { command: Command } = await import(`../../services/cli/src/commands/${name}.ts`);
  const [stdout, stderr] = [process.stdout, process.stderr].map((one) => vi.spyOn(one, 'write').mockReturnValue(true));
  try {
    expect(await command.run([`--bootstrap-server=${cluster.bootstrapServers}`, ...line.split(' '), ...more])).toBe(0);
    return stderr?.mock.calls.map(([text]) => String(text).trimEnd()) ?? [];
  } finally {
    stdout?.mockRestore();
    stderr?.mockRestore();
  }
}

/** Ten old records. The group `TOPIC-reader` has read five. For `TOPIC-queue`, three are dead and seven wait. */
async function createBacklog(topic: string): Promise<void> {
  await admin.createTopics([{ name: topic, partitions: 1 }]).orThrow();
  await using producer = client.producer();
  const send = (length: number) =>
    producer.sendMany(Array.from({ length }, () => ({ topic, value: 'v', timestamp: Date.now() - 60_000 })));
  await send(3);
  const worker = client.worker({ groupId: `${topic}-queue`, topics: [topic] }, () =>
    Promise.reject(new UnrecoverableError('no')),
  );
  await expect.poll(() => admin.listDeadJobs(`${topic}-queue`)).toHaveLength(3);
  await worker.close();
  await send(7);
  await admin.alterGroupOffsets(`${topic}-reader`, [{ topic, partition: 0, offset: 5n }]).orThrow();
}

test('the deletion of a topic spares a similar name, and names each group', async () => {
  await Promise.all(['logs.eu', 'logs-eu'].map(createBacklog));
  await expect(run('topics', '--delete --topic logs.eu --partitions 1')).rejects.toThrow('deletes whole topics');
  expect(await run('topics', '--delete --topic logs.eu')).toEqual([
    'Deleting up to 10 records of logs.eu.',
    'The share group logs.eu-queue will lose 3 dead jobs and up to 7 unfinished jobs of logs.eu.',
    'The group logs.eu-reader will lose up to 5 unread records of logs.eu.',
    'Deleted topic logs.eu.',
  ]);
  await expect(run('topics', '--alter --topic logs.eu --partitions 2')).rejects.toThrow('does not exist');
  expect(await admin.fetchTopicOffsets('logs-eu')).toMatchObject([{ low: 0n, high: 10n }]);
});

test('a shorter retention, a reset and the deletion of a group count what they give up', async () => {
  await createBacklog('t');
  expect(await run('configs', '--alter --topic t --add-config retention.ms=3600000,retention.bytes=1000000')).toEqual(
    [],
  );
  expect(await run('share-groups', '--reset-offsets --group t-queue --topic t --to-offset 2 --dry-run')).toEqual([
    'The share group t-queue keeps 2 dead jobs of t.',
  ]);
  expect(await run('share-groups', '--reset-offsets --group t-queue --topic t --to-offset 6 --execute')).toEqual([
    'The share group t-queue will skip up to 3 unfinished jobs of t.',
    'The share group t-queue keeps 3 dead jobs of t.',
  ]);
  expect(await run('share-groups', '--delete --group t-queue')).toEqual([
    'The share group t-queue will lose 3 dead jobs and up to 4 unfinished jobs of t.',
  ]);
  expect(await run('configs', '--alter --topic t --add-config retention.ms=30000')).toEqual([
    'The new settings can delete up to 10 records of t.',
    'The group t-reader can lose up to 5 unread records of t.',
  ]);
  await expect(run('consumer-groups', '--delete --group t-reader --dry-run')).rejects.toThrow('--dry-run needs');
  await expect(run('consumer-groups', '--delete --group t-reader --topic t')).rejects.toThrow('deletes whole groups');
  expect(await run('consumer-groups', '--delete --group t-reader')).toEqual([
    'The group t-reader will lose its position before up to 5 unread records of t.',
  ]);
});

test('a removal of ACLs keeps to its name and operation', async () => {
  await run('acls', '--add --topic a --deny-principal User:app --operation Read --operation Write');
  await expect(run('acls', '--add --deny-principal User:app --topic b --topic b*')).rejects.toThrow(
    'Nothing was added',
  );
  await expect(run('acls', '--remove --force --topic', 'a ')).rejects.toThrow('Nothing was removed');
  expect(await run('acls', '--remove --force --topic a --operation Read')).toEqual([
    expect.stringMatching(/^Removed ACL .*name=a,.*operation=READ/),
  ]);
  expect(await admin.describeAcls()).toMatchObject([{ entry: { operation: 'write' } }]);
});

test.each(['alice ', 'User:alice', '*'])('neither a quota nor a user can have the name %j', async (user) => {
  for (const setting of ['producer_byte_rate=1', 'SCRAM-SHA-256=[password=secret]'])
    await expect(run('configs', `--alter --add-config ${setting} --user`, user)).rejects.toThrow('No user can have');
});

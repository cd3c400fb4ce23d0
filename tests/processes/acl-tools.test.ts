import { expect, test } from 'vitest';
import type { Output } from '../harness/processes.ts';
import { TestCluster } from './test-cluster.ts';

// The expected output is that of Apache Kafka 4's `kafka-acls.sh`.

const brokerSettings = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};
const cluster = new TestCluster({ brokers: 2, coordinators: 1, brokerSettings });
const acls = cluster.tool('kafka-acls.sh');

/** On a busy machine, a client may report on standard error that it still waits for a broker. */
function printed(...lines: string[]): Omit<Output, 'stderr'> {
  return { status: 0, stdout: lines.map((line) => `${line}\n`).join('') };
}

function resource(type: string, name: string, patternType = 'LITERAL'): string {
  return `ResourcePattern(resourceType=${type}, name=${name}, patternType=${patternType})`;
}

function entry(principal: string, operation: string, host = '*', permission = 'ALLOW'): string {
  return `(principal=${principal}, host=${host}, operation=${operation}, permissionType=${permission})`;
}

test('ACLs are added, listed and removed', async () => {
  const given = ['--topic', 'orders', '--allow-principal', 'User:alice', '--allow-host', '10.0.0.1'];
  const [topic, alice] = [resource('TOPIC', 'orders'), entry('User:alice', 'READ', '10.0.0.1')];
  const adding = printed(`Adding ACLs for resource \`${topic}\`: `, ` \t${alice}`, '');
  const deny = entry('User:*', 'ALL', '*', 'DENY');
  expect(await acls('--add', ...given, '--operation', 'Read')).toMatchObject(adding);
  expect(await acls('--add', ...given, '--operation', 'Read')).toMatchObject(
    printed(`Acl (pattern=${topic}, entry=${alice}) already exists.`),
  );
  const prefix = resource('GROUP', 'bill', 'PREFIXED');
  const prefixed = ['--resource-pattern-type', 'prefixed', '--group', 'bill'];
  expect(await acls('--add', '--deny-principal', 'User:*', ...prefixed)).toMatchObject({ status: 0 });
  const listed = [`Current ACLs for resource \`${topic}\`:`, `\t${alice}`, ''];
  const denied = [`Current ACLs for resource \`${prefix}\`:`, `\t${deny}`, ''];
  expect((await acls('--list')).stdout.split('\n').sort()).toEqual([...listed, ...denied, ''].sort());
  expect(await acls('--list', '--topic', 'orders')).toMatchObject(printed(...listed));
  expect(await acls('--list', '--group', 'billing')).toMatchObject(printed());
  expect(await acls('--list', '--group', 'billing', '--resource-pattern-type', 'match')).toMatchObject(
    printed(...denied),
  );
  expect(await acls('--list', '--principal', 'User:alice')).toMatchObject(
    printed('ACLs for principal `User:alice`', ...listed),
  );
  expect(await acls('--remove', '--force', ...prefixed)).toMatchObject(printed());
  expect(await acls('--list')).toMatchObject(printed(...listed));
});

test('--remove asks, and removes nothing without a yes', async () => {
  await acls('--add', '--cluster', '--allow-principal', 'User:ops', '--operation', 'describe-configs');
  const remove = (input: string): Promise<Output> => cluster.run('kafka-acls.sh', ['--remove', '--cluster'], input);
  const filter = resource('CLUSTER', 'kafka-cluster');
  const question = `Are you sure you want to delete all ACLs for resource filter \`${filter}\`? (y/n)`;
  expect(await remove('n\n')).toMatchObject(printed(question));
  expect(await remove('')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('no confirmation was received'),
  });
  expect((await acls('--list', '--cluster')).stdout).toContain(entry('User:ops', 'DESCRIBE_CONFIGS'));
  expect(await remove('y\n')).toMatchObject(printed(question));
  expect(await acls('--list', '--cluster')).toMatchObject(printed());
});

test('--producer and --consumer add what these clients need', async () => {
  const roles = ['--producer', '--idempotent', '--consumer', '--topic', 'events', '--group', 'readers'];
  const { stdout } = await acls('--add', ...roles, '--transactional-id', 'tx', '--allow-principal', 'User:app');
  const sections = stdout.split('Adding ACLs for resource ').slice(1);
  const operations = sections.map((text) => [
    /name=([^,]+)/.exec(text)?.[1],
    ...Array.from(text.matchAll(/operation=(\w+)/g), (match) => match[1]),
  ]);
  expect(operations).toEqual([
    ['events', 'WRITE', 'DESCRIBE', 'CREATE', 'READ'],
    ['readers', 'READ'],
    ['tx', 'WRITE', 'DESCRIBE'],
    ['kafka-cluster', 'IDEMPOTENT_WRITE'],
  ]);
});

test('a request that the broker rejects is an error with the reason', async () => {
  const refused = await acls('--add', '--topic', 'a', '--allow-principal', 'User:a', '--allow-host', 'db1');
  const stderr =
    "Error while executing ACL command: The host 'db1' is not an IP address, a range such as 10.0.0.0/8, or *.";
  expect(refused).toMatchObject({ status: 1, stderr: expect.stringContaining(stderr) });
});

import { expect, test } from 'vitest';
import { TestCluster } from './test-cluster.ts';

const cluster = new TestCluster({ brokers: 1, coordinators: 1 });
const transactions = cluster.tool('kafka-transactions.sh');
const topic = ['--topic', 't', '--partition', '0'];

/** The cells of a table, which are padded and end with a tab. */
async function table(...argv: string[]): Promise<readonly (readonly string[])[]> {
  // On a busy machine, the tool may report on standard error that a broker has not responded yet.
  const { status, stdout } = await transactions(...argv);
  expect(status).toBe(0);
  const lines = stdout.slice(0, -1).split('\n');
  expect(new Set(lines.map((line) => line.lastIndexOf('\t'))).size, 'columns are aligned').toBe(1);
  return lines.map((line) => line.split('\t').map((cell) => cell.trimEnd()));
}

test('kafka-transactions.sh shows and ends an open transaction', async () => {
  await using admin = cluster.client.admin();
  await admin.createTopics([{ name: 't', partitions: 1, replicationFactor: 1 }]).orThrow();
  await using producer = cluster.client.producer({ transactionalId: 'shop-1' });
  const transaction = await producer.transaction();
  await transaction.send({ topic: 't', value: 'one' });
  const [[, listed = []], [, described = []], [, writing = []], hanging, ...refused] = await Promise.all([
    table('list', '--transactional-id-pattern', 'shop-.*'),
    table('describe', '--transactional-id', 'shop-1'),
    table('describe-producers', ...topic),
    table('find-hanging', ...topic, '--max-transaction-timeout', '0'),
    transactions('abort', ...topic, '--start-offset', '0'),
    transactions('commit', ...topic, '--start-offset', '0', '--force'),
  ]);
  const [producerId] = writing;
  expect(listed).toEqual(['shop-1', '1', producerId, 'Ongoing', '']);
  const time = expect.stringMatching(/^\d+$/);
  expect(described).toEqual(['1', 'shop-1', producerId, '0', 'Ongoing', '60000', time, time, 't-0', '']);
  expect(writing).toEqual([producerId, '0', '-1', '0', time, '0', '']);
  expect(hanging, 'its coordinator ends it').toHaveLength(1);
  const refusal = { status: 1, stderr: expect.stringContaining("'shop-1' and is not hanging (Ongoing)") };
  expect(refused).toMatchObject([refusal, refusal]);

  const [ended, absent] = await Promise.all(
    ['shop-1', 'absent'].map((id) => transactions('forceTerminateTransaction', '--transactionalId', id)),
  );
  expect(ended).toMatchObject({ status: 0, stdout: '' });
  expect(absent).toMatchObject({ status: 1, stderr: expect.stringContaining("transactional id 'absent': ") });
  await expect(transaction.commit()).rejects.toMatchObject({ name: 'ProducerFencedError' });
  const [found] = await admin.describeProducers([{ topic: 't', partition: 0 }]).orThrow();
  expect(found?.producers.map(({ transactionStart }) => transactionStart)).toEqual([undefined]);
}, 120_000);

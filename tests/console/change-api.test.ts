import { BatchBuilder } from '@naru/record';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { ApiClient } from './api-client.ts';
import { ConsoleCluster } from './console-cluster.ts';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });
const patiently = { timeout: 60_000 };

let cluster: ConsoleCluster;
let api: ApiClient;

const eventually = (path: string) => expect.poll(() => api.get(path), patiently);

async function write(topic: string, count: number): Promise<void> {
  await using producer = cluster.client().producer();
  await Promise.all(
    Array.from({ length: count }, () => producer.send({ topic, partition: 0, value: 'x'.repeat(1_000) })),
  );
}

async function create(name: string, records = 0): Promise<string> {
  await cluster
    .client()
    .admin()
    .createTopics([{ name, assignments: [[1]] }])
    .orThrow();
  await write(name, records);
  return name;
}

beforeAll(async () => {
  const replicas = { 'offsets.topic.replication.factor': 1, 'transaction.state.log.replication.factor': 1 };
  cluster = await ConsoleCluster.startSecured(2, replicas);
  api = await cluster.signIn('admin');
  await create('base', 3);
});

afterAll(() => cluster?.[Symbol.asyncDispose]());

test('a preview changes nothing, and can be applied once', async () => {
  const preview = await api.preview('create-topic', {
    name: 'new',
    replicationFactor: 1,
    partitions: 2,
    settings: { 'retention.ms': '900000' },
  });
  await expect(api.get('topics/new')).rejects.toThrow('404');
  const responses = await Promise.all([1, 2].map(() => api.request('POST', 'apply', { id: preview.id })));
  expect(responses.map(({ status }) => status).sort()).toEqual([200, 409]);
  expect(await api.get('topics/new')).toMatchObject({ total: 2 });
  await api.change('add-partitions', { topic: 'new', partitions: 3 });
  await eventually('topics/new').toMatchObject({ total: 3 });
  expect(JSON.stringify(await api.get('timeline'))).toContain('Partitions were added to new');
});

test('only settings that destroy records need a confirmation', async () => {
  const topic = await create('tuned');
  const retain = (ms: string | null) => ({ topic, settings: { 'retention.ms': ms } });
  expect(await api.change('alter-topic', retain('-1'))).toMatchObject({ confirmation: null });
  await expect.poll(() => api.preview('alter-topic', retain('-1')), patiently).toMatchObject({ id: null });
  const rows = [['retention.ms', '-1', '604800000']];
  expect(await api.change('alter-topic', retain(null))).toMatchObject({ confirmation: topic, rows });
  expect(JSON.stringify(await api.get('timeline'))).toContain('The settings of tuned');
});

test('a deletion needs the typed name, and spares a new topic of that name', async () => {
  const topic = await create('doomed', 2);
  const preview = await api.preview('delete-topic', { topic });
  expect(preview.rows).toEqual([[0, 2]]);
  for (const confirmation of [null, 'Doomed'])
    await expect(api.apply({ ...preview, confirmation })).rejects.toThrow('400');
  await api.change('delete-topic', { topic });
  await vi.waitFor(() => create(topic), patiently);
  await expect(api.apply(preview)).rejects.toThrow('409 the cluster has changed');
});

test('records that are written after the preview are not deleted', async () => {
  const topic = await create('trimmed', 3);
  await api.change('reset-offsets', { group: 'slow', topic, to: { offset: 1 } });
  const preview = await api.preview('delete-records', { topic, before: 'latest' });
  expect(preview.summary).toBe('Delete up to 3 records of trimmed.');
  expect(preview.warnings).toContain('The group slow will lose up to 2 unread records of trimmed.');
  await write(topic, 2);
  await api.apply(preview);
  expect(await api.get('topics/trimmed/extents')).toMatchObject([{ firstOffset: 3, endOffset: 5 }]);
});

test('offsets are reset, and groups are deleted', async () => {
  const at = { group: 'g', topic: 'base' };
  await api.change('reset-offsets', { ...at, to: { timeMs: 0 } });
  const stale = await api.preview('reset-offsets', { ...at, to: 'latest' });
  const { warnings } = await api.change('reset-offsets', { ...at, partition: 0, to: { offset: 2 } });
  expect(warnings).toEqual([expect.stringMatching(/^The group \S+ will skip up to 2 unread records of /)]);
  await expect(api.apply(stale)).rejects.toThrow('409');
  expect(await api.get('group?id=g')).toMatchObject({ lag: 1 });
  await api.change('delete-group', { group: 'g' });
  await expect(api.preview('delete-group', { group: 'g' })).rejects.toThrow('404');
});

test('the preview refuses a rule that can never match', async () => {
  const acl = { principal: 'User:reader', host: '*', permission: 'deny', operation: 'read' } as const;
  const acls = [{ ...acl, resourceType: 'topic', resourceName: 'base*', patternType: 'literal' }] as const;
  await expect(api.preview('create-acls', { acls })).rejects.toThrow('400 No topic can have');
  await expect(api.preview('set-user', { user: 'User:bob', password: 'x' })).rejects.toThrow('400 No user can have');
  const quota = { entity: { user: 'reader ' }, limits: { producer_byte_rate: 1_000 } };
  await expect(api.preview('set-quota', quota)).rejects.toThrow('No user can have');
});

test('quotas are set and removed', async () => {
  const quota = { entity: { user: 'reader', clientId: null }, limits: { producer_byte_rate: 1_000 } };
  await api.change('set-quota', quota);
  await eventually('quotas').toEqual([quota]);
  await api.change('set-quota', { ...quota, limits: { producer_byte_rate: null } });
  await eventually('quotas').toEqual([]);
});

test('an open transaction and a hanging one are aborted', async () => {
  const topic = await create('stuck', 1);
  // Appended without asking a coordinator, as brokers before KIP-890 did.
  const found = cluster.broker(1).replicas.find(topic, '', 0);
  const builder = new BatchBuilder({ isTransactional: true });
  builder.setProducer(7_000_000, 3, 0);
  builder.append(null, Buffer.from('late'), Date.now());
  const records = builder.close();
  if (found.kind === 'partition') found.partition.append(records, true, found.partition.prepareVerification(records));
  await (await cluster.client().producer({ transactionalId: 'shop' }).transaction()).send({ topic, value: 'open' });
  expect(await api.get('transactions')).toMatchObject({ transactions: [{ id: 'shop', state: 'Ongoing' }] });
  expect(await api.get('transactions/hanging')).toMatchObject([{ topic, startOffset: 1 }]);
  await api.change('abort-hanging-transaction', { topic, partition: 0, startOffset: 1 });
  await api.change('abort-transaction', { transactionalId: 'shop' });
  const stable = () =>
    cluster
      .client()
      .admin()
      .listOffsets([{ topic, partition: 0, spec: 'latest' }], { isolationLevel: 'read_committed' });
  await expect.poll(stable, patiently).toMatchObject([{ offset: 5n }]);
});

test('a drain is started, cancelled and completed, and a rebalance refills the broker', async () => {
  await create('large', 5_000);
  await api.change('drain', { broker: 1, throttle: 10_000 });
  await eventually('reassignments').toMatchObject({
    job: { state: 'running' },
    totalBytes: expect.toSatisfy((n) => n > 5e6),
  });
  await api.change('cancel-reassignments', {});
  await eventually('reassignments').toMatchObject({ job: { state: 'cancelled' }, moves: [] });
  await api.change('drain', { broker: 1 });
  await eventually('reassignments').toMatchObject({ job: { state: 'completed', drainedBrokers: [1] }, total: 0 });
  await eventually('overview').toMatchObject({ brokers: [{ replicas: 0 }, {}] });
  await api.change('rebalance', { include: [1] });
  await eventually('reassignments').toMatchObject({ job: { state: 'completed', drainedBrokers: [] } });
  await eventually('overview').not.toMatchObject({ brokers: [{ replicas: 0 }, {}] });
});

test.each([
  ['drain', { broker: 9 }, '9'],
  ['create-topic', [], 'JSON object'],
  ['create-topic', { name: '<b>' }, '<b>'],
  ['create-topic', { name: 'x', replicationFactor: 9 }, '9'],
  ['alter-topic', { topic: 'base', settings: { 'retention.ms': 'soon' } }, 'retention.ms'],
  ['alter-topic', { topic: 'base', settings: { retention: '1' } }, 'retention'],
  ['add-partitions', { topic: 'base', partitions: 1 }, 'partition'],
  ['delete-records', { topic: 'base', partiton: 0, before: 'latest' }, "unknown field 'partiton'"],
  ['delete-records', { topic: 'base', partition: null, before: 'latest' }, 'partition must be'],
  ['delete-records', { topic: 'base', before: { offset: 99 } }, 'beyond 3'],
  ['delete-topic', { topic: '__consumer_offsets' }, 'internal'],
  ['delete-acls', { acls: [{ principal: 'User:reader' }] }, 'resourceType'],
  ['set-quota', { entity: { ip: 'a' }, limits: { producer_byte_rate: -1 } }, 'positive'],
])('the preview of %s rejects %j', async (kind, input, text) => {
  expect(await api.request('POST', `changes/${kind}`, input)).toMatchObject({
    status: 400,
    text: expect.stringContaining(text),
  });
});

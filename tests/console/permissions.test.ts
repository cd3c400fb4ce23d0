import type { NewAcl } from '@naru/client';
import type { BrokerView } from '@naru/console';
import { createNodeRuntime } from '@naru/runtime/node';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { ApiRoute } from '../../services/console/src/api-route.ts';
import type { Acl, ChangeInputs } from '../../services/console/src/api-types.ts';
import { ClientPool } from '../../services/console/src/client-pool.ts';
import { apiRoutes } from '../../services/console/src/routes.ts';
import type { ApiClient, ApiResponse } from './api-client.ts';
import { ConsoleCluster, passwords } from './console-cluster.ts';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });
const patiently = { timeout: 60_000 };

const view = { runtime: createNodeRuntime(), settings: {} } as unknown as BrokerView;
const routes = apiRoutes(view, new ClientPool(view));

/** The name of a topic, a group and a transactional id that only the administrator may see. */
const secret = 'salaries';
const [topic, group] = [secret, secret];
const acl: Acl = {
  principal: 'User:nobody',
  host: '*',
  permission: 'allow',
  operation: 'all',
  resourceType: 'topic',
  resourceName: '*',
  patternType: 'literal',
};
const inputs: ChangeInputs = {
  'create-topic': { name: 'new' },
  'alter-topic': { topic, settings: { 'retention.ms': '1' } },
  'add-partitions': { topic, partitions: 9 },
  'delete-records': { topic, before: 'latest' },
  'delete-topic': { topic },
  'register-schema': { subject: `${topic}-value`, type: 'AVRO', schema: '"int"' },
  'delete-schema': { subject: `${topic}-value` },
  'reset-offsets': { group, topic, to: 'latest' },
  'delete-group': { group },
  'clear-losses': { group },
  'retry-dead-job': { group, topic, partition: 0, offset: 0 },
  'retry-dead-jobs': { group },
  'cancel-scheduled': { topic, id: secret },
  'send-scheduled': { topic, id: secret },
  'send-failed-scheduled': { topic },
  'clear-scheduled-losses': { topic },
  'create-acls': { acls: [acl] },
  'delete-acls': { acls: [acl] },
  'set-user': { user: 'admin', password: 'x' },
  'delete-user': { user: 'admin' },
  'set-quota': { entity: { user: null }, limits: { producer_byte_rate: 1 } },
  rebalance: {},
  drain: { broker: 1 },
  'cancel-reassignments': {},
  'abort-transaction': { transactionalId: secret },
  'abort-hanging-transaction': { topic, partition: 0, startOffset: 0 },
};

let cluster: ConsoleCluster;
let admin: ApiClient;
let reader: ApiClient;
let nobody: ApiClient;

beforeAll(async () => {
  cluster = await ConsoleCluster.startSecured(2, { 'console.history.interval.ms': 200 });
  const client = cluster.client();
  const names = ['orders', secret];
  // Broker 2 leads, so that the console of broker 1 acts as the user on another broker.
  await client
    .admin()
    .createTopics(names.map((name) => ({ name, assignments: [[2, 1]] })))
    .orThrow();
  const transaction = await client.producer({ transactionalId: secret }).transaction();
  for (const name of names) await transaction.send({ topic: name, value: name });
  await transaction.commit();
  await client.producer().schedule({ topic, value: secret }, { id: secret, delayMs: 86_400_000 });
  const offsets = names.map((name) => ({ topic: name, partition: 0, offset: 0n }));
  for (const name of names) await client.admin().alterGroupOffsets(name, offsets).orThrow();
  [admin, reader, nobody] = await Promise.all([
    cluster.signIn('admin'),
    cluster.signIn('reader'),
    cluster.signIn('nobody'),
  ]);
});

afterAll(() => cluster?.[Symbol.asyncDispose]());

/** Sends a request that names the resource in every place where a route may expect a name. */
async function call(api: ApiClient, { method, path }: ApiRoute, name = secret): Promise<ApiResponse> {
  const query = `id=${name}&name=${name}&subject=${name}-value&partition=0&offset=0&sizes=true&lag=true&internal=true`;
  const target = `${path.replace(':id', '1').replace(/:\w+/g, name)}?${query}`;
  if (method === 'GET') return api.request(method, target);
  if (path === 'apply') {
    const { id, confirmation } = await admin.preview('delete-topic', { topic });
    return api.request(method, target, { id, confirmation });
  }
  const input = inputs[path.replace('changes/', '') as keyof ChangeInputs];
  return api.request(method, target, input ?? { name, topic, group, to: 'latest' });
}

/** The strings and the numbers other than zero in a JSON value. */
function contentOf(value: unknown): unknown[] {
  if (typeof value === 'object') return Object.values(value ?? {}).flatMap(contentOf);
  return value && value !== true ? [value] : [];
}

async function grant(...acls: NewAcl[]): Promise<void> {
  await cluster.client().admin().createAcls(acls).orThrow();
  onTestFinished(async () => void (await cluster.client().admin().deleteAcls(acls).orThrow()));
}

describe.each(routes)('$method $path', (route) => {
  test('requires a user', async () => {
    expect((await call(cluster.api(), route)).status).toBe(401);
  });

  test('gives a user without permissions nothing', async () => {
    const { status, text } = await call(nobody, route);
    if (status === 200 && route.method === 'GET') expect(contentOf(JSON.parse(text))).toEqual([]);
    else expect(status, text).toBe(route.path === 'apply' ? 409 : 403);
    // The response must not reveal whether the resource exists either.
    expect((await call(nobody, route, 'missing')).text.replaceAll('missing', secret)).toBe(text);
  });
});

test('no route shows a restricted user the names of other resources, even with Describe on the cluster', async () => {
  await grant({
    pattern: { type: 'cluster', name: 'kafka-cluster' },
    entry: { principal: 'User:reader', operation: 'describe' },
  });
  const revealing = async (api: ApiClient): Promise<string[]> => {
    const paths: string[] = [];
    for (const route of routes.filter(({ method }) => method === 'GET')) {
      if ((await call(api, route, 'orders')).text.includes(secret)) paths.push(route.path);
    }
    return paths;
  };
  const expected = ['timeline', 'topics', 'groups', 'group', 'scheduled', 'transactions', 'brokers/:id/directories'];
  expect(await revealing(admin)).toEqual(expect.arrayContaining(expected));
  expect(await revealing(reader)).toEqual([]);
  expect(await reader.get('overview')).toMatchObject({ topics: 1, partitions: { healthy: 1 } });
});

test('a wildcard does not reveal scheduled records through their internal topic', async () => {
  const entry = { principal: 'User:nobody', operation: 'all' } as const;
  await grant(
    { pattern: { type: 'topic', name: '*' }, entry },
    { pattern: { type: 'topic', name: secret }, entry: { ...entry, permissionType: 'deny' } },
  );
  const internal = '__naru_schedules';
  expect(await admin.get(`topics/${internal}/records`)).toHaveProperty('records.0');
  expect(await nobody.get(`permissions?type=topic&name=${internal}`)).toEqual(expect.arrayContaining(['describe']));
  for (const route of routes.filter(({ method }) => method === 'GET')) {
    const { status, text } = await call(nobody, route, internal);
    expect(text, route.path).not.toContain(secret);
    if (route.needs[0] === 'read') expect(status, route.path).toBe(403);
  }
  const copy = await nobody.request('POST', `topics/${internal}/resend?partition=0&offset=0`, {});
  expect(copy.status, copy.text).toBe(403);
});

test('a restricted user sees the lag in permitted topics only, and no sizes', async () => {
  const lagOf = async (api: ApiClient) =>
    (await api.get<{ series: { lag: number[] } }>('group/history?id=orders')).series.lag.at(-1);
  await expect.poll(() => lagOf(admin), patiently).toBe(4);
  await expect.poll(() => lagOf(reader), patiently).toBe(2);
  expect(await reader.get('topics/orders/groups')).toMatchObject({ groups: [{ id: 'orders', lag: 2 }] });
  expect(await reader.get('topics?sizes=true')).toMatchObject({ topics: [{ name: 'orders', sizeBytes: null }] });
});

test.runIf(process.platform === 'linux')("all brokers apply ACLs to the browser's address, and audit it", async () => {
  const who = { principal: 'User:nobody', host: '127.0.0.2' };
  await grant({ pattern: { type: 'topic', name: 'orders' }, entry: { ...who, operation: 'all' } });
  const elsewhere = await cluster.api(1, who.host).signIn({ user: 'nobody', password: passwords.nobody });
  expect(JSON.stringify(await elsewhere.get('topics/orders/records'))).toContain('orders');
  await expect(nobody.get('topics/orders/records')).rejects.toThrow("403 User:nobody needs Read on Topic 'orders'");
  await elsewhere.change('delete-records', { topic: 'orders', before: 'latest' });
  const entries = [
    { ...who, event: 'read', action: 'GET /console/api/topics/orders/records' },
    { ...who, event: 'changed', change: 'delete-records' },
    { ...who, event: 'changed', action: 'deleteRecords' },
    { ...who, host: '127.0.0.1', event: 'denied', needs: "Read on Topic 'orders'" },
  ].map((entry) => expect.objectContaining(entry));
  await expect.poll(() => cluster.auditEntries(), patiently).toEqual(expect.arrayContaining(entries));
});

test('a permission that is revoked after the preview prevents the change', async () => {
  await admin.change('create-acls', { acls: [acl] });
  const preview = await nobody.preview('delete-topic', { topic });
  await admin.change('delete-acls', { acls: [acl] });
  await expect(nobody.apply(preview)).rejects.toThrow('403');
});

test('a running transaction does not appear to hang to a user who may not describe it', async () => {
  await grant({
    pattern: { type: 'cluster', name: 'kafka-cluster' },
    entry: { principal: 'User:reader', operation: 'alter' },
  });
  const transaction = await cluster.client().producer({ transactionalId: secret }).transaction();
  const { offset } = await transaction.send({ topic: 'orders', value: 'open' });
  expect(await reader.get('transactions/hanging')).toEqual([]);
  const input = { topic: 'orders', partition: 0, startOffset: Number(offset) };
  await expect(reader.preview('abort-hanging-transaction', input)).rejects.toThrow('409');
  await transaction.commit();
});

test('a Deny on a topic takes precedence over All on the cluster, also after the preview', async () => {
  const { principal } = acl;
  await grant({ pattern: { type: 'cluster', name: 'kafka-cluster' }, entry: { principal, operation: 'all' } });
  await grant({ pattern: { type: 'topic', name: '*' }, entry: { principal, operation: 'all' } });
  const plans = [
    () => nobody.preview('delete-topic', { topic }),
    () => nobody.preview('create-topic', { name: 'new' }),
  ];
  const previews = await Promise.all(plans.map((plan) => plan()));
  for (const operation of ['delete', 'create'] as const)
    await grant({ pattern: { type: 'topic', name: '*' }, entry: { principal, operation, permissionType: 'deny' } });
  for (const plan of plans) await expect(plan()).rejects.toThrow('403');
  for (const preview of previews) await expect(nobody.apply(preview)).rejects.toThrow('403');
});

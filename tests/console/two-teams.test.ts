import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { AuthorizationError } from '@naru/client';
import { avroSerde, SchemaRegistryClient } from '@naru/schema-registry';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { connectorEndpoints } from '../../services/connect/src/rest/connector-endpoints.ts';
import { Loggers } from '../../services/connect/src/rest/loggers.ts';
import { pluginEndpoints } from '../../services/connect/src/rest/plugin-endpoints.ts';
import { workerEndpoints } from '../../services/connect/src/rest/worker-endpoints.ts';
import type { GroupPage, TopicPage } from '../../services/console/src/api-types.ts';
import { permissions } from '../../services/schema-registry/src/server/permissions.ts';
import { freePort } from '../harness/ports.ts';
import { runTool } from '../harness/processes.ts';
import { type SharedCluster, startSharedCluster } from '../harness/shared-cluster.ts';
import { ApiClient, type ApiResponse } from './api-client.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 300_000 });
const patiently = { timeout: 90_000, interval: 300 };

const [registry, connect, broker, coordinator] = [8081, 8083, 9404, 9405];
/** Everything that belongs to a team has its name in it. */
const teams = ['shop', 'payroll'] as const;
const pairs = [teams, teams.toReversed()] as [team: string, other: string][];
const secret = 'tiger-4711';
const theCluster = { type: 'cluster', name: 'kafka-cluster' } as const;
const prefix = (team: string, type: 'topic' | 'group' = 'topic') =>
  ({ type, name: `${team}.`, patternType: 'prefixed' }) as const;
const recordOf = (name: string, ...fields: object[]): string => JSON.stringify({ type: 'record', name, fields });
const schemaOf = (team: string, ...more: object[]): string =>
  recordOf('Event', { name: `${team}_at`, type: { type: 'long', logicalType: 'timestamp-millis' } }, ...more);

let cluster: SharedCluster;
let sink: Record<string, string>;
const stored: Record<string, { id: number; guid: string }> = {};

function as(user: string | undefined, port = broker): ApiClient {
  const api = new ApiClient(cluster.url(port, port === coordinator ? 'http' : 'https'), { ca: cluster.ca });
  if (user !== undefined) api.headers.authorization = cluster.basic(user);
  return api;
}

function serdeOf(user: string, schema?: string) {
  const client = new SchemaRegistryClient({
    'schema.registry.url': cluster.url(registry),
    'basic.auth.user.info': `${user}:${cluster.passwordOf(user)}`,
    'schema.registry.ssl.truststore.certificates': cluster.ca,
  });
  return avroSerde(client, schema === undefined ? {} : { schema });
}

const register = (user: string, subject: string, body: object): Promise<{ id: number; guid: string }> =>
  as(user, registry).post(`/subjects/${subject}/versions`, body);
const textOf = async (api: ApiClient, path: string): Promise<string> => JSON.stringify(await api.get(path));
const statusOf = async (user: string, port: number, path: string): Promise<number> =>
  (await as(user, port).request('GET', path)).status;

beforeAll(async () => {
  const brokerSettings = {
    'min.insync.replicas': '1',
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
  };
  cluster = await startSharedCluster({ brokers: 2, services: ['schema-registry', 'connect'], brokerSettings });
  await cluster.addUser('reader', ['read', prefix('shop')]);
  await cluster.addUser('auditor', ['describe-configs', theCluster], ['describe', theCluster]);
  await cluster.addUser('operator', ['describe-configs', theCluster], ['alter', theCluster]);
  for (const team of teams) {
    await cluster.addUser(team, ['all', prefix(team)], ['all', prefix(team, 'group')]);
    const [client, topic] = [cluster.client(team), `${team}.events`];
    await client
      .admin()
      .createTopics([{ name: topic, partitions: 1 }])
      .orThrow();
    const producer = client.producer({ value: await serdeOf(team, schemaOf(team)).serializer(topic) });
    await producer.send({ topic, value: { [`${team}_at`]: 1e12 } });
    stored[team] = await as(team, registry).get(`/subjects/${topic}-value/versions/1`);
  }
  // The records are not JSON, so the sink fails before it sends anything.
  sink = {
    'connector.class': 'HttpSink',
    topics: 'payroll.events',
    'http.url': `${cluster.url(coordinator, 'http')}/livez?token=${secret}-a`,
    'http.user': 'payroll',
    'http.password': secret,
    'http.header.Cookie': `${secret}-b`,
  };
  expect(await as('operator', connect).request('PUT', '/connectors/payroll/config', sink)).toMatchObject({
    status: 201,
    text: expect.not.stringContaining(secret),
  });
});

afterAll(() => cluster?.[Symbol.asyncDispose]());

test('the first page and the doctor report a failing connector', async () => {
  await expect.poll(() => textOf(as('admin'), 'nodes'), patiently).toContain('Connect: one connector is failing');
  await vi.waitFor(async () => {
    const { stdout } = await runTool('naru', ['doctor', '--data-dir', cluster.dataDirectory]);
    expect(stdout).toMatch(/warning: connect at https:\S+ reports: one connector is failing: payroll/);
    expect(stdout).not.toMatch(/^error|conditions of broker/m);
  }, patiently);
});

test('the texts of conditions need Describe on all topics', async () => {
  const conditionsFor = async (user: string) =>
    JSON.stringify(await cluster.client(user).admin().describeConditions({ broker: 1 }));
  const authorization = `Bearer ${cluster.read('broker-1/admin.token')}`;
  const maintain = (method: string) =>
    fetch(`${cluster.url(broker, 'http')}/v1/maintenance`, { method, headers: { authorization } });
  await maintain('PUT');
  await expect.poll(() => conditionsFor('admin'), patiently).toContain('in maintenance mode');
  expect(await conditionsFor('auditor')).toContain('"maintenance (the details require');
  await expect(conditionsFor('shop')).rejects.toThrow(AuthorizationError);
  await maintain('DELETE');
});

test.each(pairs)('%s consumes its Avro records, and cannot use the topics of %s', async (team, other) => {
  const client = cluster.client(team);
  const consumer = client.consumer({ groupId: `${team}.app`, autoOffsetReset: 'earliest', value: serdeOf(team) });
  consumer.subscribe([`${team}.events`]);
  expect([...(await consumer.poll(90_000))].map(({ value }) => value)).toEqual([{ [`${team}_at`]: 1e12 }]);
  await consumer.close();
  expect((await client.admin().listTopics({ includeInternal: true })).map(({ name }) => name)).toEqual([
    `${team}.events`,
  ]);
  for (const topic of [`${other}.events`, '_schemas', 'connect-configs']) {
    await expect(client.producer().send({ topic, value: 'x' })).rejects.toThrow(AuthorizationError);
    await expect(as(team).get(`topics/${topic}/records`)).rejects.toThrow('403');
  }
  const query = { credentials: { user: team, password: cluster.passwordOf(team) }, host: '127.0.0.1', topics: [] };
  await expect(client.admin().describePermissions(query)).rejects.toThrow(AuthorizationError);
});

const registryRoutes = Object.keys(permissions).flatMap((route) => [
  ...new Set([route.replace('?', ''), route.replace(/\/:\w+\?/, '')]),
]);

describe.each(registryRoutes)('registry: %s', (route) => {
  const [method, path] = route.split(' ') as [string, string];
  const isChange = /^(PUT|DELETE)|^POST .subjects.*versions$/.test(route);
  const call = (user: string | undefined, team: string): Promise<ApiResponse> => {
    const values: Record<string, unknown> = { ...stored[team], subject: `${team}.events-value`, version: 1 };
    const body = {
      POST: { schema: schemaOf(team) },
      PUT: path.includes('mode') ? { mode: 'READONLY' } : { compatibility: 'NONE' },
    }[method];
    return as(user, registry).request(
      method,
      `${path.replace(/:(\w+)/g, (_, name) => String(values[name]))}?deleted=true&defaultToGlobal=true`,
      body,
    );
  };

  test('needs a user, and gives a team nothing of the other', async () => {
    expect((await call(undefined, 'shop')).status).toBe(401);
    for (const [team, other] of pairs) {
      const { status, text } = await call(team, other);
      if (isChange || path.includes(':')) expect(status, text).toBe(403);
      if (path.includes(':subject')) expect((await call(team, 'missing')).text.replace('missing', other)).toBe(text);
      else expect(text).not.toContain(other);
    }
  });

  test('lets a reader of the topic read, and nothing more', async () => {
    expect((await call('reader', 'shop')).status).toBe(isChange || path.endsWith('/topics') ? 403 : 200);
    expect((await call('auditor', 'shop')).status).toBe(isChange ? 403 : 200);
  });
});

const loggers = new Loggers({ level: 'info' }, undefined as never);

test.each([...workerEndpoints, ...connectorEndpoints, ...pluginEndpoints, ...loggers.endpoints])(
  'Connect: $method $path is closed to teams, and shows no password',
  async ({ method, path, hasBody }) => {
    const name = path.includes('loggers') ? 'root' : path.includes('plugins') ? 'HttpSink' : 'payroll';
    const target = `${path.replace(':name', name).replace(':task', '0')}?expand=info&expand=status`;
    const call = (user?: string) => as(user, connect).request(method, target, hasBody ? sink : undefined);
    expect((await call()).status).toBe(401);
    for (const team of teams) expect((await call(team)).status).toBe(path === '/' ? 200 : 403);
    const status = method === 'GET' && !path.includes('plugins/') ? 200 : 403;
    expect(await call('auditor')).toMatchObject({ status, text: expect.not.stringContaining(secret) });
  },
);

test('a hidden password survives an edit, and the users of the file still read it', async () => {
  const [operator, path] = [as('operator', connect), '/connectors/payroll/config'];
  const shown = await operator.get<object>(path);
  expect(shown).toMatchObject({ 'http.password': '[hidden]', 'http.user': 'payroll' });
  expect((await operator.request('PUT', path, { ...shown, 'http.timeout.ms': '5000' })).status).toBe(200);
  expect((await operator.request('PATCH', path, { 'http.password': '[hidden]2' })).status).toBe(400);
  expect(await as('admin', connect).get(path)).toMatchObject({ ...sink, 'http.timeout.ms': '5000' });
});

describe('the indirect paths to a schema', () => {
  test('a schema that both teams use names only the own subject', async () => {
    const { id } = await register('payroll', 'payroll.events-key', { schema: '"string"' });
    expect(await register('shop', 'shop.events-key', { schema: '"string"' })).toMatchObject({ id });
    for (const rest of ['', '?subject=payroll.events-key', '/subjects', '/versions']) {
      expect(await textOf(as('shop', registry), `/schemas/ids/${id}${rest}`)).not.toContain('payroll');
    }
  });

  test.each([
    'payroll.Event',
    'payroll.events-com.example.Event',
    'payroll.events-Event',
    'payroll.common-types.avsc',
    ':.:payroll.other-value',
  ])('%s belongs to the prefix of its team', async (subject) => {
    await register('payroll', subject, { schema: '"int"' });
    await expect(register('shop', subject, { schema: '"int"' })).rejects.toThrow('403');
    expect(await statusOf('shop', registry, `/subjects/${subject}/versions/1`)).toBe(403);
  });

  test('a reference needs the permission for its target, and then shares only that version', async () => {
    await register('payroll', 'payroll.Money', { schema: recordOf('Money') });
    await register('payroll', 'payroll.Money', { schema: recordOf('Money', { name: 'a', type: 'int', default: 0 }) });
    const body = {
      schema: recordOf('Price', { name: 'a', type: 'Money' }),
      references: [{ name: 'Money', subject: 'payroll.Money', version: 1 }],
    };
    for (const path of [
      '/subjects/shop.prices-value/versions',
      '/subjects/shop.events-value',
      '/compatibility/subjects/shop.events-value/versions',
    ]) {
      await expect(as('shop', registry).post(path, body)).rejects.toThrow('403');
    }
    await expect(
      as('shop').preview('register-schema', { subject: 'shop.prices-value', type: 'AVRO', ...body }),
    ).rejects.toThrow('403');
    await register('admin', 'shop.prices-value', body);
    const versions = '/subjects/payroll.Money/versions';
    expect(
      await Promise.all(['/1', '/2', '/latest', ''].map((rest) => statusOf('reader', registry, versions + rest))),
    ).toEqual([200, 403, 403, 403]);
    expect(await as('payroll', registry).get(`${versions}/1/referencedby`)).toEqual([]);
    expect(await as('payroll', registry).request('DELETE', `${versions}/1`)).toMatchObject({
      status: 422,
      text: expect.not.stringContaining('shop'),
    });
    await expect(as('payroll').preview('delete-schema', { subject: 'payroll.Money' })).rejects.toThrow(
      'referenced by 1 other schema',
    );
    await as('shop').change('delete-schema', { subject: 'shop.prices-value', permanent: true });
    expect(await statusOf('reader', registry, '/subjects/payroll.Money/versions/1')).toBe(403);
  });

  test('a team configures and deletes its subjects, but cannot choose ids', async () => {
    const api = as('shop', registry);
    expect((await api.request('PUT', '/config/shop.events-key', { compatibility: 'FULL' })).status).toBe(200);
    expect((await api.request('DELETE', '/subjects/shop.events-key')).status).toBe(200);
    expect((await api.request('PUT', '/mode/shop.new-value', { mode: 'IMPORT' })).status).toBe(403);
    expect((await as('operator', registry).request('PUT', '/mode/shop.new-value', { mode: 'IMPORT' })).status).toBe(
      200,
    );
    await expect(register('shop', 'shop.new-value', { schema: '"long"', id: 1_000 })).rejects.toThrow('403');
  });

  test("the console does not decode a record with the id or the GUID of the other team's schema", async () => {
    const producer = cluster.client('shop').producer();
    for (const { id, guid } of Object.values(stored)) {
      await producer.send({ topic: 'shop.events', value: Buffer.from([0, 0, 0, 0, id, 2]) });
      const headers = { __value_schema_id: Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex') };
      await producer.send({ topic: 'shop.events', value: Buffer.from([4]), headers });
    }
    expect(await textOf(as('admin'), 'topics/shop.events/records')).toContain('payroll_at');
    const text = await textOf(as('shop'), 'topics/shop.events/records');
    expect(text).not.toContain('payroll');
    for (const time of ['2001-09-09T01:46:40.000Z', '00:00:00.001Z', '00:00:00.002Z']) expect(text).toContain(time);
  });
});

describe('the console', () => {
  test('hides the passwords in the config topic in every format, and from searches', async () => {
    const records = (query: string) => textOf(as('admin'), `topics/connect-configs/records?${query}`);
    expect(await records('')).toMatch(/http.password\W+hidden/);
    expect(await records('')).not.toContain(secret);
    expect(await records('valueFormat=binary')).not.toContain(Buffer.from(secret).toString('hex'));
    expect(await records('where=properties["http.password"] contains hidden')).toContain('connector-payroll');
    expect(await records('where=properties["http.password"] contains tiger')).toContain('"records":[]');
  });

  test('previews, registers and deletes a schema', async () => {
    const [api, subject] = [as('shop'), 'shop.events-value'];
    const preview = (schema: string) => api.preview('register-schema', { subject, type: 'AVRO', schema });
    const versions = (query = '') => as('shop', registry).get(`/subjects/${subject}/versions${query}`);
    expect(await preview(schemaOf('shop'))).toMatchObject({
      id: null,
      summary: expect.stringContaining('already version 1'),
    });
    expect(await preview(schemaOf('shop', { name: 'total', type: 'int' }))).toMatchObject({
      id: null,
      warnings: [expect.stringContaining('total')],
    });
    await expect(preview('{')).rejects.toThrow(/^400/);
    const compatible = await preview(schemaOf('shop', { name: 'total', type: 'int', default: 0 }));
    expect([compatible.rows, await versions()]).toEqual([[[2, 'BACKWARD', 'compatible']], [1]]);
    await api.apply(compatible);
    await expect(as('reader').preview('delete-schema', { subject })).rejects.toThrow('403');
    await api.change('delete-schema', { subject, version: 2 });
    expect([await versions(), await versions('?deleted=true')]).toEqual([[1], [1, 2]]);
    await api.change('delete-schema', { subject, version: 2, permanent: true });
    expect(await versions('?deleted=true')).toEqual([1]);
  });

  test('names the consequences of changes', async () => {
    const api = as('admin');
    expect((await api.get<TopicPage>('topics')).topics.map(({ name }) => name)).toEqual([
      'payroll.events',
      'shop.events',
    ]);
    expect((await api.preview('delete-topic', { topic: '_schemas' })).warnings[0]).toContain(
      'All schemas will be lost',
    );
    expect(
      (await api.preview('alter-topic', { topic: 'connect-configs', settings: { 'cleanup.policy': 'delete' } }))
        .warnings[0],
    ).toContain('All connectors will be lost');
    for (const minimum of ['2', '5']) {
      const settings = { 'min.insync.replicas': minimum };
      expect((await api.preview('alter-topic', { topic: 'shop.events', settings })).warnings[0]).toContain(
        'reject writes',
      );
      expect((await api.preview('create-topic', { name: 'new', settings })).warnings[0]).toContain('reject writes');
    }
    expect((await api.preview('set-user', { user: 'new', password: 'x' })).rows).toEqual([['SCRAM-SHA-512', 'new']]);
  });

  test('lists the storage topics of Connect only among the internal topics', async () => {
    const total = async (query: string) =>
      (await as('admin').get<TopicPage>(`topics?search=connect-conf${query}`)).total;
    expect([await total(''), await total('&internal=true')]).toEqual([0, 1]);
  });

  test('gives a sink that has delivered nothing no lag of 0', async () => {
    await expect
      .poll(async () => (await as('admin').get<GroupPage>('groups?lag=true&search=connect-payroll')).groups, patiently)
      .toMatchObject([{ members: expect.any(Number), lag: null }]);
  });

  test('says on every broker who has made a change', async () => {
    await as('shop').change('alter-topic', { topic: 'shop.events', settings: { 'retention.ms': '-1' } });
    await as('shop').change('reset-offsets', { group: 'shop.app', topic: 'shop.events', to: 'earliest' });
    for (const port of [broker, broker + 10]) {
      const text = await textOf(as('admin', port), '/v1/timeline');
      expect(text).toContain('User:shop reset the offsets of shop.app');
      expect(text).toContain('User:shop changed the settings of topic shop.events');
      expect(text).toContain('User:payroll created the topic payroll.events');
      expect(text).toContain('User:admin added ACLs for User:reader');
      expect(text).toContain('User:admin changed the credentials of the user reader');
      expect(await textOf(as('auditor', port), '/v1/timeline')).not.toMatch(/(shop|payroll)\./);
    }
  });
});

/** Requests every path without parameters that the port lists, and returns those that name a team's resources. */
async function revealingPaths(port: number, authorization?: string): Promise<string[]> {
  const get = async (path: string) =>
    (await as(undefined, port).request('GET', path, undefined, authorization ? { authorization } : {})).text;
  const paths = ((await get('/unknown')).match(/\/[^,"\s]*/g) ?? []).filter((path) => !/[:*]/.test(path));
  expect(paths).toContain('/metrics');
  const found: string[] = [];
  for (const path of [...paths, '/metrics?names=jmx', '/metrics?names=exporter'])
    if (/payroll/.test(await get(path))) found.push(path);
  return found;
}

test('no port names the resources of a team to the other team or to an anonymous client', async () => {
  for (const port of [broker, broker + 10, coordinator, registry, connect]) {
    expect([port, await revealingPaths(port), await revealingPaths(port, cluster.basic('shop'))]).toEqual([
      port,
      [],
      [],
    ]);
  }
  const token = `Bearer ${cluster.read('security/metrics.token')}`;
  expect(await revealingPaths(broker, token)).toEqual(expect.arrayContaining(['/metrics', '/v1/timeline']));
  expect(await revealingPaths(connect, token)).toEqual(['/metrics', '/metrics?names=jmx']);
  expect((await as(undefined).request('GET', '/metrics')).text).toMatch(/^naru_condition\{/m);
});

test('a revoked permission and a deleted user lose their effect', async () => {
  const path = '/subjects/shop.events-value/versions';
  expect([await statusOf('reader', registry, path), await statusOf('auditor', connect, '/connectors')]).toEqual([
    200, 200,
  ]);
  await cluster.admin.deleteAcls([{ entry: { principal: 'User:reader' } }]).orThrow();
  await cluster.admin.alterUserScramCredentials([{ user: 'auditor', mechanism: 'SCRAM-SHA-512' }]).orThrow();
  await expect.poll(() => statusOf('reader', registry, path), patiently).toBe(403);
  await expect.poll(() => statusOf('auditor', connect, '/connectors'), patiently).toBe(401);
});

test('a listener without TLS serves only probes and metrics', async () => {
  const url = `http://127.0.0.1:${await freePort()}`;
  appendFileSync(
    join(cluster.dataDirectory, 'schema-registry/schema-registry.properties'),
    `listeners=${cluster.url(registry)},${url}\n`,
  );
  await cluster.supervisor.restart('schema-registry');
  expect((await fetch(`${url}/subjects`, { headers: { authorization: cluster.basic('admin') } })).status).toBe(404);
  for (const path of ['/readyz', '/metrics']) expect((await fetch(url + path)).status).toBe(200);
});

test('one broker is enough to check users, and without any they are refused', async () => {
  const kill = (node: string) =>
    process.kill(cluster.supervisor.statuses.find(({ name }) => name === node)?.pid as number, 'SIGKILL');
  await cluster.admin.createTopics([{ name: 'payroll.strict', configs: { 'min.insync.replicas': '2' } }]).orThrow();
  kill('broker-1');
  await expect.poll(() => statusOf('reader', connect, '/'), patiently).toBe(200);
  const token = `Bearer ${cluster.read('broker-2/admin.token')}`;
  await expect
    .poll(() => revealingPaths(broker + 10, token), { ...patiently, interval: 3_000 })
    .toEqual(expect.arrayContaining(['/readyz', '/v1/can-restart']));
  expect(await revealingPaths(broker + 10)).toEqual([]);
  kill('broker-2');
  for (const port of [registry, connect]) await expect.poll(() => statusOf('operator', port, '/'), patiently).toBe(503);
  expect(await statusOf('admin', connect, '/')).toBe(200);
  kill('connect');
});

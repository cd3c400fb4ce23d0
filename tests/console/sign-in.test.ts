import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { formatAddress } from '@naru/runtime';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { delegationCredentials } from '../../services/broker/src/requests/delegation.ts';
import { TokenIssuer } from '../../services/broker/src/security/sasl/testing/token-issuer.ts';
import { ApiClient } from './api-client.ts';
import { ConsoleCluster, passwords } from './console-cluster.ts';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });
const patiently = { timeout: 60_000 };
const basic = (user: string, password: string) => ({ authorization: `Basic ${btoa(`${user}:${password}`)}` });
const statusOf = async (api: ApiClient): Promise<number> => (await api.request('GET', 'topics')).status;

const folder = await mkdtemp(join(tmpdir(), 'naru-sign-in-'));
const issuer = await TokenIssuer.create();
let cluster: ConsoleCluster;
let admin: ApiClient;

beforeAll(async () => {
  await writeFile(join(folder, 'keys.json'), issuer.keySet);
  cluster = await ConsoleCluster.startSecured(1, {
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512,PLAIN,OAUTHBEARER',
    'listener.name.client.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_listed="listed-secret";',
    'sasl.oauthbearer.jwks.endpoint.url': `file://${folder}/keys.json`,
    'sasl.oauthbearer.expected.audience': issuer.audience,
    'sasl.oauthbearer.expected.issuer': issuer.name,
    'sasl.oauthbearer.clock.skew.seconds': 0,
    'console.enable': true,
    'console.write.enable': true,
  });
  admin = await cluster.signIn('admin');
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  await rm(folder, { recursive: true });
});

test('HTTP serves probes and metrics, redirects to the console and accepts no password', async () => {
  const plain = new ApiClient(cluster.url().replace('https', 'http'), {});
  for (const path of ['/livez', '/metrics']) expect((await plain.request('GET', path)).status).toBe(200);
  expect((await plain.request('GET', '/v1/timeline')).status).toBe(401);
  expect((await plain.request('GET', '/')).headers.location).toBe('/console');
  expect((await plain.request('GET', '/console/topics?a=b')).headers.location).toBe(
    `${cluster.url()}/console/topics?a=b`,
  );
  await expect(plain.signIn({ user: 'admin', password: passwords.admin })).rejects.toThrow(/403.*HTTPS/);
  expect((await plain.request('GET', 'topics', undefined, basic('admin', passwords.admin))).status).toBe(403);
  expect((await cluster.api().request('GET', '/console')).headers['content-security-policy']).toContain(
    "default-src 'none'",
  );
});

test('users sign in with SCRAM, PLAIN or a token', async () => {
  expect(await cluster.api().get('session')).toMatchObject({ methods: ['password', 'token'], user: null });
  const { headers } = await cluster.api().request('POST', 'session', { user: 'reader', password: passwords.reader });
  expect(headers['set-cookie']?.[0]).toMatch(/^__Host-.*HttpOnly; SameSite=Strict; Secure$/);
  const listed = await cluster.api().signIn({ user: 'listed', password: 'listed-secret' });
  expect(await listed.get('session')).toMatchObject({ user: { principal: 'User:listed', clusterOperations: [] } });
  const token = await issuer.token('admin', { nowMs: Date.now() });
  expect(await (await cluster.api().signIn({ token })).get('users')).toHaveLength(3);
  for (const credentials of [basic('admin', passwords.admin), { authorization: `Bearer ${token}` }]) {
    expect((await cluster.api().request('GET', 'users', undefined, credentials)).status).toBe(200);
  }
  await expect(cluster.api().signIn({ token: `${token}x` })).rejects.toThrow('401');
  await expect(cluster.api().post('session', { user: ['admin'] })).rejects.toThrow('400 user must be a string');
});

test('a session ends when the user signs out, gets another password or is deleted', async () => {
  const api = await cluster.signIn('reader');
  await api.request('DELETE', 'session');
  expect(await statusOf(api)).toBe(401);
  const user = '<b>Zoë</b> 100%';
  await admin.change('set-user', { user, password: 'first' });
  expect(await (await api.signIn({ user, password: 'first' })).get('groups')).toMatchObject({ total: 0 });
  await admin.change('set-user', { user, password: 'second' });
  expect(await statusOf(api)).toBe(401);
  expect(await statusOf(await api.signIn({ user, password: 'second' }))).toBe(200);
  await admin.change('delete-user', { user });
  expect(await statusOf(api)).toBe(401);
});

test('a session ends with its token', async () => {
  const signIn = async () =>
    cluster.api().signIn({ token: await issuer.token('a', { nowMs: Date.now(), seconds: 2 }) });
  const api = await vi.waitFor(signIn, patiently);
  await expect.poll(() => statusOf(api), patiently).toBe(401);
});

test('a credential for a mechanism that the listener lacks is not accepted', async () => {
  await admin.change('set-user', { user: 'old', password: 'secret', mechanism: 'SCRAM-SHA-256' });
  await expect(cluster.api().signIn({ user: 'old', password: 'secret' })).rejects.toThrow('401');
});

test.each([{ 'x-csrf-token': '' }, { origin: 'https://other.example' }, { 'sec-fetch-site': 'same-site' }])(
  'a change with %j is rejected',
  async (headers) => {
    expect((await admin.request('POST', 'topics', { name: 'forged' }, headers as never)).status).toBe(403);
    expect(await admin.get('topics?search=forged')).toMatchObject({ total: 0 });
  },
);

test('failed attempts are throttled and audited without their passwords', async () => {
  const attempt = (user: string, password: string) => cluster.api().request('POST', 'session', { user, password });
  const responses = await Promise.all(Array.from({ length: 8 }, () => attempt('nobody', 'wrong-secret')));
  const rejected = responses.filter(({ status }) => status === 401);
  expect(rejected).toHaveLength(5);
  expect((await attempt('nobody', passwords.nobody)).status).toBe(429);
  expect((await attempt('unknown', 'wrong-secret')).text).toBe(rejected[0]?.text);
  const log = async () => JSON.stringify(await cluster.auditEntries());
  await expect.poll(log, patiently).toContain('too many attempts');
  expect(await log()).toContain('signIn');
  expect(await log()).not.toContain('-secret');
});

test("with both settings enabled, scripts can make changes with the node's token", async () => {
  const plain = new ApiClient(cluster.url().replace('https', 'http'), {});
  plain.headers.authorization =
    `Bearer ${await readFile(join(cluster.directory, 'broker-1/admin.token'), 'utf8')}`.trim();
  expect(await plain.post('topics', { name: 'scripted' })).toEqual({ name: 'scripted' });
});

async function connectAs(principal: string, settings: object): Promise<unknown> {
  const sasl = delegationCredentials({ principal, host: '127.0.0.1' });
  const client = new Client({ ...settings, sasl, logger: false });
  onTestFinished(() => client.close());
  await client.admin().describeCluster();
  return client.admin().describeAcls();
}

test('only a broker can act as a user, and it then loses its own permissions', async () => {
  const { internalRuntime: runtime, addresses } = cluster.broker(1);
  const internal = { 'bootstrap.servers': formatAddress(addresses.get('INTERNAL') as never) };
  expect(await connectAs('User:admin', { ...internal, runtime })).toHaveLength(2);
  await expect(connectAs('User:CN=broker-1', { ...internal, runtime })).rejects.toThrow('needs Describe');
  const external = { 'bootstrap.servers': cluster.bootstrapServers, ssl: { ca: cluster.ca } };
  await expect(connectAs('User:admin', external)).rejects.toThrow('Authentication failed');
  const { certificate: cert, key } = cluster.issue('operator');
  await expect(connectAs('User:admin', { ...internal, ssl: { ca: cluster.ca, cert, key } })).rejects.toThrow(
    'not a broker',
  );
});

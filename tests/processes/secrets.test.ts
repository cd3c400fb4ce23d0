import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { type Broker, createBroker, parseBrokerConfig } from '@naru/broker';
import { Client } from '@naru/client';
import { type Coordinator, createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { createLogger, Metrics } from '@naru/observability';
import { formatAddress } from '@naru/runtime';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { createNodeRuntime } from '@naru/runtime/node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { addConsole } from '../../services/broker/src/console/add-console.ts';

const folder = mkdtempSync(join(tmpdir(), 'naru-secrets-'));
const authority = new CertificateAuthority('Ours');
const { certificate, key } = authority.issue({ subject: [['CN', 'b']], names: ['localhost'] });
const passwords = {
  admin: 'pw-of-admin-7361',
  bob: 'pw-of-bob-9142',
  carol: 'pw-of-carol-3308',
  wrong: 'pw-that-is-wrong-5520',
};
const consolePaths = ['overview', 'nodes', 'broker-settings?id=1', 'topics', 'topics/orders/settings'];
/** A line of the key is enough to recognize it. */
const secrets = [...Object.values(passwords), key.split('\n')[2] as string];

const settings = {
  'broker.id': 1,
  'log.dirs': join(folder, 'b'),
  listeners: 'PLAINTEXT://127.0.0.1:0,CLIENTS://127.0.0.1:0',
  'advertised.listeners': 'PLAINTEXT://localhost:0,CLIENTS://localhost:0',
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CLIENTS:SASL_SSL',
  'ssl.keystore.type': 'PEM',
  'ssl.keystore.certificate.chain': certificate,
  'ssl.keystore.key': key,
  'sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.clients.connections.max.reauth.ms': 3_600_000,
  'listener.name.clients.ssl.client.auth': 'none',
  'listener.name.clients.ssl.keystore.key': key,
  'listener.name.clients.ssl.keystore.certificate.chain': certificate,
  'listener.name.clients.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="${passwords.admin}" user_bob="${passwords.bob}";`,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin;User:ANONYMOUS',
  'metrics.port': 0,
  'console.enable': true,
  'console.authentication.enable': false,
};

let coordinator: Coordinator;
let broker: Broker;
let console: ReturnType<typeof addConsole>;
const clients: Client[] = [];

beforeAll(async () => {
  const runtime = createNodeRuntime();
  const coordination = { 'node.id': 1, 'data.dir': join(folder, 'c'), 'client.port': 0, 'peer.port': 0 };
  await runtime.disk.makeDirectory(coordination['data.dir']);
  coordinator = await createCoordinator(runtime, parseCoordinatorConfig(coordination));
  const servers = formatAddress(coordinator.clientAddress);
  const config = parseBrokerConfig({ ...settings, 'coordinator.connect': servers });
  await runtime.disk.makeDirectory(config['log.dirs']);
  const output = { write: (line: string) => appendFileSync(join(folder, 'b', 'node.log'), line) };
  const logger = createLogger({ level: 'debug', output });
  broker = await createBroker(runtime, config, { logger, metrics: new Metrics() });
  console = addConsole(runtime, config, broker);
}, 60_000);

afterAll(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await broker?.close();
  await coordinator?.close();
  rmSync(folder, { recursive: true, force: true });
}, 60_000);

function clientOf(username: string, password: string): Client {
  const client = new Client({
    bootstrapServers: `localhost:${broker.addresses.get('CLIENTS')?.port}`,
    defaultApiTimeoutMs: 20_000,
    logger: false,
    ssl: { ca: authority.certificate },
    sasl: { mechanism: 'plain', username, password },
  });
  clients.push(client);
  return client;
}

/** Sends a Kafka Metadata request without authenticating. Resolves when the broker has closed the connection. */
function skipLogin(): Promise<void> {
  return new Promise((resolve) => {
    const port = broker.addresses.get('CLIENTS')?.port;
    const socket = connect({ host: '127.0.0.1', port, ca: authority.certificate, servername: 'localhost' });
    socket.on('error', () => {}).once('close', () => resolve());
    socket.resume().write(Buffer.from('0000000a0003000100000001ffff', 'hex'));
  });
}

function filesIn(directory: string): string[] {
  return readdirSync(directory).flatMap((name) => {
    const path = join(directory, name);
    return statSync(path).isDirectory() ? filesIn(path) : [path];
  });
}

type Described = Awaited<ReturnType<ReturnType<Client['admin']>['describeConfigs']>>;

/** Returns the visible parts of the client listener's settings. */
function ofListener([described]: Described): readonly (readonly unknown[])[] {
  const prefix = 'listener.name.clients.';
  const found = described?.entries.filter(({ name }) => name.startsWith(prefix)) ?? [];
  const shown = found.map(({ name, value, sensitive }) => [name.slice(prefix.length), sensitive ? 'secret' : value]);
  return shown.sort(([a], [b]) => (String(a) < String(b) ? -1 : 1));
}

test('nothing that a secured cluster writes or returns contains its secrets, and the audit log says who did what', async () => {
  const admin = clientOf('admin', passwords.admin).admin();
  await admin.createTopics([{ name: 'orders' }]);
  await admin.incrementalAlterConfigs([
    { resource: { type: 'topic', name: 'orders' }, set: { 'retention.ms': 1_000 } },
  ]);
  await admin.alterUserScramCredentials([{ user: 'carol', mechanism: 'SCRAM-SHA-256', password: passwords.carol }]);
  const described = await admin.describeConfigs([{ type: 'broker', name: '1' }]);
  expect(ofListener(described)).toEqual([
    ['connections.max.reauth.ms', '3600000'],
    ['plain.sasl.jaas.config', 'secret'],
    ['ssl.client.auth', 'none'],
    ['ssl.keystore.certificate.chain', 'secret'],
    ['ssl.keystore.key', 'secret'],
  ]);
  const denied = await clientOf('bob', passwords.bob)
    .admin()
    .createTopics([{ name: 'of-bob' }])
    .settled();
  const refused = await clientOf('bob', passwords.wrong)
    .admin()
    .describeCluster()
    .catch((error: Error) => error);
  expect(String(refused)).toContain('Authentication failed');
  await skipLogin();
  const port = broker.http?.address.port;
  const read = async (path: string) => (await fetch(`http://127.0.0.1:${port}${path}`)).text();
  const metrics = await read('/metrics');
  expect(metrics).toContain('naru_');
  const shown = await Promise.all(consolePaths.map((path) => read(`/console/api/${path}`)));
  expect(shown.join()).toContain('PLAINTEXT');
  await console?.close();
  const wrong = { ...settings, 'broker.id': 'x', 'metrics.port': 'y', 'ssl.keystore.password': passwords.admin };
  const error = await Promise.resolve()
    .then(() => parseBrokerConfig(wrong))
    .catch(String);
  await broker.close();

  const answers = {
    described,
    denied: denied.map((one) => ('error' in one ? String(one.error) : '')),
    refused: String(refused),
    metrics,
    shown,
    error,
  };
  const written = filesIn(folder).map((path) => [path, readFileSync(path, 'latin1')] as const);
  expect(written.map(([path]) => path)).toContain(join(folder, 'b', 'node.log'));
  for (const [place, text] of [
    ...written,
    ...Object.entries(answers).map(([k, v]) => [k, JSON.stringify(v)] as const),
  ]) {
    for (const secret of secrets) expect(text.includes(secret), `${place} has ${secret}`).toBe(false);
  }
  const audit = readFileSync(join(folder, 'b', 'audit.log'), 'utf8')
    .trimEnd()
    .split('\n');
  const lines = audit.map((line): Record<string, unknown> => JSON.parse(line));
  const by = (user: string) => ({ principal: `User:${user}`, host: '127.0.0.1', listener: 'CLIENTS' });
  expect(lines).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ event: 'changed', ...by('admin'), action: 'createTopics', topic: 'orders' }),
      expect.objectContaining({
        ...by('admin'),
        action: 'alterConfigs',
        resource: 'topic orders',
        set: ['retention.ms'],
      }),
      expect.objectContaining({ event: 'denied', ...by('bob'), needs: "Create on Topic 'of-bob' or Cluster" }),
      expect.objectContaining({
        event: 'connection-refused',
        reason: expect.stringContaining('"bob" or wrong password'),
      }),
      expect.objectContaining({
        event: 'connection-refused',
        reason: expect.stringContaining('without authenticating'),
      }),
    ]),
  );
}, 60_000);

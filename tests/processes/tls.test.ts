import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { type Broker, createBroker, parseBrokerConfig } from '@naru/broker';
import { AuthenticationError, Client, type CommonConfigInput } from '@naru/client';
import { type Coordinator, createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { formatAddress } from '@naru/runtime';
import { CertificateAuthority, type CertificateOptions, type KeyPair } from '@naru/runtime/certificates';
import { createNodeRuntime } from '@naru/runtime/node';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { storeFile } from '../../packages/runtime/src/certificates/testing/store-files.ts';
import { runTool } from '../harness/processes.ts';

const folder = mkdtempSync(join(tmpdir(), 'naru-tls-'));
const ours = new CertificateAuthority('Ours', { untilMs: Date.now() + 50 * 86_400_000 });
const foreign = new CertificateAuthority('Foreign');

function file(name: string, content: string): string {
  const path = join(folder, name);
  writeFileSync(path, content);
  return path;
}

function user(name: string, authority = ours, dates: Partial<CertificateOptions> = {}): KeyPair {
  const subject = [
    ['O', 'Example'],
    ['CN', name],
  ] as const;
  return authority.issue({ subject, ...dates });
}

function store({ certificate, key }: KeyPair): string {
  return certificate + key;
}

const hourMs = 3_600_000;
const ended = { fromMs: Date.now() - 2 * hourMs, untilMs: Date.now() - hourMs };
const early = { fromMs: Date.now() + hourMs };
const auditLog = join(folder, 'audit.log');
const ca = file('ca.pem', ours.certificate);
const serverStore = file(
  'server.pem',
  store(ours.issue({ subject: [['CN', 'b']], names: ['localhost', '127.0.0.1'] })),
);
const otherStore = file('other.pem', store(ours.issue({ subject: [['CN', 'b']], names: ['other.example'] })));

let coordinator: Coordinator;
let broker: Broker;
const clients: Client[] = [];

beforeAll(async () => {
  const runtime = createNodeRuntime();
  const coordination = { 'node.id': 1, 'data.dir': join(folder, 'c'), 'client.port': 0, 'peer.port': 0 };
  await runtime.disk.makeDirectory(coordination['data.dir']);
  coordinator = await createCoordinator(runtime, parseCoordinatorConfig(coordination));
  const names = ['PLAINTEXT', 'SSL', 'MUTUAL', 'OTHER', 'JAVA'];
  const config = parseBrokerConfig({
    'broker.id': 1,
    'log.dirs': join(folder, 'b'),
    'coordinator.connect': formatAddress(coordinator.clientAddress),
    listeners: names.map((name) => `${name}://127.0.0.1:0`),
    'advertised.listeners': names.map((name) => `${name}://localhost:0`),
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SSL:SSL,MUTUAL:SSL,OTHER:SSL,JAVA:SSL',
    'ssl.keystore.location': serverStore,
    'ssl.truststore.location': ca,
    'ssl.expiry.warning.days': 60,
    'ssl.principal.mapping.rules': 'RULE:^CN=(\\w+),.*$/$1/',
    'listener.name.mutual.ssl.client.auth': 'required',
    'listener.name.other.ssl.keystore.location': otherStore,
    'listener.name.other.ssl.endpoint.identification.algorithm': '',
    'listener.name.java.ssl.keystore.location': storeFile('aliases.jks'),
    'listener.name.java.ssl.keystore.password': 'secret',
    'listener.name.java.ssl.truststore.location': storeFile('trust.jks'),
    'listener.name.java.ssl.client.auth': 'required',
    'listener.name.java.ssl.principal.mapping.rules': 'DEFAULT',
    'listener.name.java.ssl.enabled.protocols': 'TLSv1.2,TLSv1.1,TLSv1',
    'listener.name.java.ssl.cipher.suites':
      'TLS_DHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:alice;User:ANONYMOUS',
    'audit.log.file': auditLog,
    'offsets.topic.num.partitions': 1,
    'group.initial.rebalance.delay.ms': 0,
  });
  await runtime.disk.makeDirectory(config['log.dirs']);
  broker = await createBroker(runtime, config);
}, 30_000);

afterAll(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await broker?.close();
  await coordinator?.close();
  rmSync(folder, { recursive: true, force: true });
}, 30_000);

function client(listener: string, settings: CommonConfigInput): Client {
  const port = broker.addresses.get(listener)?.port;
  const opened = new Client({
    bootstrapServers: `localhost:${port}`,
    defaultApiTimeoutMs: 2_000,
    logger: false,
    ...settings,
  });
  clients.push(opened);
  return opened;
}

test('records are written and read in a group over TLS, with the settings of Java, Node and KafkaJS', async () => {
  const java = client('SSL', {
    'security.protocol': 'SSL',
    'ssl.truststore.location': ca,
    defaultApiTimeoutMs: 20_000,
  });
  await java.admin().createTopics([{ name: 'encrypted', partitions: 2 }]);
  const producer = java.producer();
  await Promise.all(['a', 'b', 'c'].map((value) => producer.send({ topic: 'encrypted', value })));
  const node = client('SSL', { ssl: { ca: ours.certificate }, defaultApiTimeoutMs: 20_000 });
  const consumer = node.consumer({ groupId: 'g', autoOffsetReset: 'earliest' });
  consumer.subscribe(['encrypted']);
  const read: string[] = [];
  while (read.length < 3) for (const { value } of await consumer.poll(1_000)) read.push(String(value));
  expect(read.sort()).toEqual(['a', 'b', 'c']);
}, 30_000);

test('a client has the permissions of the user in its certificate', async () => {
  const as = ({ certificate: cert, key }: KeyPair): Client =>
    client('MUTUAL', { ssl: { ca: ours.certificate, cert, key } });
  const [made] = await as(user('alice'))
    .admin()
    .createTopics([{ name: 'of-alice' }])
    .settled();
  expect(made).toMatchObject({ name: 'of-alice', partitions: 1 });
  const [refused] = await as(user('bob'))
    .admin()
    .createTopics([{ name: 'of-bob' }])
    .settled();
  expect(String(refused && 'error' in refused && refused.error)).toContain('User:bob');
});

describe('stores from keytool and OpenSSL work for mutual TLS', () => {
  const bytesOf = (name: string): Buffer => readFileSync(storeFile(name));
  const stores = (keystore: string, password: string): CommonConfigInput => ({
    'security.protocol': 'SSL',
    'ssl.keystore.location': storeFile(keystore),
    'ssl.keystore.password': password,
    'ssl.truststore.location': storeFile('trust.p12'),
    'ssl.truststore.password': 'secret',
  });

  test.each([
    ['JKS', stores('rsa.jks', 'secret'), 'rsa'],
    ['PKCS12 with RC2', stores('rc2.p12', 'pässwört'), 'ec'],
    [
      'the option pfx',
      { ssl: { ca: bytesOf('trust-open.p12'), pfx: bytesOf('ed25519.p12'), passphrase: 'secret' } },
      'ed25519',
    ],
  ])(
    '%s',
    async (_, settings, name) => {
      const admin = client('JAVA', { ...settings, defaultApiTimeoutMs: 20_000 }).admin();
      const [refused] = await admin.createTopics([{ name: 'of-java' }]).settled();
      expect(String(refused && 'error' in refused && refused.error)).toContain(`User:CN=${name}`);
    },
    30_000,
  );

  test('the CAs in a keystore are not trusted', async () => {
    const admin = client('JAVA', {
      ssl: { pfx: bytesOf('ec.p12'), passphrase: 'secret' },
      defaultApiTimeoutMs: 20_000,
    }).admin();
    await expect(admin.describeCluster()).rejects.toThrow('not signed by a trusted CA');
  }, 30_000);
});

test('a certificate that expires within the warning period is a condition and a finding of naru doctor', async () => {
  const text = "the certificate 'CN=b' expires in 30 days";
  const condition = { name: 'certificate-expiring', severity: 'warning', text: expect.stringContaining(text) };
  await expect.poll(() => broker.conditions, { timeout: 10_000 }).toContainEqual(expect.objectContaining(condition));

  const expired = file('expired.pem', store(user('node', ours, ended)));
  const node = file(
    'node.properties',
    `broker.id=2\nlog.dirs=${folder}\nlisteners=PLAINTEXT://localhost:0,SSL://localhost:0\nssl.keystore.location=${expired}\n`,
  );
  const settings = file(
    'client.properties',
    `security.protocol=SSL\nssl.ca.location=${ca}\nssl.expiry.warning.days=60\n`,
  );
  const servers = `localhost:${broker.addresses.get('SSL')?.port}`;
  const argv = ['doctor', '--config', node, '--bootstrap-server', servers, '--command-config', settings];
  const { status, stdout } = await runTool('naru', argv);
  expect(stdout).toContain("error: broker 2: the certificate 'CN=node,O=Example' expired at");
  expect(stdout).toMatch(/warning: broker 1: .*'CN=b' expires in 30 days/);
  expect(stdout).toContain(`warning: the client in ${settings}: the last CA of the truststore, 'CN=Ours', expires in`);
  expect(status).toBe(1);
}, 60_000);

/** Returns the reasons in the audit log for rejected connections on this listener. */
function audited(listener: string): string[] {
  const lines = readFileSync(auditLog, 'utf8').split('\n').filter(Boolean);
  const refused = lines.map((line) => JSON.parse(line)).filter(({ event }) => event === 'connection-refused');
  return refused.filter((line) => line.listener === listener).map(({ reason }) => reason);
}

describe('a client that cannot connect fails immediately, and the error names the fix', () => {
  const trusting = { ca: ours.certificate };
  const withUser = ({ certificate: cert, key }: KeyPair): CommonConfigInput => ({ ssl: { ...trusting, cert, key } });
  const notAccepted = 'does not accept';

  test.each([
    ['an unknown CA', 'SSL', { ssl: { ca: foreign.certificate } }, "'ssl.truststore.location'"],
    ['a private CA without ca', 'SSL', { ssl: true }, "'ssl.truststore.location'"],
    ['another name', 'OTHER', { ssl: trusting }, 'connect with a host name that the certificate contains'],
    ['no certificate where one is required', 'MUTUAL', { ssl: trusting }, "'ssl.keystore.location'"],
    ['a foreign certificate', 'MUTUAL', withUser(user('alice', foreign)), notAccepted],
    ['a self-signed certificate', 'MUTUAL', withUser(CertificateAuthority.selfSigned('alice')), notAccepted],
    ['an expired certificate', 'MUTUAL', withUser(user('alice', ours, ended)), notAccepted],
    ['a certificate for later', 'MUTUAL', withUser(user('alice', ours, early)), notAccepted],
    ['TLS at a port without it', 'PLAINTEXT', { ssl: trusting }, 'security.protocol=PLAINTEXT'],
    ['no TLS at a port with TLS', 'SSL', {}, 'security.protocol=SSL'],
  ] as const)('%s', async (_, listener, settings, cure) => {
    const failed = client(listener, { ...settings, defaultApiTimeoutMs: 60_000 })
      .admin()
      .describeCluster();
    await expect(failed).rejects.toThrow(AuthenticationError);
    await expect(failed).rejects.toThrow(cure);
  });

  test('the audit log has the connections that the broker rejected', async () => {
    const reasons = (): string => ['PLAINTEXT', 'SSL', 'MUTUAL'].flatMap(audited).join();
    const expected = ['without TLS', 'does not use TLS', 'a certificate that is not accepted', 'presented no'];
    for (const part of expected) await expect.poll(reasons, { timeout: 5_000 }).toContain(part);
  });
});

/** A broker does not start with such a certificate, but its certificate can become unusable later. */
describe('a certificate of the broker that cannot be used is named', () => {
  const names = ['localhost'];
  const servant = (dates: Partial<CertificateOptions>): KeyPair =>
    ours.issue({ subject: [['CN', 'b']], names, ...dates });

  test.each([
    ['ended', servant(ended), 'has expired (CERT_HAS_EXPIRED); renew it on the broker'],
    ['for later', servant(early), 'is not valid yet; compare the clocks'],
    ['self-signed', CertificateAuthority.selfSigned('b', { names }), "'ssl.truststore.location'"],
  ])('%s', async (_, { certificate: cert, key }, message) => {
    const server = createServer({ cert, key, ALPNProtocols: ['h2'] }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const stranger = new Client({
      bootstrapServers: `localhost:${port}`,
      ssl: { ca: ours.certificate },
      logger: false,
    });
    clients.push(stranger);
    const failed = stranger.admin().describeCluster();
    await expect(failed).rejects.toThrow(AuthenticationError);
    await expect(failed).rejects.toThrow(message);
    server.close();
  });
});

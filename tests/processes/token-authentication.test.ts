import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Broker, createBroker, parseBrokerConfig } from '@naru/broker';
import { AuthenticationError, Client, type ClientOptions, type OauthBearerOption } from '@naru/client';
import { type Coordinator, createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import {
  apis,
  bearerAcknowledgement,
  decodeResponse,
  encodeRequest,
  errorCodes,
  FrameSplitter,
  formatBearer,
} from '@naru/kafka-protocol';
import { formatAddress } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { TokenServer } from './token-server.ts';

const folder = mkdtempSync(join(tmpdir(), 'naru-tokens-'));
const path = (name: string): string => join(folder, name);

let issuer: TokenServer;
let coordinator: Coordinator;
let broker: Broker;
let port: number;

const loginModule = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule';
const trust = () => `ssl.truststore.location="${path('issuer.pem')}"`;

function brokerSettings(): Record<string, string | number> {
  return {
    'broker.id': 1,
    'log.dirs': path('broker'),
    'coordinator.connect': formatAddress(coordinator.clientAddress),
    listeners: 'PLAINTEXT://127.0.0.1:0,USERS://127.0.0.1:0',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT',
    'listener.name.users.sasl.enabled.mechanisms': 'OAUTHBEARER',
    'listener.name.users.oauthbearer.sasl.jaas.config': `${loginModule} required ${trust()};`,
    'sasl.oauthbearer.jwks.endpoint.url': `${issuer.url}/keys`,
    'sasl.oauthbearer.expected.issuer': issuer.issuer.name,
    'sasl.oauthbearer.expected.audience': issuer.issuer.audience,
    'connection.failed.authentication.delay.ms': 10,
  };
}

beforeAll(async () => {
  issuer = await TokenServer.start();
  writeFileSync(path('issuer.pem'), issuer.authority);
  const runtime = createNodeRuntime();
  const own = { 'node.id': 1, 'data.dir': path('coordinator'), 'client.port': 0, 'peer.port': 0 };
  await runtime.disk.makeDirectory(own['data.dir']);
  coordinator = await createCoordinator(runtime, parseCoordinatorConfig(own));
  const config = parseBrokerConfig(brokerSettings());
  await runtime.disk.makeDirectory(config['log.dirs']);
  broker = await createBroker(runtime, config);
  port = broker.addresses.get('USERS')?.port ?? 0;
}, 60_000);

beforeEach(() => {
  issuer.seconds = 300;
});

afterAll(async () => {
  await broker?.close();
  await coordinator?.close();
  await issuer?.close();
  rmSync(folder, { recursive: true, force: true });
});

const clientWith = (options: Partial<ClientOptions>): Client =>
  new Client({ bootstrapServers: `127.0.0.1:${port}`, logger: false, ...options });
const withToken = (oauthBearerProvider: OauthBearerOption['oauthBearerProvider']): Client =>
  clientWith({ sasl: { mechanism: 'oauthbearer', oauthBearerProvider } });

test('a client continues while its tokens expire and the issuer changes its key', async () => {
  issuer.seconds = 3;
  let calls = 0;
  await using log = withToken(async () => {
    calls++;
    // A KafkaJS token provider returns an object, whereas newer programs return a string.
    return calls % 2 === 0 ? issuer.token('alice') : { value: await issuer.token('alice') };
  });
  await log.admin().createTopics([{ name: 'orders' }]);
  const producer = log.producer();
  const endMs = performance.now() + 7_000;
  let sent = 0;
  while (performance.now() < endMs) {
    if (sent === 10) await issuer.issuer.rotate();
    await producer.send({ topic: 'orders', value: String(sent++) });
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  expect(calls).toBeGreaterThan(3);
  const [end] = await log.admin().listOffsets([{ topic: 'orders', partition: 0, spec: 'latest' }]);
  expect(end).toMatchObject({ offset: BigInt(sent) });
}, 30_000);

describe("with Java's settings", () => {
  const settings = (id: string, secret: string, options = '') => ({
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'OAUTHBEARER',
    'sasl.oauthbearer.token.endpoint.url': `${issuer.url}/token`,
    'sasl.oauthbearer.client.credentials.client.id': id,
    'sasl.oauthbearer.client.credentials.client.secret': secret,
    'sasl.jaas.config': `${loginModule} required ${trust()} ${options};`,
  });

  test('the client fetches its tokens from the issuer, once for all its connections', async () => {
    const before = issuer.issuedCount;
    await using log = clientWith(settings(issuer.clientId, issuer.clientSecret));
    const admin = log.admin();
    await admin.createTopics([{ name: 'java' }]);
    await admin.describeTopics(['java']);
    expect(issuer.issuedCount).toBe(before + 1);
    // These are the option names before Kafka 4.1.
    const options = `clientId="${issuer.clientId}" clientSecret="${issuer.clientSecret}" scope="logs"`;
    await using older = clientWith(settings('', '', options));
    expect(await older.admin().listTopics()).toContainEqual(expect.objectContaining({ name: 'java' }));
  });

  test('a wrong secret fails immediately and says what to check', async () => {
    await using log = clientWith(settings(issuer.clientId, 'wrong'));
    const failed = log.admin().listTopics();
    await expect(failed).rejects.toThrow(AuthenticationError);
    await expect(failed).rejects.toThrow("no token to client 'orders': invalid_client; check the client's id");
  });

  test('a file can have the token', async () => {
    writeFileSync(path('token'), `${await issuer.token('alice')}\n`);
    const file = { 'sasl.oauthbearer.token.endpoint.url': `file://${path('token')}`, 'sasl.jaas.config': '' };
    await using log = clientWith({ ...settings('', ''), ...file });
    await log.admin().listTopics();
  });
});

test('all rejected tokens receive the same response; the audit log has the reason', async () => {
  const now = Math.floor(Date.now() / 1_000);
  const wrong = { iss: 'https://other.example' };
  const tokens = [await issuer.token('mallory', wrong), await issuer.token('mallory', { exp: now - 60 })];
  for (const token of tokens) {
    await using log = withToken(() => token);
    const failed = log.admin().listTopics();
    await expect(failed).rejects.toThrow(AuthenticationError);
    await expect(failed).rejects.toThrow("expired token. The token was of 'mallory', issuer 'https://");
  }
  const audit = () => readFileSync(path('broker/audit.log'), 'utf8');
  await expect.poll(audit).toContain('its token is from issuer \\"https://other.example\\", not from');
  await expect.poll(audit).toContain('the token of \\"mallory\\" expired at');
  for (const token of tokens) expect(audit()).not.toContain(token.split('.')[1]);
});

describe("in Kafka's protocol", () => {
  /**
   * Opens a connection that sends requests in sequence. A response is undefined if the broker has closed the
   * connection.
   */
  function open() {
    const socket = connect(port, '127.0.0.1');
    const frames = new FrameSplitter(1_000_000);
    const received: Uint8Array[] = [];
    let isClosed = false;
    let wake = (): void => {};
    socket.on('data', (bytes: Buffer) => {
      frames.push(bytes);
      for (let frame = frames.next(); frame !== undefined; frame = frames.next()) received.push(frame);
      wake();
    });
    socket
      .on('error', () => {})
      .on('close', () => {
        isClosed = true;
        wake();
      });
    const ask = async (request: readonly Uint8Array[]): Promise<Uint8Array | undefined> => {
      for (const chunk of request) socket.write(chunk);
      while (received.length === 0 && !isClosed) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
      return received.shift();
    };
    const authenticate = async (authBytes: Uint8Array) => {
      const answer = await ask(encodeRequest(apis.saslAuthenticate, 2, 2, 'test', { authBytes }));
      return decodeResponse(apis.saslAuthenticate, 2, answer as Uint8Array).response;
    };
    const logIn = async (token: string) => {
      await ask(encodeRequest(apis.saslHandshake, 1, 1, 'test', { mechanism: 'OAUTHBEARER' }));
      return authenticate(formatBearer(token));
    };
    return { ask, authenticate, logIn };
  }

  test('a session lasts as long as its token, and the connection closes when it is used later', async () => {
    const { ask, logIn } = open();
    issuer.seconds = 2;
    const done = await logIn(await issuer.token('alice'));
    expect(done.errorCode).toBe(errorCodes.NONE);
    expect(Number(done.sessionLifetimeMs)).toBeGreaterThan(0);
    expect(Number(done.sessionLifetimeMs)).toBeLessThanOrEqual(2_000);
    const metadata = encodeRequest(apis.metadata, 1, 3, 'test', { topics: [] });
    expect(await ask(metadata)).toBeDefined();
    await new Promise((resolve) => setTimeout(resolve, 2_100));
    expect(await ask(metadata)).toBeUndefined();
  });

  test('a rejected token is first reported as invalid; the error follows', async () => {
    const { authenticate, logIn } = open();
    const told = await logIn(await issuer.token('alice', { aud: 'billing' }));
    expect([told.errorCode, Buffer.from(told.authBytes).toString()]).toEqual([0, '{"status":"invalid_token"}']);
    const refused = await authenticate(bearerAcknowledgement);
    expect(refused).toMatchObject({ errorCode: errorCodes.SASL_AUTHENTICATION_FAILED });
  });
});

test('a broker whose file of keys cannot be used does not start', async () => {
  writeFileSync(path('keys.json'), '<html>');
  const url = `file://${path('keys.json')}`;
  const config = parseBrokerConfig({
    ...brokerSettings(),
    'broker.id': 2,
    'log.dirs': path('second'),
    'sasl.oauthbearer.jwks.endpoint.url': url,
  });
  const runtime = createNodeRuntime();
  await runtime.disk.makeDirectory(config['log.dirs']);
  await expect(createBroker(runtime, config)).rejects.toThrow('not a set of public keys');
});

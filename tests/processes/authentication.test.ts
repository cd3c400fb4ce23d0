import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { addUser, type Broker, createBroker, parseBrokerConfig } from '@naru/broker';
import { AuthenticationError, Client, type SaslOption } from '@naru/client';
import { type Coordinator, createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { apis, decodeResponse, encodeRequest, errorCodes, FrameSplitter, formatPlain } from '@naru/kafka-protocol';
import { formatAddress } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

const runtime = createNodeRuntime();
const admin = { mechanism: 'SCRAM-SHA-512', username: 'admin', password: 'pä=s,s' } as const;
const plain = { mechanism: 'plain', username: 'alice', password: 'secret' } as const;
/** A SASL session expires after this time, so the SDK has to reauthenticate during the tests. */
const validMs = 1_500;

let directory: string;
let coordinator: Coordinator;
let broker: Broker;
let port: number;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'naru-logins-'));
  const dataDirectory = join(directory, 'coordinator');
  await runtime.disk.makeDirectory(dataDirectory);
  const own = { 'node.id': 1, 'data.dir': dataDirectory, 'client.port': 0, 'peer.port': 0 };
  coordinator = await createCoordinator(runtime, parseCoordinatorConfig(own));
  const config = parseBrokerConfig({
    'broker.id': 1,
    'log.dirs': join(directory, 'broker'),
    'coordinator.connect': formatAddress(coordinator.clientAddress),
    listeners: 'PLAINTEXT://127.0.0.1:0,USERS://127.0.0.1:0',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512',
    'connections.max.reauth.ms': validMs,
    'connection.failed.authentication.delay.ms': 10,
    'offsets.topic.num.partitions': 1,
    'audit.log.file': join(directory, 'audit.log'),
  });
  await addUser(runtime, config, { ...admin, name: admin.username });
  await runtime.disk.makeDirectory(config['log.dirs']);
  broker = await createBroker(runtime, config);
  port = broker.addresses.get('USERS')?.port ?? 0;
}, 60_000);

afterAll(async () => {
  await broker?.close();
  await coordinator?.close();
  await rm(directory, { recursive: true, force: true });
});

const clientWith = (sasl: SaslOption | undefined): Client =>
  new Client({ bootstrapServers: `127.0.0.1:${port}`, sasl, logger: false });

test('the first user adds other users, who reauthenticate and lose access when they are removed', async () => {
  await using log = clientWith(admin);
  const users = log.admin();
  const { username: user, password } = plain;
  expect(await users.alterUserScramCredentials([{ user, mechanism: 'SCRAM-SHA-512', password }]).settled()).toEqual([
    { user, error: undefined },
  ]);
  expect(await users.describeUserScramCredentials([user])).toMatchObject([
    { credentials: [{ mechanism: 'SCRAM-SHA-512', iterations: 4_096 }] },
  ]);
  await users.createTopics([{ name: 'orders' }]);
  await using alice = clientWith(plain);
  const producer = alice.producer();
  await producer.send({ topic: 'orders', value: 'first' });
  await new Promise((resolve) => setTimeout(resolve, 1.5 * validMs));
  await producer.send({ topic: 'orders', value: 'second' });
  await users.alterUserScramCredentials([{ user, mechanism: 'SCRAM-SHA-512' }]);
  await using late = clientWith(plain);
  await expect(late.admin().listTopics()).rejects.toThrow(AuthenticationError);
}, 30_000);

test.each<[string, SaslOption | undefined, string]>([
  ['a wrong password', { ...admin, password: 'wrong' }, 'unknown user, wrong password'],
  ['an unknown user', { ...admin, username: 'bob' }, 'unknown user, wrong password'],
  [
    'a mechanism that the listener does not have',
    { ...admin, mechanism: 'scram-sha-256' },
    'the enabled mechanisms are PLAIN, SCRAM-SHA-512',
  ],
  ['no credentials', undefined, "set 'sasl'"],
])('%s is rejected immediately, and the error names the fix', async (_, sasl, message) => {
  await using log = clientWith(sasl);
  const failed = log.admin().listTopics();
  await expect(failed).rejects.toThrow(AuthenticationError);
  await expect(failed).rejects.toThrow(message);
});

test('no response reveals whether a user exists, and the audit log has the reasons', async () => {
  const answers = new Set<string>();
  for (const mechanism of ['plain', 'scram-sha-512']) {
    for (const wrong of [{ password: 'wrong' }, { username: 'nobody' }, { username: 'a=,b' }]) {
      const sasl = { ...admin, mechanism, ...wrong };
      await using log = clientWith(sasl);
      const error: unknown = await log
        .admin()
        .listTopics()
        .catch((reason: unknown) => reason);
      expect(error).toMatchObject({ code: errorCodes.SASL_AUTHENTICATION_FAILED });
      answers.add(String(error).replace(`'${sasl.username}'`, 'NAME'));
    }
  }
  expect([...answers]).toHaveLength(1);
  const audited = (): string => readFileSync(join(directory, 'audit.log'), 'utf8');
  await expect.poll(audited, { timeout: 5_000 }).toContain('"event":"connection-refused"');
  for (const name of ['PLAIN', 'SCRAM-SHA-512']) expect(audited()).toContain(name);
});

describe("in Kafka's protocol", () => {
  /**
   * Sends the frames and returns the responses, until the broker has sent `count` frames or has closed the connection.
   */
  async function exchange(socket: Socket, chunks: readonly Uint8Array[], count: number): Promise<Uint8Array[]> {
    const frames = new FrameSplitter(1_000_000);
    const received: Uint8Array[] = [];
    for (const chunk of chunks) socket.write(chunk);
    return new Promise((resolve) => {
      socket.on('data', (bytes: Buffer) => {
        frames.push(bytes);
        for (let frame = frames.next(); frame !== undefined; frame = frames.next()) received.push(frame);
        if (received.length >= count) resolve(received);
      });
      socket.on('close', () => resolve(received));
      socket.on('error', () => {});
    });
  }
  const open = (): Socket => connect(port, '127.0.0.1');
  const handshake = (version: number, mechanism: string) =>
    encodeRequest(apis.saslHandshake, version, 1, 'test', { mechanism });

  test('SASL messages have no header after SaslHandshake 0', async () => {
    const socket = open();
    const token = formatPlain({ user: admin.username, password: admin.password });
    const length = Buffer.alloc(4);
    length.writeInt32BE(token.length);
    const [, done] = await exchange(socket, [...handshake(0, 'PLAIN'), length, token], 2);
    expect(done).toHaveLength(0);
    const metadata = encodeRequest(apis.metadata, 1, 2, 'test', { topics: [] });
    const [answer] = await exchange(socket, metadata, 1);
    expect(decodeResponse(apis.metadata, 1, answer as Uint8Array).correlationId).toBe(2);
    socket.destroy();
  });

  test('the response to an unknown mechanism lists the enabled ones, and a wrong password returns error 58', async () => {
    const [refused] = await exchange(open(), handshake(1, 'GSSAPI'), 1);
    const { response } = decodeResponse(apis.saslHandshake, 1, refused as Uint8Array);
    expect(response).toEqual({
      errorCode: errorCodes.UNSUPPORTED_SASL_MECHANISM,
      mechanisms: ['PLAIN', 'SCRAM-SHA-512'],
    });
    const authBytes = formatPlain({ user: admin.username, password: 'wrong' });
    const token = encodeRequest(apis.saslAuthenticate, 1, 2, 'test', { authBytes });
    const [, wrong] = await exchange(open(), [...handshake(1, 'PLAIN'), ...token], 3);
    expect(decodeResponse(apis.saslAuthenticate, 1, wrong as Uint8Array).response).toMatchObject({
      errorCode: errorCodes.SASL_AUTHENTICATION_FAILED,
    });
  });

  test('another request or too much data before authentication closes the connection without a response', async () => {
    const metadata = encodeRequest(apis.metadata, 1, 1, 'test', { topics: [] });
    expect(await exchange(open(), metadata, 1)).toEqual([]);
    const large = Buffer.alloc(70_000);
    large.writeInt32BE(69_996);
    expect(await exchange(open(), [large], 1)).toEqual([]);
  });
});

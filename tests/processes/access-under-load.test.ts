import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { Client, type CommonConfigInput, TopicAuthorizationError } from '@naru/client';
import { afterAll, expect, test } from 'vitest';
import type { Settings } from '../harness/node-process.ts';
import { freePortOffset } from '../harness/ports.ts';
import { RollingNodes } from './rolling-nodes.ts';

const nodes = new RollingNodes();
const offset = await freePortOffset(4, 1);
const brokerIds = [1, 2];
const clients: Client[] = [];
const topic = 'orders';
const passwords = { admin: 'of-admin', app: 'of-app' };

afterAll(async () => {
  await Promise.all(clients.map((client) => client.close({ timeoutMs: 0 })));
  await nodes.close();
});

/** The client listener for each step of the migration, with its fixed port. */
const ports = { PLAINTEXT: 9092, SSL: 9093, SASL_SSL: 9102 } as const;
type Protocol = keyof typeof ports;
const portOf = (protocol: Protocol, id: number): number => ports[protocol] + 20 * (id - 1) + offset;
const serversOf = (protocol: Protocol): string => brokerIds.map((id) => `localhost:${portOf(protocol, id)}`).join(',');

const coordinator: Settings = {
  'node.id': 1,
  'data.dir': `${nodes.folder}/coordinator-1`,
  'client.port': 2181 + offset,
  'peer.port': 2888 + offset,
  'metrics.port': 9424 + offset,
};
const keystores = new Map(brokerIds.map((id) => [id, nodes.tls(`b${id}`)]));
const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
const users = Object.entries(passwords).map(([name, password]) => `user_${name}="${password}"`);

/** The inter-broker listener stays the same while the client listener changes. */
function broker(id: number, protocols: readonly Protocol[]): Settings {
  const internal = `INTERNAL://localhost:${9103 + 20 * (id - 1) + offset}`;
  const listeners = protocols.map((protocol) => `${protocol}://localhost:${portOf(protocol, id)}`);
  return {
    'broker.id': id,
    'log.dirs': `${nodes.folder}/broker-${id}`,
    listeners: [internal, ...listeners].join(','),
    'listener.security.protocol.map': 'INTERNAL:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL',
    'inter.broker.listener.name': 'INTERNAL',
    'coordinator.connect': `localhost:${2181 + offset}`,
    'metrics.port': 9394 + 10 * id + offset,
    'default.replication.factor': 2,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS;User:admin',
    ...(protocols.some((protocol) => protocol !== 'PLAINTEXT') ? keystores.get(id) : {}),
    ...(protocols.includes('SASL_SSL')
      ? {
          'sasl.enabled.mechanisms': 'PLAIN',
          'listener.name.sasl_ssl.plain.sasl.jaas.config': `${module} required ${users.join(' ')};`,
        }
      : {}),
  };
}

async function roll(...protocols: readonly Protocol[]): Promise<void> {
  for (const id of brokerIds) await nodes.restart('broker', id, broker(id, protocols));
}

const ssl = { ca: nodes.authority.certificate };
const loginOf = (username: keyof typeof passwords): CommonConfigInput => ({
  ssl,
  sasl: { mechanism: 'plain', username, password: passwords[username] },
});

function client(protocol: Protocol, settings: CommonConfigInput = {}): Client {
  const opened = new Client({ bootstrapServers: serversOf(protocol), logger: false, ...settings });
  clients.push(opened);
  return opened;
}

const sent: string[] = [];

/** Writes until it is stopped. A failed record fails the test. */
function startWriting(from: Client): () => Promise<void> {
  const producer = from.producer();
  let isRunning = true;
  const write = async (): Promise<void> => {
    while (isRunning) {
      const value = String(sent.length);
      sent.push(value);
      await Promise.all([producer.send({ topic, value }), new Promise((resolve) => setTimeout(resolve, 5))]);
    }
  };
  const written = write();
  return async () => {
    isRunning = false;
    await written;
  };
}

test('clients change from plaintext to TLS and to SASL by rolling restarts, and no record is lost', async () => {
  await nodes.restart('coordinator', 1, coordinator);
  await Promise.all(brokerIds.map((id) => nodes.restart('broker', id, broker(id, ['PLAINTEXT']))));
  const plain = client('PLAINTEXT');
  await plain.admin().createTopics([{ name: topic, partitions: 4 }]);
  const stopPlain = startWriting(plain);
  await roll('PLAINTEXT', 'SSL');
  const stopEncrypted = startWriting(client('SSL', { ssl }));
  await stopPlain();
  await roll('SSL', 'SASL_SSL');
  const admin = client('SASL_SSL', loginOf('admin'));
  const stopKnown = startWriting(admin);
  await stopEncrypted();
  await roll('SASL_SSL');
  await stopKnown();
  expect(sent.length).toBeGreaterThan(100);
  const consumer = admin.consumer({ groupId: 'all', autoOffsetReset: 'earliest' });
  consumer.subscribe([topic]);
  const read = new Set<string>();
  while (read.size < sent.length) for (const { value } of await consumer.poll(1_000)) read.add(String(value));
  expect(read).toEqual(new Set(sent));
}, 300_000);

test('a client that writes and reads receives the typed error when its permissions are removed', async () => {
  const admin = client('SASL_SSL', loginOf('admin')).admin();
  const pattern = { type: 'topic', name: topic } as const;
  const rights = (['read', 'write'] as const).map((operation) => ({
    pattern,
    entry: { principal: 'User:app', operation },
  }));
  await admin.createAcls(rights);
  const app = client('SASL_SSL', loginOf('app'));
  const consumer = app.consumer({ autoOffsetReset: 'latest' });
  consumer.assign([0, 1, 2, 3].map((partition) => ({ topic, partition })));
  const reading = (async () => {
    for (;;) await consumer.poll(1_000);
  })();
  const producer = app.producer();
  let written = 0;
  const writing = (async () => {
    for (;;) {
      await producer.send({ topic, value: 'x' });
      written++;
    }
  })();
  const ended = Promise.allSettled([reading, writing]);
  await expect.poll(() => written, { timeout: 30_000 }).toBeGreaterThan(10);
  for (const { error } of await admin.deleteAcls([{ pattern }]).settled()) expect(error).toBeUndefined();
  for (const end of await ended) {
    expect(end).toMatchObject({ status: 'rejected', reason: expect.any(TopicAuthorizationError) });
  }
}, 60_000);

/** Returns the serial number of the certificate that a broker presents to new connections. */
function serialNumber(): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port: portOf('SASL_SSL', 1), host: 'localhost', ALPNProtocols: ['h2'], ...ssl }, () => {
      resolve(socket.getPeerCertificate().serialNumber);
      socket.destroy();
    });
    socket.on('error', reject);
  });
}

test('a renewed certificate is used without a failed request, and a bad file changes nothing', async () => {
  const before = await serialNumber();
  const stop = startWriting(client('SASL_SSL', loginOf('admin')));
  let isOver = false;
  const connecting = (async () => {
    for (; !isOver; await new Promise((resolve) => setTimeout(resolve, 200))) {
      await using fresh = new Client({ bootstrapServers: serversOf('SASL_SSL'), logger: false, ...loginOf('admin') });
      await fresh.admin().listTopics();
    }
  })();
  const path = nodes.keystore('b1');
  await expect.poll(serialNumber, { timeout: 30_000, interval: 200 }).not.toBe(before);
  const renewed = await serialNumber();
  writeFileSync(path, 'no certificate');
  const log = () => readFileSync(join(nodes.folder, 'broker-1', 'node.log'), 'utf8');
  await expect.poll(log, { timeout: 30_000, interval: 200 }).toContain('a renewed certificate cannot be used');
  expect(await serialNumber()).toBe(renewed);
  isOver = true;
  await connecting;
  await stop();
}, 120_000);

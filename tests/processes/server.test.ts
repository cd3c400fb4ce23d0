import { mkdtempDisposableSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { freePort } from '../harness/ports.ts';
import { Server } from '../harness/server.ts';

test('naru server leaves the data directory of Apache Kafka unchanged', { timeout: 180_000 }, async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-'));
  writeFileSync(join(directory.path, 'meta.properties'), 'version=1\nnode.id=1\n');
  await using server = new Server({ KAFKA_LISTENERS: 'PLAINTEXT://127.0.0.1:0', KAFKA_LOG_DIRS: directory.path });
  await expect(server.ready()).rejects.toThrow('belongs to an Apache Kafka broker');
  expect(readdirSync(directory.path)).toEqual(['meta.properties']);
});

test('naru server needs only a listener, and keeps a transaction after SIGKILL', { timeout: 180_000 }, async () => {
  await using server = new Server({
    KAFKA_LISTENERS: `PLAINTEXT://127.0.0.1:${await freePort()}`,
    KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
  });
  {
    await using client = new Client({ bootstrapServers: await server.ready(), logger: false });
    await client.admin().createTopics([{ name: 'events' }]);
    const producer = client.producer({ transactionalId: 'one' });
    await producer.transaction((transaction) => transaction.send({ topic: 'events', value: 'kept' }));
    await server.program.kill();
    server.start();
    await server.ready();
    const consumer = client.consumer({ groupId: 'g', autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
    consumer.subscribe(['events']);
    const records = [...(await consumer.poll(60_000))];
    expect(records.map(({ value }) => Buffer.from(value ?? []).toString())).toEqual(['kept']);
  }
  expect(await server.program.stop()).toBe(0);
});

test('a single node with only a SASL listener serves the users of its variables', { timeout: 180_000 }, async () => {
  await using server = new Server({
    KAFKA_LISTENERS: 'SASL_PLAINTEXT://127.0.0.1:0',
    KAFKA_INTER_BROKER_LISTENER_NAME: 'SASL_PLAINTEXT',
    KAFKA_CLIENT_USERS: 'ann',
    KAFKA_CLIENT_PASSWORDS: 'secret',
    KAFKA_AUTHORIZER_CLASS_NAME: 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    KAFKA_SUPER_USERS: 'User:ann',
    KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
  });
  await using client = new Client({
    'bootstrap.servers': await server.ready(),
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'SCRAM-SHA-512',
    'sasl.username': 'ann',
    'sasl.password': 'secret',
  });
  await client
    .admin()
    .createTopics([{ name: 'events' }])
    .orThrow();
  await client.producer({ transactionalId: 'one' }).transaction((one) => one.send({ topic: 'events', value: 'v' }));
  const consumer = client.consumer({ groupId: 'g', autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
  consumer.subscribe(['events']);
  expect([...(await consumer.poll(60_000))]).toHaveLength(1);
});

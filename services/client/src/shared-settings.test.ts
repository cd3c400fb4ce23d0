import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Client, type ClientOptions } from './client.ts';
import { parseCommonConfig, parseConsumerConfig, parseProducerConfig } from './config.ts';
import { readClientProperties } from './files/client-properties.ts';
import { type ClientLogger, lineOf, silentLogger } from './logger.ts';

type File = Readonly<Record<string, string>>;

const servers = { 'bootstrap.servers': 'localhost:1' };
const plain = 'org.apache.kafka.common.security.plain.PlainLoginModule';

/** Creates a client and one of each of its parts with the same settings, and returns the warnings. */
function warningsOf(file: File, options: ClientOptions = {}): readonly string[] {
  const lines: string[] = [];
  const logger: ClientLogger = { ...silentLogger, warn: (fields, text) => lines.push(lineOf('WARN', fields, text)) };
  const client = new Client({ ...servers, ...file, ...options, logger });
  onTestFinished(() => client.close());
  client.producer(file);
  client.consumer(file);
  client.admin(file);
  return lines;
}

test('keys of another kind of client pass silently', () => {
  const file = {
    acks: 'all',
    'group.id': 'billing',
    'transactional.id': 'shop',
    'application.id': 'app',
    'num.stream.threads': '2',
    'producer.linger.ms': '1',
  };
  expect(warningsOf(file)).toEqual([]);
});

test('a file for a hosted cluster with a schema registry gets one warning, which contains no value', () => {
  const file = {
    'security.protocol': 'SASL_SSL',
    'sasl.mechanism': 'PLAIN',
    'sasl.jaas.config': `${plain} required username='key' password='secret';`,
    'client.dns.lookup': 'use_all_dns_ips',
    'session.timeout.ms': '45000',
    acks: 'all',
    'schema.registry.url': 'https://registry.invalid',
    'basic.auth.user.info': 'key:secret',
    'shop.currency': 'EUR',
    topic: 'orders',
  };
  expect(warningsOf(file)).toEqual([
    'naru WARN these settings have no effect (settings=client.dns.lookup,schema.registry.url,basic.auth.user.info,shop.currency,topic)',
  ]);
});

test("a client's producer and consumer settings are the defaults of its parts", () => {
  const client = { acks: '1', groupId: 'billing', 'session.timeout.ms': 9_000, 'queue.buffering.max.ms': '20' };
  expect(parseProducerConfig(client as never, {})).toMatchObject({ acks: '1', 'linger.ms': 20 });
  expect(parseProducerConfig(client as never, { lingerMs: 3 })['linger.ms']).toBe(3);
  expect(parseConsumerConfig(client as never, {})).toMatchObject({
    'group.id': 'billing',
    'session.timeout.ms': 9_000,
  });
  expect(parseConsumerConfig(client as never, { groupProtocol: 'consumer' })['group.protocol']).toBe('consumer');
});

test("librdkafka's names and values mean the same as Java's", () => {
  const file = {
    'metadata.broker.list': 'a:1',
    'security.protocol': 'sasl_ssl',
    'sasl.mechanisms': 'SCRAM-SHA-256',
    'sasl.username': 'alice',
    'sasl.password': 'secret',
    'ssl.ca.location': '/ca.pem',
    'ssl.certificate.location': '/client.pem',
    'ssl.endpoint.identification.algorithm': 'none',
    'auto.offset.reset': 'smallest',
  };
  expect(parseConsumerConfig({}, file)).toMatchObject({
    'bootstrap.servers': ['a:1'],
    'sasl.mechanism': 'SCRAM-SHA-256',
    'ssl.truststore.location': '/ca.pem',
    'ssl.keystore.location': '/client.pem',
    'ssl.endpoint.identification.algorithm': '',
    'auto.offset.reset': 'earliest',
  });
  const both = { 'compression.codec': 'gzip', 'compression.type': 'lz4' };
  expect(parseProducerConfig({}, both)['compression.type']).toBe('lz4');
  expect(warningsOf({ ...both, partitioner: 'murmur2_random' }).join()).toContain('compression.codec,partitioner');
});

test.each([
  ['sesion.timeout.ms', 'session.timeout.ms'],
  ['grop.id', 'group.id'],
  ['sasl.mechanismss', 'sasl.mechanisms'],
  ['aplication.id', 'application.id'],
  ['sessionTimeoutMS', 'session.timeout.ms'],
])('%s is rejected with the right hint by every kind of client', (key, meant) => {
  for (const parse of [parseProducerConfig, parseConsumerConfig]) {
    expect(() => parse({}, { [key]: '1' })).toThrow(`unknown configuration key '${key}'; did you mean '${meant}'?`);
  }
});

test('a tool continues after a misspelled key, unless the key protects connections or records', () => {
  expect(warningsOf({ 'lingr.ms': '1', 'value.serializer': 'com.example.Avro' }, { isTool: true })).toEqual([
    "naru WARN ignored unknown configuration key 'lingr.ms'; did you mean 'linger.ms'?",
    'naru WARN these settings have no effect (settings=value.serializer)',
  ]);
  for (const key of ['securty.protocol', 'ssl.truststore.locaton', 'enable.idempotency']) {
    expect(() => warningsOf({ [key]: 'x' }, { isTool: true })).toThrow(`'${key}'; did you mean`);
  }
});

test.each([
  [{ 'sasl.mechanisms': 'PLAIN' }, 'does not authenticate'],
  [{ 'ssl.ca.location': '/ca.pem' }, 'is not encrypted'],
  [{ 'security.protocol': 'SSL', 'ssl.crl.location': '/crl.pem' }, 'revocation lists are not checked'],
  [{ 'config.providers': 'env', 'client.id': ['$', '{env:NAME}'].join('') }, 'readClientProperties'],
])('%j cannot be ignored safely, and is rejected', (file, message) => {
  expect(() => parseCommonConfig(file as never)).toThrow(message);
});

test('settings that the security protocol disables, and interceptors that only observe, get a warning', () => {
  const interceptor = 'io.confluent.monitoring.clients.interceptor.MonitoringProducerInterceptor';
  const file = { 'security.protocol': 'PLAINTEXT', 'sasl.mechanism': 'GSSAPI', 'interceptor.classes': interceptor };
  expect(warningsOf(file).join()).toMatch(/sasl\.mechanism.*interceptor\.classes/);
});

test('an assignor class that is not available is left out, if another assignor remains', () => {
  const key = 'partition.assignment.strategy';
  expect(warningsOf({ [key]: 'com.example.Lag,org.apache.kafka.clients.consumer.RangeAssignor' })).toEqual([
    `naru WARN without effect: com.example.Lag in '${key}' (not supported; the other entries are used)`,
  ]);
  expect(() => warningsOf({ 'group.id': 'g', [key]: 'com.example.Lag' })).toThrow('unknown assignor');
  expect(() => warningsOf({ 'group.id': 'g', [key]: 'rnage,sticky' })).toThrow("unknown assignor 'rnage'");
});

test('readClientProperties replaces references, and takes credentials from the JAAS file in KAFKA_OPTS', () => {
  const directory = mkdtempSync(join(tmpdir(), 'naru-properties-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  onTestFinished(() => void vi.unstubAllEnvs());
  const lines = [
    'security.protocol=SASL_PLAINTEXT',
    'sasl.mechanism=PLAIN ',
    'config.providers=env',
    'config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider',
    ['client.id=$', '{env:APPLICATION}'].join(''),
  ];
  writeFileSync(join(directory, 'client.properties'), `\uFEFF${lines.join('\r\n')}`, 'utf16le');
  writeFileSync(join(directory, 'jaas.conf'), `KafkaClient { ${plain} required username=alice password="a b"; };`);
  vi.stubEnv('APPLICATION', 'shop');
  vi.stubEnv('KAFKA_OPTS', `-Djava.security.auth.login.config=${join(directory, 'jaas.conf')}`);
  expect(parseCommonConfig(readClientProperties(join(directory, 'client.properties')))).toMatchObject({
    'client.id': 'shop',
    'sasl.jaas.config': `${plain} required username="alice" password="a b";`,
  });
  expect(() => readClientProperties(join(directory, 'missing'))).toThrow(/missing: ENOENT/);
});

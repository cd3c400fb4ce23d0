import type { ConfigInput } from '@naru/config';
import { describe, expect, test } from 'vitest';
import { formatEndpointUri } from '../metadata/endpoint.ts';
import { type BrokerConfig, parseBrokerConfig } from './broker-config.ts';

const parse = (input: ConfigInput): BrokerConfig => parseBrokerConfig({ 'node.id': 1, ...input });

test("Kafka 2's address settings define the listener, unless listeners is set", () => {
  const old = { port: '9095', 'advertised.host.name': 'b1' };
  const { bound, advertised } = parse(old).listening;
  expect([...bound, ...advertised].map(formatEndpointUri)).toEqual(['PLAINTEXT://:9095', 'PLAINTEXT://b1:9095']);
  expect(parse({ ...old, listeners: 'PLAINTEXT://a:1' }).remarks).toEqual([
    "without effect: port, advertised.host.name ('listeners' and 'advertised.listeners' are used instead)",
  ]);
});

test.each([
  ['group.consumer.assignors', 'x.Y,org.apache.kafka.coordinator.group.assignor.RangeAssignor', ['range'], 'x.Y'],
] as const)('%s=%s keeps the entry that can be used', (key, given, value, omitted) => {
  const config = parse({ [key]: given });
  expect(config[key]).toEqual(value);
  expect(config.remarks).toEqual([expect.stringContaining(`without effect: ${omitted} in '${key}'`)]);
});

test.each(['security.protocol', 'max.request.size', 'acks', 'log.cleaner.of.a.vendor'])(
  '%s is not a setting of a broker, and gets a remark',
  (key) => expect(parse({ [key]: '1' }).remarks).toEqual([expect.stringContaining(`without effect: ${key} `)]),
);

describe('SASL between brokers', () => {
  const sasl = { 'sasl.enabled.mechanisms': 'SCRAM-SHA-256', 'sasl.mechanism.inter.broker.protocol': 'SCRAM-SHA-256' };
  const both = { ...sasl, listeners: 'SASL_PLAINTEXT://a:9092,PLAINTEXT://127.0.0.1:9093' };
  const between = { 'security.inter.broker.protocol': 'SASL_PLAINTEXT' };

  test('the mechanism is ignored if brokers use another listener', () => {
    expect(parse(both).remarks).toEqual([expect.stringContaining('without effect: sasl.mechanism.inter.broker')]);
  });

  test('a PLAINTEXT listener is used instead, unless an authorizer distinguishes the brokers from its clients', () => {
    expect(parse({ ...both, ...between }).listening.interBroker).toBe('PLAINTEXT');
    const authorizer = { 'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer' };
    expect(() => parse({ ...both, ...between, ...authorizer })).toThrow('brokers do not use SASL with each other');
  });

  test('the changes that the error lists make the settings valid', () => {
    const listeners = 'SASL_PLAINTEXT://a:9092';
    let message = '';
    try {
      parse({ ...sasl, ...between, listeners });
    } catch (error) {
      message = (error as Error).message;
    }
    expect(message).toContain('remove security.inter.broker.protocol');
    const set = Object.fromEntries(
      [...message.matchAll(/, set ([\w.]+)=(\S+?)[,.] ?(?= )/g)].map((match) => match.slice(1)),
    );
    const added = /add (\S+) to listeners/.exec(message)?.[1];
    expect(parse({ ...sasl, ...set, listeners: `${listeners},${added}` }).listening.interBroker).toBe('BROKERS');
  });
});

describe('KRaft', () => {
  const combined = {
    'process.roles': 'broker,controller',
    'controller.listener.names': 'CONTROLLER',
    listeners: 'PLAINTEXT://:9092,CONTROLLER://:9093',
    'log.dirs': '/data',
  };

  test('a single node runs its own coordinator, which only this machine can reach', () => {
    const config = parse({ ...combined, 'controller.quorum.bootstrap.servers': 'localhost:9093' });
    expect(config['coordinator.connect']).toEqual(['localhost:9093']);
    expect(config.ownCoordinator).toMatchObject({
      isAlone: false,
      settings: { 'listen.host': '127.0.0.1', 'client.port': 9093, 'data.dir': '/data/coordinator' },
    });
  });

  test('the voters are the members of the quorum, and a node with one role runs only that role', () => {
    const voters = { ...combined, 'controller.quorum.voters': '0@a:9093,1@b:9093' };
    expect(
      parse({ ...voters, 'process.roles': 'controller', listeners: 'CONTROLLER://:9093' }).ownCoordinator,
    ).toMatchObject({
      isAlone: true,
      settings: { 'node.id': 2, members: ['1@a:10093:9093', '2@b:10093:9093'] },
    });
    const broker = parse({ ...voters, 'process.roles': 'broker' });
    expect([broker.ownCoordinator, broker['coordinator.connect']]).toEqual([undefined, ['a:9093', 'b:9093']]);
    expect(parse({ ...voters, 'coordinator.connect': 'c:2181' }).ownCoordinator).toBeUndefined();
  });

  test.each([
    [{ 'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:SSL' }, 'the controllers use SSL'],
    [{ 'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer' }, 'start separate coordinators'],
    [{ 'node.id': 2 }, 'does not say which controller this node is'],
  ])('with %j, the coordinators must be started separately', (input, message) => {
    expect(() => parse({ ...combined, 'controller.quorum.voters': '1@a:9093', ...input })).toThrow(message);
  });

  test('the SASL settings of the controller listener are ignored', () => {
    const key = 'listener.name.controller.plain.sasl.jaas.config';
    const { remarks } = parse({ ...combined, 'coordinator.connect': 'c:2181', [key]: 'x' });
    expect(remarks).toContainEqual(expect.stringContaining(`without effect: ${key}`));
  });
});

test('an encrypted connection to ZooKeeper does not become an unencrypted connection to the coordinators', () => {
  expect(() => parse({ 'zookeeper.connect': 'a:2281', 'zookeeper.ssl.client.enable': 'true' })).toThrow(
    'set coordinator.security.protocol=SSL',
  );
});

test('a custom replica selector does not prevent the start, and is reported', () => {
  const config = parse({ 'replica.selector.class': 'com.example.ZoneSelector' });
  expect(config['replica.selector.class']).toBe('');
  expect(config.remarks.join()).toContain('without effect: replica.selector.class');
});

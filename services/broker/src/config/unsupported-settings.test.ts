import { readFileSync } from 'node:fs';
import { ConfigError, parseProperties } from '@naru/config';
import { expect, test } from 'vitest';
import { formatEndpointUri } from '../metadata/endpoint.ts';
import { brokerConfigDefinition, parseBrokerConfig } from './broker-config.ts';
import { dynamicConfigDefinition } from './dynamic-config.ts';
import { pluginReason, supportedSettings } from './unsupported-settings.ts';

const coordinators = { 'coordinator.connect': 'localhost:2181' };

const common = `
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs=kafka-logs
num.partitions=1
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
`;

test("Kafka 4's own server.properties: the listener of the KRaft controller is ignored, and each reason is given once", () => {
  const text = `${common}
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
`;
  const config = parseBrokerConfig({ ...parseProperties(text), ...coordinators });
  expect(config.listening.bound.map(formatEndpointUri)).toEqual(['PLAINTEXT://:9092']);
  expect(config.listening.advertised.map(formatEndpointUri)).toEqual(['PLAINTEXT://localhost:9092']);
  expect(config).toMatchObject({ 'broker.id': 1, 'log.dirs': 'kafka-logs', 'offsets.topic.replication.factor': 1 });
  expect(config.remarks).toEqual([
    'without effect: num.network.threads, num.io.threads, num.recovery.threads.per.data.dir (a single event loop does the work of these threads)',
    'without effect: socket.send.buffer.bytes, socket.receive.buffer.bytes (the operating system sizes socket buffers)',
    'without effect: process.roles (this process is a broker; coordinators are separate processes)',
    'without effect: controller.quorum.bootstrap.servers, controller.listener.names (there is no KRaft; coordinator.connect and session.timeout.ms are used instead)',
    'without effect: share.coordinator.state.topic.replication.factor, share.coordinator.state.topic.min.isr (share groups are always enabled, have one assignor and store their state in __consumer_offsets)',
  ]);
});

test("Kafka 3's own server.properties names the coordinators with zookeeper.connect", () => {
  const text = `${common}
broker.id=0
zookeeper.connect=localhost:2181
zookeeper.connection.timeout.ms=18000
group.initial.rebalance.delay.ms=0
`;
  const settings = parseProperties(text);
  expect(parseBrokerConfig(settings)['coordinator.connect']).toEqual(['localhost:2181']);
  const withChroot = parseBrokerConfig({ ...settings, 'zookeeper.connect': 'a,b:2182/kafka' });
  expect(withChroot['coordinator.connect']).toEqual(['a:2181', 'b:2182']);
  expect(withChroot.remarks[0]).toContain('the chroot /kafka has no effect');
  const config = parseBrokerConfig({ ...settings, ...coordinators });
  expect(config).toMatchObject({ 'broker.id': 0, 'group.initial.rebalance.delay.ms': 0 });
  expect(config.remarks.at(-1)).toBe(
    'without effect: zookeeper.connect, zookeeper.connection.timeout.ms (there is no ZooKeeper; coordinator.connect and session.timeout.ms are used instead)',
  );
});

test.each([
  ['controller.quorum.voters', 'localhost', 'neither id@host:port nor host:port'],
  ['process.roles', 'controller', "see 'naru coordinator --help'"],
  ['listener.name.internal.ssl.engine.factory.class', 'x', 'Java classes cannot be loaded'],
  ['authorizer.class.name', 'com.example.RangerAuthorizer', 'Java classes cannot be loaded'],
])('%s=%s requests an unsupported feature, and is rejected with the reason', (key, value, reason) => {
  const parse = () => parseBrokerConfig({ 'broker.id': 1, [key]: value });
  expect(parse).toThrow(ConfigError);
  expect(parse).toThrow(`configuration '${key}' cannot be used: `);
  expect(parse).toThrow(reason);
});

test.each([
  ['zookeeper.connect', ''],
  ['remote.log.storage.system.enable', 'false'],
  ['remote.log.storage.system.enable', 'true'],
  ['compression.type', 'producer'],
  ['sasl.mechanism.inter.broker.protocol', 'PLAIN'],
  ['delegation.token.secret.key', 'x'],
])('%s=%s requests no feature, and is ignored', (key, value) => {
  expect(parseBrokerConfig({ 'broker.id': 1, [key]: value }).remarks).toHaveLength(1);
});

test('older names apply where the newer ones are not given', () => {
  const older = { 'broker.id': 1, 'log.dir': 'old', 'broker.session.timeout.ms': '9000' };
  expect(parseBrokerConfig(older)).toMatchObject({ 'log.dirs': 'old', 'session.timeout.ms': 9_000, remarks: [] });
  expect(parseBrokerConfig({ ...older, 'log.dirs': 'new' })['log.dirs']).toBe('new');
});

test.each(['broker.session.timeout.ms', 'log.message.timestamp.difference.max.ms'])('an invalid %s is named', (key) => {
  expect(() => parseBrokerConfig({ 'broker.id': 1, [key]: 'soon' })).toThrow(key);
});

test("the short times of Kafka's tests start a broker, with remarks that say what applies", () => {
  const short = { 'broker.session.timeout.ms': '300', 'producer.id.expiration.check.interval.ms': '500' };
  const { 'session.timeout.ms': timeoutMs, remarks } = parseBrokerConfig({ 'broker.id': 1, ...short });
  expect(timeoutMs).toBe(500);
  expect(remarks.join()).toContain('broker.session.timeout.ms=300 is below the minimum of 500');
  expect(remarks.join()).toContain('set log.retention.check.interval.ms');
});

test('the timestamp limit of Kafka 3 sets both newer ones', () => {
  const [before, after] = ['log.message.timestamp.before.max.ms', 'log.message.timestamp.after.max.ms'] as const;
  const older = { 'broker.id': 1, 'log.message.timestamp.difference.max.ms': '5000' };
  expect(parseBrokerConfig(older)).toMatchObject({ [before]: 5_000, [after]: 5_000 });
  expect(parseBrokerConfig({ ...older, [after]: 1_000 })).toMatchObject({ [before]: 5_000, [after]: 1_000 });
});

test('one error names all problems', () => {
  const input = {
    'create.topic.policy.class.name': 'x.Y',
    'log.retention.hour': 1,
    'num.partitions': 'many',
    listeners: 'EXTERNAL://:9092',
    'log.segment.bytes': 'big',
    'max.connections.per.ip.overrides': 'x',
  };
  const { problems } = (() => {
    try {
      return parseBrokerConfig(input) as never;
    } catch (error) {
      return error as ConfigError;
    }
  })();
  expect(problems.map(({ key }) => key).sort()).toEqual([...Object.keys(input), 'broker.id'].sort());
});

test('a misspelled key is rejected with the nearest name', () => {
  expect(() => parseBrokerConfig({ 'broker.id': 1, 'log.retention.hour': 1 })).toThrow(
    "did you mean 'log.retention.hours'?",
  );
});

const ownKeys = Object.keys(brokerConfigDefinition.settings);
const ofKafka = readFileSync(new URL('testing/kafka-settings.txt', import.meta.url), 'utf8')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => ({ key: line.split(' ')[0] as string, isDynamic: line.endsWith(' dynamic') }));

test('every broker setting of Kafka 3.9 to 4.4 is supported, or is ignored or rejected with a reason', () => {
  const unknown = ofKafka.filter(({ key }) => {
    const { settings, remarks } = supportedSettings({ [key]: 'something' }, ownKeys);
    const isPlugin = remarks.some((remark) => remark.includes(pluginReason));
    return isPlugin || Object.keys(settings).some((name) => !brokerConfigDefinition.has(name));
  });
  expect(ofKafka.length).toBeGreaterThan(420);
  expect(unknown).toEqual([]);
});

test('a setting that is dynamic in Kafka 4.4 can be changed here, or is unused or rejected with a reason; all others are static', () => {
  const settingOf = (key: string) => dynamicConfigDefinition.settingOf(key);
  const other = ofKafka.filter(({ key, isDynamic }) => isDynamic === (settingOf(key)?.isStatic ?? false));
  // Listeners are bound, and their SASL settings are read, only at startup.
  const atStart = ['listener.security.protocol.map', 'listeners', 'sasl.enabled.mechanisms'];
  expect(other.map(({ key }) => key)).toEqual(atStart);
});

test('no supported setting is taken for an unsupported one', () => {
  const own = Object.fromEntries(ownKeys.map((key) => [key, 'something']));
  expect(supportedSettings(own, ownKeys)).toEqual({ settings: own, remarks: [], refused: [] });
});

test('settings of plug-ins and other vendors are ignored, misspelled ones are rejected', () => {
  const added = {
    'confluent.license.topic.replication.factor': 1,
    'opa.authorizer.url': 'http://opa',
    'acme.retention.ms': 1,
  };
  expect(parseBrokerConfig({ 'broker.id': 1, ...added }).remarks).toEqual([
    'without effect: confluent.license.topic.replication.factor (a setting of another vendor)',
    `without effect: opa.authorizer.url, acme.retention.ms (${pluginReason})`,
  ]);
  expect(parseBrokerConfig({ 'broker.id': 1, 'cleanup.policy': 'compact' }).remarks[0]).toContain('a topic setting');
  for (const typo of ['lgo.dirs', 'log.retention.hour', 'retention', 'listener', 'num.partitionz']) {
    expect(() => parseBrokerConfig({ 'broker.id': 1, [typo]: 1 }), typo).toThrow(`unknown configuration key '${typo}'`);
  }
});

test('settings that tune TLS and SASL are ignored, those that enable them are rejected', () => {
  const tuned = { 'ssl.protocol': 'TLSv1.3', 'sasl.kerberos.service.name': 'kafka' };
  expect(parseBrokerConfig({ 'broker.id': 1, ...tuned }).remarks).toHaveLength(2);
  const requested = { 'ssl.keystore.location': 'x', 'listener.name.internal.sasl.login.class': 'y' };
  expect(() => parseBrokerConfig({ 'broker.id': 1, ...requested })).toThrow(/^2 settings cannot be used/);
  expect(() => parseBrokerConfig({ 'broker.id': 1, ...requested })).toThrow(
    'protects nothing, because no listener uses SSL',
  );
});

test('a value that refers to a provider is rejected where it would have an effect', () => {
  const reference = ['$', '{env:NAME}'].join('');
  const provided = { 'broker.id': 1, 'config.providers': 'env', 'num.io.threads': reference };
  expect(parseBrokerConfig(provided).remarks).toHaveLength(2);
  expect(() => parseBrokerConfig({ ...provided, 'broker.rack': reference })).toThrow("'broker.rack' cannot be used");
});

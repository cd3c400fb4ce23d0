import type { ConfigInput } from '@naru/config';
import { describe, expect, test } from 'vitest';
import type { BrokerConfig } from './broker-config.ts';
import { type ContainerFiles, withDataInVolume } from './data-volume.ts';
import { readBrokerConfig } from './process-config.ts';
import { parseServerConfig } from './server-defaults.ts';

/** Docker mounts an anonymous volume at each VOLUME of the image for which the user has none. */
function containerWith(volumes: readonly string[], more: Partial<ContainerFiles> = {}): ContainerFiles {
  const line = (name: string, path: string) =>
    `7 1 8:1 /var/lib/docker/volumes/${name}/_data ${path} rw - ext4 /dev/sda1 rw`;
  const anonymous = ['/data', '/var/lib/kafka/data'].filter((path) => !volumes.includes(path));
  const lines = [
    ...volumes.map((path) => line('shop_kafka', path)),
    ...anonymous.map((path) => line('5e'.repeat(32), path)),
  ];
  const mountInfo = ['1 0 0:50 / / rw - overlay overlay rw', ...lines, ''].join('\n');
  const realPath = (path: string): string => path.replace('/opt/kafka', '/usr/local/naru');
  return {
    mountInfo,
    realPath,
    workingDirectory: '/data',
    hasData: () => false,
    isEmpty: () => true,
    isWritable: () => true,
    ...more,
  };
}

function parse(given: ConfigInput, isInContainer = false): BrokerConfig {
  return parseServerConfig(given, undefined, { container: isInContainer ? containerWith([]) : undefined });
}

function read(environment: Record<string, string>, hostName?: string): BrokerConfig {
  const readFile = (path: string): never => {
    throw Object.assign(new Error(path), { code: 'ENOENT' });
  };
  return readBrokerConfig({ file: {}, overrides: {} }, { environment, readFile }, (input, jaas) =>
    parseServerConfig(input, jaas, { hostName }),
  );
}

const listeners = 'PLAINTEXT://:9092,CONTROLLER://:9093';
const ofThree = { listeners, 'controller.quorum.voters': '1@a:9093,2@b:9093,3@c:9093' };

test('without settings, only the broker of a container is reachable from other hosts', () => {
  expect(parse({}).listeners[0]).toBe('PLAINTEXT://127.0.0.1:9092');
  expect(parse({}, true).listeners[0]).toBe('PLAINTEXT://:9092');
  expect(parse({}, true).ownCoordinator?.settings).toMatchObject({ 'listen.host': '127.0.0.1' });
});

test('a misspelled role is rejected', () => {
  expect(() => parse({ 'process.roles': 'brokr,controller' })).toThrow("'brokr' is neither");
});

test('a member of a quorum needs its own id', () => {
  expect(() => parse(ofThree)).toThrow('set node.id');
  expect(parse({ ...ofThree, 'node.id': 2 }).ownCoordinator?.settings).toMatchObject({ 'node.id': 2 });
});

test.each(['coordinator.connect', 'zookeeper.connect'])('%s does not start a second cluster', (key) => {
  expect(parse({ 'node.id': 1, [key]: 'a:2181' }).ownCoordinator).toBeUndefined();
});

test('with ACLs, a single coordinator keeps its id and is private, and several are rejected', () => {
  const acls = { 'node.id': 2, 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' };
  const { ownCoordinator } = parse({
    ...acls,
    listeners,
    'network.trusted': true,
    'controller.quorum.voters': '2@b:9093',
  });
  expect(ownCoordinator?.settings).toMatchObject({ 'node.id': 2, 'listen.host': '127.0.0.1', 'client.port': 9093 });
  expect(() => parse({ ...acls, ...ofThree })).toThrow('start separate coordinators');
});

describe('the data directory in a container', () => {
  const inContainer = (given: ConfigInput, ...files: Parameters<typeof containerWith>): BrokerConfig =>
    parseServerConfig(given, undefined, { container: containerWith(...files) });

  test('a volume behind a link is used, unless an earlier release has put the data into another volume', () => {
    const [linked, real, other] = ['/opt/kafka/data-0', '/usr/local/naru/data-0', '/var/lib/kafka/data'];
    const place = (given: ConfigInput, volumes: readonly string[], ...used: string[]) =>
      withDataInVolume(given, containerWith(volumes, { hasData: (directory) => used.includes(directory) }));
    expect(place({ 'log.dirs': linked }, [real]).remarks).toEqual([]);
    for (const settings of [{ 'log.dirs': linked }, { 'log.dirs': other, 'metadata.log.dir': linked }]) {
      expect(place(settings, [real, other])).toEqual({ settings, remarks: [] });
      expect(place(settings, [real, other], linked, other)).toEqual({ settings, remarks: [] });
      expect(place(settings, [real, other], other).settings).toEqual({ 'log.dirs': other });
    }
  });

  test.each([
    ['/bitnami/kafka', {}, '/bitnami/kafka/data'],
    ['/bitnami', {}, '/bitnami/kafka/data'],
    ['/tmp/kraft-combined-logs', {}, '/tmp/kraft-combined-logs'],
    ['/var/lib/kafka', {}, '/var/lib/kafka/naru'],
    ['/var/lib/kafka/data', { 'log.dirs': '/tmp/kraft-combined-logs' }, '/var/lib/kafka/data'],
    ['/var/lib/kafka/data', { 'metadata.log.dir': '/tmp/metadata' }, '/var/lib/kafka/data'],
    ['/my\\040disk', { 'log.dir': '/my disk/logs' }, '/my disk/logs'],
  ])('with a volume at %s and %j is %s', (volume, given, directory) => {
    expect(inContainer(given, [volume, '/etc/hosts'])).toMatchObject({
      dataDirectories: [directory],
      ownCoordinator: { settings: { 'data.dir': `${directory}/coordinator` } },
    });
  });

  test('is refused if it has data outside the volume, which the node would seem to lose by moving', () => {
    const hasData = (path: string): boolean => path === '/var/lib/kafka/data';
    expect(() => inContainer({}, ['/bitnami/kafka'], { hasData })).toThrow('move the data to /bitnami/kafka/data');
  });

  test.each([
    ['/var/lib/naru', {}, 'to the volume at /var/lib/naru'],
    ['/mnt/data', { 'log.dirs': '/mnt/typo' }, 'to the volume at /mnt/data'],
    ['/disk-1', { 'log.dirs': '/disk-1,/disk-2' }, 'no volume is mounted at /disk-2'],
  ])('is refused with a volume at %s and %j', (volume, given, message) => {
    expect(() => inContainer(given, [volume])).toThrow(message);
  });

  test('does not avoid a volume that is not writable', () => {
    for (const given of [{}, { 'log.dirs': '/tmp/logs' }])
      expect(() => inContainer(given, ['/bitnami'], { isWritable: () => false })).toThrow('give it to the user 10001');
  });

  test('causes a warning if it is on no volume', () => {
    const warning = [expect.stringContaining('lost with the container')];
    expect(inContainer({}, ['/scripts', '/etc/kafka/secrets', '/opt/kafka/logs']).advice).toEqual(warning);
    expect(inContainer({}, ['/sample-data'], { isEmpty: () => false }).advice).toEqual(warning);
    expect(inContainer({}, ['/var/lib/kafka/data']).advice).toEqual([]);
  });
});

describe('SASL between nodes', () => {
  const single = {
    KAFKA_NODE_ID: '1',
    KAFKA_CONTROLLER_QUORUM_VOTERS: '1@a:9093',
    KAFKA_LISTENERS: 'CLIENT://:9092,CONTROLLER://:9093',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    KAFKA_INTER_BROKER_LISTENER_NAME: 'CLIENT',
    KAFKA_CLIENT_USERS: 'ann',
    KAFKA_CLIENT_PASSWORDS: 'secret',
    KAFKA_OPTS: '-Djava.security.auth.login.config=/opt/bitnami/kafka/config/kafka_jaas.conf',
  };

  test('is unnecessary for a single node, which opens no unprotected port to others', () => {
    const { listening, ownCoordinator, logins } = read(single);
    expect(listening.bound.map(({ protocol }) => protocol)).toEqual(['SASL_PLAINTEXT']);
    expect(ownCoordinator?.settings['listen.host']).toBe('127.0.0.1');
    expect(logins.get('CLIENT')?.plainPasswords).toEqual(new Map([['ann', 'secret']]));
  });

  test.each([
    { KAFKA_CONTROLLER_QUORUM_VOTERS: '1@a:9093,2@b:9093' },
    { KAFKA_CONTROLLER_QUORUM_VOTERS: '2@b:9093' },
    { KAFKA_CONTROLLER_QUORUM_VOTERS: '', KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: 'b:9093' },
    { KAFKA_PROCESS_ROLES: 'broker' },
  ])('is rejected with %j', (other) => {
    expect(() => read({ ...single, ...other }, 'a')).toThrow('the controllers use SASL_PLAINTEXT');
  });
});

describe('a quorum without voters', () => {
  const node = {
    KAFKA_NODE_ID: '2',
    KAFKA_LISTENERS: listeners,
    KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: 'b:9093,c:9093,a:9093',
  };
  const initial = '1@a:9093:x-1,2@b:9093:y_2,3@c:9093:z';

  test.each([
    [{}, 'b'],
    [{ KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://b:9092' }, undefined],
    [{ KAFKA_INITIAL_CONTROLLERS: initial }, undefined],
    [{ STORAGE_FORMAT_ARGS: `--initial-controllers ${initial}` }, undefined],
  ])('recognizes its member by %j or the host name %s', (more, hostName) => {
    expect(read({ ...node, ...more }, hostName).ownCoordinator?.settings).toMatchObject({
      'node.id': 2,
      members: expect.arrayContaining(['1@a:10093:9093', '2@b:10093:9093', '3@c:10093:9093']),
    });
  });

  test('does not guess', () => {
    expect(() => read(node, 'd')).toThrow('list every controller');
    expect(() => read({ ...node, KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://b:9092' }, 'a')).toThrow(
      'list every controller',
    );
  });
});

test('a file for ZooKeeper is told what to remove, and is a whole cluster without it', () => {
  const rest = { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka:9092' };
  const file = { ...rest, KAFKA_ZOOKEEPER_CONNECT: 'zookeeper:2181' };
  expect(read({ ...file, KAFKA_BROKER_ID: '1' }).advice?.[0]).toMatch(/remove .*KAFKA_ZOOKEEPER_CONNECT/);
  expect(() => read(file)).toThrow(/remove .*KAFKA_ZOOKEEPER_CONNECT/);
  expect(read(rest).ownCoordinator).toBeDefined();
});

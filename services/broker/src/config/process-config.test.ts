import { describe, expect, test } from 'vitest';
import { formatEndpointUri } from '../metadata/endpoint.ts';
import type { BrokerConfig } from './broker-config.ts';
import { type GivenSettings, readBrokerConfig } from './process-config.ts';

type Values = Readonly<Record<string, string>>;

function read(environment: Values, given: Partial<GivenSettings> = {}, files: Values = {}): BrokerConfig {
  const readFile = (path: string): Uint8Array => {
    if (files[path] === undefined) throw Object.assign(new Error(path), { code: 'ENOENT' });
    return Buffer.from(files[path]);
  };
  return readBrokerConfig({ file: {}, overrides: {}, ...given }, { environment, readFile });
}

const file = { 'broker.id': '5' };
const plain = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const usersOf = (config: BrokerConfig, listener: string): object =>
  Object.fromEntries(config.logins.get(listener)?.plainPasswords ?? []);

describe('variables', () => {
  test('the command line takes precedence over variables, and variables over the file', () => {
    const environment = { KAFKA_NODE_ID: '7', KAFKA_LOG_DIRS: 'a', KAFKA_CFG_LOG_DIRS: 'b', KAFKA_NUM_PARTITIONS: '2' };
    const config = read(environment, { file: { ...file, 'log.dirs': 'c' }, overrides: { 'num.partitions': '3' } });
    expect(config).toMatchObject({ 'broker.id': 7, 'log.dirs': 'b', 'num.partitions': 3 });
    expect(config.remarks).toEqual([
      'settings from the environment: KAFKA_CFG_LOG_DIRS (instead of log.dirs in the file), KAFKA_NODE_ID (instead of broker.id in the file)',
      'without effect: KAFKA_NUM_PARTITIONS (the command line takes precedence)',
    ]);
    expect(read(environment, { overrides: file })['broker.id']).toBe(5);
  });

  test('the variables of Kubernetes, of the installation and of the shell change nothing', () => {
    const environment = {
      KAFKA_PORT: 'tcp://10.0.0.1:9092',
      KAFKA_METRICS_PORT: 'tcp://10.0.0.2:9404',
      KAFKA_PORT_9092_TCP_ADDR: '10.0.0.1',
      KAFKA_SERVICE_HOST: '10.0.0.1',
      KAFKA_HEADLESS_SERVICE_PORT_CLIENT: '9092',
      KAFKA_HOME: '/opt/kafka',
      KAFKA_HEAP_OPTS: '-Xmx1G',
      KAFKA_LISTENERS: '',
      CLUSTER_ID: 'staging',
    };
    expect(read(environment, { file })).toEqual(read({}, { file }));
  });

  test('the variables of applications and misspelled variables are reported, but do not stop the broker', () => {
    const environment = {
      KAFKA_BROKERS: 'a:1',
      KAFKA_BOOTSTRAP_SERVERS: 'a:1',
      KAFKA_PORT: '19092',
      KAFKA_LOG_LEVEL: '7',
      KAFKA_SSL_TRUSTSTORE_LOCATION: '/ca.pem',
      KAFKA_SASL_JAAS_CONFIG: `${plain} password="secret";`,
      KAFKA_NUM_PARTITION: '2',
    };
    const { remarks, givenSettings, ...config } = read(environment, { file });
    expect([...givenSettings.values()].join()).not.toContain('secret');
    expect(read({}, { file })).toMatchObject(config);
    for (const name of Object.keys(environment)) expect(remarks.join()).toContain(name);
    expect(remarks.join()).toContain("did you mean 'num.partitions'?");
    expect(remarks.join()).not.toContain('secret');
  });

  test('an invalid value or an unsupported protection is an error that names the variable', () => {
    expect(() => read({ KAFKA_NUM_PARTITIONS: 'x' }, { file })).toThrow(/^KAFKA_NUM_PARTITIONS: invalid value/);
    expect(() => read({ KAFKA_AUTHORIZER_CLASS_NAME: 'x.Y' }, { file })).toThrow(/^KAFKA_AUTHORIZER_CLASS_NAME: /);
  });

  test('the listeners follow from the advertised listeners, and CLUSTER_ID is the id of a new cluster', () => {
    const config = read({ KAFKA_BROKER_ID: '1', KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://b:19092', CLUSTER_ID: 'abc' });
    expect(config.listening.bound.map(formatEndpointUri)).toEqual(['PLAINTEXT://:19092']);
    expect(config['cluster.id']).toBe('abc');
  });

  test.each([
    ['KAFKA_LISTENER_NAME_SASL__HOST_', 'SCRAM___SHA___256'],
    ['KAFKA_LISTENER_NAME_SASL_HOST_', 'SCRAM-SHA-256'],
    ['KAFKA_CFG_LISTENER_NAME_SASL_HOST_', 'SCRAM_SHA_256'],
  ])('%s… and %s name a listener and a mechanism', (prefix, scram) => {
    const config = read({
      KAFKA_NODE_ID: '1',
      KAFKA_LISTENERS: 'PLAINTEXT://127.0.0.1:1,SASL_HOST://:2',
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'PLAINTEXT:PLAINTEXT,SASL_HOST:SASL_PLAINTEXT',
      KAFKA_SASL_ENABLED_MECHANISMS: 'PLAIN,SCRAM-SHA-256',
      [`${prefix}PLAIN_SASL_JAAS_CONFIG`]: `${plain} user_a="b";`,
      [`${prefix}${scram}_SASL_JAAS_CONFIG`]: 'x.ScramLoginModule required;',
    });
    expect(usersOf(config, 'SASL_HOST')).toEqual({ a: 'b' });
    expect([...config.listenerSettings.keys()]).toContain('listener.name.sasl_host.scram-sha-256.sasl.jaas.config');
  });

  test("stores and their passwords are found in the images' directory of secrets", () => {
    const environment = {
      KAFKA_LISTENERS: 'PLAINTEXT://:1,SSL://:2',
      KAFKA_SSL_KEYSTORE_FILENAME: 'broker.jks',
      KAFKA_SSL_KEYSTORE_CREDENTIALS: 'password',
      KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM: '',
    };
    expect(read(environment, { file }, { '/etc/kafka/secrets/password': 'secret\r\n' })).toMatchObject({
      'ssl.keystore.location': '/etc/kafka/secrets/broker.jks',
      'ssl.keystore.password': 'secret',
      'ssl.endpoint.identification.algorithm': '',
    });
    expect(() => read(environment, { file })).toThrow('KAFKA_SSL_KEYSTORE_CREDENTIALS: cannot read');
  });
});

describe('JAAS files', () => {
  const environment = { KAFKA_OPTS: '-Dx=y -Djava.security.auth.login.config=/jaas.conf' };
  const listeners = {
    ...file,
    listeners: 'PLAINTEXT://127.0.0.1:1,A://:2,B://:3,C://:4',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,A:SASL_PLAINTEXT,B:SASL_PLAINTEXT,C:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'GSSAPI,PLAIN',
  };

  test('a setting takes precedence over the section of a listener, and that over KafkaServer', () => {
    const jaas = `
      KafkaServer { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true; ${plain} user_a="1"; };
      b.KafkaServer { ${plain} user_b="2"; };
      Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="z" password="z"; };`;
    const own = { 'listener.name.c.plain.sasl.jaas.config': `${plain} user_c="3";` };
    const config = read(environment, { file: { ...listeners, ...own } }, { '/jaas.conf': jaas });
    expect(['A', 'B', 'C'].map((name) => usersOf(config, name))).toEqual([{ a: '1' }, { b: '2' }, { c: '3' }]);
    expect(config.remarks).toContainEqual(expect.stringContaining('without effect: Client in /jaas.conf'));
    expect(config.remarks).toContainEqual(expect.stringContaining("GSSAPI in 'sasl.enabled.mechanisms'"));
  });

  test('a missing file is an error only if a listener needs it', () => {
    expect(() => read(environment, { file: listeners })).toThrow('cannot read /jaas.conf: it does not exist');
    expect(read(environment, { file }).remarks).toEqual([expect.stringContaining('without effect: /jaas.conf')]);
  });

  test("Bitnami's lists of users and passwords take the place of a file", () => {
    const users = { KAFKA_CLIENT_USERS: 'a,b', KAFKA_CLIENT_PASSWORDS: '1,"2' };
    expect(usersOf(read(users, { file: listeners }), 'A')).toEqual({ a: '1', b: '"2' });
  });
});

import { describe, expect, test } from 'vitest';
import { type CommonConfigInput, parseCommonConfig } from './config.ts';
import { ConfigError } from './errors.ts';
import { credentialsOf } from './sasl-option.ts';

const alice = { username: 'alice', password: 'secret' };
const jaas = (module: string) =>
  `org.apache.kafka.common.security.${module} required username="alice" password="secret";`;

test.each<[CommonConfigInput, string, string]>([
  [{ sasl: { mechanism: 'scram-sha-512', ...alice } }, 'SASL_PLAINTEXT', 'SCRAM-SHA-512'],
  [{ ssl: true, sasl: { mechanism: 'plain', ...alice } }, 'SASL_SSL', 'PLAIN'],
  [{ securityProtocol: 'SASL_SSL', sasl: { mechanism: 'PLAIN', ...alice } }, 'SASL_SSL', 'PLAIN'],
  [
    { 'security.protocol': 'SASL_SSL', 'sasl.mechanism': 'PLAIN', 'sasl.jaas.config': jaas('plain.PlainLoginModule') },
    'SASL_SSL',
    'PLAIN',
  ],
  [
    {
      securityProtocol: 'SASL_PLAINTEXT',
      saslMechanism: 'SCRAM-SHA-256',
      saslJaasConfig: jaas('scram.ScramLoginModule'),
    },
    'SASL_PLAINTEXT',
    'SCRAM-SHA-256',
  ],
])('%j authenticates with %s', (input, protocol, mechanism) => {
  const config = parseCommonConfig(input);
  expect(config['security.protocol']).toBe(protocol);
  expect(credentialsOf(config)).toEqual({ mechanism, ...alice });
});

test('a client without SASL has no credentials, whatever else its file says', () => {
  expect(credentialsOf(parseCommonConfig({ 'security.protocol': 'SSL', 'sasl.mechanism': 'PLAIN' }))).toBeUndefined();
});

test.each([
  [{ sasl: { mechanism: 'plain', username: 'alice' } }, "password: '…'"],
  [{ sasl: { mechanism: 'gssapi', ...alice } }, 'PLAIN, SCRAM-SHA-256, SCRAM-SHA-512'],
  [{ securityProtocol: 'SSL', sasl: { mechanism: 'plain', ...alice } }, 'must be SASL_SSL or SASL_PLAINTEXT'],
  [{ securityProtocol: 'SASL_SSL', saslMechanism: 'PLAIN', saslJaasConfig: 'secret' }, 'PlainLoginModule required'],
  [
    { securityProtocol: 'SASL_SSL', saslMechanism: 'PLAIN', saslJaasConfig: jaas('scram.ScramLoginModule') },
    'PlainLoginModule required',
  ],
])('%j is rejected with the correct form', (input, message) => {
  expect(() => parseCommonConfig(input as never)).toThrow(ConfigError);
  expect(() => parseCommonConfig(input as never)).toThrow(message);
  expect(() => parseCommonConfig(input as never)).not.toThrow('secret');
});

describe('OAUTHBEARER', () => {
  const oauth = { 'security.protocol': 'SASL_SSL', 'sasl.mechanism': 'OAUTHBEARER' };
  const url = { 'sasl.oauthbearer.token.endpoint.url': 'https://issuer.example/token' };
  const module = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule';
  const originOf = (input: CommonConfigInput) => {
    const credentials = credentialsOf(parseCommonConfig(input));
    return credentials?.mechanism === 'OAUTHBEARER' ? credentials.origin : undefined;
  };

  test("takes KafkaJS's function", () => {
    const provider = async () => ({ value: 'token' });
    const sasl = { mechanism: 'oauthbearer', oauthBearerProvider: provider };
    expect(originOf({ ssl: true, sasl })).toEqual({ kind: 'provider', provider });
  });

  test("takes Java's settings, of Kafka 4.1 and of older ones", () => {
    const secret = {
      'sasl.oauthbearer.client.credentials.client.id': 'orders',
      'sasl.oauthbearer.client.credentials.client.secret': 'secret',
      'sasl.oauthbearer.scope': 'logs',
    };
    const expected = { kind: 'server', clientId: 'orders', clientSecret: 'secret', scope: 'logs' };
    expect(originOf({ ...oauth, ...url, ...secret })).toMatchObject({ ...expected, tls: {} });
    const options = 'clientId="orders" clientSecret="secret" scope="logs" ssl.truststore.location="/ca.pem"';
    const older = { ...oauth, ...url, 'sasl.jaas.config': `${module} required ${options};` };
    expect(originOf(older)).toMatchObject({ ...expected, tls: { 'ssl.truststore.location': '/ca.pem' } });
    const file = { 'sasl.oauthbearer.token.endpoint.url': 'file:///run/my%20token' };
    expect(originOf({ ...oauth, ...file })).toEqual({ kind: 'file', path: '/run/my token' });
  });

  test.each<[object, string]>([
    [oauth, "set 'sasl.oauthbearer.token.endpoint.url', or, in a program"],
    [{ ...oauth, ...url }, "needs 'sasl.oauthbearer.client.credentials.client.id'"],
    [{ ...oauth, 'sasl.oauthbearer.token.endpoint.url': '/run/token' }, 'write https://… or file:///path'],
    [{ ...oauth, ...url, 'sasl.jaas.config': jaas('plain.PlainLoginModule') }, 'OAuthBearerLoginModule required'],
    [{ sasl: { mechanism: 'oauthbearer', ...alice } }, 'oauthBearerProvider: async () => token'],
    [{ sasl: { mechanism: 'plain', ...alice, oauthBearerProvider: () => '' } }, 'to authenticate with a token'],
  ])('%j is rejected with the correct form', (input, message) => {
    expect(() => parseCommonConfig(input)).toThrow(ConfigError);
    expect(() => parseCommonConfig(input)).toThrow(message);
  });
});

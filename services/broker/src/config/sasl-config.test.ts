import { ConfigError } from '@naru/config';
import { describe, expect, test } from 'vitest';
import { type BrokerConfig, parseBrokerConfig } from './broker-config.ts';

type Input = Readonly<Record<string, string>>;

const common = {
  listeners: 'CLIENTS://:9092,BROKERS://127.0.0.1:9093',
  'advertised.listeners': 'CLIENTS://b1:9092,BROKERS://b1:9093',
  'listener.security.protocol.map': 'CLIENTS:SASL_SSL,BROKERS:PLAINTEXT',
  'inter.broker.listener.name': 'BROKERS',
  'sasl.enabled.mechanisms': 'OAUTHBEARER',
};
const issuer = {
  'sasl.oauthbearer.jwks.endpoint.url': 'https://issuer.example/keys',
  'sasl.oauthbearer.expected.issuer': 'https://issuer.example',
  'sasl.oauthbearer.expected.audience': 'naru, billing',
};
const parse = (input: Input): BrokerConfig => parseBrokerConfig({ 'broker.id': 1, ...common, ...input });
const kafka = 'org.apache.kafka.common.security.oauthbearer.';
const own = 'listener.name.clients.oauthbearer.sasl.';

describe('OAUTHBEARER', () => {
  test("has Kafka's settings, and those of a mechanism win over those of its listener and the general ones", () => {
    const general = parse(issuer).logins.get('CLIENTS')?.oauth;
    expect(general).toMatchObject({
      keysUrl: new URL('https://issuer.example/keys'),
      issuer: 'https://issuer.example',
      audiences: ['naru', 'billing'],
      userClaim: 'sub',
      skewMs: 30_000,
      refreshMs: 3_600_000,
    });
    const { oauth } = parse({
      ...issuer,
      [`${own}oauthbearer.sub.claim.name`]: 'client_id',
      'listener.name.clients.sasl.oauthbearer.sub.claim.name': 'email',
      'listener.name.clients.sasl.oauthbearer.clock.skew.seconds': '5',
      [`${own}server.callback.handler.class`]: `${kafka}OAuthBearerValidatorCallbackHandler`,
      [`${own}jaas.config`]: `${kafka}OAuthBearerLoginModule required ssl.truststore.location="/ca.pem";`,
    }).logins.get('CLIENTS') as { oauth: unknown };
    expect(oauth).toMatchObject({
      userClaim: 'client_id',
      skewMs: 5_000,
      tls: { 'ssl.truststore.location': '/ca.pem' },
    });
  });

  test('allow.unverified makes the expected value of a claim optional, but does not override it', () => {
    const allowing = {
      'sasl.oauthbearer.allow.unverified.issuer': 'true',
      [`${own}oauthbearer.allow.unverified.audience`]: 'true',
    };
    const oauthOf = (input: Input) => parse({ ...input, ...allowing }).logins.get('CLIENTS')?.oauth;
    const keys = { 'sasl.oauthbearer.jwks.endpoint.url': 'https://issuer.example/keys' };
    expect(oauthOf(keys)).toMatchObject({ issuer: undefined, audiences: [] });
    expect(oauthOf(issuer)).toMatchObject({ issuer: 'https://issuer.example', audiences: ['naru', 'billing'] });
  });

  test('a broker does not start without the settings that token validation requires, and names all that are missing', () => {
    for (const key of Object.keys(issuer)) {
      expect(() => parse({ ...issuer, [key]: '' }), key).toThrow(`which requires '${key}'`);
    }
    expect(() => parse({})).toThrow(/^3 settings cannot be used/);
  });

  test.each([
    [{ 'sasl.oauthbearer.jwks.endpoint.url': 'http://issuer.example/keys' }, 'save the keys to a file'],
    [{ 'sasl.oauthbearer.jwks.endpoint.url': '/etc/keys.json' }, 'write https://… or file:///path'],
    [{ [`${own}oauthbearer.clock.skew.seconds`]: 'x' }, `'${own}oauthbearer.clock.skew.seconds'`],
    [{ [`${own}oauthbearer.expected.issuers`]: 'x' }, "did you mean 'sasl.oauthbearer.expected.issuer'"],
    [{ [`${own}server.callback.handler.class`]: 'com.example.Handler' }, 'Java classes cannot be loaded'],
    [{ [`${own}jaas.config`]: `${kafka}OAuthBearerLoginModule required unsecuredValidatorX="1";` }, 'never accepted'],
    [{ [`${own}jaas.config`]: 'org.x.PlainLoginModule required;' }, 'OAuthBearerLoginModule required'],
    [{ 'sasl.oauthbearer.jwt.validator.class': 'com.example.Lenient' }, 'tokens are always validated'],
  ])('%j is rejected', (input, message) => {
    expect(() => parse({ ...issuer, ...input })).toThrow(ConfigError);
    expect(() => parse({ ...issuer, ...input })).toThrow(message);
  });

  test('its settings have no effect without it, and a remark says so', () => {
    const { remarks } = parse({ ...issuer, 'sasl.enabled.mechanisms': 'PLAIN' });
    expect(remarks).toContainEqual(expect.stringContaining('no listener has OAUTHBEARER'));
  });
});

describe('certificates of clients that use SASL', () => {
  const plain = { 'sasl.enabled.mechanisms': 'PLAIN', 'ssl.truststore.location': '/ca.pem' };

  test('are demanded by the general setting, too, and a remark says how to change that', () => {
    const general = { ...plain, 'ssl.client.auth': 'required' };
    const fix = 'set listener.name.clients.ssl.client.auth=none if SASL authentication is sufficient';
    expect(parse(general).listenerTls.get('CLIENTS')).toMatchObject({ 'ssl.client.auth': 'required' });
    expect(parse(general).remarks).toContainEqual(expect.stringContaining(fix));
    const explicit = parse({ ...general, 'listener.name.clients.ssl.client.auth': 'required' });
    expect(explicit.remarks).not.toContainEqual(expect.stringContaining(fix));
  });

  test('need no general mapping rule, because SASL determines the user', () => {
    const rules = 'RULE:^CN=broker-.*$/x/';
    const rulesIn = (input: Input) =>
      parse({ ...plain, ...input }).listenerTls.get('CLIENTS')?.['ssl.principal.mapping.rules'];
    expect(rulesIn({ 'ssl.principal.mapping.rules': rules })).toBe('DEFAULT');
    expect(rulesIn({ 'listener.name.clients.ssl.principal.mapping.rules': rules })).toBe(rules);
  });
});

test('a broker with SASL on the inter-broker listener does not start, and the error lists the settings for TLS instead', () => {
  const fix = 'set inter.broker.listener.name=BROKERS, broker.principals';
  expect(() => parse({ ...issuer, 'sasl.mechanism.inter.broker.protocol': 'PLAIN' })).not.toThrow();
  expect(() => parse({ ...issuer, 'inter.broker.listener.name': 'CLIENTS' })).toThrow(fix);
});

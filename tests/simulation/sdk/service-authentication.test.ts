// Tests the credentials of hosted services against a mock that applies Kafka's rules for re-authentication.
import { AuthenticationError, type ClientOptions, ConfigError, type OauthBearerProvider } from '@naru/client';
import { expect, test } from 'vitest';
import { createTopic, numbers, valuesOf } from '../../conformance/on-kafka/stage.ts';
import { withService } from './service-stage.ts';

const bearer = (provider: OauthBearerProvider): Partial<ClientOptions> => ({
  sasl: { mechanism: 'oauthbearer', oauthBearerProvider: provider },
});
const jaas = (options: string): string =>
  `org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required ${options};`;
const sent = (token: string, ...extensions: string[]): string =>
  ['n,,', `auth=Bearer ${token}`, ...extensions, '', ''].join('\x01');
const presignedUrl = Buffer.from('https://kafka.example.com/?Action=kafka-cluster%3AConnect').toString('base64url');
const connectionString = 'Endpoint=sb://shop.example.com/;SharedAccessKeyName=Root;SharedAccessKey=a+b/c=';
const confluent = ['logicalCluster=lkc-1', 'identityPoolId=pool-2'];

test.each<[string, Partial<ClientOptions>, string]>([
  [
    'extensions in the JAAS options',
    {
      ...bearer(() => 'a.b.c'),
      saslJaasConfig: jaas("scope='' extension_logicalCluster='lkc-1' extension_identityPoolId=\"pool-2\""),
    },
    sent('a.b.c', ...confluent),
  ],
  [
    "extensions in librdkafka's setting",
    { ...bearer(() => 'a.b.c'), saslOauthbearerExtensions: 'logicalCluster=lkc-1, identityPoolId=pool-2\\,pool-3,' },
    sent('a.b.c', 'logicalCluster=lkc-1', 'identityPoolId=pool-2,pool-3'),
  ],
  [
    'extensions of a provider, which take precedence',
    {
      ...bearer(() => ({ value: 'a.b.c', extensions: { identityPoolId: 'pool-2' } })),
      saslOauthbearerExtensions: 'logicalCluster=lkc-1,identityPoolId=other',
    },
    sent('a.b.c', ...confluent),
  ],
  ['extensions in a Map', bearer(() => ({ value: 'a', extensions: new Map([['b', 'c']]) })), sent('a', 'b=c')],
  ["the result of MSK's signer", bearer(async () => ({ token: presignedUrl, expiryTime: 9e12 })), sent(presignedUrl)],
  ['every character of RFC 6750', bearer(() => 'aZ0-._~+/==\r\n'), sent('aZ0-._~+/==')],
  [
    'a connection string',
    { sasl: { mechanism: 'plain', username: '$ConnectionString', password: connectionString } },
    `\0$ConnectionString\0${connectionString}`,
  ],
  [
    'a connection string in the JAAS options',
    {
      securityProtocol: 'SASL_PLAINTEXT',
      saslMechanism: 'PLAIN',
      saslJaasConfig: `org.apache.kafka.common.security.plain.PlainLoginModule required username="$ConnectionString" password="${connectionString}";`,
    },
    `\0$ConnectionString\0${connectionString}`,
  ],
])('the client sends %s', (_, options, expected) => {
  const messages = new Set<string>();
  return withService({ authenticate: (message) => messages.add(message) && 60_000 }, async ({ connect }) => {
    await connect(options).admin().describeCluster();
    expect([...messages]).toEqual([expected]);
  });
});

test('an extension that cannot be sent is an error that does not show its value', () =>
  withService({ authenticate: () => 60_000 }, async ({ connect }) => {
    const invalid = [
      { saslOauthbearerExtensions: 'secret' },
      { saslOauthbearerExtensions: 'auth=secret' },
      { saslJaasConfig: jaas('extension_logical_cluster="secret"') },
    ];
    for (const settings of invalid) {
      const open = (): unknown => connect({ ...bearer(() => 'a'), ...settings }).admin();
      expect(open).toThrow(ConfigError);
      expect(open).not.toThrow('secret');
    }
    const client = connect(bearer(() => ({ value: 'a', extensions: { pool: 'x\x01auth=secret' } })));
    await expect(client.admin().describeCluster()).rejects.toThrow(/^(?!.*secret).*SASL extension 'pool'/);
  }));

test.each([0, 300])('transactions survive tokens that are replaced %i ms after they expire', (lateMs) => {
  const lifetimeMs = 2_000;
  let nowMs = (): number => 0;
  const authenticate = (message: string): number | undefined => {
    const leftMs = Math.floor(Number(/until(\d+)/.exec(message)?.[1]) - nowMs());
    return leftMs > 0 ? leftMs : undefined;
  };
  return withService({ authenticate }, async (stage) => {
    nowMs = stage.nowMs;
    const partitions = await createTopic({ ...stage, client: stage.direct }, 'out', 1);
    let untilMs = -lateMs;
    const provider = (): string => {
      if (nowMs() >= untilMs + lateMs) untilMs = Math.ceil(nowMs() + lifetimeMs);
      return `until${untilMs}`;
    };
    const producer = stage.connect(bearer(provider)).producer({ transactionalId: 'shop' });
    const values: string[] = [];
    for (const endMs = nowMs() + 3 * lifetimeMs; nowMs() < endMs; await stage.pause(30)) {
      const value = String(values.length);
      await producer.transaction((transaction) => transaction.send({ topic: 'out', value }));
      values.push(value);
    }
    await stage.pause(100);
    expect(await valuesOf({ ...stage, client: stage.direct }, partitions)).toEqual(numbers(values.length));
  });
});

test('a token that the brokers keep rejecting becomes an AuthenticationError', () => {
  let isRevoked = false;
  return withService({ authenticate: () => (isRevoked ? undefined : 1_000) }, async ({ connect, pause, nowMs }) => {
    const options = { ...bearer(() => 'opaque-secret'), saslOauthbearerExtensions: 'pool=1' };
    const admin = connect(options).admin();
    await admin.describeCluster();
    isRevoked = true;
    await pause(1_000);
    await expect(admin.describeCluster()).rejects.toThrow(AuthenticationError);
    const startMs = nowMs();
    await expect(connect(options).admin().describeCluster()).rejects.toThrow(
      'Access denied. The token was opaque (not a JWT), with the extensions pool',
    );
    expect(nowMs() - startMs, 'a token that was never accepted is not retried').toBeLessThan(100);
  });
});

test('SCRAM sends the extension of a delegation token', () => {
  const messages: string[] = [];
  return withService({ authenticate: (message) => void messages.push(message) }, async ({ connect }) => {
    const options = 'username="id" password="hmac" tokenauth="true"';
    const saslJaasConfig = `org.apache.kafka.common.security.scram.ScramLoginModule required ${options};`;
    const client = connect({ securityProtocol: 'SASL_PLAINTEXT', saslMechanism: 'SCRAM-SHA-256', saslJaasConfig });
    await expect(client.admin().describeCluster()).rejects.toThrow(AuthenticationError);
    expect(messages).toEqual([expect.stringMatching(/^n,,n=id,r=[^,]+,tokenauth=true$/)]);
  });
});

import assert from 'node:assert/strict';
import { Client, type ClientOptions } from '@naru/client';
import type { ApacheKafka } from '../../harness/apache-kafka.ts';
import { authority, reauthenticationMs, user } from './apache-broker.ts';
import { createTopic, eventually, numbers, type Scenario, valuesOf } from './stage.ts';

export function securityScenarios(broker: ApacheKafka): Record<string, Scenario> {
  const ca = authority.certificate;
  const { certificate: cert, key } = authority.issue({ subject: [['CN', 'alice']] });
  const port = { bootstrapServers: broker.servers('SASL_SSL'), ssl: { ca } };
  const plain = { mechanism: 'PLAIN', ...user };
  const bearer = (validSeconds: number): ClientOptions => ({
    ...port,
    sasl: { mechanism: 'OAUTHBEARER', oauthBearerProvider: async () => unsignedToken(validSeconds) },
  });
  return {
    'TLS with a certificate of the client': admitted({
      bootstrapServers: broker.servers('SSL'),
      ssl: { ca, cert, key },
    }),
    PLAIN: admitted({ ...port, sasl: plain }),
    'SCRAM, with reauthentication': admitted(
      { ...port, sasl: { ...user, mechanism: 'SCRAM-SHA-512' } },
      reauthenticationMs,
    ),
    OAUTHBEARER: admitted(bearer(600)),
    'OAUTHBEARER with extensions': admitted({ ...bearer(600), saslOauthbearerExtensions: 'logicalCluster=lkc-1' }),
    'transactions with tokens that are kept until they expire': withKeptTokens(port),
    'a SCRAM user that the admin client has created': async (stage, name) => {
      const created = { user: name, mechanism: 'SCRAM-SHA-512', password: user.password } as const;
      await using admin = stage.client.admin();
      await admin.alterUserScramCredentials([created]).orThrow();
      await eventually(stage, async () => assert.ok(!(await admin.describeUserScramCredentials([name]))[0]?.error));
      const sasl = { mechanism: created.mechanism, username: name, password: created.password };
      await admitted({ ...port, sasl })(stage, name);
    },
    'an expired token': refused(bearer(-600), /^AuthenticationError.*The token was of 'alice'/),
    'a wrong password': refused({ ...port, sasl: { ...plain, password: 'x' } }, /^AuthenticationError.*check the name/),
    'a mechanism that is off': refused({ ...port, sasl: { ...user, mechanism: 'SCRAM-SHA-256' } }, /not offer SCRAM/),
    'missing credentials': refused(port, /set 'sasl'/),
    'credentials on a listener without SASL': refused(
      { bootstrapServers: broker.servers('PLAINTEXT'), sasl: plain },
      /does not use SASL/,
    ),
    'missing TLS': refused({ bootstrapServers: broker.servers('SSL') }, /expects TLS/),
  };
}

function admitted(options: ClientOptions, pauseMs = 0): Scenario {
  return async ({ pause }, topic) => {
    await using client = new Client(options);
    const stage = { client, pause };
    const partitions = await createTopic(stage, topic, 1);
    await valuesOf(stage, partitions);
    // Without retries, a connection that the broker closes fails the record.
    const producer = client.producer({ retries: 0 });
    await producer.send({ topic, value: 'a' });
    await pause(pauseMs);
    await producer.send({ topic, value: 'b' });
    assert.deepEqual(await valuesOf(stage, partitions), ['a', 'b']);
  };
}

/** Each re-authentication with the same token yields a shorter session than the one before. */
function withKeptTokens(port: ClientOptions): Scenario {
  return async (stage, topic) => {
    const partitions = await createTopic(stage, topic, 1);
    const validSeconds = 3;
    let kept = { value: '', untilMs: 0 };
    let tokensCount = 0;
    const oauthBearerProvider = (): string => {
      if (Date.now() < kept.untilMs) return kept.value;
      tokensCount++;
      kept = { untilMs: 1_000 * (Math.floor(Date.now() / 1_000) + validSeconds), value: unsignedToken(validSeconds) };
      return kept.value;
    };
    await using client = new Client({ ...port, sasl: { mechanism: 'OAUTHBEARER', oauthBearerProvider } });
    const producer = client.producer({ transactionalId: topic });
    let count = 0;
    for (; tokensCount < 4; count++) await producer.transaction((one) => one.send({ topic, value: String(count) }));
    await eventually(stage, async () => assert.deepEqual(await valuesOf(stage, partitions), numbers(count)));
  };
}

function refused(options: ClientOptions, reason: RegExp): Scenario {
  return async () => {
    await using client = new Client({ ...options, logger: false });
    await assert.rejects(client.admin().describeCluster({ timeoutMs: 1_000 }), reason);
  };
}

/** Kafka accepts such tokens unless it is given a validator. */
function unsignedToken(validSeconds: number): string {
  const parts = [{ alg: 'none' }, { sub: user.username, exp: Math.floor(Date.now() / 1_000) + validSeconds }];
  return parts.map((part) => `${Buffer.from(JSON.stringify(part)).toString('base64url')}.`).join('');
}

import assert from 'node:assert';
import { setImmediate } from 'node:timers/promises';
import {
  apis,
  authMessageOf,
  clientProof,
  encodeRequest,
  formatClientFinal,
  formatClientFirst,
  formatPlain,
  formatServerFirst,
  saltPassword,
  scramKeys,
} from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import type { Connection, Random, Timers } from '@naru/runtime';
import { KafkaAuthentication } from '../../../services/broker/src/listeners/kafka/kafka-authentication.ts';
import { apiVersionsApi } from '../../../services/broker/src/requests/kafka/api-versions.ts';
import type { KafkaApi } from '../../../services/broker/src/requests/kafka/kafka-api.ts';
import type { KafkaDependencies } from '../../../services/broker/src/requests/kafka/kafka-dependencies.ts';
import { saslApis } from '../../../services/broker/src/requests/kafka/sasl.ts';
import { ClientSession } from '../../../services/broker/src/security/caller.ts';
import { anonymous } from '../../../services/broker/src/security/principal.ts';
import { Authenticator } from '../../../services/broker/src/security/sasl/authenticator.ts';
import type { Mechanism } from '../../../services/broker/src/security/sasl/exchange.ts';
import { checkListedPasswords } from '../../../services/broker/src/security/sasl/passwords.ts';
import { PlainExchange } from '../../../services/broker/src/security/sasl/plain-exchange.ts';
import { ScramExchange } from '../../../services/broker/src/security/sasl/scram-exchange.ts';
import { ScramUsers } from '../../../services/broker/src/security/sasl/scram-users.ts';
import type { FuzzTarget } from '../target.ts';

const mechanism = 'SCRAM-SHA-256';
const password = 'secret';
const shape = { salt: Buffer.alloc(24, 1), iterations: 4_096 };
const keys = scramKeys(mechanism, saltPassword(mechanism, password, shape));
const credentials = new Map([[mechanism, { ...keys, ...shape }] as const]);
const users = new ScramUsers(() => ({
  users: new Map([['alice', { config: new Map(), credentials }]]),
  userSecret: 'of the cluster',
}));
const random: Random = { nextFloat: () => 0, nextInt: () => 0, nextBytes: (length) => Buffer.alloc(length, 7) };

const rules = {
  mechanisms: new Map<string, Mechanism>([
    ['PLAIN', () => new PlainExchange(checkListedPasswords(new Map([['alice', password]])))],
    [mechanism, () => new ScramExchange(mechanism, users, random)],
  ]),
  validMsMax: 0,
  refusalDelayMs: 0,
  receivedBytesMax: 65_536,
};

/** Client input must never cause a broker to log an error. */
const logger = { error: (fields: object) => assert.fail(JSON.stringify(fields)) } as unknown as Logger;
const image = { clusterId: 'c', brokers: new Map() };
const deps = { logger, groups: { brokerId: 1 }, admin: { publisher: { image } } };
const served: readonly KafkaApi[] = [
  apiVersionsApi(deps as unknown as KafkaDependencies, () => served),
  ...saslApis(deps as never),
];
const registry = new Map(served.map((one) => [one.api.key, one]));
const timers: Timers = {
  after: (_, callback) => {
    queueMicrotask(callback);
    return { cancel: () => {} };
  },
  nextTurn: (callback) => timers.after(0, callback),
};

/** Everything that a client may send to a listener before it has authenticated. */
export const target: FuzzTarget = {
  seeds: [
    Buffer.concat([apiVersions(), handshake('PLAIN', 1), authenticate(formatPlain({ user: 'alice', password }))]),
    Buffer.concat([handshake('PLAIN', 0), bare(formatPlain({ user: 'alice', password }))]),
    Buffer.concat([handshake(mechanism, 1), ...scramMessages().map(authenticate)]),
  ],
  check: async (input) => {
    const outcome = { answered: 0, isLoggedIn: false, closed: undefined as string | undefined };
    const session = new ClientSession('10.0.0.1', 'SASL_PLAINTEXT', anonymous);
    const login = new Authenticator({
      rules,
      clock: { monotonicMs: () => 0, wallMs: () => 0 },
      timers,
      onAuthenticated: (principal) => session.authenticated(principal),
      onRefused: (reason) => assert.notStrictEqual(reason, ''),
    });
    session.login = login;
    const connection = { write: () => ++outcome.answered > 0, handle: () => {}, end: () => {}, destroy: () => {} };
    new KafkaAuthentication(connection as unknown as Connection, {
      registry,
      session,
      login,
      onDone: () => {
        outcome.isLoggedIn = true;
      },
      onClose: (reason = 'refused') => {
        outcome.closed = reason;
      },
    }).start([input]);
    await setImmediate();
    assert.strictEqual(outcome.isLoggedIn, session.principal === 'User:alice');
    assert.notStrictEqual(outcome.closed, '');
    return outcome.answered > 0 && outcome.closed === undefined;
  },
};

function apiVersions(): Buffer {
  return Buffer.concat(
    encodeRequest(apis.apiVersions, 3, 1, 'c', { clientSoftwareName: 'a', clientSoftwareVersion: '1' }),
  );
}

function handshake(name: string, version: number): Buffer {
  return Buffer.concat(encodeRequest(apis.saslHandshake, version, 2, 'c', { mechanism: name }));
}

function authenticate(authBytes: Uint8Array): Buffer {
  return Buffer.concat(encodeRequest(apis.saslAuthenticate, 2, 3, 'c', { authBytes }));
}

function bare(token: Uint8Array): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(token.length);
  return Buffer.concat([length, token]);
}

function scramMessages(): readonly Buffer[] {
  const first = formatClientFirst('alice', 'abc');
  const nonce = `abc${Buffer.alloc(18, 7).toString('base64')}`;
  const withoutProof = formatClientFinal(first.header, nonce);
  const signed = authMessageOf(first.bare, formatServerFirst({ nonce, ...shape }), withoutProof);
  const proof = Buffer.from(clientProof(mechanism, keys, signed)).toString('base64');
  return [Buffer.from(first.header + first.bare), Buffer.from(`${withoutProof},p=${proof}`)];
}

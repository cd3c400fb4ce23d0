import {
  authMessageOf,
  clientProof,
  formatClientFinal,
  formatClientFirst,
  formatPlain,
  parseServerFinal,
  parseServerFirst,
  type ScramCredential,
  type ScramMechanism,
  saltPassword,
  scramKeys,
  scramMechanismNames,
} from '@naru/kafka-protocol';
import type { Random } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { UserImage } from '../../metadata/user-image.ts';
import { type AuthenticationRules, Authenticator } from './authenticator.ts';
import { checkListedPasswords, checkScramPasswords } from './passwords.ts';
import { PlainExchange } from './plain-exchange.ts';
import { ScramExchange } from './scram-exchange.ts';
import { ScramUsers } from './scram-users.ts';

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const random: Random = { nextFloat: () => 0, nextInt: () => 0, nextBytes: (length) => Buffer.alloc(length, 7) };

function credentialOf(
  mechanism: ScramMechanism,
  password: string,
  salt: Uint8Array,
  iterations = 4096,
): ScramCredential {
  return { ...scramKeys(mechanism, saltPassword(mechanism, password, { salt, iterations })), salt, iterations };
}

function usersOf(users: Readonly<Record<string, readonly [ScramMechanism, ScramCredential]>>): ScramUsers {
  const images = new Map<string, UserImage>();
  for (const [name, entry] of Object.entries(users)) {
    images.set(name, { config: new Map(), credentials: new Map([entry]) });
  }
  return new ScramUsers(() => ({ users: images, userSecret: 'secret' }));
}

/** The final message of a client that uses this password, after the broker's first one. */
function finalMessage(
  mechanism: ScramMechanism,
  user: string,
  password: string,
  challenge: string,
  nonce = 'abc',
): string {
  const first = formatClientFirst(user, nonce);
  const server = parseServerFirst(challenge);
  if (server === undefined) throw new Error('no challenge');
  const withoutProof = formatClientFinal(first.header, server.nonce);
  const keys = scramKeys(mechanism, saltPassword(mechanism, password, server));
  const proof = clientProof(mechanism, keys, authMessageOf(first.bare, challenge, withoutProof));
  return `${withoutProof},p=${Buffer.from(proof).toString('base64')}`;
}

const firstMessage = (user: string): Buffer => {
  const { header, bare } = formatClientFirst(user, 'abc');
  return Buffer.from(header + bare);
};

test('the messages and the proof are those of the example in RFC 7677', () => {
  const salt = Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64');
  const users = usersOf({ user: ['SCRAM-SHA-256', credentialOf('SCRAM-SHA-256', 'pencil', salt)] });
  const exchange = new ScramExchange('SCRAM-SHA-256', users, random);
  const nonce = `rOprNGfwEbeRWgbNEkqO${Buffer.from(random.nextBytes(18)).toString('base64')}`;
  const challenge = exchange.respond(Buffer.from('n,,n=user,r=rOprNGfwEbeRWgbNEkqO'));
  expect(challenge.kind === 'challenge' && text(challenge.token)).toBe(`r=${nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`);
  // This implementation cannot generate the server nonce of the example.
  const message = authMessageOf(
    'n=user,r=rOprNGfwEbeRWgbNEkqO',
    'r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096',
    'c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0',
  );
  const keys = scramKeys('SCRAM-SHA-256', saltPassword('SCRAM-SHA-256', 'pencil', { salt, iterations: 4096 }));
  const proof = clientProof('SCRAM-SHA-256', keys, message);
  expect(Buffer.from(proof).toString('base64')).toBe('dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=');
});

describe.each(scramMechanismNames)('%s', (mechanism) => {
  const users = usersOf({
    'a=b,ü': [mechanism, credentialOf(mechanism, 'pässword', Buffer.from('0123456789'), 5_000)],
  });
  const begin = (user: string): { exchange: ScramExchange; challenge: string } => {
    const exchange = new ScramExchange(mechanism, users, random);
    const step = exchange.respond(firstMessage(user));
    if (step.kind !== 'challenge') throw new Error(step.kind);
    return { exchange, challenge: text(step.token) };
  };

  test('a user with the correct password is authenticated, and the client can check the broker', () => {
    const { exchange, challenge } = begin('a=b,ü');
    const step = exchange.respond(Buffer.from(finalMessage(mechanism, 'a=b,ü', 'pässword', challenge)));
    expect(step).toMatchObject({ kind: 'authenticated', user: 'a=b,ü' });
    expect(step.kind === 'authenticated' && parseServerFinal(text(step.token))).toHaveLength(
      mechanism === 'SCRAM-SHA-256' ? 32 : 64,
    );
  });

  test('a wrong password and an unknown user look the same until the end', () => {
    const [known, unknown, again] = [begin('a=b,ü'), begin('bob'), begin('bob')];
    expect(unknown.challenge).toBe(again.challenge);
    expect(unknown.challenge.length).toBe(known.challenge.length);
    expect(parseServerFirst(unknown.challenge)?.iterations).toBe(5_000);
    for (const [user, { exchange, challenge }] of [
      ['a=b,ü', known],
      ['bob', unknown],
    ] as const) {
      expect(exchange.respond(Buffer.from(finalMessage(mechanism, user, 'wrong', challenge))).kind).toBe('refused');
    }
  });

  test('a final message from another exchange is rejected, even with a nonce that only ends the same', () => {
    const { exchange, challenge } = begin('a=b,ü');
    const final = finalMessage(mechanism, 'a=b,ü', 'pässword', challenge);
    for (const changed of [
      final.replace(',r=abc', ',r=xabc'),
      final.replace(',r=abc', ',r='),
      final.replace('c=biws', 'c=eSws'),
    ]) {
      expect(exchange.respond(Buffer.from(changed)).kind).toBe('refused');
    }
  });
});

test('delegation tokens, channel binding and other identities are rejected', () => {
  const exchange = () => new ScramExchange('SCRAM-SHA-256', usersOf({}), random);
  const [token, binding, other, none] = [
    'n,,n=a,r=x,tokenauth=true',
    'p=tls-unique,,n=a,r=x',
    'n,a=b,n=a,r=x',
    'n,,n=,r=x',
  ];
  for (const message of [token, binding, other, none])
    expect(exchange().respond(Buffer.from(message as string)).kind).toBe('refused');
});

describe('PLAIN', () => {
  const listed = checkListedPasswords(new Map([['alice', 'secret']]));
  const scram = checkScramPasswords(
    usersOf({ alice: ['SCRAM-SHA-512', credentialOf('SCRAM-SHA-512', 'secret', Buffer.from('salt'))] }),
  );
  test.each([
    ['listed passwords', listed],
    ['SCRAM credentials', scram],
  ])('checks %s', async (_, check) => {
    const respond = (message: string) => new PlainExchange(check).respond(Buffer.from(message));
    expect(await respond('\0alice\0secret')).toMatchObject({ kind: 'authenticated', user: 'alice' });
    expect(await respond('alice\0alice\0secret')).toMatchObject({ kind: 'authenticated', user: 'alice' });
    for (const message of ['\0alice\0wrong', '\0bob\0secret', 'bob\0alice\0secret', '\0alice\0', 'alice', '\0a\0b\0c'])
      expect((await respond(message)).kind, JSON.stringify(message)).toBe('refused');
  });
});

test('whatever a client sends is rejected or receives a response, immediately', () => {
  const parts = fc.constantFrom(
    'n,,',
    'n=',
    'a',
    ',r=',
    'x',
    'c=biws',
    ',p=',
    '=2C',
    '=',
    ',',
    '\0',
    'a=b',
    ',x=y',
    'é',
  );
  const message = fc.oneof(
    fc.array(parts, { maxLength: 40 }).map((found) => Buffer.from(found.join(''))),
    fc.uint8Array({ maxLength: 60 }),
  );
  const users = usersOf({});
  fc.assert(
    fc.property(message, message, (first, final) => {
      const exchange = new ScramExchange('SCRAM-SHA-256', users, random);
      const step = exchange.respond(first);
      expect(['refused', 'challenge']).toContain(step.kind);
      const valid = new ScramExchange('SCRAM-SHA-256', users, random);
      valid.respond(firstMessage('a'));
      expect(valid.respond(final).kind).toBe('refused');
    }),
    { seed: 7, numRuns: 500 },
  );
});

describe('the authentication of a connection', () => {
  const rules: AuthenticationRules = {
    mechanisms: new Map([['PLAIN', () => new PlainExchange((user, password) => user === password)]]),
    validMsMax: 5_000,
    refusalDelayMs: 100,
    receivedBytesMax: 1_000,
  };
  const start = () => {
    const sim = createSimulation({ seed: 1 });
    const { clock, timers } = sim.addNode('b').runtime;
    const events: string[] = [];
    const authenticator = new Authenticator({
      rules,
      clock,
      timers,
      onAuthenticated: (principal) => void events.push(principal),
      onRefused: (reason) => void events.push(reason),
    });
    const authenticate = (user: string, password = user) => {
      authenticator.begin('PLAIN');
      return sim.complete(authenticator.respond(formatPlain({ user, password })));
    };
    return { sim, authenticator, events, authenticate };
  };

  test('is due until it is done, and again when it has expired', async () => {
    const { sim, authenticator, events, authenticate } = start();
    expect([authenticator.begin('GSSAPI'), authenticator.isDue]).toEqual([false, true]);
    expect(await authenticate('alice')).toMatchObject({ kind: 'authenticated', validMs: 5_000 });
    expect(authenticator.isDue).toBe(false);
    await sim.runFor(4_000);
    expect(await authenticate('alice')).toMatchObject({ kind: 'authenticated' });
    await sim.runFor(4_000);
    expect(authenticator.isDue).toBe(false);
    await sim.runFor(1_001);
    expect([authenticator.isDue, events]).toEqual([true, ['User:alice', 'User:alice']]);
  });

  test.each([
    ['that spans the expiration', 2_000, 3_000, false],
    ['that began after the expiration', 2_000, 1_000, true],
    ['that ended long after the expiration', 31_000, 32_000, true],
  ])('requests that waited during a pause %s', async (_, overdueMs, pausedMs, isDue) => {
    const { sim, authenticator, authenticate } = start();
    await authenticate('alice');
    await sim.runFor(5_000 + overdueMs);
    authenticator.resumed(pausedMs);
    expect(authenticator.isDue).toBe(isDue);
    await sim.runFor(1_001);
    authenticator.resumed(1_001);
    expect(authenticator.isDue, 'a session is extended only once').toBe(true);
  });

  test('fails when another user re-authenticates on the same connection', async () => {
    const { authenticator, events, authenticate } = start();
    await authenticate('alice');
    expect(await authenticate('bob')).toEqual({ kind: 'refused' });
    expect([authenticator.isDue, events]).toEqual([true, ['User:alice', expect.stringContaining('as another user')]]);
  });

  test('a rejected client cannot try again', async () => {
    const { authenticator, authenticate } = start();
    expect(await authenticate('alice', 'wrong')).toEqual({ kind: 'refused' });
    expect(await authenticate('alice')).toEqual({ kind: 'refused' });
    expect(authenticator.isDue).toBe(true);
  });
});

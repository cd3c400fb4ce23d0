import { createHmac } from 'node:crypto';
import { bearerAcknowledgement, bearerRefusal, formatBearer, parseBearer } from '@naru/kafka-protocol';
import { type Logger, silentLogger } from '@naru/observability';
import type { Timer } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import fc from 'fast-check';
import { beforeAll, describe, expect, test } from 'vitest';
import { Authenticator } from './authenticator.ts';
import { IssuerKeys } from './issuer-keys.ts';
import { OauthExchange } from './oauth-exchange.ts';
import { TokenIssuer, type TokenOptions } from './testing/token-issuer.ts';
import { TokenValidator } from './token-validator.ts';

let issuer: TokenIssuer;
let stranger: TokenIssuer;

beforeAll(async () => {
  issuer = await TokenIssuer.create();
  stranger = await TokenIssuer.create();
});

const refreshMs = 3_600_000;

/** The broker's side of OAUTHBEARER, with `fetch` as the issuer. */
async function setUp(fetch: () => Promise<string> = async () => issuer.keySet, logger: Logger = silentLogger) {
  const simulation = createSimulation({ seed: 1 });
  const { clock, timers } = simulation.addNode('b').runtime;
  const counted = { fetches: 0 };
  const keys = new IssuerKeys({
    source: 'https://issuer.example/keys',
    fetch: () => {
      counted.fetches++;
      return fetch();
    },
    refreshMs,
    retryMs: 100,
    retryMsMax: 10_000,
    clock,
    timers,
    logger,
  });
  await keys.start();
  const rules = { issuer: issuer.name, audiences: ['other', issuer.audience], userClaim: 'sub', skewMs: 30_000 };
  const validator = new TokenValidator(rules, keys.find, clock);
  const token = (user: string | undefined, options: Partial<TokenOptions> = {}, from = issuer): Promise<string> =>
    from.token(user, { nowMs: clock.wallMs(), ...options });
  return { simulation, clock, timers, keys, validator, token, counted };
}

test('a claim that is not verified may be missing, while the other checks remain', async () => {
  const { keys, clock, token } = await setUp();
  const rules = { issuer: issuer.name, audiences: [], userClaim: 'sub', skewMs: 0 };
  const anyAudience = new TokenValidator(rules, keys.find, clock);
  const ofCognito = { aud: undefined, client_id: 'app', token_use: 'access' };
  expect(await anyAudience.validate(await token('app', { claims: ofCognito }))).toMatchObject({ user: 'app' });
  const foreign = await token('app', { claims: { iss: 'other' } });
  expect(await anyAudience.validate(foreign)).toEqual({ reason: expect.stringContaining('is from issuer') });
  const anyIssuer = new TokenValidator({ ...rules, issuer: undefined, audiences: ['naru'] }, keys.find, clock);
  expect(await anyIssuer.validate(foreign)).toMatchObject({ user: 'app' });
  expect(await anyIssuer.validate(await token('app', { claims: ofCognito }))).toEqual({
    reason: expect.stringContaining('sasl.oauthbearer.allow.unverified.audience=true'),
  });
});

test('a token of the issuer identifies the user until it expires', async () => {
  const { validator, token } = await setUp();
  expect(await validator.validate(await token('alice', { seconds: 300 }))).toEqual({
    user: 'alice',
    validMs: expect.closeTo(300_000, -4),
  });
  // The token has expired, but is within the allowed clock skew.
  const expired = await validator.validate(await token('alice', { seconds: -10 }));
  expect(expired).toEqual({ user: 'alice', validMs: expect.closeTo(20_000, -4) });
  const forever = await validator.validate(await token('alice', { seconds: 1e13 }));
  expect(forever).toEqual({ user: 'alice', validMs: 365 * 86_400_000 });
});

describe('a token is rejected', () => {
  const encoded = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const claimsOf = (token: string): string => token.split('.')[1] as string;

  test.each<[string, Partial<TokenOptions>, string]>([
    ['that has expired', { seconds: -31 }, 'the token of "alice" expired at 20'],
    ['that is not valid yet', { claims: { nbf: 9_999_999_999 } }, 'is not valid before 2286'],
    ['that was issued in the future', { claims: { iat: 9_999_999_999 } }, 'compare the clocks'],
    [
      'of another issuer',
      { claims: { iss: 'https://other.example' } },
      'from issuer "https://other.example", not from',
    ],
    ['for another audience', { claims: { aud: 'billing' } }, 'is for "billing", not for "other", "naru"'],
    ['without an audience', { claims: { aud: undefined } }, "no claim 'aud'"],
    ['without an issuer', { claims: { iss: undefined } }, "no claim 'iss'"],
    ['without an end', { claims: { exp: undefined } }, "no claim 'exp'"],
    ['without the time of issue', { claims: { iat: undefined } }, "no claim 'iat'"],
    ['without a user', { claims: { sub: undefined } }, "no claim 'sub'"],
    ['with an empty user', { claims: { sub: '' } }, 'is not a valid name'],
    ['with a list as user', { claims: { sub: ['alice'] } }, 'is not a valid name'],
    ['of an unknown key', { kid: 'key-99' }, 'no key "key-99"'],
  ])('%s', async (_, options, reason) => {
    const { validator, token } = await setUp();
    expect(await validator.validate(await token('alice', options))).toEqual({
      reason: expect.stringContaining(reason),
    });
  });

  test('that another key has signed under the name of the correct key', async () => {
    const { validator, token } = await setUp();
    const forged = await token('alice', { kid: issuer.key.kid }, stranger);
    expect(await validator.validate(forged)).toEqual({
      reason: expect.stringContaining('was not signed with the issuer'),
    });
  });

  test('without a signature, signed with the public key as a secret, or changed', async () => {
    const { validator, token } = await setUp();
    const valid = await token('alice');
    const claims = claimsOf(valid);
    for (const alg of ['none', 'None', 'HS256']) {
      const unsigned = `${encoded({ alg, kid: issuer.key.kid })}.${claims}`;
      const publicKeys = [JSON.stringify(issuer.key.jwk), issuer.key.jwk.x as string, ''];
      const signatures = publicKeys.map((key) => createHmac('sha256', key).update(unsigned).digest('base64url'));
      for (const signature of ['', ...signatures]) {
        const result = await validator.validate(`${unsigned}.${signature}`);
        expect(result).toEqual({ reason: expect.stringContaining(`signed with "${alg}"; the broker accepts RS256`) });
      }
    }
    const changed = valid.replace(
      claims,
      encoded({ ...JSON.parse(Buffer.from(claims, 'base64url').toString()), sub: 'admin' }),
    );
    expect(await validator.validate(changed)).toEqual({ reason: expect.stringContaining('was modified') });
  });

  test('that is no token at all, whatever it is', async () => {
    const { validator, token } = await setUp();
    const valid = await token('alice');
    const part = fc.constantFrom(...valid.split('.'), '', 'e30', 'bnVsbA', 'W10', '-', 'eyJhbGciOiJFUzI1NiJ9');
    await fc.assert(
      fc.asyncProperty(fc.array(part, { maxLength: 5 }), async (parts) => {
        const text = parts.join('.');
        fc.pre(text !== valid);
        expect(await validator.validate(text)).toEqual({ reason: expect.any(String) });
      }),
      { seed: 7, numRuns: 100 },
    );
  });
});

describe('the keys of the issuer', () => {
  test('a new key is fetched when the first token names it, and unknown ones cause one request a minute', async () => {
    const { simulation, validator, token, counted } = await setUp();
    await issuer.rotate();
    const results = await Promise.all(['a', 'b', 'c'].map(async (user) => validator.validate(await token(user))));
    expect(results).toMatchObject([{ user: 'a' }, { user: 'b' }, { user: 'c' }]);
    expect(counted.fetches).toBe(2);
    for (let i = 0; i < 10; i++) await validator.validate(await token('a', { kid: `made-up-${i}` }));
    expect(counted.fetches).toBe(2);
    await simulation.runFor(60_000);
    for (let i = 0; i < 10; i++) await validator.validate(await token('a', { kid: `made-up-${i}` }));
    expect(counted.fetches).toBe(3);
  });

  test('a key that the issuer has withdrawn is gone after the next refresh', async () => {
    const { simulation, validator, token } = await setUp();
    const old = await token('alice', { seconds: 2 * refreshMs });
    await issuer.rotate();
    expect(await validator.validate(old)).toMatchObject({ user: 'alice' });
    await simulation.runFor(refreshMs);
    expect(await validator.validate(old)).toEqual({ reason: expect.stringContaining('has no key') });
  });

  test('while the issuer does not respond, the last keys stay in use, and the failure is logged once a minute', async () => {
    const lines: string[] = [];
    const logger = { ...silentLogger, error: (fields: object) => void lines.push(JSON.stringify(fields)) } as Logger;
    let isUp = true;
    const { simulation, validator, token, counted } = await setUp(async () => {
      if (isUp) return issuer.keySet;
      throw new Error('connection refused; check this');
    }, logger);
    isUp = false;
    await simulation.runFor(refreshMs + 120_000);
    expect(await validator.validate(await token('alice'))).toMatchObject({ user: 'alice' });
    expect(counted.fetches).toBeGreaterThan(10);
    expect(lines.length).toBeGreaterThanOrEqual(2);
    expect(lines.length).toBeLessThanOrEqual(3);
    expect(lines[0]).toContain('connection refused; check this');
  });

  test.each(['', '<html>', 'null', '{"keys":[]}', '{"keys":{}}', '{"keys":[{"kty":"oct","k":"c2VjcmV0"}]}'])(
    'a start with %j in their place rejects authentication until there are keys',
    async (text) => {
      let answer = text;
      const { simulation, keys, validator, token } = await setUp(async () => answer);
      expect(keys.problem).toContain('jwks_uri');
      expect(await validator.validate(await token('alice'))).toEqual({
        reason: expect.stringContaining('keys are missing'),
      });
      answer = issuer.keySet;
      await simulation.runFor(1_000);
      expect(await validator.validate(await token('alice'))).toMatchObject({ user: 'alice' });
    },
  );
});

/** Signatures are checked outside of the simulation, whose time would not wait for them. */
function immediately(_: number, callback: () => void): Timer {
  queueMicrotask(callback);
  return { cancel: () => {} };
}

test('a rejected client first receives an error challenge, then receives the error; the reason is logged once', async () => {
  const { clock, validator, token } = await setUp();
  const events: string[] = [];
  const authenticator = new Authenticator({
    rules: {
      mechanisms: new Map([['OAUTHBEARER', () => new OauthExchange(validator)]]),
      validMsMax: 60_000,
      refusalDelayMs: 100,
      receivedBytesMax: 10_000,
    },
    clock,
    timers: { after: immediately, nextTurn: (callback) => immediately(0, callback) },
    onAuthenticated: (principal, validMs) => void events.push(`${principal} ${validMs}`),
    onRefused: (reason) => void events.push(reason),
  });
  authenticator.begin('OAUTHBEARER');
  // The listener's limit is shorter than the token's remaining lifetime.
  expect(await authenticator.respond(formatBearer(await token('alice')))).toMatchObject({
    kind: 'authenticated',
    validMs: 60_000,
  });
  authenticator.begin('OAUTHBEARER');
  const expired = formatBearer(await token('alice', { seconds: -100 }));
  expect(await authenticator.respond(expired)).toEqual({ kind: 'challenge', token: Buffer.from(bearerRefusal) });
  expect(await authenticator.respond(bearerAcknowledgement)).toEqual({ kind: 'refused' });
  expect([authenticator.isDue, events]).toEqual([
    true,
    ['User:alice 60000', expect.stringContaining('OAUTHBEARER failed: the token of "alice" expired')],
  ]);
});

describe('the message with the token', () => {
  test('is that of RFC 7628, also with extensions and an identity', () => {
    expect(Buffer.from(formatBearer('a.b.c')).toString()).toBe('n,,\x01auth=Bearer a.b.c\x01\x01');
    expect(parseBearer(formatBearer('a.b-_.c'))).toEqual({ token: 'a.b-_.c', identity: undefined });
    const full = 'n,a=al=2Cice,\x01host=b1\x01auth=bearer  a.b.c\x01cluster=x\x01\x01';
    expect(parseBearer(Buffer.from(full))).toEqual({ token: 'a.b.c', identity: 'al,ice' });
  });

  test.each([
    '',
    'n,,',
    'n,,\x01\x01',
    'n,,\x01auth=Bearer a\x01',
    'y,,\x01auth=Bearer a\x01\x01',
    'n,,\x01auth=Basic a\x01\x01',
    'n,,\x01auth=Bearer a\x01auth=Bearer b\x01\x01',
    'n,,\x01auth=Bearer a b\x01\x01',
    'n,,\x01auth=Bearer a\x01=x\x01\x01',
  ])('%j is rejected', (text) => {
    expect(parseBearer(Buffer.from(text))).toBeUndefined();
  });

  test('whatever else arrives is rejected, immediately', () => {
    const part = fc.constantFrom('n,', 'n,,', 'a=', ',', '\x01', 'auth=', 'Bearer ', 'a.b.c', 'x=y', '=', '\0', 'é');
    const message = fc.oneof(
      fc.array(part, { maxLength: 2_000 }).map((parts) => Buffer.from(parts.join(''))),
      fc.uint8Array({ maxLength: 100 }),
    );
    fc.assert(
      fc.property(message, (bytes) => {
        const { token } = parseBearer(bytes) ?? { token: 'a' };
        expect(token).toMatch(/^[\w.-]+$/);
      }),
      { seed: 7, numRuns: 500 },
    );
  });

  test('an identity must be that of the token', async () => {
    const { validator, token } = await setUp();
    const message = (identity: string, text: string) => Buffer.from(`n,a=${identity},\x01auth=Bearer ${text}\x01\x01`);
    const exchange = new OauthExchange(validator);
    expect(await exchange.respond(message('alice', await token('alice')))).toMatchObject({ user: 'alice' });
    expect(await exchange.respond(message('admin', await token('alice')))).toMatchObject({ kind: 'refused' });
  });
});

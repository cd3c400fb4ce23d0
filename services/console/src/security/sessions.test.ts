import type { HttpRequest } from '@naru/http';
import { expect, test } from 'vitest';
import type { ConsoleSecurity } from './console-security.ts';
import { requireEncryption } from './request-checks.ts';
import { Sessions } from './sessions.ts';

const minuteMs = 60_000;

function requestOf(host: string, more: object = {}): HttpRequest {
  return { method: 'GET', headers: {}, peer: { host, isEncrypted: false }, ...more } as HttpRequest;
}

function setUp() {
  const time = { ms: 0 };
  const security = {
    sessionTimeoutMs: 60 * minuteMs,
    authenticate: async ({ user, password }: { user: string; password: string }) =>
      password === 'right' ? { principal: user, isCurrent: () => true } : 'wrong password',
    credentialsFor: () => ({}),
    audit: { refused: () => {}, read: () => {} },
  } as unknown as ConsoleSecurity;
  const sessions = new Sessions(security, { monotonicMs: () => time.ms, wallMs: () => time.ms }, 1);
  /** Returns a function that tells whether the session is valid. */
  const signIn = async (user: string, password = 'right', host = 'a') => {
    const { cookie } = await sessions.signIn(requestOf(host, { json: async () => ({ user, password }) }));
    return async () => (await sessions.callerOf(requestOf(host, { headers: { cookie } }))) !== undefined;
  };
  const statusOf = (...args: Parameters<typeof signIn>) =>
    signIn(...args).then(
      () => 200,
      ({ status }) => status,
    );
  return { time, signIn, statusOf };
}

test('a session expires when it is idle, and at its timeout even when it is used', async () => {
  const { time, signIn } = setUp();
  const [used, idle] = [await signIn('alice'), await signIn('alice')];
  time.ms = 25 * minuteMs;
  expect(await used()).toBe(true);
  time.ms = 50 * minuteMs;
  expect([await used(), await idle()]).toEqual([true, false]);
  time.ms = 60 * minuteMs;
  expect(await used()).toBe(false);
});

test('sessions are bounded, and one user cannot displace the others', async () => {
  const { signIn } = setUp();
  const [alice, bob] = [await signIn('alice'), await signIn('bob')];
  for (let i = 0; i < 1_000; i++) await signIn('bob');
  expect([await alice(), await bob()]).toEqual([true, false]);
  for (let i = 0; i < 1_000; i++) await signIn(`user-${i}`);
  expect(await alice()).toBe(false);
});

test('failures delay an address, but do not lock the user out elsewhere', async () => {
  const { time, statusOf } = setUp();
  for (let i = 0; i < 100; i++) expect(await statusOf('alice', 'wrong')).toBe(i < 5 ? 401 : 429);
  expect([await statusOf('alice'), await statusOf('alice', 'right', 'b')]).toEqual([429, 200]);
  time.ms = 30_000;
  expect(await statusOf('alice')).toBe(200);
});

test('failures are limited across the users of an address and the addresses of a user', async () => {
  const { statusOf } = setUp();
  for (let i = 0; i <= 20; i++) expect(await statusOf(`user-${i}`, 'wrong')).toBe(i < 20 ? 401 : 429);
  for (let i = 0; i <= 50; i++) expect(await statusOf('alice', 'wrong', `host-${i}`)).toBe(i < 50 ? 401 : 429);
});

test('without a certificate, only the same host may sign in', () => {
  expect(requireEncryption(requestOf('127.0.0.1'), false)).toBeUndefined();
  expect(() => requireEncryption(requestOf('192.0.2.1'), false)).toThrow('SSH tunnel');
});

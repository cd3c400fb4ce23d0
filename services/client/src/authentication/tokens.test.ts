import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, onTestFinished, test } from 'vitest';
import { AuthenticationError, NetworkError } from '../errors.ts';
import { silentLogger } from '../logger.ts';
import type { OauthBearerProvider } from '../oauth-option.ts';
import { Tokens } from './tokens.ts';

function setUp(provider: OauthBearerProvider) {
  const simulation = createSimulation({ seed: 1 });
  const { runtime } = simulation.addNode('client');
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (fields: object) => void warnings.push(JSON.stringify(fields)) };
  const tokens = new Tokens({ kind: 'provider', provider }, runtime, logger);
  /** The brokers check the signature, which this client does not need. */
  const token = (seconds: number): string => {
    const claims = { exp: runtime.clock.wallMs() / 1_000 + seconds };
    return `e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.c2ln`;
  };
  return { simulation, tokens, token, warnings };
}

test('while the provider fails, the last token serves until its end', async () => {
  let response = (): string => '';
  const { simulation, tokens, token, warnings } = setUp(async () => response());
  const first = token(10);
  response = () => first;
  expect((await tokens.current()).value).toBe(first);
  response = () => {
    throw new Error('the issuer is down');
  };
  await simulation.runFor(9_000);
  expect((await tokens.current()).value).toBe(first);
  expect(warnings).toEqual([expect.stringContaining('the issuer is down')]);
  await simulation.runFor(2_000);
  await expect(tokens.current()).rejects.toThrow(NetworkError);
  await expect(tokens.current()).rejects.toThrow("'oauthBearerProvider' returned no token: the issuer is down");
});

test('connections that authenticate at the same time share one call', async () => {
  let calls = 0;
  const { tokens, token } = setUp(async () => {
    calls++;
    return { value: token(10) };
  });
  await Promise.all([tokens.current(), tokens.current(), tokens.current()]);
  expect(calls).toBe(1);
  await tokens.current();
  expect(calls).toBe(2);
});

test('a provider that does not respond fails the authentication', async () => {
  const { simulation, tokens } = setUp(() => new Promise(() => {}));
  await expect(simulation.complete(tokens.current())).rejects.toThrow('no token within');
});

test.each([[undefined], [''], ['Bearer a.b.c'], [{ jwt: 'a.b.c' }], ['a\x01b=c'], [7]])(
  '%j is no token',
  async (value) => {
    const { tokens } = setUp(() => value as never);
    await expect(tokens.current()).rejects.toThrow(AuthenticationError);
    await expect(tokens.current()).rejects.toThrow("'oauthBearerProvider' must provide a bearer token as text");
  },
);

test.each([
  ['UTF-8 with a byte-order mark', Buffer.from('\ufeffa.b.c\r\n')],
  ['UTF-16, as Windows PowerShell writes it', Buffer.from('\ufeffa.b.c\r\n', 'utf16le')],
])('a token file may be saved as %s', async (_, bytes) => {
  const directory = await mkdtemp(join(tmpdir(), 'naru-token-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const path = join(directory, 'token');
  await writeFile(path, bytes);
  const { runtime } = createSimulation({ seed: 1 }).addNode('client');
  expect((await new Tokens({ kind: 'file', path }, runtime, silentLogger).current()).value).toBe('a.b.c');
});

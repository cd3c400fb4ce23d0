import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLogger } from '@naru/observability';
import { expect, onTestFinished, test } from 'vitest';
import { HttpError } from './http-error.ts';
import { HttpServer } from './http-server.ts';

/** Starts a server with a route that does not handle tokens or audit logging itself. */
async function setUp(isSecured: boolean, prepare = (_directory: string): void => {}) {
  const folder = mkdtempSync(join(tmpdir(), 'naru-guard-'));
  const directory = join(folder, 'node');
  prepare(directory);
  const events: string[] = [];
  const audit = {
    denied: () => events.push('denied'),
    changed: ({ principal }: { principal: string }, action: string) => events.push(`${principal} ${action}`),
  };
  const changes = { tokenDirectory: isSecured ? directory : undefined, audit };
  const address = { host: '127.0.0.1', port: 0 };
  const http = await HttpServer.listen({ address, logger: silentLogger, ownNames: [], changes });
  onTestFinished(() => http.close().then(() => rmSync(folder, { recursive: true })));
  const handle = ({ query }: { query: URLSearchParams }) => {
    if (query.has('invalid')) throw new HttpError(400, 'invalid');
    events.push('handled');
    return { body: '' };
  };
  http.add([{ method: 'POST', path: '/thing', handle }]);
  const post = (authorization?: string, query = ''): Promise<Response> =>
    fetch(`http://127.0.0.1:${http.address.port}/thing${query}`, {
      method: 'POST',
      headers: authorization === undefined ? {} : { authorization },
    });
  const file = join(directory, 'admin.token');
  return { post, events, directory, file, token: () => readFileSync(file, 'utf8').trim() };
}

test('a secured node accepts a change only with the token that only its own user can read', async () => {
  const { post, events, file, token } = await setUp(true);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  const wrong = [
    undefined,
    'Bearer',
    'Bearer x',
    `Bearer ${token().slice(1)}`,
    `Other ${token()}`,
    `Basic ${btoa('a:')}`,
  ];
  for (const authorization of wrong) {
    const { status, headers } = await post(authorization);
    expect([status, headers.get('www-authenticate')]).toEqual([401, expect.stringContaining('Basic')]);
  }
  expect(events.splice(0)).toEqual(wrong.map(() => 'denied'));
  for (const authorization of [`Bearer ${token()}`, `basic ${btoa(`anyone:${token()}`)}`]) {
    expect((await post(authorization)).status).toBe(200);
    expect(events.splice(0)).toEqual(['handled', 'Token:admin.token POST /thing']);
  }
  expect([(await post(`Bearer ${token()}`, '?invalid')).status, events]).toEqual([400, []]);
});

test('a node without security needs no token and writes none', async () => {
  const { post, events, file } = await setUp(false);
  expect([(await post()).status, (await post('Bearer any')).status, existsSync(file)]).toEqual([200, 200, false]);
  expect(events).toContain('User:ANONYMOUS POST /thing');
});

test('the content of a damaged file is not accepted, and the rejection restores the file', async () => {
  const { post, file, token } = await setUp(true);
  writeFileSync(file, 'damaged\n');
  expect((await post('Bearer damaged')).status).toBe(401);
  expect((await post(`Bearer ${token()}`)).status).toBe(200);
});

test('a node that cannot write its token starts, and rejects changes until it can', async () => {
  const { post, directory, token } = await setUp(true, (path) => writeFileSync(path, 'not a directory'));
  expect((await post()).status).toBe(401);
  rmSync(directory);
  expect((await post()).status).toBe(401);
  expect((await post(`Bearer ${token()}`)).status).toBe(200);
});

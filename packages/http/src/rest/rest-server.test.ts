import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { defineConfig } from '@naru/config';
import { silentLogger } from '@naru/observability';
import { createClientRuntime } from '@naru/runtime/node';
import { expect, it, onTestFinished } from 'vitest';
import { jsonResponse } from '../json.ts';
import { RestServer } from './rest-server.ts';
import { restSettings } from './rest-settings.ts';

type Post = (headers?: Record<string, string>, body?: string, path?: string) => Promise<string>;

async function start(settings: Record<string, string> = {}): Promise<Post> {
  const properties = { listeners: 'http://127.0.0.1:0', ...settings };
  const values = defineConfig(restSettings).parse(properties);
  const { timers } = createClientRuntime();
  const server = await RestServer.listen({ values, properties, defaultPort: 0, logger: silentLogger, timers });
  onTestFinished(() => server.close());
  server.add([
    { method: 'POST', path: '/echo', handle: async ({ json }) => jsonResponse(await json()) },
    { method: 'POST', path: '/public', isPublic: true, handle: async ({ bytes }) => ({ body: await bytes() }) },
  ]);
  return (headers = {}, body = '1', path = '/echo/') =>
    new Promise((resolve, reject) => {
      const options = { method: 'POST', agent: false, headers: { 'content-type': 'application/json', ...headers } };
      request(`http://127.0.0.1:${server.listeners[0]?.port}${path}`, options)
        .on('response', async (response) => resolve(`${response.statusCode} ${await text(response)}`.trim()))
        .on('error', reject)
        .end(body);
    });
}

it('authenticates with a token or with the current file of users', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'naru-rest-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'users');
  writeFileSync(file, 'ada=a:b\nempty=\n');
  const post = await start({ 'rest.users.file': file, 'rest.bearer.token': 't' });
  const as = (login: string): Promise<string> => post({ authorization: `Basic ${btoa(login)}` });
  expect([await as('ada:a:b'), await post({ authorization: 'Bearer t' })]).toEqual(['200 1', '200 1']);
  for (const refused of [post(), as('ada:a'), as('empty:'), as('none:'), post({ authorization: 'Bearer u' })]) {
    expect(await refused).toMatch(/^401 \{"error_code":401/);
  }
  expect(await post({}, 'text', '/public')).toBe('200 text');
  rmSync(file);
  expect(await as('ada:a:b')).toMatch(/^401/);
  writeFileSync(file, 'ada=new\n');
  expect(await as('ada:new')).toBe('200 1');
});

it.each([{ 'rest.bearer.token': '' }, { 'rest.users.file': '' }, { listeners: 'https://127.0.0.1:0' }])(
  'does not start without the protection of %j',
  async (settings) => {
    await expect(start(settings)).rejects.toMatchObject({ name: 'ConfigError' });
  },
);

it('serves only the origins and host names that it knows', async () => {
  const post = await start({ 'access.control.allow.origin': 'http://ui.test', 'rest.host.names': 'proxy.test' });
  expect(await post({ origin: 'http://ui.test', host: 'proxy.test' })).toBe('200 1');
  expect(await post({ origin: 'http://other.test' })).toMatch(/^403/);
  expect(await post({ host: 'other.test', 'user-agent': 'Mozilla/5.0' })).toMatch(/^421/);
  expect(await post({ host: 'other.test', origin: 'http://other.test' })).toMatch(/^421/);
  // A sidecar connects from a loopback address, and a proxy may replace the host.
  expect(await post({ host: 'naru-schema-registry.naru' })).toBe('200 1');
  expect(await post({ origin: 'https://proxy.test', 'sec-fetch-site': 'same-origin' })).toBe('200 1');
});

it('rejects invalid bodies without quoting them', async () => {
  const post = await start({ 'rest.request.max.bytes': '1024' });
  expect(await post({}, '1'.repeat(1_025))).toMatch(/^413/);
  expect(await post({ 'content-type': 'text/plain' })).toMatch(/^415/);
  expect(await post({}, '{"password": hunter2}')).toMatch(/^400 (?!.*hunter)/);
});

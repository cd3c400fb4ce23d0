import { request } from 'node:http';
import { type Condition, type LogThreshold, silentLogger } from '@naru/observability';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { healthRoutes } from './health-routes.ts';
import { HttpServer } from './http-server.ts';
import { logLevelRoutes } from './log-level-routes.ts';

const error = vi.fn();
const threshold: LogThreshold = { level: 'info' };
const hangs: Condition = { name: 'disk-hangs', severity: 'error', text: 'no answer', sinceMs: 0 };
let conditions: readonly Condition[] = [];
let http: HttpServer;

beforeAll(async () => {
  http = await HttpServer.listen({
    address: { host: '127.0.0.1', port: 0 },
    logger: { ...silentLogger, error },
    ownNames: ['broker1.foo.bar'],
  });
  http.add([
    ...healthRoutes(() => ({ hasStarted: true, isReady: true, conditions })),
    ...logLevelRoutes(threshold),
    { method: 'GET', path: '/metrics', handle: () => ({ body: 'up 1\n' }) },
    { method: 'GET', path: '/v1/topics/:name', isPrivate: true, handle: ({ params }) => ({ body: `${params.name}` }) },
    {
      method: 'POST',
      path: '/v1/topics/:name',
      handle: async ({ json }) => ({ status: 201, body: JSON.stringify(await json()) }),
    },
    {
      method: 'GET',
      path: '/broken',
      handle: () => {
        throw new Error('a secret');
      },
    },
  ]);
});

afterAll(() => http.close());

interface Sent {
  readonly method?: string;
  readonly headers?: Record<string, string>;
  readonly body?: string;
}

/** Unlike `fetch`, sends the path and the `Host` header as they are. */
function ask(path: string, { method = 'GET', headers = {}, body }: Sent = {}): Promise<[number, string]> {
  return new Promise((resolve, reject) => {
    const { host, port } = http.address;
    const sent = request({ host, port, path, method, headers }, (response) => {
      let text = '';
      response.on('data', (bytes) => {
        text += bytes;
      });
      response.on('end', () => resolve([response.statusCode as number, text]));
    });
    sent.on('error', reject);
    sent.end(body);
  });
}

const json = { 'content-type': 'application/json' };

test.each([
  ['/metrics', {}, 200, 'up 1'],
  ['/metrics?a=b', { method: 'HEAD' }, 200, ''],
  ['/metrics', { method: 'POST' }, 405, '/metrics answers to GET'],
  ['/v1/topics/t%2Fx', {}, 200, 't/x'],
  ['/v1/topics/../../etc/passwd', {}, 404, 'not found; there are /broken, /healthz'],
  [`/metrics?${'x'.repeat(20_000)}`, {}, 431, 'larger than 16384 bytes'],
  ['/v1/topics/%zz', {}, 400, '% must be followed'],
  ['/v1/topics/t', { method: 'POST', headers: json, body: '{"a": 1}' }, 201, '{"a":1}'],
  ['/v1/topics/t', { method: 'POST', headers: json, body: '{"a"' }, 400, 'not valid JSON'],
  ['/v1/topics/t', { method: 'POST', body: 'a=1' }, 415, 'content-type: application/json'],
  ['/v1/topics/t', { method: 'POST', headers: json, body: `"${'x'.repeat(1_100_000)}"` }, 413, 'larger than 1048576'],
])('responds to %s %j with %i', async (path, sent, status, text) => {
  expect(await ask(path, sent)).toEqual([status, expect.stringContaining(text)]);
});

test.each([
  ['localhost:9404', 200],
  ['[::1]:9404', 200],
  ['broker1.foo.bar', 200],
  ['naru-0.naru.kafka.svc.cluster.local:9404', 200],
  ['rebound.example.com', 421],
  ['rebound.svc.example.com', 421],
])('a private route requested as %s returns %i', async (host, status) => {
  expect((await ask('/v1/topics/t', { headers: { host } }))[0]).toBe(status);
});

test('a client that breaks off is no error of this node', async () => {
  const { host, port } = http.address;
  const headers = { ...json, 'content-length': '100' };
  const sent = request({ host, port, path: '/v1/topics/t', method: 'POST', headers });
  const ended = new Promise((resolve) => sent.on('error', resolve));
  sent.write('{"a":');
  await new Promise((resolve) => setTimeout(resolve, 50));
  sent.destroy(new Error('gone'));
  await ended;
  expect(await ask('/livez')).toEqual([200, 'ok\n']);
  expect(error).not.toHaveBeenCalled();
});

test('an unexpected error is in the log, not in the response', async () => {
  const [status, text] = await ask('/broken');
  expect([status, text]).toEqual([500, expect.not.stringContaining('secret')]);
  expect(error).toHaveBeenCalledWith(expect.objectContaining({ path: '/broken' }), expect.any(String));
});

test('a problem makes a node that has started unready, but not dead', async () => {
  conditions = [hangs];
  expect(await ask('/readyz')).toEqual([503, 'not ready\nerror disk-hangs: no answer\n']);
  expect(await ask('/startupz')).toEqual([200, 'started\nerror disk-hangs: no answer\n']);
  expect(await ask('/livez')).toEqual([200, 'ok\n']);
  const [status, text] = await ask('/readyz', { headers: { accept: 'application/json' } });
  const { sinceMs: _, ...reason } = hangs;
  expect([status, JSON.parse(text)]).toEqual([
    503,
    { ready: false, conditions: [{ ...reason, since: '1970-01-01T00:00:00.000Z' }] },
  ]);
  conditions = [{ ...hangs, severity: 'warning' }];
  expect(await ask('/readyz')).toEqual([200, 'ready\nwarning disk-hangs: no answer\n']);
});

test('the log level changes, and only to one that exists', async () => {
  const put = (body: string) => ask('/v1/log-level', { method: 'PUT', headers: json, body });
  expect(await put('{"level":"DEBUG"}')).toEqual([200, '{"level":"debug"}\n']);
  expect(threshold.level).toBe('debug');
  for (const body of ['{"level":"loud"}', '"info"', 'null', '{"level":{}}']) {
    expect(await put(body)).toEqual([400, expect.stringContaining('debug, info, warn, error, silent')]);
  }
  expect(await ask('/v1/log-level')).toEqual([200, '{"level":"debug"}\n']);
});

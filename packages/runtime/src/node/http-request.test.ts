import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { httpRequest } from './http-request.ts';

test('a request has a User-Agent, and its timeout may have a fractional part', async () => {
  const server = createServer((request, response) => response.end(request.headers['user-agent']));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  const { body } = await httpRequest(url, { timeoutMs: 30_000.5, responseBytesMax: 100 });
  expect(body).toMatch(/^naru\/\d+\.\d+\.\d+/);
});

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib';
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

const name = Buffer.from('Müller');
const charset = (label: string) => ({ 'content-type': `application/json; charset=${label}` });
const encoding = (names: string) => ({ 'content-encoding': names });

test.for<[Record<string, string>, Buffer, string | RegExp]>([
  [charset('ISO-8859-1'), Buffer.from('Müller', 'latin1'), 'Müller'],
  [charset('ISO-8859-1'), name, 'Müller'],
  [charset('"windows-1252"'), Buffer.of(0x35, 0x80), '5€'],
  [charset('UTF-16LE'), Buffer.from('ab', 'utf16le'), 'ab'],
  [charset('EUC-KR'), Buffer.of(0xb0, 0xa1), '가'],
  [{}, Buffer.from('\ufeffMüller'), 'Müller'],
  [charset('UTF-8'), Buffer.from('\ufeffMüller', 'utf16le'), 'Müller'],
  [charset('unknown'), name, /charset unknown is not supported/],
  [{}, Buffer.of(0xfc), /not valid UTF-8/],
  [encoding('gzip'), gzipSync(name), 'Müller'],
  [encoding('deflate'), deflateSync(name), 'Müller'],
  [encoding('gzip, br'), brotliCompressSync(gzipSync(name)), 'Müller'],
  [encoding('UTF-8'), name, /utf-8 is not supported/],
  [encoding('gzip'), Buffer.of(), ''],
  [encoding('gzip'), gzipSync(name).subarray(0, -9), /gzip is damaged/],
  [encoding('compress'), Buffer.of(0x1f, 0x9d), /compress is not supported/],
  [encoding('gzip'), gzipSync(Buffer.alloc(10_000)), /longer than 100 bytes after its decompression/],
])('a body with %j is decoded, or has a problem (%#)', async ([headers, sent, expected]) => {
  const server = createServer((_, response) => response.writeHead(200, headers).end(sent));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  const { body, problem } = await httpRequest(url, { timeoutMs: 30_000, responseBytesMax: 100 });
  if (typeof expected === 'string') expect([body, problem]).toEqual([expected, undefined]);
  else expect(problem).toMatch(expected);
});

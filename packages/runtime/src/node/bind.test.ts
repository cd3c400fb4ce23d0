import dns from 'node:dns/promises';
import { connect, createServer, type Server } from 'node:net';
import { networkInterfaces } from 'node:os';
import { text } from 'node:stream/consumers';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { bind, sharedPortWarning, unbind } from './bind.ts';

const [v4, v6] = ['127.0.0.1', '::1'];
const hasIpv6 = Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === v6));

afterEach(() => vi.restoreAllMocks());

function resolveLocalhostTo(...addresses: string[]): void {
  vi.spyOn(dns, 'lookup').mockResolvedValue(addresses.map((address) => ({ address })) as never);
}

function serverThatSays(greeting: string): Server {
  const server = createServer((socket) => socket.end(greeting));
  onTestFinished(() => unbind(server));
  return server;
}

function serve(host: string, port = 0): Promise<number> {
  return bind(serverThatSays(host), { host, port }, {});
}

function greetingsAt(port: number, hosts = [v4, v6]): Promise<string[]> {
  return Promise.all(hosts.map((host) => text(connect(port, host)).catch(({ code }) => code)));
}

test.each(['EADDRNOTAVAIL', 'EAFNOSUPPORT'])('localhost is bound on IPv4 if ::1 fails with %s', async (code) => {
  resolveLocalhostTo(v6, v4);
  const server = serverThatSays('hello');
  vi.spyOn(server, 'listen').mockImplementationOnce(() => {
    throw Object.assign(new Error(code), { code });
  });
  expect(await greetingsAt(await bind(server, { host: 'localhost', port: 0 }, {}), [v4])).toEqual(['hello']);
});

describe.skipIf(!hasIpv6)('with IPv6 on the loopback interface', () => {
  test.each([[[v6, v4]], [[v4, v6]], [[v6]]])(
    'localhost at %j is bound and released in both families',
    async (hosts) => {
      resolveLocalhostTo(...hosts);
      const server = serverThatSays('hello');
      const port = await bind(server, { host: 'localhost', port: 0 }, {});
      expect(await greetingsAt(port)).toEqual(['hello', 'hello']);
      await expect(serve('localhost', port)).rejects.toMatchObject({ code: 'address-in-use' });
      unbind(server);
      expect(await greetingsAt(port)).toEqual(['ECONNREFUSED', 'ECONNREFUSED']);
    },
  );

  test('another server on the second address causes a warning', async () => {
    resolveLocalhostTo(v6, v4);
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const port = await serve('localhost', await serve(v4));
    expect(await greetingsAt(port)).toEqual([v4, 'localhost']);
    expect(warn.mock.calls).toEqual([[expect.stringContaining(`${v4}:${port}`), { code: sharedPortWarning }]]);
  });

  test('a listener of its own takes over the second address', async () => {
    resolveLocalhostTo(v6, v4);
    expect(await greetingsAt(await serve(v4, await serve('localhost')))).toEqual([v4, 'localhost']);
  });

  test('port 0 selects a port that is free in both families', async () => {
    resolveLocalhostTo(v6, v4);
    const taken = await serve(v4);
    const server = serverThatSays('hello');
    vi.spyOn(server, 'listen').mockImplementationOnce(() => server.listen(taken, v6));
    expect(await greetingsAt(await bind(server, { host: 'localhost', port: 0 }, {}))).toEqual(['hello', 'hello']);
  });
});

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect as connectHttp2, createServer } from 'node:http2';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { CertificateAuthority } from '../certificates/index.ts';
import type { Connection } from '../network.ts';
import type { TlsSettings } from '../tls.ts';
import { createNodeRuntime, type NodeConnection } from './index.ts';

const { disk, network, stores } = createNodeRuntime();

let directory = '';

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'naru-runtime-'));
});

afterEach(() => rm(directory, { recursive: true, force: true }));

/** Starts another process that locks the directory and keeps running. */
async function lockElsewhere(path: string): Promise<() => Promise<void>> {
  const script = `
    const { createNodeRuntime } = await import(${JSON.stringify(new URL('./index.ts', import.meta.url).href)});
    await createNodeRuntime().disk.lock(${JSON.stringify(path)});
    process.stdout.write('locked');
    setInterval(() => {}, 1000);`;
  const child = spawn(process.execPath, ['--input-type=module', '--eval', script], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await once(child.stdout, 'data');
  return async () => {
    child.kill('SIGKILL');
    await once(child, 'exit');
  };
}

describe('the disk of the Node runtime', () => {
  test('a directory locked by another process is free as soon as that process is killed', async () => {
    const kill = await lockElsewhere(directory);
    await expect(disk.lock(directory)).rejects.toMatchObject({
      code: 'locked',
      message: expect.stringContaining(directory),
    });
    await kill();
    const lock = await disk.lock(directory);
    await lock.release();
  });

  test('row 61: a lock that a power loss left unreadable is recreated, but not while it is held', async () => {
    await (await disk.lock(directory)).release();
    for (const name of ['CURRENT', 'MANIFEST-000002', '000003.log']) {
      await writeFile(join(directory, '.lock', name), 'MANIFEST-000001\n');
    }
    const lock = await disk.lock(directory);
    await expect(disk.lock(directory)).rejects.toMatchObject({ code: 'locked' });
    await lock.release();
  });

  test('errors are one line with action, path and cause', async () => {
    await writeFile(join(directory, 'file'), '');
    await expect(disk.open(join(directory, 'missing'))).rejects.toThrow(
      `cannot open ${directory}/missing: ENOENT: no such file or directory`,
    );
    await expect(disk.open(directory)).rejects.toMatchObject({
      code: 'io',
      message: expect.stringContaining('EISDIR'),
    });
    await expect(disk.list(join(directory, 'file'))).rejects.toMatchObject({ code: 'io' });
    await expect(disk.makeDirectory(join(directory, 'file', 'x'))).rejects.toMatchObject({ code: 'io' });
  });

  test.skipIf(process.getuid?.() === 0)('a missing permission is not-permitted', async () => {
    await chmod(directory, 0o500);
    await expect(disk.open(join(directory, 'x'), { create: true })).rejects.toMatchObject({ code: 'not-permitted' });
    await chmod(directory, 0o700);
  });

  test('a damaged store is corrupt, not empty', async () => {
    const path = join(directory, 'store');
    const store = await stores.open(path);
    await store.batch([{ kind: 'put', key: 'a', value: Buffer.from('1') }], { sync: true });
    await store.close();
    await writeFile(join(path, 'CURRENT'), 'nonsense');
    await expect(stores.open(path)).rejects.toMatchObject({ name: 'StoreError', code: 'corrupt' });
  });
});

describe('the network of the Node runtime', () => {
  test('an accepted socket can be passed to an HTTP/2 server after its first bytes were read', async () => {
    const http2 = createServer((_request, response) => response.end('over http2'));
    const sniffed: string[] = [];
    const listener = await network.listen({ host: '127.0.0.1', port: 0 }, (connection) =>
      sniff(connection, sniffed, http2),
    );
    const session = connectHttp2(`http://127.0.0.1:${listener.address.port}`);
    const request = session.request({ ':path': '/' });
    request.setEncoding('utf8');
    let body = '';
    for await (const part of request) body += part;
    expect(body).toBe('over http2');
    expect(sniffed[0]?.startsWith('PRI * HTTP/2.0')).toBe(true);
    session.destroy();
    await listener.close();
  });

  test('an IPv4 peer has its IPv4 address, even if the socket listens for both families', async () => {
    const { promise: accepted, resolve } = Promise.withResolvers<string>();
    const listener = await network.listen({ host: '', port: 0 }, (connection) => resolve(connection.remote.host));
    const client = await network.connect({ host: '127.0.0.1', port: listener.address.port });
    expect(await accepted).toBe('127.0.0.1');
    client.destroy();
    await listener.close();
  });

  test('after detach the handler receives no more events', async () => {
    const events: string[] = [];
    let taken: Socket | undefined;
    const listener = await network.listen({ host: '127.0.0.1', port: 0 }, (connection) => {
      connection.handle({ onData: () => events.push('data'), onClose: () => events.push('close') });
      taken = (connection as NodeConnection).detach();
      taken.on('error', () => {});
    });
    const client = await network.connect(listener.address);
    client.handle({ onData: () => {}, onClose: () => {} });
    client.write([Buffer.from('x')]);
    while (taken === undefined) await new Promise((resolve) => setTimeout(resolve, 5));
    const [bytes] = await once(taken.resume(), 'data');
    expect(String(bytes)).toBe('x');
    client.end();
    await once(taken, 'close');
    expect(events).toEqual([]);
    await listener.close();
  });

  test('while the TLS settings cannot be used, connections are rejected; then the listener works again', async () => {
    const authority = new CertificateAuthority();
    const good = authority.issue({ subject: [['CN', 'node']], names: ['127.0.0.1'] });
    let settings: TlsSettings = good;
    const reasons: (string | undefined)[] = [];
    const options = { tls: () => settings, onHandshake: () => (error?: Error) => void reasons.push(error?.message) };
    const accepted = Promise.withResolvers<Connection>();
    const listener = await network.listen({ host: '127.0.0.1', port: 0 }, accepted.resolve, options);
    const connect = () => network.connect(listener.address, { tls: () => ({ authorities: authority.certificate }) });
    settings = { ...good, key: 'no key' };
    await expect(connect()).rejects.toMatchObject({ code: 'tls' });
    settings = good;
    const client = await connect();
    await accepted.promise;
    client.destroy();
    expect(reasons).toEqual([expect.stringContaining('TLS handshake with 127.0.0.1:'), undefined]);
    await listener.close();
  });

  test('a connection attempt fails after its timeout', async () => {
    // The listener accepts the connection but never responds to the TLS handshake.
    const accepted = Promise.withResolvers<Connection>();
    const listener = await network.listen({ host: '127.0.0.1', port: 0 }, accepted.resolve);
    const attempt = network.connect(listener.address, { timeoutMs: 50, tls: () => ({}) });
    await expect(attempt).rejects.toMatchObject({ code: 'timeout' });
    void accepted.promise.then((connection) => connection.destroy());
    await listener.close();
  });
});

function sniff(connection: Connection, sniffed: string[], http2: ReturnType<typeof createServer>): void {
  connection.handle({
    onData: (bytes) => {
      sniffed.push(Buffer.from(bytes).toString('latin1'));
      const socket = (connection as NodeConnection).detach();
      socket.unshift(bytes);
      http2.emit('connection', socket);
    },
    onClose: () => {},
  });
}

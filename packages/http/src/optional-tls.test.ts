import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { silentLogger } from '@naru/observability';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { expect, onTestFinished, test } from 'vitest';
import { HttpServer } from './http-server.ts';

const host = '127.0.0.1';
const authority = new CertificateAuthority('Test');
const issue = (name: string) => authority.issue({ subject: [['CN', name]], names: [host] });

async function start() {
  const http = await HttpServer.listen({ address: { host, port: 0 }, logger: silentLogger, ownNames: [] });
  onTestFinished(() => http.close());
  const current = { settings: issue('first') };
  http.acceptTls(() => current.settings);
  http.add([
    {
      method: 'POST',
      path: '/*',
      handle: async ({ peer, bytes }) => ({ body: `${peer.isEncrypted} ${(await bytes()).length}` }),
    },
  ]);
  const plain = () => connect(http.address);
  return { http, current, plain, encrypted: () => connectTls({ ...http.address, ca: authority.certificate }) };
}

function post(socket: Socket): Promise<string> {
  socket.write(
    `POST /a/b HTTP/1.1\r\nhost: a\r\nconnection: close\r\ncontent-length: 500000\r\n\r\n${'x'.repeat(500_000)}`,
  );
  return text(socket);
}

test('one port serves HTTP and HTTPS, also after a broken handshake', async () => {
  const { plain, encrypted } = await start();
  await once(plain().end(Buffer.alloc(100, 0x16)).resume(), 'close');
  expect(await post(plain())).toMatch(/false 500000$/);
  expect(await post(encrypted())).toMatch(/true 500000$/);
});

test('a renewed certificate applies to the next connection', async () => {
  const { current, encrypted } = await start();
  await post(encrypted());
  current.settings = issue('second');
  const socket = encrypted();
  await once(socket, 'secureConnect');
  expect(socket.getPeerCertificate().subject.CN).toBe('second');
  socket.destroy();
});

test('closing ends connections that have sent nothing or half a handshake', async () => {
  const { http, plain } = await start();
  const [silent, half] = [plain(), plain()];
  half.write(Buffer.of(0x16));
  await post(plain());
  expect(await Promise.all([text(silent), text(half), http.close()])).toEqual(['', '', undefined]);
});

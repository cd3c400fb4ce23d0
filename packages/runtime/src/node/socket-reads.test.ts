import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { CertificateAuthority } from '../certificates/index.ts';
import type { Connection } from '../network.ts';
import { nodeNetwork } from './network.ts';

const host = '127.0.0.1';
const authority = new CertificateAuthority();
const settings = {
  ...authority.issue({ subject: [['CN', 'node']], names: [host] }),
  authorities: authority.certificate,
};

/** Borrows `length` bytes, and pauses after every fifth read. */
function receive(connection: Connection, length: number): Promise<{ bytes: Buffer; buffers: Set<unknown> }> {
  const bytes = Buffer.alloc(length);
  const buffers = new Set<unknown>();
  let [filled, reads] = [0, 0];
  return new Promise((resolve, reject) => {
    const onData = (chunk: Uint8Array): void => {
      bytes.set(chunk, filled);
      filled += chunk.length;
      // Small copies share Node's own slabs.
      if (chunk.buffer.byteLength > Buffer.poolSize) buffers.add(chunk.buffer);
      if (filled === length) resolve({ bytes, buffers });
      if (++reads % 5 > 0) return;
      connection.pause();
      setTimeout(() => connection.resume(), 1);
    };
    connection.handle({ borrowsData: true, onData, onClose: reject });
  });
}

test.each([
  ['plaintext', {}],
  ['TLS', { tls: () => settings }],
])('both ends of a %s connection read into one buffer, and pauses change no byte', async (_, options) => {
  const accepted = Promise.withResolvers<Connection>();
  const listener = await nodeNetwork.listen({ host, port: 0 }, accepted.resolve, options);
  const client = await nodeNetwork.connect(listener.address, options);
  const server = await accepted.promise;
  try {
    const [request, response] = [randomBytes(4 << 20), randomBytes(4 << 20)];
    const receiving = Promise.all([receive(server, request.length), receive(client, response.length)]);
    await new Promise(setImmediate);
    client.write([request]);
    server.write([response]);
    const [atServer, atClient] = await receiving;
    expect(atServer.bytes.equals(request)).toBe(true);
    expect(atClient.bytes.equals(response)).toBe(true);
    expect([...atServer.buffers].filter((buffer) => atClient.buffers.has(buffer)).length).toBe(1);
  } finally {
    client.destroy();
    server.destroy();
    await listener.close();
  }
});

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, Socket } from 'node:net';
import { Writable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { connect, createServer, TLSSocket } from 'node:tls';
import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { CertificateAuthority } from '../../certificates/index.ts';
import { NodeConnection } from '../connection.ts';
import { sliceBytes, sliceWrites } from './sliced-writes.ts';

function slicedSocket(onWrite = (_socket: Writable): Error | undefined => undefined) {
  const writes: Buffer[] = [];
  const record = (chunks: (string | Buffer)[], done: (error?: Error) => void) => {
    writes.push(Buffer.concat(chunks.map((chunk) => Buffer.from(chunk))));
    setImmediate(() => done(onWrite(socket)));
  };
  const socket: Writable = new Writable({
    decodeStrings: false,
    write: (chunk, _, done) => record([chunk], done),
    writev: (pieces, done) =>
      record(
        pieces.map(({ chunk }) => chunk),
        done,
      ),
  });
  sliceWrites(socket);
  return { socket, writes };
}

test('all bytes are written in order, in slices of a limited size', async () => {
  const size = fc.oneof(fc.nat(100), fc.nat(3 * sliceBytes), fc.constantFrom(sliceBytes, 2 * sliceBytes));
  const chunk = fc.oneof(
    size.map((bytes) => randomBytes(bytes)),
    size.map((length) => 'a'.repeat(length)),
  );
  await fc.assert(
    fc.asyncProperty(fc.array(chunk, { maxLength: 8 }), async (chunks) => {
      const { socket, writes } = slicedSocket();
      for (const each of chunks) socket.write(each);
      await finished(socket.end());
      expect(Buffer.concat(writes).equals(Buffer.concat(chunks.map((each) => Buffer.from(each))))).toBe(true);
      expect(Math.max(...writes.map(({ length }) => length))).toBeLessThanOrEqual(sliceBytes);
    }),
    { numRuns: 40 },
  );
});

test.each([
  ['reset', () => new Error('reset')],
  ['closed', (socket: Writable) => void socket.destroy()],
])('a write ends with an error if the socket is %s after a slice', async (cause, onWrite) => {
  const { socket, writes } = slicedSocket(onWrite);
  socket.on('error', () => {});
  const error = await new Promise((resolve) => socket.write(Buffer.alloc(3 * sliceBytes), resolve));
  expect(String(error)).toContain(cause);
  expect(writes).toHaveLength(1);
});

test('a connection with TLS writes in slices', () => {
  const socket = new TLSSocket(new Socket());
  const writeMany = vi.fn();
  socket._writev = writeMany;
  new NodeConnection(socket).write([Buffer.alloc(3 * sliceBytes)]);
  expect(writeMany.mock.lastCall?.[0]).toMatchObject([{ chunk: { length: sliceBytes } }]);
  socket.destroy();
});

test('a slice does not wait for a turn of the event loop, which would limit the rate of a busy process', async () => {
  const authority = new CertificateAuthority();
  const { key, certificate } = authority.issue({ subject: [['CN', 'server']], names: ['127.0.0.1'] });
  await using server = createServer({ key, cert: certificate }, (accepted) => accepted.resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const turnsOfWrite = async (prepare: (socket: Writable) => void) => {
    const { port } = server.address() as AddressInfo;
    const socket = connect({ host: '127.0.0.1', port, ca: authority.certificate });
    await once(socket, 'secureConnect');
    prepare(socket);
    let turns = 0;
    for (socket.write(Buffer.alloc(200 * sliceBytes)); socket.writableLength > 0; turns++)
      await new Promise(setImmediate);
    await finished(socket.end().resume());
    return turns;
  };
  const [plain, sliced] = [await turnsOfWrite(() => {}), await turnsOfWrite(sliceWrites)];
  expect(sliced).toBeLessThan(plain + 100);
});

import { connect, createServer, type Server, type Socket } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { ProxyNetwork } from './proxies.ts';

/** Connections of unknown processes count as the usual client's, which would hide a failed lookup. */
const client = 'broker-2';
const endpoints = ['broker-1', client];
const open: { close(): unknown }[] = [];
afterEach(() => {
  for (const one of open.splice(0)) one.close();
});

/** An echo server behind a proxy, and a connection to it. */
async function echo(): Promise<{ network: ProxyNetwork; socket: Socket; received: () => string }> {
  const network = new ProxyNetwork(endpoints);
  const sockets = new Set<Socket>();
  const server: Server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => {});
    socket.pipe(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, network.listenHost('broker-1'), resolve));
  const port = (server.address() as { port: number }).port;
  await network.open([{ endpoint: 'broker-1', port }]);
  network.started(client, process.pid);
  const socket = connect({ host: network.advertisedHost('broker-1'), port });
  let received = '';
  socket.on('data', (bytes) => {
    received += bytes.toString();
  });
  open.push(network, server, { close: () => [...sockets, socket].map((one) => one.destroy()) });
  return { network, socket, received: () => received };
}

const soon = { timeout: 5_000, interval: 5 };

test('a direction that is cut holds everything back until it heals; the other one continues', async () => {
  const { network, socket, received } = await echo();
  socket.write('a');
  await expect.poll(received, soon).toBe('a');
  network.cut('broker-1', client);
  socket.write('b');
  network.cut(client, 'broker-1');
  socket.write('c');
  await new Promise((resolve) => setTimeout(resolve, 100));
  expect(received()).toBe('a');
  network.heal();
  await expect.poll(received, soon).toBe('abc');
});

test('delayed messages keep their order', async () => {
  const { network, socket, received } = await echo();
  network.delay(client, 'broker-1', 80);
  const began = performance.now();
  socket.write('a');
  socket.write('b');
  await expect.poll(received, soon).toBe('ab');
  expect(performance.now() - began).toBeGreaterThan(75);
});

test('the end of a connection is not forwarded while the direction is cut', async () => {
  const { network, socket, received } = await echo();
  socket.write('a');
  await expect.poll(received, soon).toBe('a');
  network.cut('broker-1', client);
  let isClosed = false;
  socket.once('close', () => {
    isClosed = true;
  });
  socket.end();
  await new Promise((resolve) => setTimeout(resolve, 100));
  expect(isClosed).toBe(false);
  network.heal();
  await expect.poll(() => isClosed, soon).toBe(true);
});

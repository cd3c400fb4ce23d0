import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

export interface StallingProxy extends AsyncDisposable {
  readonly port: number;
  /** Stops forwarding the open connections without closing them, and returns their number. New ones are forwarded. */
  stall(): number;
}

/** Forwards a free port to another one of the loopback interface. */
export async function stallingProxy(target: number): Promise<StallingProxy> {
  const host = '127.0.0.1';
  const sockets: Socket[] = [];
  const forwarded = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true }, (near) => {
    const far = connect({ host, port: target, allowHalfOpen: true });
    for (const socket of [near, far]) {
      sockets.push(socket.on('error', () => {}).on('close', () => forwarded.delete(socket)));
      forwarded.add(socket);
    }
    near.pipe(far).pipe(near);
  }).listen(0, host);
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    stall() {
      const count = forwarded.size / 2;
      for (const socket of forwarded) socket.unpipe().pause();
      forwarded.clear();
      return count;
    },
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      await server[Symbol.asyncDispose]();
    },
  };
}

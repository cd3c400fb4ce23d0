import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { AdmitConnection } from '@naru/runtime';

/** Limits the number of connections of a server. An idle connection may be closed to admit a new one. */
export function admitConnections(server: Server, admit: AdmitConnection): void {
  const requestCounts = new WeakMap<Socket, number>();
  const count = (socket: Socket, change: number): void => {
    requestCounts.set(socket, (requestCounts.get(socket) ?? 0) + change);
  };
  server.on('connection', (socket) => {
    const release = admit({ isIdle: () => !requestCounts.get(socket), close: () => socket.destroy() });
    if (release !== undefined) socket.once('close', release);
  });
  server.on('request', ({ socket }, response) => {
    count(socket, 1);
    response.once('close', () => count(socket, -1));
  });
}

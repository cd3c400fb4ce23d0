import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { AdmitConnection } from '@naru/runtime';

/** Limits the number of connections of a server. An idle connection may be closed to admit a new one. */
export function admitConnections(server: Server, admit: AdmitConnection): void {
  // With TLS, a request has another socket object than its connection, but the same addresses.
  const keyOf = (socket: Socket): string => `${socket.localAddress} ${socket.remoteAddress} ${socket.remotePort}`;
  const requestCounts = new Map<string, number>();
  server.on('connection', (socket) => {
    const key = keyOf(socket);
    requestCounts.set(key, 0);
    socket.once('close', () => requestCounts.delete(key));
    const release = admit({ isIdle: () => !requestCounts.get(key), close: () => socket.destroy() });
    if (release !== undefined) socket.once('close', release);
  });
  server.on('request', ({ socket }, response) => {
    const key = keyOf(socket);
    const count = (change: number): void => {
      const before = requestCounts.get(key);
      if (before !== undefined) requestCounts.set(key, before + change);
    };
    count(1);
    response.once('close', () => count(-1));
  });
}

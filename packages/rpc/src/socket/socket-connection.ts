import type { Socket } from 'node:net';
import type { Connection } from '@naru/runtime';

/** A connection of a real network. The built-in transport reads the connection, and grpc-js takes over its socket. */
export interface SocketConnection extends Connection {
  readonly socket: Socket;
  detach(): Socket;
}

export function asSocketConnection(connection: Connection): SocketConnection {
  if (!('socket' in connection)) throw new TypeError('not a connection of a real network');
  return connection as SocketConnection;
}

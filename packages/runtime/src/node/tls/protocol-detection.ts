import type { Socket } from 'node:net';
import { handshakeTimeoutMs } from '../../tls.ts';
import { clearTimeout, setImmediate, setTimeout } from '../real-time.ts';

/** The type of the first record that a TLS client sends. No other protocol of a node begins with this byte. */
const handshakeRecord = 0x16;

/** Routes an accepted socket by its first bytes, without consuming them. A socket that sends nothing is closed. */
export function routeByProtocol(
  socket: Socket,
  onTls: (socket: Socket) => void,
  onPlain: (socket: Socket, head: Buffer) => void,
): void {
  const timeout = setTimeout(() => socket.destroy(), handshakeTimeoutMs);
  const end = (): void => {
    clearTimeout(timeout);
    socket.off('readable', look).off('error', ignore).off('close', end);
  };
  const look = (): void => {
    const head: Buffer | null = socket.read();
    if (head === null) return;
    end();
    socket.unshift(head);
    // The socket registers the removal of its 'readable' listener only after this turn.
    setImmediate(() => (head[0] === handshakeRecord ? onTls : onPlain)(socket, head));
  };
  socket.on('error', ignore).on('close', end).on('readable', look);
}

function ignore(): void {}

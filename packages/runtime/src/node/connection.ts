import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { assert } from '../assert.ts';
import { releaseAll, retainBytes } from '../buffer-pool.ts';
import { type Address, type Connection, type ConnectionHandler, NetworkError } from '../network.ts';
import type { PeerCertificate } from '../tls.ts';
import { toNetworkError } from './network-error.ts';
import { borrowReads } from './socket-reads.ts';
import { peerCertificateOf } from './tls/peer-certificate.ts';
import { sliceWrites } from './tls/sliced-writes.ts';

/** Prefix of IPv4 peers on a socket that listens for both address families. */
const ipv4Mapped = /^::ffff:(?=[\d.]+$)/;

/** A connection over a TCP socket, with or without TLS. */
export class NodeConnection implements Connection {
  readonly remote: Address;
  readonly peer: PeerCertificate | undefined;
  readonly #socket: Socket;
  /** The underlying TCP socket, with or without TLS. */
  readonly #carrier: Socket;
  #handler: ConnectionHandler | undefined;
  #error: NetworkError | undefined;
  #closed = false;
  #paused = false;

  /** With TLS, the handshake must be complete, and `carrier` is the underlying TCP socket. */
  constructor(socket: Socket, carrier = socket) {
    this.#socket = socket;
    this.#carrier = carrier;
    this.remote = remoteOf(socket);
    this.peer = socket instanceof TLSSocket ? peerCertificateOf(socket) : undefined;
    if (socket instanceof TLSSocket) sliceWrites(socket);
    socket.on('error', this.#onError);
    socket.on('close', this.#onClose);
  }

  /** The socket, for inspection only. To take it over, call `detach`. */
  get socket(): Socket {
    return this.#socket;
  }

  handle(handler: ConnectionHandler): void {
    const isFirst = this.#handler === undefined;
    this.#handler = handler;
    borrowReads(this.#socket, handler.borrowsData ? this.#onData : undefined);
    if (this.#closed) process.nextTick(() => this.#notifyClosed());
    else if (isFirst) {
      this.#socket.on('data', this.#onData);
      this.#socket.on('drain', this.#onDrain);
      if (!this.#paused) this.#socket.resume();
    }
  }

  /**
   * Returns the socket, paused and without the listeners of this object, whose handler receives no more events. The new
   * owner must listen to `error` in the same turn, and may `unshift` bytes that were already read to read them again.
   */
  detach(): Socket {
    assert(!this.#closed, 'a closed connection cannot be detached');
    this.#closed = true;
    this.#handler = undefined;
    borrowReads(this.#socket, undefined);
    this.#socket.pause();
    this.#socket.off('data', this.#onData);
    this.#socket.off('drain', this.#onDrain);
    this.#socket.off('close', this.#onClose);
    this.#socket.off('error', this.#onError);
    return this.#socket;
  }

  write(chunks: readonly Uint8Array[]): boolean {
    const socket = this.#socket;
    if (this.#closed || socket.writableEnded || socket.destroyed) return false;
    const last = chunks.length - 1;
    if (last < 0) return !socket.writableNeedDrain;
    const pooled = chunks.filter(retainBytes);
    // After an error, the system may still be reading the bytes, so they are left to the garbage collector.
    const release = (error?: Error | null): void => {
      if (!error && !socket.destroyed) releaseAll(pooled);
    };
    if (last > 0) socket.cork();
    for (let index = 0; index < last; index++) socket.write(chunks[index] as Uint8Array);
    // A callback costs a `nextTick`, even if the write completes at once.
    socket.write(chunks[last] as Uint8Array, pooled.length > 0 ? release : undefined);
    if (last > 0) socket.uncork();
    return !socket.writableNeedDrain;
  }

  get pendingBytes(): number {
    return this.#socket.writableLength;
  }

  pause(): void {
    this.#paused = true;
    if (!this.#closed) this.#socket.pause();
  }

  resume(): void {
    this.#paused = false;
    if (!this.#closed && this.#handler) this.#socket.resume();
  }

  end(): void {
    if (!this.#closed) this.#socket.end();
  }

  destroy(): void {
    if (this.#socket.destroyed) return;
    this.#error ??= new NetworkError('closed', 'the connection was closed from this side');
    // Node cannot reset a socket during its shutdown. The socket would stay open, and the process would spin on exit.
    const { writableEnded, writableFinished, writableLength } = this.#socket;
    if (writableEnded && !writableFinished && writableLength === 0) this.#socket.destroy();
    else this.#carrier.resetAndDestroy();
  }

  readonly #onData = (bytes: Uint8Array): void => this.#handler?.onData(bytes);

  readonly #onDrain = (): void => this.#handler?.onDrain?.();

  readonly #onError = (error: Error): void => {
    this.#error ??= toNetworkError(error, 'connection with', this.remote);
  };

  readonly #onClose = (): void => {
    this.#closed = true;
    this.#notifyClosed();
  };

  #notifyClosed(): void {
    const handler = this.#handler;
    this.#handler = undefined;
    handler?.onClose(this.#error);
  }
}

export function remoteOf(socket: Socket): Address {
  return { host: socket.remoteAddress?.replace(ipv4Mapped, '') ?? 'unknown', port: socket.remotePort ?? 0 };
}

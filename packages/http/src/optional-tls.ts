import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { createServer } from 'node:tls';
import type { TlsSettings, TlsSource } from '@naru/runtime';
import { contextOptions } from '@naru/runtime/node';
import { limits } from './http-io.ts';

/** The first byte of a TLS handshake. No HTTP method begins with it. */
const handshakeRecord = 0x16;

/** Lets an HTTP server accept HTTPS on the same port. Create it before other `connection` listeners are added. */
export class OptionalTls {
  /** HTTPS is accepted once this is set. A renewed certificate applies to the next connection. */
  source: TlsSource | undefined;
  readonly #serve: (socket: Socket) => void;
  readonly #tls = createServer({ handshakeTimeout: limits.requestTimeout });
  /** The HTTP server does not know a connection until its protocol is detected, and therefore cannot close it. */
  readonly #sockets = new Set<Socket>();
  #settings: TlsSettings | undefined;

  constructor(server: Server) {
    const [serve] = server.listeners('connection');
    this.#serve = (socket) => serve?.call(server, socket);
    server.removeAllListeners('connection').on('connection', (socket) => {
      if (this.source === undefined) this.#serve(socket);
      else this.#detect(socket, this.source);
    });
    this.#tls.on('secureConnection', this.#serve).on('tlsClientError', (_error, socket) => socket.destroy());
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #detect(socket: Socket, source: TlsSource): void {
    const destroy = (): void => void socket.destroy();
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    socket.setTimeout(limits.requestTimeout).on('timeout', destroy).on('error', destroy).on('end', destroy);
    socket.once('data', (head: Buffer) => {
      socket.setTimeout(0).off('timeout', destroy).off('end', destroy).pause().unshift(head);
      if (head[0] !== handshakeRecord) {
        this.#serve(socket);
        socket.resume();
        return;
      }
      const settings = source();
      if (settings !== this.#settings) this.#tls.setSecureContext(contextOptions(settings));
      this.#settings = settings;
      this.#tls.emit('connection', socket);
    });
  }
}

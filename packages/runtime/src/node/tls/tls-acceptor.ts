import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { Address, HandshakeEnd, OnHandshake } from '../../network.ts';
import { HandshakeQueue, longWorkOf } from '../../scheduling/index.ts';
import { handshakeTimeoutMs, type TlsSettings, type TlsSource } from '../../tls.ts';
import { toTlsError } from '../../tls-error.ts';
import { nodeClock } from '../clock.ts';
import { NodeConnection, remoteOf } from '../connection.ts';
import { clearTimeout, setTimeout } from '../real-time.ts';
import { nodeTimers } from '../timers.ts';
import { routeByProtocol } from './protocol-detection.ts';
import { allowPartialTrustChain, contextOptions } from './tls-context.ts';

/** The protocol of gRPC. Clients of Kafka's protocol negotiate none. */
const applicationProtocols = ['h2'];

const http2Start = Buffer.from('PRI ');
/** A rejected client is disconnected after this time, unless it closes the connection first. */
const lingerMs = 1_000;

interface Handshake {
  readonly raw: Socket;
  readonly remote: Address;
  readonly end: HandshakeEnd;
}

/** Performs the TLS handshakes for the accepted sockets of a listener. */
export class TlsAcceptor {
  readonly #source: TlsSource;
  readonly #onHandshake: OnHandshake;
  readonly #onConnection: (connection: NodeConnection) => void;
  /** Keyed by the addresses of both ends, because Node reports a secured socket without its underlying socket. */
  readonly #inProgress = new Map<string, Handshake>();
  /** Sockets whose handshakes have not started. */
  readonly #waiting = new Set<Socket>();
  /** A socket enters the queue with its first bytes, and its handshake timeout starts when it leaves the queue. */
  readonly #queue = new HandshakeQueue(longWorkOf({ clock: nodeClock, timers: nodeTimers }), 1);
  #settings: TlsSettings;
  #server: Server;

  /** Throws if the source's settings cannot be used. */
  constructor(
    source: TlsSource,
    onConnection: (connection: NodeConnection) => void,
    onHandshake: OnHandshake | undefined,
  ) {
    this.#source = source;
    this.#onConnection = onConnection;
    this.#onHandshake = onHandshake ?? (() => () => {});
    this.#settings = source();
    this.#server = this.#serverWith(this.#settings);
  }

  accept(raw: Socket): void {
    raw.on('error', () => {});
    const remote = remoteOf(raw);
    const end = this.#onHandshake(remote);
    if (end instanceof Promise) {
      this.#waiting.add(raw);
      end.then((later) => this.#begin(raw, remote, later));
    } else this.#begin(raw, remote, end);
  }

  #begin(raw: Socket, remote: Address, end: HandshakeEnd | undefined): void {
    this.#waiting.delete(raw);
    if (end === undefined || raw.destroyed) {
      end?.(toTlsError({ code: 'ECONNRESET' }, 'TLS handshake with', remote));
      raw.destroy();
      return;
    }
    const key = keyOf(raw);
    const handshake = { raw, remote, end };
    this.#inProgress.set(key, handshake);
    const shakeHands = (): void => this.#shakeHands(key, raw);
    raw.once('close', () => {
      this.#queue.remove(shakeHands);
      if (this.#inProgress.get(key) !== handshake) return;
      const isRequired = this.#settings.clientCertificate === 'required';
      this.#fail(key, { code: isRequired ? 'CLOSED_OR_REFUSED' : 'ECONNRESET' });
    });
    routeByProtocol(
      raw,
      () => this.#queue.add(shakeHands),
      (_, head) => {
        this.#fail(key, { code: 'ERR_SSL_WRONG_VERSION_NUMBER' });
        rejectPlaintext(raw, head);
      },
    );
  }

  #shakeHands(key: string, raw: Socket): void {
    if (raw.destroyed) return;
    try {
      this.#currentServer().emit('connection', raw);
    } catch (error) {
      // The new settings cannot be used. Failing the connection is safer than accepting it with the previous settings.
      this.#fail(key, error);
      raw.destroy();
    }
  }

  /** Closes the connections whose handshakes are incomplete. */
  close(): void {
    for (const raw of this.#waiting) raw.destroy();
    for (const { raw } of this.#inProgress.values()) raw.destroy();
  }

  #currentServer(): Server {
    const settings = this.#source();
    if (settings !== this.#settings) {
      this.#server = this.#serverWith(settings);
      this.#settings = settings;
    }
    return this.#server;
  }

  /** Returns a server that only performs handshakes and does not listen on a port. */
  #serverWith(settings: TlsSettings): Server {
    const clientCertificate = settings.clientCertificate ?? 'none';
    const server = createServer({
      ...contextOptions(settings),
      ALPNProtocols: applicationProtocols,
      requestCert: clientCertificate !== 'none',
      rejectUnauthorized: clientCertificate === 'required',
      handshakeTimeout: handshakeTimeoutMs,
      pauseOnConnect: true,
    });
    if (settings.authorities !== undefined) allowPartialTrustChain(server);
    server.on('secureConnection', (socket) => this.#secured(socket));
    server.on('tlsClientError', (error, socket) => {
      this.#fail(keyOf(socket), error);
      // Node leaves the socket open after a timeout, and it no longer counts towards any limit.
      socket.destroy();
    });
    return server;
  }

  #secured(socket: TLSSocket): void {
    const key = keyOf(socket);
    const handshake = this.#inProgress.get(key);
    // If a certificate is requested but not required, Node accepts any certificate. An untrusted certificate is
    // rejected here, as in Java.
    const isUntrusted = !socket.authorized && socket.getPeerX509Certificate() !== undefined;
    if (handshake === undefined || isUntrusted) {
      if (handshake !== undefined) this.#fail(key, { code: String(socket.authorizationError) });
      socket.on('error', () => {}).destroy();
      return;
    }
    this.#inProgress.delete(key);
    handshake.end(undefined);
    this.#onConnection(new NodeConnection(socket, handshake.raw));
  }

  #fail(key: string, error: unknown): void {
    const handshake = this.#inProgress.get(key);
    this.#inProgress.delete(key);
    handshake?.end(toTlsError(error, 'TLS handshake with', handshake.remote));
  }
}

/**
 * A client that uses HTTP/2 without TLS receives a response that is not valid HTTP/2, so the client fails immediately.
 * If the connection were only closed, the client would assume that the node is stopping and would retry. Clients of
 * Kafka's protocol receive no response, because they would interpret it as the length of a large message.
 */
function rejectPlaintext(raw: Socket, head: Buffer): void {
  if (!head.subarray(0, http2Start.length).equals(http2Start)) {
    raw.destroy();
    return;
  }
  const deadline = setTimeout(() => raw.destroy(), lingerMs);
  raw.once('close', () => clearTimeout(deadline)).resume();
  raw.end('This port uses TLS.\n');
}

function keyOf(socket: Socket): string {
  return `${socket.remoteAddress} ${socket.remotePort} ${socket.localAddress}`;
}

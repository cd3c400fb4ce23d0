import { type ClientHttp2Session, connect } from 'node:http2';
import { TLSSocket } from 'node:tls';
import { formatAddress } from '@naru/runtime';
import type { Method } from '../method.ts';
import type { RpcStream } from '../rpc.ts';
import type { Dialed, Handshake } from '../socket/handshake.ts';
import { Keepalive } from '../socket/keepalive.ts';
import { openWindow, sessionOptions } from '../socket/session-options.ts';
import { SocketChannel, type StreamConnection } from '../socket/socket-channel.ts';
import { ClientWireStream } from './client-stream.ts';
import { grpcContentType } from './server-stream.ts';

/** One HTTP/2 connection to a server. */
class WireChannel extends SocketChannel implements StreamConnection {
  readonly #session: ClientHttp2Session;

  constructor(session: ClientHttp2Session, dialed: Dialed) {
    super(dialed);
    this.#session = session;
    const keepalive = new Keepalive(session, this.socket, this.timers, this.limits.keepaliveMs);
    session.on('goaway', () => this.rejectNewStreams('the server is closing the connection'));
    session.on('close', () => {
      keepalive.stop();
      this.connectionClosed();
    });
  }

  isGone(): boolean {
    return this.#session.destroyed || this.socket.destroyed;
  }

  protected isUsable(): boolean {
    return !this.isGone() && !this.#session.closed;
  }

  protected openStream<Request, Response>(
    method: Method<Request, Response>,
    metadata: Readonly<Record<string, string>>,
  ): RpcStream<Request, Response> {
    const http = this.#session.request({
      ':method': 'POST',
      ':path': method.path,
      'content-type': grpcContentType,
      te: 'trailers',
      ...metadata,
    });
    http.once('close', () => this.streamClosed());
    return new ClientWireStream<Request, Response>(http, { out: method.request, in: method.response }, this);
  }
}

export function connectWire(dialed: Dialed, handshake: Handshake): Promise<SocketChannel> {
  const { socket, address, limits } = dialed;
  return new Promise((resolve, reject) => {
    const session = connect(`${socket instanceof TLSSocket ? 'https' : 'http'}://${formatAddress(address)}`, {
      ...sessionOptions(limits),
      peerMaxConcurrentStreams: limits.concurrentStreamsMax,
      createConnection: () => socket,
    });
    // The socket is paused, but the session takes over its handle and expects the handle to be reading.
    socket.read(0);
    const failed = (): void => reject(handshake.failure());
    handshake.onAbandon = () => session.destroy();
    session.on('error', (error) => handshake.record(error));
    session.once('close', failed);
    session.once('connect', () => openWindow(session));
    session.once('remoteSettings', () => {
      session.off('close', failed);
      resolve(new WireChannel(session, dialed));
    });
  });
}

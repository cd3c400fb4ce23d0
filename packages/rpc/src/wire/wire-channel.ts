import { TLSSocket } from 'node:tls';
import { formatAddress } from '@naru/runtime';
import { Http2Session } from '../http2/session.ts';
import type { Method } from '../method.ts';
import type { RpcStream } from '../rpc.ts';
import type { Dialed, Handshake } from '../socket/handshake.ts';
import { Keepalive } from '../socket/keepalive.ts';
import { SocketChannel, type StreamConnection } from '../socket/socket-channel.ts';
import { ClientWireStream } from './client-stream.ts';
import { grpcContentType } from './server-stream.ts';

/** One HTTP/2 connection to a server. */
class WireChannel extends SocketChannel implements StreamConnection {
  readonly #session: Http2Session;
  readonly #keepalive: Keepalive;

  constructor(session: Http2Session, dialed: Dialed) {
    super(dialed);
    this.#session = session;
    this.#keepalive = new Keepalive(session, this.socket, this.timers, this.limits.keepaliveMs);
  }

  onGoaway(): void {
    this.rejectNewStreams('the server is closing the connection');
  }

  onSessionClose(): void {
    this.#keepalive.stop();
    this.connectionClosed();
  }

  isGone(): boolean {
    return this.#session.isClosed || this.socket.destroyed;
  }

  override close(): Promise<void> {
    this.#session.writePending();
    return super.close();
  }

  protected isUsable(): boolean {
    return !this.isGone();
  }

  protected openStream<Request, Response>(
    method: Method<Request, Response>,
    metadata: Readonly<Record<string, string>>,
  ): RpcStream<Request, Response> {
    const http = this.#session.request({
      ':method': 'POST',
      ':scheme': this.socket instanceof TLSSocket ? 'https' : 'http',
      ':authority': formatAddress(this.remote),
      ':path': method.path,
      'content-type': grpcContentType,
      te: 'trailers',
      ...metadata,
    });
    const codecs = { out: method.request, in: method.response };
    return new ClientWireStream(http, { codecs, connection: this, onHttpClose: () => this.streamClosed() });
  }
}

export function connectWire(dialed: Dialed, handshake: Handshake): Promise<SocketChannel> {
  const { connection, limits } = dialed;
  return new Promise((resolve, reject) => {
    let channel: WireChannel | undefined;
    const session: Http2Session = new Http2Session('client', connection, limits.concurrentStreamsMax, {
      onSettings: (settings) => {
        // A server or a proxy refuses streams above its own limit.
        const concurrentStreamsMax = Math.min(limits.concurrentStreamsMax, settings.concurrentStreamsMax);
        channel ??= new WireChannel(session, { ...dialed, limits: { ...limits, concurrentStreamsMax } });
        resolve(channel);
      },
      onGoaway: () => channel?.onGoaway(),
      onError: (error) => handshake.record(error),
      onClose: () => (channel === undefined ? reject(handshake.failure()) : channel.onSessionClose()),
    });
  });
}

import type { Socket } from 'node:net';
import { formatAddress, type Timer } from '@naru/runtime';
import { streamWindowBytes } from '../http2/protocol.ts';
import type { Method } from '../method.ts';
import type { RpcStream } from '../rpc.ts';
import type { Dialed, Handshake } from '../socket/handshake.ts';
import { closeLingerMs, SocketChannel } from '../socket/socket-channel.ts';
import { GrpcJsClientStream, unchanged } from './grpc-js-stream.ts';
import { type Grpc, socketOption } from './library.ts';

/** The channel never dials its target. This target needs no name resolution, and no server can listen on it. */
const unusedTarget = 'unix:/dev/null';
const timeoutMsMax = 2_147_483_647;

/** A grpc-js client that is limited to one connection. It closes when its channel leaves the READY state. */
class GrpcJsChannel extends SocketChannel {
  readonly #grpc: typeof Grpc;
  readonly #client: Grpc.Client;
  readonly #streams = new Set<{ connectionLost(): void }>();

  constructor(grpc: typeof Grpc, client: Grpc.Client, dialed: Dialed) {
    super(dialed);
    this.#grpc = grpc;
    this.#client = client;
    let linger: Timer | undefined;
    client.getChannel().watchConnectivityState(grpc.connectivityState.READY, Number.POSITIVE_INFINITY, () => {
      if (this.socket.destroyed) return;
      this.rejectNewStreams(this.#isGone() ? 'the connection closed' : 'the server is closing the connection');
      // After a keepalive timeout, grpc-js waits until the socket's buffer is written, which may never happen.
      linger = this.timers.after(closeLingerMs, () => this.socket.destroy());
    });
    this.socket.once('close', () => {
      linger?.cancel();
      this.connectionClosed();
      for (const stream of [...this.#streams]) stream.connectionLost();
      client.close();
    });
  }

  protected isUsable(): boolean {
    const state = this.#client.getChannel().getConnectivityState(false);
    return state === this.#grpc.connectivityState.READY && !this.#isGone();
  }

  protected openStream<Request, Response>(
    method: Method<Request, Response>,
    headers: Readonly<Record<string, string>>,
  ): RpcStream<Request, Response> {
    const metadata = new this.#grpc.Metadata();
    for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
    const call = this.#client.makeBidiStreamRequest(method.path, unchanged, unchanged, metadata);
    const stream = new GrpcJsClientStream(
      call,
      { out: method.request, in: method.response },
      {
        messageBytesMax: this.limits.messageBytesMax,
        isGone: () => this.#isGone(),
        onHandlerError: (error) => {
          throw error;
        },
      },
    );
    this.#streams.add(stream);
    call.once('status', () => {
      this.#streams.delete(stream);
      // grpc-js reports a cancellation before it resets the stream, which counts against the server's limit until then.
      this.timers.nextTurn(() => this.streamClosed());
    });
    return stream;
  }

  #isGone(): boolean {
    return this.socket.destroyed || this.socket.writableEnded;
  }
}

export function connectGrpcJs(grpc: typeof Grpc, dialed: Dialed, handshake: Handshake): Promise<SocketChannel> {
  const { socket } = dialed.connection;
  if (!socket.destroyed) dialed.connection.detach();
  // The runtime has already completed the TLS handshake, if there is one.
  const client = new grpc.Client(unusedTarget, grpc.credentials.createInsecure(), channelOptions(dialed));
  const channel = client.getChannel();
  const { READY, TRANSIENT_FAILURE, SHUTDOWN } = grpc.connectivityState;
  return new Promise((resolve, reject) => {
    const fail = (): void => {
      reject(handshake.failure());
      socket.destroy();
      client.close();
    };
    const check = (): void => {
      const state = channel.getConnectivityState(true);
      if (state === SHUTDOWN) return;
      if (state === TRANSIENT_FAILURE || socket.closed) fail();
      else if (state !== READY) channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, check);
      else {
        socket.off('close', fail);
        resolve(new GrpcJsChannel(grpc, client, dialed));
      }
    };
    socket.once('close', fail);
    check();
  });
}

function channelOptions({ connection: { socket }, address, limits }: Dialed): Grpc.ChannelOptions {
  let isUsed = false;
  const takeSocket = async (): Promise<Socket> => {
    if (isUsed) throw new Error('the connection closed');
    isUsed = true;
    // The socket is paused, but HTTP/2 takes over its handle and expects the handle to be reading.
    socket.read(0);
    return socket;
  };
  return {
    [socketOption]: takeSocket,
    'grpc.default_authority': formatAddress(address),
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_http_proxy': 0,
    // The caller decides whether a request is safe to send again.
    'grpc.enable_retries': 0,
    'grpc.enable_channelz': 0,
    'grpc.client_idle_timeout_ms': timeoutMsMax,
    'grpc.max_receive_message_length': limits.messageBytesMax,
    'grpc.keepalive_time_ms': limits.keepaliveMs,
    'grpc.keepalive_timeout_ms': limits.keepaliveMs,
    'grpc.keepalive_permit_without_calls': 1,
    'grpc-node.flow_control_window': streamWindowBytes,
  };
}

import type { Binding } from '../binding.ts';
import { sessionWindowBytes } from '../http2/protocol.ts';
import type { RpcLimits } from '../rpc.ts';
import type { SocketConnection } from '../socket/socket-connection.ts';
import { type ServerConnection, type ServerSession, SocketHost } from '../socket/socket-host.ts';
import { clientIdHeader, clientIdOf } from '../socket/status-headers.ts';
import type { RpcError } from '../status.ts';
import type { MessageStream } from '../stream/message-stream.ts';
import { failByHandler, type ServeOptions, serveStream } from '../stream/serve.ts';
import { failCall, GrpcJsServerStream, unchanged } from './grpc-js-stream.ts';
import { type Grpc, injectConnection } from './library.ts';
import { sessionOptions } from './session-options.ts';

type Call = Grpc.ServerDuplexStream<Buffer, Buffer>;

/** Serves connections with grpc-js. It does not serve shared calls, so clients fall back to one stream per call. */
export class GrpcJsHost extends SocketHost {
  readonly #grpc: typeof Grpc;

  constructor(grpc: typeof Grpc, bindings: ReadonlyMap<string, Binding>, limits: RpcLimits, options: ServeOptions) {
    super(bindings, limits, options);
    this.#grpc = grpc;
  }

  /** Each connection has its own `Server`, because grpc-js does not report the connection of a call to its handler. */
  protected openSession(
    accepted: SocketConnection,
    head: readonly Uint8Array[],
    connection: ServerConnection,
    onClose: () => void,
  ): ServerSession {
    const server = new this.#grpc.Server({
      'grpc.enable_channelz': 0,
      'grpc.max_receive_message_length': this.limits.messageBytesMax,
    });
    for (const binding of this.bindings.values()) {
      const handler = (call: Call): void => this.#serve(binding, call, connection);
      server.register(binding.path, handler, unchanged, unchanged, 'bidi');
    }
    // The session's 'close' event follows every error. Without a listener, 'error' would terminate the process.
    const socket = accepted.detach().on('error', () => {});
    for (const chunk of head.toReversed()) if (chunk.length > 0) socket.unshift(chunk);
    const session = injectConnection(server, socket, sessionOptions(this.limits));
    // The session takes over the handle unchanged, and a socket that was accepted paused is not reading yet. `resume()`
    // would discard the bytes of `head` before the session consumes them.
    socket.read(0);
    session.on('error', () => {});
    session.once('close', () => {
      server.forceShutdown();
      onClose();
    });
    session.setLocalWindowSize(sessionWindowBytes);
    return {
      get isClosed() {
        return session.destroyed;
      },
      ping: () => session.ping(() => {}),
      close: () => session.close(),
    };
  }

  /** A stream that its handler has ended is completed, because a grpc-js client discards messages before an error. */
  protected override abort(stream: MessageStream<unknown, unknown>): void {
    if (!stream.ended) super.abort(stream);
  }

  #serve(binding: Binding, call: Call, connection: ServerConnection): void {
    let messageBytesMax: number;
    try {
      messageBytesMax = this.admit(binding, connection);
    } catch (error) {
      failCall(call, error as RpcError);
      return;
    }
    const codecs = { out: binding.method.response, in: binding.method.request };
    const stream: GrpcJsServerStream = new GrpcJsServerStream(call, codecs, {
      messageBytesMax,
      isGone: connection.isGone,
      onHandlerError: (error) => failByHandler(stream, binding.path, error, this.options),
    });
    connection.streams.add(stream);
    connection.idleTimeout.opened();
    call.once('cancelled', () => connection.streams.delete(stream));
    // The headers show the client that the stream was accepted.
    if (binding.kind === 'stream') call.sendMetadata(new this.#grpc.Metadata());
    const client = { ...connection.client, clientId: clientIdOf(call.metadata.get(clientIdHeader)[0]?.toString()) };
    // grpc-js enforces the caller's deadline. It would also catch a failed assertion, which must stop the process.
    queueMicrotask(() => serveStream(binding, stream, { client, timeoutMs: undefined }, this.options));
  }
}

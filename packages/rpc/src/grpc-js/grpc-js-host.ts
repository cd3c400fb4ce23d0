import type { ServerHttp2Session } from 'node:http2';
import type { Binding } from '../binding.ts';
import type { RpcLimits } from '../rpc.ts';
import { sessionOptions } from '../socket/session-options.ts';
import { type ServerConnection, SocketHost } from '../socket/socket-host.ts';
import { clientIdHeader, clientIdOf } from '../socket/status-headers.ts';
import type { RpcError } from '../status.ts';
import type { MessageStream } from '../stream/message-stream.ts';
import { failByHandler, type ServeOptions, serveStream } from '../stream/serve.ts';
import { failCall, GrpcJsServerStream, unchanged } from './grpc-js-stream.ts';
import { type Grpc, injectConnection } from './library.ts';

type Call = Grpc.ServerDuplexStream<Buffer, Buffer>;

/** Serves connections with grpc-js. It does not serve shared calls, so clients fall back to one stream per call. */
export class GrpcJsHost extends SocketHost {
  readonly #grpc: typeof Grpc;

  constructor(grpc: typeof Grpc, bindings: ReadonlyMap<string, Binding>, limits: RpcLimits, options: ServeOptions) {
    super(bindings, limits, options);
    this.#grpc = grpc;
  }

  /** Each connection has its own `Server`, because grpc-js does not report the connection of a call to its handler. */
  protected openSession(connection: ServerConnection): ServerHttp2Session {
    const server = new this.#grpc.Server({
      'grpc.enable_channelz': 0,
      'grpc.max_receive_message_length': this.limits.messageBytesMax,
    });
    for (const binding of this.bindings.values()) {
      const handler = (call: Call): void => this.#serve(binding, call, connection);
      server.register(binding.path, handler, unchanged, unchanged, 'bidi');
    }
    const session = injectConnection(server, connection.socket, sessionOptions(this.limits));
    session.once('close', () => server.forceShutdown());
    return session;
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

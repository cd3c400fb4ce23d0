import { type Binding, stream } from '../binding.ts';
import { ServedCalls } from '../calls/serve-calls.ts';
import { shareMethod } from '../calls/share-method.ts';
import type { CallRequest, CallResponse } from '../generated/naru/rpc/v1/calls.ts';
import type { Headers } from '../http2/protocol.ts';
import { Http2Session } from '../http2/session.ts';
import type { Http2Stream } from '../http2/stream.ts';
import type { RpcStream } from '../rpc.ts';
import type { SocketConnection } from '../socket/socket-connection.ts';
import { type ServerConnection, type ServerSession, SocketHost } from '../socket/socket-host.ts';
import { clientIdHeader, clientIdOf, timeoutOf } from '../socket/status-headers.ts';
import { RpcError } from '../status.ts';
import { failByHandler, serveStream } from '../stream/serve.ts';
import { refuseRequest, ServerWireStream, statusOnly } from './server-stream.ts';

/** The built-in transport always serves shared calls. */
const sharing = stream(shareMethod, () => {}) as Binding;

/** Serves connections with the built-in implementation of HTTP/2. */
export class WireHost extends SocketHost {
  protected openSession(
    accepted: SocketConnection,
    head: readonly Uint8Array[],
    connection: ServerConnection,
    onClose: () => void,
  ): ServerSession {
    const onStream = (http: Http2Stream, headers: Headers): void => this.#onStream(http, headers, connection);
    const session = new Http2Session('server', accepted, this.limits.concurrentStreamsMax, { onStream, onClose });
    // The first bytes may already contain requests, which are served once the caller has registered the session.
    if (head.length > 0) {
      accepted.pause();
      process.nextTick(() => {
        for (const bytes of head) session.onData(bytes);
        accepted.resume();
      });
    }
    return session;
  }

  #onStream(http: Http2Stream, headers: Headers, connection: ServerConnection): void {
    if (headers[':method'] !== 'POST' || headers['content-type']?.startsWith('application/grpc') !== true) {
      refuseRequest(http, { ':status': headers[':method'] === 'POST' ? '415' : '405' }, connection.timers);
      return;
    }
    const path = headers[':path'] ?? '';
    const binding = path === shareMethod.path ? sharing : this.bindings.get(path);
    if (binding !== undefined) this.#serve(binding, http, headers, connection);
    else refuseRequest(http, statusOnly(new RpcError('unimplemented', `no such method: ${path}`)), connection.timers);
  }

  #serve(binding: Binding, http: Http2Stream, headers: Headers, connection: ServerConnection): void {
    let timeoutMs: number | undefined;
    let messageBytesMax: number;
    try {
      messageBytesMax = this.admit(binding, connection);
      timeoutMs = timeoutOf(headers['grpc-timeout']);
    } catch (error) {
      refuseRequest(http, statusOnly(error as RpcError), connection.timers);
      return;
    }
    const codecs = { out: binding.method.response, in: binding.method.request };
    const limited =
      messageBytesMax === connection.limits.messageBytesMax
        ? connection
        : { ...connection, limits: { ...connection.limits, messageBytesMax } };
    const onHttpClose = (): void => {
      connection.streams.delete(stream);
      connection.shared.delete(stream);
    };
    const stream = new ServerWireStream(http, { codecs, connection: limited, onHttpClose }, (error) => {
      failByHandler(stream, binding.path, error, this.options);
    });
    connection.streams.add(stream);
    connection.idleTimeout.opened();
    if (binding.kind === 'stream') stream.open();
    // A connection normally has one client id, so the context is copied only once.
    const clientId = clientIdOf(headers[clientIdHeader]);
    if (clientId !== connection.client.clientId) connection.client = { ...connection.client, clientId };
    if (binding === sharing) this.#serveCalls(stream, connection);
    else serveStream(binding, stream, { client: connection.client, timeoutMs }, this.options);
  }

  #serveCalls(stream: ServerWireStream, connection: ServerConnection): void {
    const { client, limits, idleTimeout } = connection;
    const host = { bindings: this.bindings, client, limits, options: this.options };
    const calls = new ServedCalls(stream as RpcStream<unknown, unknown> as RpcStream<CallResponse, CallRequest>, {
      ...host,
      onCall: () => idleTimeout.opened(),
    });
    connection.shared.set(stream, calls);
  }
}

import {
  type IncomingHttpHeaders,
  performServerHandshake,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import { type Binding, stream } from '../binding.ts';
import { ServedCalls } from '../calls/serve-calls.ts';
import { shareMethod } from '../calls/share-method.ts';
import type { CallRequest, CallResponse } from '../generated/naru/rpc/v1/calls.ts';
import type { RpcStream } from '../rpc.ts';
import { sessionOptions } from '../socket/session-options.ts';
import { type ServerConnection, SocketHost } from '../socket/socket-host.ts';
import { clientIdHeader, clientIdOf, timeoutOf } from '../socket/status-headers.ts';
import { RpcError } from '../status.ts';
import { failByHandler, serveStream } from '../stream/serve.ts';
import { respondStatus, ServerWireStream } from './server-stream.ts';

/** The built-in transport always serves shared calls. */
const sharing = stream(shareMethod, () => {}) as Binding;

/** Serves connections directly on `node:http2`. */
export class WireHost extends SocketHost {
  protected openSession(connection: ServerConnection): ServerHttp2Session {
    const session = performServerHandshake(connection.socket, sessionOptions(this.limits));
    session.on('stream', (http, headers) => this.#onStream(http, headers, connection));
    return session;
  }

  #onStream(http: ServerHttp2Stream, headers: IncomingHttpHeaders, connection: ServerConnection): void {
    http.on('error', () => {});
    if (headers[':method'] !== 'POST' || headers['content-type']?.startsWith('application/grpc') !== true) {
      http.respond({ ':status': headers[':method'] === 'POST' ? 415 : 405 }, { endStream: true });
      return;
    }
    const path = headers[':path'] ?? '';
    const binding = path === shareMethod.path ? sharing : this.bindings.get(path);
    if (binding === undefined)
      respondStatus(http, new RpcError('unimplemented', `no such method: ${path}`), connection.timers);
    else this.#serve(binding, http, headers, connection);
  }

  #serve(binding: Binding, http: ServerHttp2Stream, headers: IncomingHttpHeaders, connection: ServerConnection): void {
    let timeoutMs: number | undefined;
    let messageBytesMax: number;
    try {
      messageBytesMax = this.admit(binding, connection);
      timeoutMs = timeoutOf(headers['grpc-timeout']);
    } catch (error) {
      respondStatus(http, error as RpcError, connection.timers);
      return;
    }
    const codecs = { out: binding.method.response, in: binding.method.request };
    const limited =
      messageBytesMax === connection.limits.messageBytesMax
        ? connection
        : { ...connection, limits: { ...connection.limits, messageBytesMax } };
    const stream = new ServerWireStream(http, codecs, limited, (error) => {
      failByHandler(stream, binding.path, error, this.options);
    });
    connection.streams.add(stream);
    connection.idleTimeout.opened();
    http.once('close', () => {
      connection.streams.delete(stream);
      connection.shared.delete(stream);
    });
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

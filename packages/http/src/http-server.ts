import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Logger } from '@naru/observability';
import type { Address, AdmitConnection } from '@naru/runtime';
import { toNetworkError } from '@naru/runtime/node';
import { admitConnections } from './admit-connections.ts';
import { ChangeGuard, type ChangePolicy, type ChangeRequest } from './change-guard.ts';
import { HttpError } from './http-error.ts';
import { isLoopback, isOwnName } from './own-name.ts';
import { type HttpRequest, type HttpResponse, type Method, type Route, RouteTable } from './route-table.ts';

/** Size limit for the request line and headers. */
const headBytesMax = 16_384;
const headTimeoutMs = 5_000;
const requestTimeoutMs = 10_000;
const keepAliveMs = 30_000;
const connectionsMax = 128;
const bodyBytesMax = 1_048_576;

export interface HttpServerOptions {
  readonly address: Address;
  readonly logger: Logger;
  /** Names by which clients may address this node, besides addresses and local names. */
  readonly ownNames: readonly string[];
  /** Limits the connections by the file descriptors of the process. */
  readonly admit?: AdmitConnection | undefined;
  /** By default, changes are neither authenticated nor audited. */
  readonly changes?: ChangePolicy | undefined;
}

/** Serves the routes of a node on one port. */
export class HttpServer {
  readonly #options: HttpServerOptions;
  readonly #routes = new RouteTable();
  readonly #server: Server;
  readonly #guard: ChangeGuard;

  private constructor(options: HttpServerOptions) {
    this.#options = options;
    this.#guard = new ChangeGuard(options.changes ?? { tokenDirectory: undefined, audit: undefined }, options.logger);
    const limits = {
      maxHeaderSize: headBytesMax,
      headersTimeout: headTimeoutMs,
      requestTimeout: requestTimeoutMs,
      keepAliveTimeout: keepAliveMs,
    };
    this.#server = createServer(limits, (request, response) => void this.#serve(request, response));
    if (options.admit === undefined) this.#server.maxConnections = connectionsMax;
    else admitConnections(this.#server, options.admit);
    this.#server.on('clientError', refuse);
  }

  /** Fails with a `NetworkError` when the port is in use. */
  static async listen(options: HttpServerOptions): Promise<HttpServer> {
    const http = new HttpServer(options);
    const { host, port } = options.address;
    await new Promise<void>((resolve, reject) => {
      http.#server.once('error', (error) => reject(toNetworkError(error, 'cannot listen on', options.address)));
      http.#server.listen({ port, ...(host === '' ? {} : { host }) }, resolve);
    });
    // Any later error means that a single connection could not be accepted, which the affected client detects.
    http.#server.removeAllListeners('error').on('error', () => {});
    // The token is written after the port is bound, so that a duplicate process cannot replace the running node's
    // token.
    http.#guard.writeToken();
    return http;
  }

  get address(): Address {
    const { host, port } = this.#options.address;
    const bound = this.#server.address();
    return { host, port: bound !== null && typeof bound === 'object' ? bound.port : port };
  }

  add(routes: readonly Route[]): void {
    this.#routes.add(routes);
  }

  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#server.closeAllConnections();
    await closed;
  }

  async #serve(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const { status = 200, headers, body } = await this.#respond(incoming, outgoing);
    const bytes = typeof body === 'string' ? Buffer.from(body) : body;
    outgoing.writeHead(status, {
      'content-type': 'text/plain; charset=utf-8',
      'x-content-type-options': 'nosniff',
      'cache-control': 'no-store',
      ...headers,
      'content-length': bytes.length,
    });
    outgoing.end(bytes);
  }

  async #respond(incoming: IncomingMessage, outgoing: ServerResponse): Promise<HttpResponse> {
    try {
      const [path = '', query = ''] = (incoming.url ?? '').split('?', 2);
      // HEAD is handled as GET; Node omits the body.
      const method = incoming.method === 'HEAD' ? 'GET' : (incoming.method ?? '');
      const { route, params } = this.#routes.find(method, path);
      const { authorization } = incoming.headers;
      const asked = { action: `${method} ${path}`, host: incoming.socket.remoteAddress ?? '', authorization };
      this.#admit(route, asked, incoming.headers.host);
      let needsAudit = method !== 'GET';
      const audit: HttpRequest['audit'] = (details = {}) => {
        if (needsAudit) this.#guard.changed(asked, details);
        needsAudit = false;
      };
      const gone = new AbortController();
      outgoing.once('close', () => gone.abort());
      const request: HttpRequest = {
        method: method as Method,
        path,
        params,
        query: new URLSearchParams(query),
        headers: incoming.headers,
        signal: gone.signal,
        json: () => readJson(incoming),
        audit,
      };
      const response = await route.handle(request);
      audit();
      return response;
    } catch (error) {
      if (error instanceof HttpError)
        return { status: error.status, headers: error.headers, body: `${error.message}\n` };
      this.#options.logger.error({ err: error, path: incoming.url }, 'unexpected error in an HTTP request');
      return { status: 500, body: 'unexpected error; the log of this node has the details\n' };
    }
  }

  /** Throws `HttpError` if the request must be rejected. */
  #admit(route: Route, asked: ChangeRequest, hostHeader: string | undefined): void {
    const isChange = route.method !== 'GET';
    if (route.isPrivate && !isOwnName(hostHeader, this.#options.ownNames)) {
      if (isChange) this.#guard.refused(asked, 'a name of this node');
      const name = hostHeader ?? 'the request';
      throw new HttpError(421, `${name} does not name this node: use its address or its advertised name`);
    }
    if (route.isLocal && !isLoopback(asked.host)) {
      if (isChange) this.#guard.refused(asked, 'a connection from the same machine');
      throw new HttpError(403, `${asked.action} is accepted only from the same machine: send it there`);
    }
    if (isChange) this.#guard.authenticate(asked);
  }
}

/** Responds to input that Node does not accept as an HTTP request. */
function refuse(error: NodeJS.ErrnoException, socket: Duplex): void {
  if (!socket.writable) {
    socket.destroy();
    return;
  }
  const [status, text] = refusalOf(error);
  const head = `HTTP/1.1 ${status}\r\nconnection: close\r\ncontent-type: text/plain; charset=utf-8`;
  socket.end(`${head}\r\ncontent-length: ${Buffer.byteLength(text)}\r\n\r\n${text}`);
}

function refusalOf({ code }: NodeJS.ErrnoException): readonly [string, string] {
  if (code === 'HPE_HEADER_OVERFLOW') {
    return [
      '431 Request Header Fields Too Large',
      `the address and the headers are larger than ${headBytesMax} bytes\n`,
    ];
  }
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') return ['408 Request Timeout', 'the request was not complete in time\n'];
  return ['400 Bad Request', 'this is not a valid HTTP/1.1 request\n'];
}

async function readJson(incoming: IncomingMessage): Promise<unknown> {
  // A cross-origin page can submit a form without a preflight request, but it cannot send JSON that way.
  if (!/^application\/json\b/.test(incoming.headers['content-type'] ?? ''))
    throw new HttpError(415, 'the body must be JSON, with content-type: application/json');
  const chunks: Uint8Array[] = [];
  let size = 0;
  try {
    for await (const chunk of incoming) {
      size += chunk.length;
      if (size > bodyBytesMax) throw new HttpError(413, `the body is larger than ${bodyBytesMax} bytes`);
      chunks.push(chunk);
    }
  } catch (error) {
    throw error instanceof HttpError ? error : new HttpError(400, 'the connection closed before the body was complete');
  }
  try {
    return JSON.parse(Buffer.concat(chunks).toString());
  } catch (error) {
    throw new HttpError(400, `the body is not valid JSON: ${(error as Error).message}`);
  }
}

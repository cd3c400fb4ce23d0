import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { Server as TlsServer } from 'node:tls';
import { parseJsonText } from '@naru/config';
import type { Address } from '@naru/runtime';
import { bind, unbind } from '@naru/runtime/node';
import { HttpError } from './http-error.ts';
import type { HttpRequest, HttpResponse, Method } from './route-table.ts';

/** Size limit for the request line and headers. */
const headBytesMax = 16_384;

/** The options of Node's server that limit what a slow client can occupy. */
export const limits = {
  maxHeaderSize: headBytesMax,
  headersTimeout: 5_000,
  requestTimeout: 10_000,
  // Load balancers reuse an idle connection for 60 seconds, and respond with 502 if the server closes it meanwhile.
  keepAliveTimeout: 75_000,
} as const;

/** Fails with a `NetworkError` when the port is in use. */
export async function listen(server: Server, address: Address): Promise<void> {
  server.on('clientError', refuse);
  // These are the options that Node gives to the connections of HTTP and HTTPS servers.
  await bind(server, address, { allowHalfOpen: !(server instanceof TlsServer), noDelay: true });
}

/** Returns the requested address with the port that the server has bound. */
export function boundAddress(server: Server, { host, port }: Address): Address {
  const bound = server.address();
  return { host, port: bound !== null && typeof bound === 'object' ? bound.port : port };
}

export async function close(server: Server): Promise<void> {
  const closed = new Promise<void>((resolve) => unbind(server, () => resolve()));
  server.closeAllConnections();
  await closed;
}

/** HEAD is handled as GET; Node omits the body. */
function targetOf({ method, url = '' }: IncomingMessage): Pick<HttpRequest, 'method' | 'path' | 'query'> {
  const [path = ''] = url.split('?', 1);
  return {
    method: (method === 'HEAD' ? 'GET' : method) as Method,
    path,
    query: new URLSearchParams(url.slice(path.length)),
  };
}

/** The parts of a request that do not depend on its route. */
export function requestOf(
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  bodyBytesMax?: number,
): Omit<HttpRequest, 'params' | 'user' | 'mayReadNames' | 'audit'> {
  const gone = new AbortController();
  outgoing.once('close', () => gone.abort());
  const { headers } = incoming;
  const bytes = (): Promise<Buffer> => readBody(incoming, bodyBytesMax);
  const json = (): Promise<unknown> => readJson({ headers, bytes });
  return { ...targetOf(incoming), headers, peer: peerOf(incoming), signal: gone.signal, json, bytes };
}

/** An IPv4 address has the same form as on a broker's listeners, even if the port is bound to an IPv6 address. */
function peerOf({ socket }: IncomingMessage): HttpRequest['peer'] {
  return { host: (socket.remoteAddress ?? '').replace(/^::ffff:(?=[\d.]+$)/, ''), isEncrypted: 'encrypted' in socket };
}

export function send(outgoing: ServerResponse, { status = 200, headers, body }: HttpResponse): void {
  const bytes = typeof body === 'string' ? Buffer.from(body) : body;
  outgoing.writeHead(status, {
    'content-type': 'text/plain; charset=utf-8',
    'x-content-type-options': 'nosniff',
    'cache-control': 'no-store',
    ...headers,
    ...(status === 204 ? {} : { 'content-length': bytes.length }),
  });
  outgoing.end(bytes);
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

/** Fails with status 400, 413 or 415. */
export async function readJson(request: Pick<HttpRequest, 'headers' | 'bytes'>): Promise<unknown> {
  // A cross-origin page can submit a form without a preflight request, but it cannot send JSON that way.
  if (!/^application\/(?:(?:[\w.-]+\+)?json|octet-stream)\b/i.test(request.headers['content-type'] ?? ''))
    throw new HttpError(415, 'the body must be JSON, with content-type: application/json');
  const bytes = await request.bytes();
  try {
    return parseJsonText(bytes, 'the body');
  } catch (error) {
    throw new HttpError(400, (error as Error).message);
  }
}

/** Fails with status 400 or 413. */
async function readBody(incoming: IncomingMessage, bodyBytesMax = 1_048_576): Promise<Buffer> {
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
  return Buffer.concat(chunks);
}

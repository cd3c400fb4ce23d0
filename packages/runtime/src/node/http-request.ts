import { type Agent, type IncomingHttpHeaders, type RequestOptions, request as requestPlain } from 'node:http';
import { request as requestEncrypted } from 'node:https';
import { addAbortSignal } from 'node:stream';
import manifest from '../../../../package.json' with { type: 'json' };
import { formatMs } from '../clock.ts';
import { NetworkError } from '../network.ts';
import type { TlsSettings } from '../tls.ts';
import { tlsCauseOf } from '../tls-error.ts';
import { decodeBody, type HttpBody } from './http-body.ts';
import { toNetworkError } from './network-error.ts';
import { contextOptions } from './tls/tls-context.ts';

/** Web application firewalls commonly reject requests that have no User-Agent header. */
const userAgent = `naru/${manifest.version}`;

export interface HttpRequest {
  /** The default is POST with a body, and GET without one. */
  readonly method?: string | undefined;
  readonly body?: string | Uint8Array | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** For https. By default, the public CAs are trusted. */
  readonly tls?: TlsSettings | undefined;
  /** Keeps connections open between requests. By default, each request has its own connection. */
  readonly agent?: Agent | undefined;
  /** Ends the request early, with the same error as the timeout. */
  readonly signal?: AbortSignal | undefined;
  /** The timeout for the whole request. */
  readonly timeoutMs: number;
  /** Limits the body before and after its decompression. */
  readonly responseBytesMax: number;
}

export interface HttpResponse extends HttpBody {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
}

/**
 * Sends one request to an external server, such as a token issuer. Redirects are not followed, so a server cannot
 * direct this process to another address. Fails with `NetworkError` if no response arrives in time.
 */
export function httpRequest(url: URL, request: HttpRequest): Promise<HttpResponse> {
  const { method, body, headers, tls, agent, signal, ...limits } = request;
  const isEncrypted = url.protocol === 'https:';
  const address = { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port) || (isEncrypted ? 443 : 80) };
  const options: RequestOptions = {
    method: method ?? (body === undefined ? 'GET' : 'POST'),
    headers: {
      accept: 'application/json',
      ...(agent ? {} : { connection: 'close' }),
      'user-agent': userAgent,
      ...headers,
    },
    agent: agent ?? false,
    signal: AbortSignal.timeout(Math.max(0, Math.ceil(limits.timeoutMs))),
    ...(isEncrypted && tls !== undefined ? contextOptions(tls) : {}),
    ...(tls?.checksName === false ? { checkServerIdentity: () => undefined } : {}),
  };
  return new Promise((resolve, reject) => {
    const fail = (error: unknown): void => {
      const { name, code } = error as { readonly name?: string; readonly code?: string };
      if (name === 'AbortError' || name === 'TimeoutError') {
        reject(new NetworkError('timeout', `${url.host} did not respond within ${formatMs(limits.timeoutMs)}`));
      } else if (isEncrypted && /CERT|SSL|TLS|VERIFY|CA$/.test(code ?? '')) {
        reject(new NetworkError('tls', `cannot connect to ${url.host}: ${tlsCauseOf(error)}`, { cause: error }));
      } else reject(toNetworkError(error, 'cannot connect to', address));
    };
    const send = isEncrypted ? requestEncrypted : requestPlain;
    const sent = send(url, options, (response) => {
      const chunks: Buffer[] = [];
      let size = 0;
      response.on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        size += chunk.length;
        if (size > limits.responseBytesMax)
          sent.destroy(new Error(`the response is longer than ${limits.responseBytesMax} bytes`));
      });
      response.on('error', fail);
      response.on('end', () => {
        const head = { status: response.statusCode ?? 0, headers: response.headers };
        const decoded = decodeBody(Buffer.concat(chunks), head.headers, limits.responseBytesMax);
        resolve(decoded.then((content) => ({ ...head, ...content })));
      });
    });
    sent.on('error', fail);
    if (signal !== undefined) addAbortSignal(signal, sent);
    sent.end(body);
  });
}

import { type RequestOptions, request as requestPlain } from 'node:http';
import { request as requestEncrypted } from 'node:https';
import manifest from '../../../../package.json' with { type: 'json' };
import { formatMs } from '../clock.ts';
import { NetworkError } from '../network.ts';
import type { TlsSettings } from '../tls.ts';
import { tlsCauseOf } from '../tls-error.ts';
import { toNetworkError } from './network-error.ts';
import { contextOptions } from './tls/tls-context.ts';

/** Web application firewalls commonly reject requests that have no User-Agent header. */
const userAgent = `naru/${manifest.version}`;

export interface HttpRequest {
  /** With a body, the request is a POST. */
  readonly body?: string | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** For https. By default, the public CAs are trusted. */
  readonly tls?: TlsSettings | undefined;
  /** The timeout for the whole request. */
  readonly timeoutMs: number;
  readonly responseBytesMax: number;
}

export interface HttpResponse {
  readonly status: number;
  readonly body: string;
}

/**
 * Sends one request to an external server, such as a token issuer. Redirects are not followed, so a server cannot
 * direct this process to another address. Fails with `NetworkError` if no response arrives in time.
 */
export function httpRequest(url: URL, { body, headers, tls, ...limits }: HttpRequest): Promise<HttpResponse> {
  const isEncrypted = url.protocol === 'https:';
  const address = { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port) || (isEncrypted ? 443 : 80) };
  const options: RequestOptions = {
    method: body === undefined ? 'GET' : 'POST',
    headers: { accept: 'application/json', connection: 'close', 'user-agent': userAgent, ...headers },
    agent: false,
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
      response.on('end', () =>
        resolve({ status: response.statusCode ?? 0, body: Buffer.concat(chunks).toString('utf8') }),
      );
    });
    sent.on('error', fail);
    sent.end(body);
  });
}

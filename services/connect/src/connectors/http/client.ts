import { Agent } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { RenewableTls, type SslValues } from '@naru/runtime/certificates';
import { type HttpRequest, type HttpResponse, httpRequest } from '@naru/runtime/node';
import { ConnectError, RetriableError } from '../../api/errors.ts';

export type { HttpResponse };

export interface HttpClientOptions {
  /** The values of `sslSettings`, which apply to https addresses. */
  readonly ssl?: SslValues | undefined;
  /** The time limit of a request, including its response. */
  readonly timeoutMs: number;
  /** The default is 64 MiB. */
  readonly responseBytesMax?: number | undefined;
}

/** Sends requests over connections that stay open. It does not follow redirects, which would disclose credentials. */
export class HttpClient {
  readonly #options: HttpClientOptions;
  readonly #tls: RenewableTls;
  readonly #plain = new Agent({ keepAlive: true });
  readonly #encrypted = new TlsAgent({ keepAlive: true });

  constructor(options: HttpClientOptions) {
    this.#options = options;
    this.#tls = new RenewableTls(options.ssl ?? {});
  }

  /**
   * Resolves with a response of any status. Header names must be in lower case. Throws a `RetriableError` if no
   * response arrives, and a `ConnectError` if TLS fails. A restart of the task then reads the certificates again.
   */
  async request(url: URL, request: Pick<HttpRequest, 'method' | 'headers' | 'body' | 'signal'>): Promise<HttpResponse> {
    const { timeoutMs, responseBytesMax = 64 << 20 } = this.#options;
    const agent = url.protocol === 'https:' ? this.#encrypted : this.#plain;
    try {
      return await httpRequest(url, { ...request, agent, tls: this.#tls.source(), timeoutMs, responseBytesMax });
    } catch (cause) {
      request.signal?.throwIfAborted();
      const { code, message } = cause as { readonly code?: string; readonly message: string };
      const isTransient = !(cause instanceof TypeError) && code !== 'tls';
      throw new (isTransient ? RetriableError : ConnectError)(message, { cause });
    }
  }

  close(): void {
    this.#plain.destroy();
    this.#encrypted.destroy();
  }
}

/** Returns the value of an `Authorization` header. */
export function basicAuthorization(user: string, password: string): string {
  return `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
}

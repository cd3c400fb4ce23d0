import { type IncomingHttpHeaders, request as plainRequest } from 'node:http';
import { request as encryptedRequest } from 'node:https';
import { text } from 'node:stream/consumers';
import type {
  Applied,
  ChangeInputs,
  ChangeKind,
  Credentials,
  Preview,
  SessionState,
} from '../../services/console/src/api-types.ts';

export interface ApiResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

/** Uses a console as its page does: it keeps the cookie and sends the CSRF token. */
export class ApiClient {
  readonly headers: Record<string, string> = {};
  readonly #url: string;
  readonly #options: { readonly ca?: string | undefined; readonly localAddress?: string | undefined };

  constructor(url: string, options: { readonly ca?: string | undefined; readonly localAddress?: string | undefined }) {
    this.#url = url;
    this.#options = options;
  }

  /** A path without a leading slash is relative to the API. */
  request(method: string, path: string, body?: unknown, more: Record<string, string> = {}): Promise<ApiResponse> {
    const url = new URL(path, `${this.#url}/console/api/`);
    const headers = { ...this.headers, ...(body !== undefined && { 'content-type': 'application/json' }), ...more };
    return new Promise((resolve, reject) => {
      (url.protocol === 'https:' ? encryptedRequest : plainRequest)(
        url,
        { method, headers, ...this.#options },
        (got) => {
          text(got).then((text) => resolve({ status: got.statusCode ?? 0, headers: got.headers, text }), reject);
        },
      )
        .on('error', reject)
        .end(JSON.stringify(body));
    });
  }

  /** Like the following methods, it throws an error with the status and the text unless the request succeeds. */
  async get<Result>(path: string): Promise<Result> {
    return parse(await this.request('GET', path));
  }

  async post<Result>(path: string, body: unknown): Promise<Result> {
    return parse(await this.request('POST', path, body));
  }

  async signIn(credentials: Credentials): Promise<this> {
    const response = await this.request('POST', 'session', credentials);
    this.headers['x-csrf-token'] = parse<SessionState>(response).user?.csrfToken ?? '';
    this.headers.cookie = response.headers['set-cookie']?.[0]?.split(';')[0] ?? '';
    return this;
  }

  preview<Kind extends ChangeKind>(kind: Kind, input: ChangeInputs[Kind]): Promise<Preview> {
    return this.post(`changes/${kind}`, input);
  }

  apply({ id, confirmation }: Preview): Promise<Applied> {
    return this.post('apply', { id, confirmation });
  }

  /** Previews, confirms and applies a change. */
  async change<Kind extends ChangeKind>(kind: Kind, input: ChangeInputs[Kind]): Promise<Preview> {
    const preview = await this.preview(kind, input);
    await this.apply(preview);
    return preview;
  }
}

function parse<Result>({ status, text }: ApiResponse): Result {
  if (status !== 200) throw new Error(`${status} ${text}`);
  return JSON.parse(text);
}

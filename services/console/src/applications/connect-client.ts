import { HttpError } from '@naru/http';
import { RenewableTls } from '@naru/runtime/certificates';
import { type HttpResponse, httpRequest } from '@naru/runtime/node';
import type { ServiceSettings } from '../service-settings.ts';

const timeoutMs = { read: 10_000, change: 30_000 };
const responseBytesMax = 16 * 1_048_576;

/** Calls Connect's REST API. It does not authorize its callers. */
export class ConnectClient {
  readonly #settings: ServiceSettings;
  #tls: RenewableTls | undefined;
  #preferred = 0;

  constructor(settings: ServiceSettings) {
    this.#settings = settings;
  }

  get isConfigured(): boolean {
    return this.#settings.urls.length > 0;
  }

  /** Fails with Connect's status if the request is at fault, and otherwise with 502. */
  async call<Result>(method: string, path: string, body?: object): Promise<Result> {
    const { urls } = this.#settings;
    if (!this.isConfigured) throw new HttpError(404, 'there is no Connect cluster: set console.connect.url');
    for (let attempt = 0, index = this.#preferred; ; attempt++, index++) {
      try {
        return resultOf(await this.#send(urls[index % urls.length]!, method, path, body)) as Result;
      } catch (error) {
        if (error instanceof HttpError) throw error;
        this.#preferred = (index + 1) % urls.length;
        // A change that has reached a worker may have been applied.
        const mayRepeat = method === 'GET' || Object(error).code === 'refused';
        if (mayRepeat && attempt + 1 < urls.length) continue;
        throw new HttpError(502, `Connect is not available: ${(error as Error).message}`);
      }
    }
  }

  #send(base: string, method: string, path: string, body: object | undefined): Promise<HttpResponse> {
    if (!/^https?:\/\//i.test(base) || !URL.canParse(base)) {
      throw new HttpError(502, 'console.connect.url must contain URLs that begin with http:// or https://');
    }
    const { userInfo, token, truststore } = this.#settings;
    const authorization = userInfo ? `Basic ${Buffer.from(userInfo).toString('base64')}` : token && `Bearer ${token}`;
    this.#tls ??= new RenewableTls({ 'ssl.truststore.location': truststore });
    this.#tls.refresh();
    return httpRequest(new URL(base.replace(/\/+$/, '') + path), {
      method,
      headers: { 'content-type': 'application/json', ...(authorization && { authorization }) },
      body: body && JSON.stringify(body),
      tls: this.#tls.source(),
      timeoutMs: method === 'GET' ? timeoutMs.read : timeoutMs.change,
      responseBytesMax,
    });
  }
}

function resultOf({ status, body }: HttpResponse): unknown {
  // The status 401 would end the user's session.
  if (status === 401) throw new HttpError(502, 'Connect has rejected the console: check console.connect.credentials');
  let json: unknown;
  try {
    json = JSON.parse(body || '{}');
  } catch {
    throw new HttpError(502, `the response with status ${status} is not from Connect: check console.connect.url`);
  }
  if (status < 300) return json;
  const message = String(Object(json).message ?? `Connect has responded with status ${status}`);
  throw new HttpError([400, 404, 409].includes(status) ? status : 502, message);
}

/** Encodes a name for a path. A URL cannot express the names that this rejects. */
export function segment(name: string): string {
  if (/^\.{0,2}$/.test(name) || !name.isWellFormed()) throw new HttpError(400, `'${name}' is not a valid name`);
  return encodeURIComponent(name);
}

import { unescape as unescaped } from 'node:querystring';
import { ConfigError, type ConfigValues } from '@naru/config';
import { backoffMs, sleep } from '@naru/runtime';
import { RenewableTls } from '@naru/runtime/certificates';
import { createClientRuntime, type HttpResponse, httpRequest } from '@naru/runtime/node';
import { SchemaRegistryError } from '../errors.ts';
import { type registryClientSettings, sslPrefix } from './settings.ts';

type Config = ConfigValues<typeof registryClientSettings>;
type Headers = Record<string, string>;

const responseBytesMax = 64 * 1024 * 1024;

/** Sends requests to the instances of a registry, with authentication, TLS and retries. */
export class Transport {
  readonly #config: Config;
  readonly #urls: readonly URL[];
  readonly #tls: RenewableTls;
  readonly #runtime = createClientRuntime();
  /** The index of the URL that has responded last. */
  #preferred = 0;
  #issued: { readonly token: string; readonly renewAtMs: number } | undefined;

  constructor(config: Config) {
    this.#config = config;
    this.#urls = (config['schema.registry.url'] ?? []).map((text) => urlOf('schema.registry.url', text));
    if (this.#urls.length === 0) {
      const message = "'schema.registry.url' is missing: set it to the registry's URL, such as http://localhost:8081";
      throw new ConfigError('schema.registry.url', message);
    }
    const issuer = config['bearer.auth.issuer.endpoint.url'];
    if (issuer) urlOf('bearer.auth.issuer.endpoint.url', issuer);
    const ssl = Object.entries(config).map(([key, value]) => [key.replace(sslPrefix, ''), value]);
    this.#tls = new RenewableTls(Object.fromEntries(ssl));
  }

  /** Returns the JSON of a successful response. Throws `SchemaRegistryError`. */
  async request<T>(method: string, path: string, body?: object): Promise<T> {
    const { 'max.retries': retries, 'retries.wait.ms': waitMs, 'retries.max.wait.ms': waitMsMax } = this.#config;
    const count = this.#urls.length;
    const first = this.#preferred;
    for (let attempt = 1; ; attempt++) {
      const index = (first + attempt - 1) % count;
      try {
        const result = await this.#requestFrom(this.#urls[index]!, method, path, body);
        this.#preferred = index;
        return result as T;
      } catch (error) {
        if (!(error as SchemaRegistryError).retriable || attempt === count * (retries + 1)) throw error;
      }
      if (attempt % count !== 0) continue;
      const limitMs = backoffMs(attempt / count - 1, waitMs, waitMsMax);
      await sleep(this.#runtime.timers, limitMs * this.#runtime.random.nextFloat());
    }
  }

  async #requestFrom(base: URL, method: string, path: string, body: object | undefined): Promise<unknown> {
    const url = new URL(base.origin + base.pathname.replace(/\/+$/, '') + path);
    const headers = {
      accept: 'application/vnd.schemaregistry.v1+json, application/json',
      'content-type': 'application/vnd.schemaregistry.v1+json',
      ...(await this.#credentials(base)),
    };
    const { status, body: text } = await this.#send(url, method, headers, body && JSON.stringify(body));
    const json = jsonOf(text);
    if (status < 300 && json !== undefined) return json;
    if (status === 401) this.#issued = undefined;
    const { message = "the response is not a registry's; check 'schema.registry.url'", error_code: errorCode } =
      json ?? {};
    const reason = status === 401 ? "authentication failed; check 'basic.auth.user.info' or the bearer token" : message;
    const summary = `${method} ${url.origin}${url.pathname} failed with status ${status}`;
    throw new SchemaRegistryError(`${summary}: ${reason}`, { status, errorCode: Number(errorCode ?? status) });
  }

  async #send(url: URL, method: string, headers: Headers, body: string | undefined): Promise<HttpResponse> {
    try {
      this.#tls.refresh();
      const limits = { timeoutMs: this.#config['http.read.timeout.ms'], responseBytesMax };
      return await httpRequest(url, { method, headers, body, tls: this.#tls.source(), ...limits });
    } catch (cause) {
      throw new SchemaRegistryError(`the schema registry is not available: ${(cause as Error).message}`, { cause });
    }
  }

  async #credentials({ username, password }: URL): Promise<Headers> {
    const config = this.#config;
    const token = config['bearer.auth.token'] || (config['bearer.auth.issuer.endpoint.url'] && (await this.#token()));
    if (token) {
      const { 'bearer.auth.logical.cluster': cluster, 'bearer.auth.identity.pool.id': pool } = config;
      return {
        authorization: `Bearer ${token.trim()}`,
        ...(cluster && { 'target-sr-cluster': cluster }),
        ...(pool && { 'confluent-identity-pool-id': pool }),
      };
    }
    const userInfo =
      config['basic.auth.user.info'] ||
      config['schema.registry.basic.auth.user.info'] ||
      (username && unescaped(`${username}:${password}`));
    return userInfo ? { authorization: basic(userInfo) } : {};
  }

  /** The client credentials grant of OAuth 2 (RFC 6749, 4.4). */
  async #token(): Promise<string> {
    const nowMs = this.#runtime.clock.monotonicMs();
    if (this.#issued !== undefined && nowMs < this.#issued.renewAtMs) return this.#issued.token;
    const {
      'bearer.auth.client.id': id,
      'bearer.auth.client.secret': secret,
      'bearer.auth.scope': scope,
    } = this.#config;
    const url = new URL(this.#config['bearer.auth.issuer.endpoint.url']!);
    const headers = { authorization: basic(`${id}:${secret}`), 'content-type': 'application/x-www-form-urlencoded' };
    const form = new URLSearchParams({ grant_type: 'client_credentials', ...(scope && { scope }) });
    const { status, body } = await this.#send(url, 'POST', headers, form.toString());
    const { access_token: token, expires_in: seconds = 300 } = jsonOf(body) ?? {};
    if (typeof token !== 'string') {
      const fix = "check 'bearer.auth.client.id' and 'bearer.auth.client.secret'";
      throw new SchemaRegistryError(`${url.origin} issued no token (status ${status}): ${fix}`, { status });
    }
    this.#issued = { token, renewAtMs: nowMs + Number(seconds) * 800 };
    return token;
  }
}

function urlOf(key: string, text: string): URL {
  // The text is not repeated, because it may contain a password.
  if (/^https?:\/\//i.test(text) && URL.canParse(text)) return new URL(text);
  throw new ConfigError(key, `'${key}' must contain URLs that begin with http:// or https://`);
}

function basic(userInfo: string): string {
  return `Basic ${Buffer.from(userInfo).toString('base64')}`;
}

function jsonOf(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

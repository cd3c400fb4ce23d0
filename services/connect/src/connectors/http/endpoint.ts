import { validateHeaderName, validateHeaderValue } from 'node:http';
import { sslSettings } from '@naru/config';
import type { TaskClock, TaskContext } from '../../api/connector.ts';
import { ConnectError, RetriableError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings, Properties } from '../../api/plugin.ts';
import { problemOf } from '../../data/values.ts';
import { basicAuthorization, HttpClient, type HttpResponse } from './client.ts';
import { templateProblem } from './url-template.ts';

export const headerPrefix = 'http.header.';
const retryAfterMsMax = 3_600_000;

export const endpointSettings = {
  'http.user': { type: 'string', doc: 'The user for HTTP Basic authentication.' },
  'http.password': { type: 'string', isSecret: true, doc: 'The password of http.user.' },
  'http.bearer.token': { type: 'string', isSecret: true, doc: 'A token for the header Authorization: Bearer TOKEN.' },
  'http.timeout.ms': { type: 'int', default: 30_000, min: 1, doc: 'The time limit of a request and its response.' },
  ...sslSettings,
} as const satisfies PluginSettings;

type Config = PluginConfig<typeof endpointSettings> & { readonly 'http.url': string };

/** Checks the URL, which may have the given placeholders, and the headers. */
export function endpointProblems(config: Config, properties: Properties, placeholders: readonly string[]): Properties {
  const problems: Record<string, string> = {};
  const ofUrl = templateProblem(config['http.url'], placeholders);
  if (ofUrl !== undefined) problems['http.url'] = ofUrl;
  if (config['http.user'] && config['http.bearer.token']) problems['http.user'] = 'set a user or a token, not both';
  if (config['http.password'] && !config['http.user']) problems['http.user'] = "'http.password' needs a user";
  for (const [name, value] of headersOf(properties)) {
    const problem = problemOf(() => validateHeaderName(name)) ?? problemOf(() => validateHeaderValue(name, value));
    if (problem !== undefined) problems[headerPrefix + name] = problem;
  }
  return problems;
}

function headersOf(properties: Properties): [name: string, value: string][] {
  return Object.entries(properties)
    .filter(([key]) => key.startsWith(headerPrefix))
    .map(([key, value]) => [key.slice(headerPrefix.length), value]);
}

/** The server that a task calls, with its credentials and headers. */
export class Endpoint {
  /** The time before which the server has asked not to be called. */
  retryAtMs = 0;
  readonly #client: HttpClient;
  readonly #headers: Record<string, string> = {};
  readonly #signal: AbortSignal;
  readonly #clock: TaskClock;

  constructor({ config, properties, signal, clock }: TaskContext<Config>) {
    const { 'http.user': user, 'http.password': password = '', 'http.bearer.token': token } = config;
    this.#client = new HttpClient({ ssl: config, timeoutMs: config['http.timeout.ms'] });
    this.#signal = signal;
    this.#clock = clock;
    if (user) this.#headers.authorization = basicAuthorization(user, password);
    if (token) this.#headers.authorization = `Bearer ${token}`;
    for (const [name, value] of headersOf(properties)) this.#headers[name.toLowerCase()] = value;
  }

  /** Resolves if the status is 2xx or expected. Errors name only the host, because a path may contain a token. */
  async call(
    address: string,
    request: Parameters<HttpClient['request']>[1] = {},
    expected: readonly number[] = [],
  ): Promise<HttpResponse> {
    const url = new URL(address);
    if (this.#clock.wallMs() < this.retryAtMs) {
      throw new RetriableError(`${url.host} has asked for a pause until ${new Date(this.retryAtMs).toISOString()}`);
    }
    const headers = { ...request.headers, ...this.#headers };
    const response = await this.#client.request(url, { ...request, headers, signal: this.#signal });
    const { status } = response;
    if (status < 300 || expected.includes(status)) return response;
    const message = `${url.host} responded with status ${status}`;
    if (status < 400) throw new ConnectError(`${message}: redirects are not followed, so change 'http.url'`);
    if (status < 500 && ![408, 425, 429].includes(status)) {
      throw new ConnectError(`${message}: check 'http.url', the credentials and the headers`);
    }
    const after = response.headers['retry-after'] ?? '';
    const pauseMs = /^\d+$/.test(after) ? Number(after) * 1_000 : Date.parse(after) - this.#clock.wallMs();
    if (pauseMs > 0) this.retryAtMs = this.#clock.wallMs() + Math.min(pauseMs, retryAfterMsMax);
    throw new RetriableError(message);
  }

  close(): void {
    this.#client.close();
  }
}

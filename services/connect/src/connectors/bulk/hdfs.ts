import { randomUUID } from 'node:crypto';
import { posix } from 'node:path';
import { sslSettings } from '@naru/config';
import { type SinkConnector, sink } from '../../api/connector.ts';
import { ConnectError, RetriableError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import { HttpClient, type HttpResponse } from '../http/client.ts';
import { forgetOffsets, RollingTask } from './rolling-task.ts';
import { onlyFalse, rollingSettings, validateRolling } from './settings.ts';
import type { Store } from './store.ts';

const settings = {
  'hdfs.url': {
    type: 'list',
    doc: 'The HTTP addresses of the NameNodes, such as webhdfs://namenode:9870. A path is the base of all directories.',
  },
  'store.url': { type: 'list', doc: 'Another name for hdfs.url, over which it takes precedence.' },
  'hdfs.user': { type: 'string', doc: 'The user for simple authentication.' },
  'hdfs.delegation.token': { type: 'string', isSecret: true, doc: 'The delegation token for a secured cluster.' },
  'hdfs.authentication.kerberos': onlyFalse('set hdfs.delegation.token instead'),
  'hive.integration': onlyFalse('create an external table on the directory of the topic'),
  ...rollingSettings,
  'format.class': { ...rollingSettings['format.class'], default: 'AvroFormat' },
  ...sslSettings,
} as const satisfies PluginSettings;

type Config = PluginConfig<typeof settings>;
type Query = { readonly op: string } & Readonly<Record<string, string>>;

const urlKeyOf = (config: Config) => (config['store.url']?.length ? 'store.url' : 'hdfs.url');
const urlsOf = (config: Config): string[] =>
  (config[urlKeyOf(config)] ?? []).map((url) => url.replace(/^(s?)webhdfs:/, 'http$1:'));

/** Writes rolled files to HDFS through its REST API. */
export const HdfsSink: SinkConnector = sink({
  defaults: { 'standstill.hold.timeout.ms': '-1' },
  config: settings,
  validate(config) {
    const [key, urls, errors] = [urlKeyOf(config), urlsOf(config), validateRolling(config)];
    if (urls.length === 0 || !urls.every((url) => URL.canParse(url) && /^https?:\/\/[^@]+$/.test(url))) {
      errors[key] = `${key} must be the NameNode's HTTP address without credentials, such as webhdfs://namenode:9870`;
    }
    return errors;
  },
  async start(context) {
    const { config, signal } = context;
    return RollingTask.start(context, {
      isGzipped: false,
      store: new WebHdfsStore(config, signal),
      namesLastOffset: true,
    });
  },
  forgetOffsets: (config, name, partitions) => forgetOffsets(new WebHdfsStore(config), config, name, partitions),
});

/** WebHDFS reports these with status 403, as it does a missing permission. `IOException` is a lack of DataNodes. */
const transientException = /^(Standby|ObserverRetryOnActive|SafeMode|Retriable|IO|EOF|Connect|Socket\w*)Exception$/;

const tokenFix = 'renew or replace hdfs.delegation.token; a config provider is read again at each restart';

class WebHdfsStore implements Store {
  readonly #config: Config;
  readonly #signal: AbortSignal | undefined;
  readonly #http: HttpClient;
  /** The first is believed to be active. */
  readonly #nameNodes: URL[];
  readonly #base: string;

  constructor(config: Config, signal?: AbortSignal) {
    this.#config = config;
    this.#signal = signal;
    this.#http = new HttpClient({ ssl: config, timeoutMs: config['store.timeout.ms'] });
    this.#nameNodes = urlsOf(config).map((url) => new URL(url));
    this.#base = decodeURIComponent((this.#nameNodes[0] as URL).pathname).replace(/^\/webhdfs\/v1|\/+$/g, '');
  }

  async list(directory: string): Promise<string[]> {
    const response = await this.#call('GET', directory, { op: 'LISTSTATUS' });
    const files = response.status === 404 ? [] : bodyOf(response).FileStatuses?.FileStatus;
    if (!Array.isArray(files)) throw new ConnectError('the server is not a NameNode with WebHDFS: check hdfs.url');
    return files.map(({ pathSuffix }) => pathSuffix).sort();
  }

  async read(path: string): Promise<string> {
    return (await this.#call('GET', path, { op: 'OPEN' })).body;
  }

  async write(path: string, content: Uint8Array): Promise<void> {
    await this.#call('PUT', path, { op: 'CREATE' }, content);
  }

  async writeIfAbsent(path: string, content: Uint8Array): Promise<void> {
    const temporary = `${path}.${randomUUID()}`;
    await this.write(temporary, content);
    await this.#call('PUT', temporary, { op: 'RENAME', destination: `${this.#base}/${path}` });
  }

  async publish(from: string, to: string): Promise<void> {
    await this.#call('PUT', posix.dirname(to), { op: 'MKDIRS' });
    await this.#call('PUT', from, { op: 'RENAME', destination: `${this.#base}/${to}`, renameoptions: 'OVERWRITE' });
  }

  async delete(path: string): Promise<void> {
    await this.#call('DELETE', path, { op: 'DELETE' });
  }

  close(): void {
    this.#http.close();
  }

  async #call(method: string, path: string, query: Query, body?: Uint8Array): Promise<HttpResponse> {
    for (let tried = 1; ; tried++) {
      try {
        const response = await this.#send(method, this.#urlOf(path, query), body);
        if (response.status < 300) return response;
        const { exception = '', message = `status ${response.status}; check hdfs.url` } =
          bodyOf(response).RemoteException ?? {};
        if (exception === 'FileNotFoundException' && query.op === 'LISTSTATUS') return response;
        const text = `${query.op} of ${this.#base}/${path} failed in HDFS: ${String(message).split('\n', 1)}`;
        if (/InvalidToken/.test(exception + message)) throw new ConnectError(`${text}; ${tokenFix}`);
        throw new (response.status >= 500 || transientException.test(exception) ? RetriableError : ConnectError)(text);
      } catch (error) {
        if (!(error instanceof RetriableError) || tried === this.#nameNodes.length) throw error;
        this.#nameNodes.push(this.#nameNodes.shift() as URL);
      }
    }
  }

  /** The NameNode redirects the transfer of content to a DataNode. */
  async #send(method: string, url: URL, body: Uint8Array | undefined): Promise<HttpResponse> {
    const request = { method, headers: { 'x-xsrf-header': 'naru' }, signal: this.#signal };
    const response = await this.#http.request(url, request);
    if (response.status < 300 && body !== undefined) throw new ConnectError(`${url.host} did not name a DataNode`);
    if (response.status !== 307) return response;
    const dataNode = new URL(response.headers.location ?? '', url);
    if (![url.protocol, 'https:'].includes(dataNode.protocol)) {
      throw new ConnectError(`${url.host} redirects to ${dataNode.host} without TLS: check dfs.http.policy`);
    }
    const headers = { ...request.headers, 'content-type': 'application/octet-stream' };
    return this.#http.request(dataNode, { ...request, headers, body });
  }

  #urlOf(path: string, query: Query): URL {
    const { 'hdfs.user': user, 'hdfs.delegation.token': delegation } = this.#config;
    const identity = delegation ? { delegation } : user ? { 'user.name': user } : {};
    const encoded = `${this.#base}/${path}`.replace(/[^/]+/g, encodeURIComponent);
    return new URL(`/webhdfs/v1${encoded}?${new URLSearchParams({ ...query, ...identity })}`, this.#nameNodes[0]);
  }
}

interface Body {
  readonly FileStatuses?: { readonly FileStatus?: { readonly pathSuffix: string }[] };
  readonly RemoteException?: { readonly exception?: string; readonly message?: string };
}

function bodyOf({ body }: HttpResponse): Body {
  try {
    return JSON.parse(body) ?? {};
  } catch {
    return {};
  }
}

import { ConnectError, RetriableError } from '../../api/errors.ts';
import { basicAuthorization, HttpClient } from '../http/client.ts';
import type { Action } from './documents.ts';
import { type SearchConfig, sslOf } from './settings.ts';

interface Failure {
  readonly type?: string;
  readonly reason?: string;
}

interface Result {
  readonly status: number;
  readonly error?: Failure | undefined;
}

/** An operation that the server has not applied, and that a retry would not change. */
export interface Refusal {
  readonly action: Action;
  /** The document has a later version. Otherwise the record is at fault. */
  readonly isOutdated: boolean;
  readonly reason: string;
}

/** The server reports these states of an index with a status below 500, although they are not a fault of the record. */
const unavailable = /^(index_closed|cluster_block|validation)_exception$/;

/** The part of the REST API that OpenSearch and Elasticsearch have in common. */
export class SearchClient {
  readonly #http: HttpClient;
  readonly #urls: string[];
  readonly #headers: Record<string, string> = { 'content-type': 'application/json' };
  readonly #config: SearchConfig;
  readonly #signal: AbortSignal;

  constructor(config: SearchConfig, signal: AbortSignal) {
    const { 'connection.username': user, 'connection.password': password = '', 'connection.api.key': key } = config;
    this.#http = new HttpClient({ ssl: sslOf(config), timeoutMs: config['read.timeout.ms'] });
    this.#urls = config['connection.url'].map((url) => url.replace(/\/*$/, '/'));
    this.#config = config;
    this.#signal = signal;
    if (key) this.#headers.authorization = `ApiKey ${key}`;
    else if (user) this.#headers.authorization = basicAuthorization(user, password);
  }

  /** Applies the operations in order. After an error, any of them may have been applied. */
  async bulk(actions: readonly Action[]): Promise<Refusal[]> {
    const [first] = actions;
    if (first === undefined) return [];
    const bytes = actions.reduce((sum, { lines }) => sum + Buffer.byteLength(lines), 0);
    if (
      actions.length === 1 ||
      (actions.length <= this.#config['batch.size'] && bytes <= this.#config['bulk.size.bytes'])
    ) {
      const path = '_bulk?filter_path=error,items.*.status,items.*.error';
      const text = actions.map(({ lines }) => lines).join('');
      const { status, body } = await this.#request('POST', path, text, [413]);
      if (status !== 413) return this.#refusalsOf(actions, body.items);
      if (actions.length === 1) return [{ action: first, isOutdated: false, reason: 'it is too large' }];
    }
    const half = actions.length >> 1;
    return [...(await this.bulk(actions.slice(0, half))), ...(await this.bulk(actions.slice(half)))];
  }

  /** Creates the index, and sets its mapping unless it or its template has one. Returns why that failed. */
  async prepare(index: string, mapping: object | undefined): Promise<string | undefined> {
    const name = encodeURIComponent(index);
    const tolerated = [400, 403, 404];
    await this.#request('PUT', name, '{}', tolerated);
    let response = await this.#request(
      'GET',
      `${name}/_mapping?filter_path=*.mappings.properties`,
      undefined,
      tolerated,
    );
    if (response.status === 200 && Object.keys(response.body).length === 0) {
      response = await this.#request('PUT', `${name}/_mapping`, JSON.stringify(mapping), tolerated);
    }
    return response.status === 200 ? undefined : reasonOf({ ...response.body, status: response.status });
  }

  close(): void {
    this.#http.close();
  }

  #refusalsOf(actions: readonly Action[], items: unknown): Refusal[] {
    return actions.flatMap((action, position) => {
      const [result] = Object.values<Result>((Array.isArray(items) && items[position]) || {});
      if (typeof result?.status !== 'number') {
        throw new ConnectError('the response is not that of OpenSearch or Elasticsearch: check connection.url');
      }
      const { status, error } = result;
      if (error === undefined || (status === 404 && action.record.value === null)) return [];
      const isOutdated = status === 409 && this.#config['write.method'] === 'insert';
      const isInvalid = status === 400 && !unavailable.test(error.type ?? '');
      if (isOutdated || isInvalid) return [{ action, isOutdated, reason: reasonOf(result) }];
      throw errorOf(`the index ${action.index}`, result);
    });
  }

  async #request(method: string, path: string, text: string | undefined, tolerated: readonly number[]) {
    const url = new URL(this.#urls[0] + path);
    try {
      const response = await this.#http.request(url, {
        method,
        headers: this.#headers,
        body: text,
        signal: this.#signal,
      });
      const [status, body] = [response.status, parsed(response.body)];
      if (status < 300 || tolerated.includes(status)) return { status, body };
      throw errorOf(url.host, { status, error: body.error });
    } catch (error) {
      this.#urls.push(this.#urls.shift() as string);
      throw error;
    }
  }
}

function parsed(text: string): { readonly error?: Failure; readonly items?: unknown } {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {};
  }
}

function reasonOf({ status, error }: Result): string {
  return error?.type === undefined ? `status ${status}` : `${error.type}: ${error.reason}`.slice(0, 1_000);
}

function errorOf(subject: string, result: Result): Error {
  const { status, error } = result;
  const isTransient = status >= 500 || [408, 409, 429].includes(status) || unavailable.test(error?.type ?? '');
  const fix = status === 401 ? '; check connection.username and connection.password' : '';
  return new (isTransient ? RetriableError : ConnectError)(`${subject} refuses the request: ${reasonOf(result)}${fix}`);
}

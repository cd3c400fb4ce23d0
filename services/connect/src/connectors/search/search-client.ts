import { ConnectError, RetriableError } from '../../api/errors.ts';
import { basicAuthorization, HttpClient } from '../http/client.ts';
import type { Action } from './documents.ts';
import type { Mapping } from './mapping.ts';
import { type SearchConfig, sslOf } from './settings.ts';

interface Failure {
  readonly type?: string;
  readonly reason?: string;
}

interface Result {
  readonly status: number;
  readonly error?: Failure | undefined;
}

/** An operation that the server has not applied in full, and that a retry would not change. */
export interface Refusal {
  readonly action: Action;
  /** The record is at fault, the document has a later version, or a partial document had no predecessor. */
  readonly kind: 'invalid' | 'outdated' | 'incomplete';
  readonly reason: string;
}

/** The server reports these states of an index with a status below 500, although they are not a fault of the record. */
const unavailable = /^(index_closed|cluster_block|validation)_exception|^illegal_argument_exception: .*shards open/;
/** The faults of a document. Status 400 and `illegal_argument_exception` also stand for many faults of the cluster. */
const ofDocument = [
  /^(mapper_parsing|document_parsing|strict_dynamic_mapping|x_content_parse|json_parse|not_x_content)_exception/,
  /^illegal_argument_exception: (mapper \[|can't merge|failed to parse|Document contains|DocValuesField|Limit of mapping depth|(object )?field )/,
];
/** Newer servers report a full mapping as an error of parsing. */
const fullMapping = /Limit of (total|nested) fields/;

/** The statuses of a request about a mapping after which documents can still be written. */
const optional = [400, 403, 404, 405];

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
      if (actions.length === 1) return [{ action: first, kind: 'invalid', reason: 'it is too large' }];
    }
    const half = actions.length >> 1;
    return [...(await this.bulk(actions.slice(0, half))), ...(await this.bulk(actions.slice(half)))];
  }

  /** Creates the index, and sets its mapping unless it or its template has one. `reason` says why that failed. */
  async prepare(index: string, wanted: Mapping): Promise<{ mapping: Mapping; reason?: string }> {
    const name = encodeURIComponent(index);
    await this.#request('PUT', name, '{}', optional);
    let response = await this.#request(
      'GET',
      `${name}/_mapping?filter_path=*.mappings.properties`,
      undefined,
      optional,
    );
    const [found] = Object.values(response.body) as { mappings?: Mapping }[];
    if (response.status === 200 && found === undefined) {
      response = await this.#request('PUT', `${name}/_mapping`, JSON.stringify(wanted), optional);
    }
    if (response.status === 200) return { mapping: found?.mappings ?? wanted };
    return { mapping: wanted, reason: reasonOf({ ...response.body, status: response.status }) };
  }

  /** Returns the mappings of an index, or of those behind an alias. There are none if it is missing or forbidden. */
  async mappingsOf(index: string): Promise<Mapping[]> {
    const { status, body } = await this.#request('GET', `${encodeURIComponent(index)}/_mapping`, undefined, optional);
    return status === 200 ? (Object.values(body) as { mappings?: Mapping }[]).map((one) => one?.mappings ?? {}) : [];
  }

  /** Returns the `_meta` of the mapping, or undefined if the index is missing, forbidden, or an alias of several. */
  async metaOf(index: string): Promise<Record<string, unknown> | undefined> {
    const path = `${encodeURIComponent(index)}/_mapping`;
    const { status, body } = await this.#request('GET', path, undefined, optional);
    const [first, second] = Object.values(body) as ({ mappings?: { _meta?: object } } | null)[];
    return status === 200 && first?.mappings && second === undefined ? { ...first.mappings._meta } : undefined;
  }

  async setMeta(index: string, _meta: object): Promise<boolean> {
    const path = `${encodeURIComponent(index)}/_mapping`;
    return (await this.#request('PUT', path, JSON.stringify({ _meta }), optional)).status === 200;
  }

  close(): void {
    this.#http.close();
  }

  #refusalsOf(actions: readonly Action[], items: unknown): Refusal[] {
    return actions.flatMap((action, position): Refusal[] => {
      const [result] = Object.values<Result>((Array.isArray(items) && items[position]) || {});
      if (typeof result?.status !== 'number') {
        throw new ConnectError('the response is not that of OpenSearch or Elasticsearch: check connection.url');
      }
      const { status, error } = result;
      if (status === 201 && action.isPartial) return [{ action, kind: 'incomplete', reason: '' }];
      if (error === undefined || (status === 404 && action.record.value === null)) return [];
      const isOutdated = status === 409 && this.#config['write.method'] === 'insert';
      const reason = reasonOf(result);
      const isInvalid = status === 400 && ofDocument.some((one) => one.test(reason)) && !fullMapping.test(reason);
      if (isOutdated || isInvalid) return [{ action, kind: isOutdated ? 'outdated' : 'invalid', reason }];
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
  const { status } = result;
  const isTransient = status >= 500 || [408, 409, 429].includes(status) || unavailable.test(reasonOf(result));
  let fix = status === 401 ? '; check connection.username and connection.password' : '';
  if (/data.?stream/.test(reasonOf(result)))
    fix = '; data streams are not supported, so name an index in topic.index.map';
  return new (isTransient ? RetriableError : ConnectError)(`${subject} refuses the request: ${reasonOf(result)}${fix}`);
}

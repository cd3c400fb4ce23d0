import type { IncomingMessage, ServerResponse } from 'node:http';
import { InvalidQueryError, QueryError, StoreElsewhereError, UnknownStoreError } from './errors.ts';
import { readParameters } from './http-parameters.ts';
import { QueriedStore, queryableStores } from './queried-store.ts';
import { asBuffer } from './query.ts';
import type { QuerySource } from './query-source.ts';

/** Options of `queryHandler`. They must be the same on all instances. */
export interface QueryHandlerOptions {
  /** The base path that the handler serves. Default: `/stores`. */
  readonly path?: string | undefined;
  /** The stores that the handler serves. Default: all. */
  readonly stores?: readonly string[] | undefined;
  /** The protocol of redirects to other instances. Default: `http`. */
  readonly protocol?: 'http' | 'https' | undefined;
  /** Receives the errors that cause status 500, such as serde errors. Their messages are not sent to clients. */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/** A request listener for `createServer` of `node:http`. It does not authenticate requests. */
export type QueryHandler = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

interface HttpResponse {
  readonly status: number;
  readonly body: string;
  readonly headers?: Readonly<Record<string, string>>;
}

export function queryHandler(all: QuerySource, options: QueryHandlerOptions = {}): QueryHandler {
  const source = options.stores === undefined ? all : restricted(all, options.stores);
  const base = (options.path ?? '/stores').replace(/\/$/, '');
  if (!/^(\/[\w.~-]+)*$/.test(base)) throw new RangeError(`path must look like /stores, not ${options.path}`);
  return async ({ method, url = '' }, response) => {
    const [path = ''] = url.split('?', 1);
    const target = { path, parameters: new URLSearchParams(url.slice(path.length)) };
    const { status, body, headers } =
      method === 'GET' || method === 'HEAD'
        ? await route(source, base, target).catch((error) => failure(error, target, options))
        : {
            ...errorResponse(405, 'MethodNotAllowed', 'stores are read-only: use GET'),
            headers: { allow: 'GET, HEAD' },
          };
    response.writeHead(status, {
      'content-type': 'application/json; charset=utf-8',
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
      ...headers,
    });
    response.end(`${body}\n`);
  };
}

interface Target {
  readonly path: string;
  readonly parameters: URLSearchParams;
}

async function route(source: QuerySource, base: string, { path, parameters }: Target): Promise<HttpResponse> {
  const match = path.startsWith(base) ? /^(?:\/([\w.-]+)(\/locations)?)?\/?$/.exec(path.slice(base.length)) : null;
  if (match === null)
    return errorResponse(404, 'NotFound', `try ${base}/, ${base}/NAME?key=KEY or ${base}/NAME/locations`);
  const [, name, wantsLocations] = match;
  if (name === undefined)
    return ok({
      stores: queryableStores(source).map((one) => ({ name: one, kind: new QueriedStore(source, one).kind })),
    });
  const store = new QueriedStore(source, name);
  const query = readParameters(parameters, store);
  if (wantsLocations !== undefined)
    return ok(query.key === undefined ? { locations: store.locations() } : store.locationOf(query.key));
  const page = await store.page(query, query);
  if (query.key === undefined || store.hasWindows) return ok(page);
  return page.rows.length === 0 ? errorResponse(404, 'KeyNotFound', `${name} has no such key`) : ok(page.rows[0]);
}

function failure(
  error: unknown,
  { path, parameters }: Target,
  { protocol = 'http', onError }: QueryHandlerOptions,
): HttpResponse {
  if (!(error instanceof QueryError)) {
    onError?.(error);
    return errorResponse(500, 'InternalError', 'the store could not be read');
  }
  const respondWith = (status: number): HttpResponse => errorResponse(status, error.name, error.message);
  if (error instanceof InvalidQueryError) return respondWith(400);
  if (error instanceof UnknownStoreError) return respondWith(404);
  if (error instanceof StoreElsewhereError) {
    // The cursor covers several partitions and one of them has migrated, so no instance can continue the range.
    if (!parameters.has('key') && !parameters.has('partition')) return respondWith(409);
    const { active = '' } = error.location;
    // Redirect only once, because two instances may redirect to each other during a rebalance.
    if (/^([\w.-]+|\[[\da-f:.]+\]):\d+$/i.test(active) && !parameters.has('redirected'))
      return { ...respondWith(307), headers: { location: `${protocol}://${active}${path}?${parameters}&redirected` } };
  }
  return { ...respondWith(503), headers: { 'retry-after': '1' } };
}

function restricted(source: QuerySource, names: readonly string[]): QuerySource {
  const known = queryableStores(source);
  for (const name of names) if (!known.includes(name)) throw new UnknownStoreError(name, known);
  return {
    stores: new Map([...source.stores].filter(([name]) => names.includes(name))),
    locations: (store) => source.locations(store),
    run: (store, query, partition) => source.run(store, query, partition),
  };
}

function ok(body: unknown): HttpResponse {
  return { status: 200, body: JSON.stringify(body, jsonValue) };
}

function errorResponse(status: number, error: string, message: string): HttpResponse {
  return { status, body: JSON.stringify({ error, message }) };
}

/** Bytes become base64. A bigint becomes a number, or a string where a number would lose digits. */
function jsonValue(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const original = this[name];
  if (original instanceof Uint8Array) return asBuffer(original).toString('base64');
  if (typeof value !== 'bigint') return value;
  return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
}

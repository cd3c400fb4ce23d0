import { KafkaError } from '@naru/client';
import {
  HttpError,
  type HttpRequest,
  type HttpResponse,
  type Method,
  RestError,
  type RestUser,
  type Route,
} from '@naru/http';
import type { Meter } from '@naru/observability';
import { SchemaError } from '../errors.ts';
import { commands, queries } from './api.ts';
import { Call, type Endpoints } from './call.ts';
import { codes, fail, restError } from './errors.ts';
import { permissions } from './permissions.ts';
import type { State } from './state.ts';
import type { StoreContext, StoreReader } from './store-reader.ts';
import type { StoreWriter } from './store-writer.ts';

export const contentType = 'application/vnd.schemaregistry.v1+json';

export interface Store {
  readonly reader: StoreReader;
  readonly writer: StoreWriter;
  /** Resolves with the id of the cluster when the topic has been read. */
  readonly started: Promise<string>;
}

type Runner<Result> = (
  handle: (state: State) => Result,
  request: HttpRequest,
  authorize: (state: State) => void,
) => unknown;

/** Connects the endpoints of the API to the store. Requests that arrive during startup wait for its end. */
export function registryRoutes({ values, metrics }: StoreContext, { reader, writer, started }: Store): Route[] {
  const counter = (result: string): Meter =>
    metrics.counter('naru_schema_registry_requests_total', 'Requests to the REST API', { result });
  const counters = { ok: counter('ok'), rejected: counter('rejected'), failed: counter('failed') };
  const routesOf = <Result>(endpoints: Endpoints<Result>, run: Runner<Result>): Route[] =>
    Object.entries(endpoints).flatMap(([endpoint, handler]) => {
      const [method, pattern] = endpoint.split(' ') as [Method, string];
      const check = permissions[endpoint as keyof typeof permissions];
      if (check === undefined) throw new TypeError(`no permission is declared for ${endpoint}`);
      const handle = async (request: HttpRequest): Promise<HttpResponse> => {
        try {
          const body = method === 'POST' || method === 'PUT' ? await request.json() : undefined;
          await started;
          const callOn = (state: State): Call => new Call(state, request, body);
          const result = await run(
            (state) => handler(callOn(state)),
            request,
            (state) => check(callOn(state)),
          );
          counters.ok.add();
          return responseOf(request, result);
        } catch (cause) {
          const error = translated(cause, request.user);
          counters[error instanceof HttpError && error.status < 500 ? 'rejected' : 'failed'].add();
          throw error;
        }
      };
      const paths = new Set([pattern.replace('?', ''), pattern.replace(/\/:\w+\?/, '')]);
      return [...paths].map((path) => ({ method, path, handle }));
    });
  const identity = async (): Promise<object> => ({ scope: { path: [], clusters: { 'kafka-cluster': await started } } });
  const metadata = {
    'GET /v1/metadata/id': identity,
    'GET /v1/metadata/topics': () => ({ schemas: values['kafkastore.topic'] }),
  };
  return [
    ...routesOf<unknown>({ ...queries, ...metadata }, (query, { user }, authorize) =>
      reader.read((state) =>
        user.decide(() => {
          if (user.isRestricted) authorize(state);
          return query(state);
        }),
      ),
    ),
    ...routesOf(commands, async (decide, request, authorize) => {
      if (request.user.isRestricted) await reader.read((state) => request.user.decide(() => authorize(state)));
      if (!values['mode.mutability'] && decodeURIComponent(request.path).startsWith('/mode')) {
        fail('notPermitted', 'Modes cannot be changed, because the registry has mode.mutability=false');
      }
      return writer.change(decide, () => request.audit({ query: String(request.query) }));
    }),
  ];
}

function responseOf({ headers }: HttpRequest, result: unknown): HttpResponse {
  const type = /application\/(vnd\.schemaregistry(\.v1)?\+)?json/.exec(headers.accept ?? '')?.[0] ?? contentType;
  return { headers: { 'content-type': type }, body: typeof result === 'string' ? result : JSON.stringify(result) };
}

function translated(error: unknown, user: RestUser): unknown {
  if (error instanceof HttpError && error.status === 403) return restError('forbidden', error.message);
  // The schema that refers to this one may belong to someone else.
  if (error instanceof RestError && error.errorCode === codes.referenceExists && !user.may('describe-configs')) {
    return restError('referenceExists', 'Another schema refers to the schema: delete that one first');
  }
  if (error instanceof SchemaError) return restError('invalidSchema', error.message);
  if (error instanceof KafkaError)
    return restError('storeFailed', `The brokers did not confirm the change: ${error.message}`);
  return error;
}

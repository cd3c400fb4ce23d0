import { KafkaError } from '@naru/client';
import { ConfigError } from '@naru/config';
import { HttpError, type HttpRequest, type HttpResponse, type Method, type Route, requirePermission } from '@naru/http';
import { sleep, type Timers, type TlsSettings } from '@naru/runtime';
import { ConnectError } from '../api/errors.ts';
import type { Herder } from '../herder/herder.ts';
import type { Leader } from '../herder/leader.ts';
import { unlessAborted } from '../herder/waiting.ts';
import { NotLeaderError } from '../storage/state-log.ts';
import { forward, notLeaderHeader } from './forward.ts';
import type { Views } from './views.ts';

const retryMs = 250;

/** What a worker has when it has started. */
export interface Started {
  readonly herder: Herder;
  readonly views: Views;
  readonly clusterId: string;
}

export interface Call extends Started, Pick<HttpRequest, 'user' | 'params' | 'query' | 'headers' | 'signal'> {
  /** The parameter `:name` of the path. */
  readonly name: string;
  readonly body: unknown;
}

type Result = HttpResponse | Promise<HttpResponse>;

/** A route that any worker handles, or one that only the leader handles. */
export type Endpoint = {
  readonly method: Method;
  readonly path: string;
  readonly hasBody?: boolean;
  /**
   * The permission on the cluster. The default is DescribeConfigs for GET, and otherwise Alter, because a connector
   * runs with the identity, the files and the config providers of its worker.
   */
  readonly needs?: 'nothing' | 'alter';
} & ({ handle(call: Call): Result } | { lead(call: Call, leader: Leader): Result });

export interface DispatchOptions {
  readonly started: Promise<Started>;
  readonly timeoutMs: number;
  readonly timers: Timers;
  tls(): TlsSettings | undefined;
}

/** Returns a route whose requests wait for the start of the worker and for rebalances, up to the time limit. */
export function routeOf(endpoint: Endpoint, options: DispatchOptions): Route {
  const { method, path } = endpoint;
  return { method, path, handle: (request) => new Dispatch(request, options).run(endpoint) };
}

class Dispatch {
  readonly #request: HttpRequest;
  readonly #options: DispatchOptions;
  /** Explains a timeout. */
  #obstacle = 'The worker is still starting';

  constructor(request: HttpRequest, options: DispatchOptions) {
    this.#request = request;
    this.#options = options;
  }

  async run(endpoint: Endpoint): Promise<HttpResponse> {
    const { user, params, query, headers, json, audit } = this.#request;
    const needs = endpoint.needs ?? (endpoint.method === 'GET' ? 'describe-configs' : 'alter');
    if (needs !== 'nothing') requirePermission(user, needs);
    const { timers, timeoutMs, started } = this.#options;
    const body = endpoint.hasBody ? await json() : undefined;
    const end = new AbortController();
    const { signal } = end;
    const timer = timers.after(timeoutMs, () => end.abort(new HttpError(500, `Request timed out. ${this.#obstacle}`)));
    this.#request.signal.addEventListener('abort', () => end.abort(new HttpError(400, 'The client has disconnected')));
    try {
      const call = {
        ...(await unlessAborted(started, signal)),
        name: params.name ?? '',
        user,
        params,
        query,
        headers,
        body,
        signal,
      };
      this.#obstacle = 'The brokers or the connector did not respond';
      if ('handle' in endpoint) return await unlessAborted(Promise.resolve(endpoint.handle(call)), signal);
      const response = await unlessAborted(this.#atLeader(call, endpoint.lead), signal);
      audit({ status: response.status });
      return response;
    } catch (error) {
      if (error instanceof ConfigError) throw new HttpError(400, error.message);
      throw error instanceof KafkaError || error instanceof ConnectError ? new HttpError(500, error.message) : error;
    } finally {
      timer.cancel();
    }
  }

  async #atLeader(call: Call, lead: (call: Call, leader: Leader) => Result): Promise<HttpResponse> {
    const { herder, signal, query } = call;
    for (;;) {
      this.#obstacle = 'The worker is waiting for a rebalance of its group';
      await herder.parts.changes.until(() => herder.round !== undefined && !herder.isRebalancing, signal);
      const { leader, round } = herder;
      try {
        this.#obstacle = 'The brokers or the connector did not respond; the change may still take effect';
        if (leader !== undefined) return await lead(call, leader);
        if (query.get('forward') === 'false') {
          throw new HttpError(409, `This worker is not the leader; ${round?.leaderUrl} is`, { [notLeaderHeader]: '1' });
        }
        if (round !== undefined) return await this.#forward(call, round.leaderUrl);
      } catch (error) {
        if (!(error instanceof NotLeaderError)) throw error;
        this.#obstacle = error.message;
      }
      await sleep(this.#options.timers, retryMs, signal);
    }
  }

  /** A frozen leader never responds, so the attempt ends when the group has another leader. */
  async #forward({ herder, body, signal }: Call, url: string): Promise<HttpResponse> {
    const attempt = new AbortController();
    const abort = (): void => attempt.abort();
    const isReplaced = (): boolean => herder.round !== undefined && herder.round.leaderUrl !== url;
    unlessAborted(herder.parts.changes.until(isReplaced, attempt.signal), signal).then(abort, abort);
    this.#obstacle = `The leader ${url} did not respond: check its 'rest.advertised.host.name'`;
    return forward(url, { ...this.#request, signal: attempt.signal }, body, this.#options.tls()).finally(abort);
  }
}

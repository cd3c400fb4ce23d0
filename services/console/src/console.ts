import { AuthenticationError, AuthorizationError, KafkaError } from '@naru/client';
import { HttpError, type HttpRequest, type HttpResponse, type Route, RouteTable } from '@naru/http';
import { type ApiRoute, RawResponse } from './api-route.ts';
import { operations, type SessionState } from './api-types.ts';
import type { BrokerView } from './broker-view.ts';
import { ClientPool } from './client-pool.ts';
import { pageRoutes } from './page-routes.ts';
import { Query } from './query.ts';
import { apiRoutes } from './routes.ts';
import { type Caller, restrictedView, unrestrictedCaller } from './security/caller.ts';
import type { ConsoleSecurity } from './security/console-security.ts';
import { checkOrigin, requireEncryption } from './security/request-checks.ts';
import { homeOf, Sessions } from './security/sessions.ts';

const apiPrefix = '/console/api/';
/** A browser that opens a response of the API as a document must not run or embed it. */
const apiHeaders = {
  'content-security-policy': "default-src 'none'; frame-ancestors 'none'",
  'cross-origin-resource-policy': 'same-origin',
};

export interface ConsoleOptions {
  /** Undefined if the console does not authenticate its users. */
  readonly security: ConsoleSecurity | undefined;
  /** Whether the port accepts HTTPS. */
  readonly hasTls: boolean;
  /** Lets another broker respond. Returns undefined if it is not available. */
  relay(brokerId: number, request: HttpRequest): Promise<HttpResponse | undefined>;
}

/** Serves the page and the API. Every route of the API is authenticated, authorized and audited here. */
export class Console {
  readonly #view: BrokerView;
  readonly #options: ConsoleOptions;
  readonly #clients: ClientPool;
  readonly #sessions: Sessions | undefined;
  readonly #api = new RouteTable();
  readonly #page = new RouteTable();

  constructor(view: BrokerView, options: ConsoleOptions) {
    this.#view = view;
    this.#options = options;
    this.#clients = new ClientPool(view);
    this.#sessions = options.security && new Sessions(options.security, view.runtime.clock, view.brokerId);
    this.#page.add(pageRoutes());
    this.#api.add(this.#sessionRoutes());
    for (const route of apiRoutes(view, this.#clients)) {
      const handle: Route['handle'] = (request) => this.#serve(route, request);
      this.#api.add([{ method: route.method, path: apiPrefix + route.path, handle }]);
    }
  }

  /** Responds to any request below `/console`. */
  async handle(request: HttpRequest): Promise<HttpResponse> {
    const { security, hasTls, relay } = this.#options;
    checkOrigin(request);
    if (security !== undefined && !security.isNodeToken(request.headers.authorization ?? '')) {
      const redirect = requireEncryption(request, hasTls);
      if (redirect !== undefined) return redirect;
    }
    // A load balancer may send a request to any broker, but only one keeps the session and its previews.
    const isSignIn = request.method === 'POST' && request.path === `${apiPrefix}session`;
    const home = security && !isSignIn && request.path.startsWith(apiPrefix) ? homeOf(request) : undefined;
    const relayed = home === undefined || home === this.#view.brokerId ? undefined : await relay(home, request);
    return relayed ?? this.handleLocally(request);
  }

  /** Responds to a request whose origin and encryption this broker or another one has checked. */
  async handleLocally(request: HttpRequest): Promise<HttpResponse> {
    const isApi = request.path.startsWith(apiPrefix);
    const { route, params } = (isApi ? this.#api : this.#page).find(request.method, request.path);
    const response = await route.handle({ ...request, params });
    return isApi ? { ...response, headers: { ...apiHeaders, ...response.headers } } : response;
  }

  close(): Promise<void> {
    return this.#clients.close();
  }

  #sessionRoutes(): Route[] {
    const path = `${apiPrefix}session`;
    const sessions = this.#sessions;
    const read: Route['handle'] = async (request) => json(this.#stateOf(await this.#callerOf(request)));
    if (sessions === undefined) return [{ method: 'GET', path, handle: read }];
    const signIn: Route['handle'] = async (request) => {
      const { caller, cookie } = await sessions.signIn(request);
      return json(this.#stateOf(caller), { 'set-cookie': cookie });
    };
    const signOut: Route['handle'] = async (request) =>
      json(this.#stateOf(undefined), { 'set-cookie': await sessions.signOut(request) });
    return [
      { method: 'GET', path, handle: read },
      { method: 'POST', path, handle: signIn },
      { method: 'DELETE', path, handle: signOut },
    ];
  }

  #stateOf(caller: Caller | undefined): SessionState {
    const user = caller && {
      principal: caller.principal,
      csrfToken: caller.session?.csrfToken ?? '',
      expiresMs: caller.session?.expiresMs ?? null,
      clusterOperations: operations.filter((operation) => caller.may(operation, 'cluster')),
      canCreateTopics: caller.mayCreateTopics(),
    };
    return { methods: this.#options.security?.methods ?? [], user: user ?? null, isWritable: this.#view.isWritable };
  }

  async #callerOf(request: HttpRequest): Promise<Caller | undefined> {
    if (this.#sessions !== undefined) return this.#sessions.callerOf(request);
    return unrestrictedCaller('User:ANONYMOUS', (_action, details) => request.audit(details));
  }

  async #serve(route: ApiRoute, request: HttpRequest): Promise<HttpResponse> {
    const { method, path, params, headers, signal } = request;
    const user = await this.#callerOf(request);
    // Without a Basic challenge, browsers never store credentials that they would add to the requests of other sites.
    if (user === undefined) throw new HttpError(401, 'sign in to use the console', { 'www-authenticate': 'Bearer' });
    if (method !== 'GET' && !this.#view.isWritable) {
      throw new HttpError(403, 'this console is read-only; console.write.enable=true on the broker allows changes');
    }
    const [query, topic] = [new Query(request.query), params.topic ?? ''];
    if (route.needs !== 'per-item') {
      const [operation, type] = route.needs;
      user.require(operation, type, type === 'cluster' ? undefined : type === 'topic' ? topic : query.needed('id'));
    }
    const hasBody = Number(headers['content-length']) > 0 || headers['transfer-encoding'] !== undefined;
    const body = hasBody ? await request.json() : undefined;
    const view = user.credentials === undefined ? this.#view : restrictedView(this.#view, user, request.peer.host);
    const details: Record<string, unknown> = {};
    const audit = (more: object): void => void Object.assign(details, more);
    // The other parameters are omitted, because a search may contain the content of records.
    const named = ['id', 'name', 'subject'].filter((name) => request.query.has(name));
    const action = [method, path, ...named.map((name) => query.text(name))].join(' ');
    try {
      const result = await this.#clients.use(user.credentials, (access) =>
        route.handle({ user, view, access, params, topic, query, signal, body, audit }),
      );
      user.audit(action, details);
      return result instanceof RawResponse ? result.response : json(result);
    } catch (error) {
      const known = error instanceof KafkaError ? httpErrorOf(error) : error;
      // After a timeout or an unexpected error, the change may have been made.
      const isRejected = known instanceof HttpError && known.status < 500;
      if (method !== 'GET' && !isRejected) user.audit(action, { ...details, isUncertain: true });
      // The client has disconnected, so this response is never received.
      if (signal.aborted) return { status: 499, body: '' };
      throw known;
    }
  }
}

function httpErrorOf(error: KafkaError): HttpError {
  if (error instanceof AuthorizationError) return new HttpError(403, error.message);
  if (!(error instanceof AuthenticationError)) return new HttpError(error.retriable ? 503 : 400, error.message);
  const fix = 'upgrade all brokers, and check their inter-broker certificates and permissions';
  return new HttpError(503, `a broker does not accept requests on behalf of the console's users: ${fix}`);
}

function json(value: unknown, headers: Readonly<Record<string, string>> = {}): HttpResponse {
  const body = JSON.stringify(value ?? null);
  return { headers: { 'content-type': 'application/json; charset=utf-8', ...headers }, body };
}

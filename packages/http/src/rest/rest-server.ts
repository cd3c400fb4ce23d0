import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createEncryptedServer, Server as EncryptedServer } from 'node:https';
import { hostname } from 'node:os';
import { ConfigError, refuseOpenPorts } from '@naru/config';
import type { Logger, Metrics } from '@naru/observability';
import type { Timer, Timers, TlsSettings } from '@naru/runtime';
import type { RenewableTls } from '@naru/runtime/certificates';
import { allowPartialTrustChain, contextOptions } from '@naru/runtime/node';
import { HttpError, RestError } from '../http-error.ts';
import { boundAddress, close, limits, listen, requestOf, send } from '../http-io.ts';
import { metricsRoute } from '../metrics-route.ts';
import { areNamesPublic, hasMetricsToken } from '../metrics-token.ts';
import { type HttpRequest, type HttpResponse, type Route, RouteTable } from '../route-table.ts';
import { Authentication } from './authentication.ts';
import { checkHost, checkOrigin } from './browser-guard.ts';
import type { Brokers } from './cluster-users.ts';
import {
  apiListeners,
  apiPorts,
  type Listener,
  parseHttpsSettings,
  parseListeners,
  type RestValues,
} from './rest-settings.ts';
import { nobody } from './rest-user.ts';

const connectionsMax = 4_096;

export interface RestServerOptions {
  /** The parsed values of `restSettings`. */
  readonly values: RestValues;
  /** All settings of the service, among which `parseHttpsSettings` finds those of TLS. */
  readonly properties: Readonly<Record<string, unknown>>;
  /** The port on the loopback interface if `listeners` is not set. */
  readonly defaultPort: number;
  readonly logger: Omit<Logger, 'child'>;
  /** Whether the routes themselves authenticate each request. */
  readonly routesAuthenticate?: boolean;
  /** Served at `/metrics` without authentication. */
  readonly metrics?: Metrics;
  /** Asked for their users if `rest.cluster.users.enable` is set. */
  readonly brokers?: Brokers;
  readonly timers: Timers;
  /** The content type of errors. The default is `application/json`. */
  readonly contentType?: string;
}

/**
 * The REST API of a service, on one or more ports. All routes need authentication if it is configured, unless they are
 * public. Errors have the body `{"error_code":404,"message":"…"}`.
 */
export class RestServer {
  /** The listeners of the API, with the ports that they have bound. */
  readonly listeners: Listener[] = [];
  readonly #options: RestServerOptions;
  readonly #authentication: Authentication;
  readonly #routes = new RouteTable();
  readonly #probes = new RouteTable();
  readonly #servers: Server[] = [];
  readonly #ownNames: string[];
  #tls: RenewableTls | undefined;
  #renewal: Timer | undefined;

  private constructor(options: RestServerOptions) {
    this.#options = options;
    this.#authentication = new Authentication(options.values, options.logger, options.brokers);
    this.#ownNames = [hostname(), ...options.values['rest.host.names']];
    if (options.metrics !== undefined) this.add([{ ...metricsRoute(options.metrics), isPublic: true }]);
  }

  /** Fails with a `ConfigError` or an `SslError`, or with a `NetworkError` when a port is in use. */
  static async listen(options: RestServerOptions): Promise<RestServer> {
    const rest = new RestServer(options);
    const listeners = parseListeners(options.values.listeners, options.defaultPort);
    const ofApi = apiListeners(listeners, options.values);
    const hasUsers = rest.#authentication.isRequired || options.routesAuthenticate === true;
    refuseOpenPorts(options.values, apiPorts(ofApi, options.properties, hasUsers));
    try {
      if (listeners.some(({ isEncrypted }) => isEncrypted)) await rest.#loadTls();
      for (const listener of listeners) await rest.#open(listener, ofApi.includes(listener));
    } catch (error) {
      await rest.close();
      throw error;
    }
    return rest;
  }

  /** The current certificates, with which this server can also call its peers. Undefined without an https listener. */
  get tls(): TlsSettings | undefined {
    return this.#tls?.source();
  }

  add(routes: readonly Route[]): void {
    this.#routes.add(routes);
    this.#probes.add(routes.filter(({ isPublic }) => isPublic));
  }

  async close(): Promise<void> {
    this.#renewal?.cancel();
    await Promise.all(this.#servers.map(close));
  }

  async #loadTls(): Promise<void> {
    const { checkClientAuthorities, RenewableTls, renewalIntervalMs } = await import('@naru/runtime/certificates');
    const { properties, timers, logger } = this.#options;
    const settings = parseHttpsSettings(properties);
    checkClientAuthorities(settings);
    const tls = new RenewableTls(settings, undefined, 'server');
    if (tls.certificate === undefined) {
      const key = 'listeners.https.ssl.keystore.location';
      throw new ConfigError(key, `an https listener needs a certificate: set '${key}'`);
    }
    this.#tls = tls;
    const renew = (): void => {
      this.#renewal = timers.after(renewalIntervalMs, renew);
      try {
        const changes = tls.refresh();
        if (changes.length === 0) return;
        for (const server of this.#servers.filter((one) => one instanceof EncryptedServer)) {
          server.setSecureContext(contextOptions(tls.source()));
          allowPartialTrustChain(server);
        }
        logger.info({ changes }, 'reloaded the TLS files of the REST API');
      } catch (err) {
        logger.error({ err }, 'the REST API keeps its previous certificate');
      }
    };
    renew();
  }

  async #open(listener: Listener, servesApi: boolean): Promise<void> {
    const routes = servesApi ? this.#routes : this.#probes;
    const serve = (incoming: IncomingMessage, outgoing: ServerResponse): void =>
      void this.#serve(routes, incoming, outgoing);
    const tls = listener.isEncrypted ? this.tls : undefined;
    const server = tls === undefined ? createServer(limits, serve) : encryptedServer(tls).on('request', serve);
    server.maxConnections = connectionsMax;
    await listen(server, listener);
    const bound = { ...listener, ...boundAddress(server, listener) };
    this.#servers.push(server);
    this.#ownNames.push(listener.host);
    if (servesApi) this.listeners.push(bound);
  }

  async #serve(routes: RouteTable, incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    let cors = {};
    let response: HttpResponse;
    try {
      // A page that uses DNS rebinding has no credentials for its own name.
      if (!this.#authentication.isRequired) checkHost(incoming, this.#ownNames);
      cors = checkOrigin(incoming, this.#options.values);
      response =
        incoming.method === 'OPTIONS' ? { status: 204, body: '' } : await this.#respond(routes, incoming, outgoing);
    } catch (error) {
      response = this.#errorResponse(error, incoming);
    }
    send(outgoing, { ...response, headers: { ...cors, ...response.headers } });
  }

  async #respond(routes: RouteTable, incoming: IncomingMessage, outgoing: ServerResponse): Promise<HttpResponse> {
    const { values, logger } = this.#options;
    const request = requestOf(incoming, outgoing, values['rest.request.max.bytes']);
    const {
      method,
      headers: { authorization },
      peer: { host },
    } = request;
    // Java's servers ignore a slash at the end of the path, and many scripts send one.
    const path = request.path.replace(/(?<=.)\/$/, '');
    const { route, params } = routes.find(method, path);
    const user = route.isPublic ? nobody : await this.#authentication.authenticate(authorization, host);
    const tokenFile = values['metrics.token.file'];
    // The API itself names everything to a client that may use it without further credentials.
    const isSecured = this.#authentication.isRequired || routes !== this.#routes;
    const mayReadNames = (): boolean =>
      areNamesPublic(tokenFile, isSecured, host) || hasMetricsToken(tokenFile, authorization);
    const audit: HttpRequest['audit'] = (details) =>
      logger.info({ user: user.name, host, method, path, ...details }, 'REST request');
    try {
      return await route.handle({ ...request, path, params, user, mayReadNames, audit });
    } catch (error) {
      if (error instanceof HttpError && error.status === 403) audit({ denied: error.message });
      throw error;
    }
  }

  #errorResponse(error: unknown, { url }: IncomingMessage): HttpResponse {
    const { logger, contentType = 'application/json' } = this.#options;
    if (!(error instanceof HttpError)) logger.error({ err: error, path: url }, 'unexpected error in a REST request');
    const { status, message, headers } =
      error instanceof HttpError ? error : new HttpError(500, 'Unexpected error; the log has the details');
    const body = JSON.stringify({ error_code: error instanceof RestError ? error.errorCode : status, message });
    return { status, headers: { ...headers, 'content-type': contentType }, body };
  }
}

function encryptedServer(tls: TlsSettings): EncryptedServer {
  const server = createEncryptedServer({
    ...limits,
    ...contextOptions(tls),
    handshakeTimeout: limits.requestTimeout,
    requestCert: tls.clientCertificate !== 'none',
    rejectUnauthorized: tls.clientCertificate === 'required',
  });
  allowPartialTrustChain(server);
  return server;
}

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { isLoopback } from '@naru/config';
import type { Logger } from '@naru/observability';
import type { Address, AdmitConnection, TlsSource } from '@naru/runtime';
import { admitConnections } from './admit-connections.ts';
import { ChangeGuard, type ChangePolicy, type ChangeRequest } from './change-guard.ts';
import { HttpError } from './http-error.ts';
import { boundAddress, close, limits, listen, requestOf, send } from './http-io.ts';
import { areNamesPublic, hasMetricsToken } from './metrics-token.ts';
import { OptionalTls } from './optional-tls.ts';
import { isOwnName } from './own-name.ts';
import { nobody } from './rest/rest-user.ts';
import { type HttpRequest, type HttpResponse, type Route, RouteTable } from './route-table.ts';

const connectionsMax = 128;

export interface HttpServerOptions {
  readonly address: Address;
  readonly logger: Logger;
  /** Names by which clients may address this node, besides addresses and local names. */
  readonly ownNames: readonly string[];
  /** Limits the connections by the file descriptors of the process. */
  readonly admit?: AdmitConnection | undefined;
  /** By default, changes are neither authenticated nor audited. */
  readonly changes?: ChangePolicy | undefined;
  readonly metricsTokenFile?: string | undefined;
  /** Whether other hosts need a token for names even without `metricsTokenFile`. */
  readonly protectsNames?: boolean;
}

/** Serves the routes of a node on one port. */
export class HttpServer {
  readonly #options: HttpServerOptions;
  readonly #routes = new RouteTable();
  readonly #server: Server;
  readonly #guard: ChangeGuard;
  readonly #tls: OptionalTls;

  private constructor(options: HttpServerOptions) {
    this.#options = options;
    this.#guard = new ChangeGuard(options.changes ?? { tokenDirectory: undefined, audit: undefined }, options.logger);
    this.#server = createServer(limits, (request, response) => void this.#serve(request, response));
    this.#tls = new OptionalTls(this.#server);
    if (options.admit === undefined) this.#server.maxConnections = connectionsMax;
    else admitConnections(this.#server, options.admit);
  }

  /** Fails with a `NetworkError` when the port is in use. */
  static async listen(options: HttpServerOptions): Promise<HttpServer> {
    const http = new HttpServer(options);
    await listen(http.#server, options.address);
    // The token is written after the port is bound, so that a duplicate process cannot replace the running node's
    // token.
    http.#guard.writeToken();
    return http;
  }

  get address(): Address {
    return boundAddress(this.#server, this.#options.address);
  }

  add(routes: readonly Route[]): void {
    this.#routes.add(routes);
  }

  /** Serves HTTPS in addition to HTTP. */
  acceptTls(source: TlsSource): void {
    this.#tls.source = source;
  }

  /** Whether an `Authorization` header contains the token of this node. */
  hasToken(authorization: string): boolean {
    return this.#guard.hasToken(authorization);
  }

  /** Whether an `Authorization` header contains the token for metrics, or that of this node. */
  hasMetricsToken(authorization: string | undefined): boolean {
    return hasMetricsToken(this.#options.metricsTokenFile, authorization) || this.hasToken(authorization ?? '');
  }

  close(): Promise<void> {
    this.#tls.close();
    return close(this.#server);
  }

  async #serve(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    send(outgoing, await this.#respond(incoming, outgoing));
  }

  async #respond(incoming: IncomingMessage, outgoing: ServerResponse): Promise<HttpResponse> {
    try {
      const request = requestOf(incoming, outgoing);
      const { method, path } = request;
      const { route, params } = this.#routes.find(method, path);
      const { authorization } = incoming.headers;
      const asked = { action: `${method} ${path}`, host: incoming.socket.remoteAddress ?? '', authorization };
      this.#admit(route, asked, incoming.headers.host);
      let needsAudit = method !== 'GET' && !route.isPublic;
      const audit: HttpRequest['audit'] = (details = {}) => {
        if (needsAudit) this.#guard.changed(asked, details);
        needsAudit = false;
      };
      const { metricsTokenFile, protectsNames = false } = this.#options;
      const mayReadNames = (): boolean =>
        areNamesPublic(metricsTokenFile, protectsNames, asked.host) || this.hasMetricsToken(authorization);
      const response = await route.handle({ ...request, params, user: nobody, mayReadNames, audit });
      audit();
      return response;
    } catch (error) {
      if (error instanceof HttpError)
        return { status: error.status, headers: error.headers, body: `${error.message}\n` };
      this.#options.logger.error({ err: error, path: incoming.url }, 'unexpected error in an HTTP request');
      return { status: 500, body: 'unexpected error; the log of this node has the details\n' };
    }
  }

  /** Throws `HttpError` if the request must be rejected. */
  #admit(route: Route, asked: ChangeRequest, hostHeader: string | undefined): void {
    const isChange = route.method !== 'GET';
    if (route.isPrivate && !isOwnName(hostHeader, this.#options.ownNames)) {
      if (isChange) this.#guard.refused(asked, 'a name of this node');
      const name = hostHeader ?? 'the request';
      throw new HttpError(421, `${name} does not name this node: use its address or its advertised name`);
    }
    if (route.isLocal && !isLoopback(asked.host)) {
      if (isChange) this.#guard.refused(asked, 'a connection from the same machine');
      throw new HttpError(403, `${asked.action} is accepted only from the same machine: send it there`);
    }
    if (isChange && !route.isPublic) this.#guard.authenticate(asked);
  }
}

import type { IncomingHttpHeaders } from 'node:http';
import { HttpError } from './http-error.ts';
import type { RestUser } from './rest/rest-user.ts';

export type Method = 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';

export interface HttpRequest {
  readonly method: Method;
  readonly path: string;
  /** Decoded values of the `:name` segments of the route. */
  readonly params: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  /** The address of the client, and whether it uses HTTPS. */
  readonly peer: { readonly host: string; readonly isEncrypted: boolean };
  /** Aborted when the client has closed the connection. */
  readonly signal: AbortSignal;
  /** The caller of a `RestServer`. On other ports and on public routes, it has no permissions. */
  readonly user: RestUser;
  /** Whether metrics and probes may name topics, groups, users and connectors to this client. */
  mayReadNames(): boolean;
  /** Reads the body as JSON. Fails with status 400, or 413 if it is too large. */
  json(): Promise<unknown>;
  /** Reads a body of any content type instead. Fails like `json`. */
  bytes(): Promise<Buffer>;
  /**
   * Writes the audit entry for this request immediately, with the given details. If this is not called, the entry for a
   * request other than GET is written after the route returns.
   */
  audit(details?: Readonly<Record<string, unknown>>): void;
}

export interface HttpResponse {
  /** Default 200. */
  readonly status?: number;
  /** Default: `content-type` text/plain. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array;
}

export interface Route {
  /** On a secured node, every method except GET requires authentication. */
  readonly method: Method;
  /** For example `/v1/brokers/:id/maintenance`. Matches whole segments. A final `/*` matches any remainder. */
  readonly path: string;
  /**
   * Serve the route only if the client addresses the node by one of the node's own names. Set this for routes that
   * expose records or make changes; otherwise a web page could reach them through a visitor's browser (DNS rebinding).
   */
  readonly isPrivate?: boolean;
  /**
   * Serve the route only to clients on the same machine. Set this for routes that modify the node, because the port may
   * be open to other machines for metrics collection.
   */
  readonly isLocal?: boolean;
  /** The server neither authenticates nor audits. Set this for health checks and for routes that do both. */
  readonly isPublic?: boolean;
  handle(request: HttpRequest): HttpResponse | Promise<HttpResponse>;
}

export interface FoundRoute {
  readonly route: Route;
  readonly params: Readonly<Record<string, string>>;
}

/** Finds the route of a request. */
export class RouteTable {
  readonly #routes: (Route & { readonly segments: readonly string[] })[] = [];

  add(routes: readonly Route[]): void {
    for (const route of routes) this.#routes.push({ ...route, segments: route.path.split('/') });
  }

  /** Fails with status 404, or with 405 if the path exists only for other methods. */
  find(method: string, path: string): FoundRoute {
    const segments = path.split('/').map(decodeSegment);
    const matches = this.#routes.flatMap((route) => {
      const params = paramsOf(route.segments, segments);
      return params === undefined ? [] : [{ route, params }];
    });
    const found = matches.find(({ route }) => route.method === method);
    if (found !== undefined) return found;
    if (matches.length > 0) {
      const methods = matches.map(({ route }) => route.method).join(' or ');
      throw new HttpError(405, `${path} answers to ${methods}`);
    }
    const paths = [...new Set(this.#routes.map((route) => route.path))].sort();
    throw new HttpError(404, `not found; there are ${paths.join(', ')}`);
  }
}

function decodeSegment(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    throw new HttpError(400, 'the path is not valid: % must be followed by two hexadecimal digits');
  }
}

function paramsOf(pattern: readonly string[], segments: readonly string[]): Record<string, string> | undefined {
  if (pattern.at(-1) === '*') return paramsOf(pattern.slice(0, -1), segments.slice(0, pattern.length - 1));
  if (pattern.length !== segments.length) return undefined;
  const params: Record<string, string> = {};
  for (const [i, expected] of pattern.entries()) {
    const segment = segments[i] as string;
    if (expected.startsWith(':') && segment !== '') params[expected.slice(1)] = segment;
    else if (expected !== segment) return undefined;
  }
  return params;
}

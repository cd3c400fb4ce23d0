import type { HttpResponse, Method } from '@naru/http';
import type { Operation, ResourceType } from './api-types.ts';
import type { BrokerView } from './broker-view.ts';
import type { ClusterAccess } from './cluster-access.ts';
import type { Query } from './query.ts';

/** An entry in the table of routes. The console authenticates, authorizes and audits a request before `handle` runs. */
export interface ApiRoute {
  /** Every method other than GET needs the CSRF token and `console.write.enable`. */
  readonly method: Method;
  /** Relative to `/console/api/`, for example `topics/:topic/records`. */
  readonly path: string;
  /**
   * The permission that the route requires on the cluster, on the topic in the path, or on the group in the parameter
   * `id`. With `per-item`, the handler returns and changes only what the user's permissions cover.
   */
  readonly needs: readonly [Operation, 'cluster' | 'topic' | 'group'] | 'per-item';
  /** Returns a value that is sent as JSON, or a `RawResponse`. */
  handle(request: ApiRequest): unknown;
}

export interface ApiRequest {
  readonly user: User;
  /** The broker's state, restricted to the topics that the user may describe. */
  readonly view: BrokerView;
  /** Clients that act as the user. Their results must not be cached for other users. */
  readonly access: ClusterAccess;
  readonly params: Readonly<Record<string, string>>;
  /** The topic in the path, or an empty string. */
  readonly topic: string;
  readonly query: Query;
  /** Aborted when the client has disconnected. */
  readonly signal: AbortSignal;
  /** The JSON body, or undefined if the request has none. */
  readonly body: unknown;
  /** Adds details to the request's audit entry. They must contain neither secrets nor records. */
  audit(details: Readonly<Record<string, unknown>>): void;
}

/** The user of a request. The name of a resource is omitted for the cluster. */
export interface User {
  readonly principal: string;
  may(operation: Operation, type: ResourceType, name?: string): boolean;
  /** Audits the denial and fails with status 403 if the user lacks the permission. */
  require(operation: Operation, type: ResourceType, name?: string): void;
}

/** A response other than JSON, such as a download. */
export class RawResponse {
  readonly response: HttpResponse;

  constructor(response: HttpResponse) {
    this.response = response;
  }
}

export function get(path: string, needs: ApiRoute['needs'], handle: ApiRoute['handle']): ApiRoute {
  return { method: 'GET', path, needs, handle };
}

export function post(path: string, needs: ApiRoute['needs'], handle: ApiRoute['handle']): ApiRoute {
  return { method: 'POST', path, needs, handle };
}

import type { UnaryMethod } from '@naru/rpc';
import { type Authorizer, clusterName } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import { entry, type UnaryEntry } from '../unary-entry.ts';
import { Access, clusterRefusal, theCluster } from './access.ts';
import { type Awaitable, permissionDenied, wholeRequest } from './acl-rule.ts';
import { need } from './required-acls.ts';

const needs = [need('cluster-action', 'cluster')];

/**
 * Declares an inter-broker request. Without an authorizer, any client of the inter-broker listener may send it,
 * like all other requests. With an authorizer, the broker's principal must have ClusterAction or be a super user, as in
 * Kafka.
 */
export function interBrokerEntry<Request, Response>(
  authorizer: Authorizer,
  method: UnaryMethod<Request, Response>,
  cost: number,
  handle: (request: Request) => Awaitable<Response>,
): UnaryEntry {
  const rule = wholeRequest<Request, Response>(needs, () => theCluster, permissionDenied);
  return entry(method, (request, caller) => rule.apply(new Access(authorizer, caller), request, handle), cost);
}

/**
 * A faster form of the same check for the frequent requests of followers. Returns undefined if the request is allowed.
 */
export function followerDenial(authorizer: Authorizer, follower: Caller): string | undefined {
  if (authorizer.allows(follower, 'cluster-action', 'cluster', clusterName)) return undefined;
  return clusterRefusal({ authorizer }, needs, follower)?.message;
}

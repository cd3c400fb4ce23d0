import { type Authorizer, clusterName } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import { clusterRefusal, theCluster } from './access.ts';
import { permissionDenied, type Rule, wholeRequest } from './acl-rule.ts';
import { need } from './required-acls.ts';

const needs = [need('cluster-action', 'cluster')];

/**
 * The rule for inter-broker requests. Without an authorizer, any client of the inter-broker listener may send them,
 * like all other requests. With an authorizer, the broker's principal must have ClusterAction or be a super user, as in
 * Kafka.
 */
export function fromBroker<Request, Response>(): Rule<Request, Response> {
  return wholeRequest(needs, () => theCluster, permissionDenied);
}

/**
 * A faster form of the same check for the frequent requests of followers. Returns undefined if the request is allowed.
 */
export function followerDenial(authorizer: Authorizer, follower: Caller): string | undefined {
  if (authorizer.allows(follower, 'cluster-action', 'cluster', clusterName)) return undefined;
  return clusterRefusal({ authorizer }, needs, follower)?.message;
}

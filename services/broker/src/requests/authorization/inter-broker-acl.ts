import { type Authorizer, clusterName } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import { clusterRefusal, theCluster } from './access.ts';
import { permissionDenied, type Rule, wholeRequest } from './acl-rule.ts';
import { need } from './required-acls.ts';

const needs = [need('cluster-action', 'cluster')];

/**
 * For requests between brokers. Without an authorizer, every client of the listener for brokers may send them, like all
 * other requests. With one, the brokers' principal needs ClusterAction or is a super user, as in Kafka.
 */
export function fromBroker<Request, Response>(): Rule<Request, Response> {
  return wholeRequest(needs, () => theCluster, permissionDenied);
}

/** The same for the requests of followers, which are many: undefined when they are allowed. */
export function followerDenial(authorizer: Authorizer, follower: Caller): string | undefined {
  if (authorizer.allows(follower, 'cluster-action', 'cluster', clusterName)) return undefined;
  return clusterRefusal({ authorizer }, needs, follower)?.message;
}

import { parsePlain } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import type { BrokerGate } from '../security/broker-gate.ts';
import type { Caller, ClientSession } from '../security/caller.ts';
import type { Principal } from '../security/principal.ts';
import { authenticateApi, failed } from './authenticate.ts';
import { followerDenial } from './authorization/inter-broker-acl.ts';
import type { RequestDependencies } from './request-dependencies.ts';
import { entry, type UnaryEntry } from './unary-entry.ts';

const username = 'naru-delegation';

/** The PLAIN credentials with which a broker's own SDK client asks to be treated as this user. They are not secret. */
export function delegationCredentials({ principal, host }: { readonly principal: string; readonly host: string }) {
  return { mechanism: 'plain', username, password: `${host} ${encodeURIComponent(principal)}` } as const;
}

/**
 * Lets a broker open a connection on behalf of a user whom it has authenticated. From then on, the ACLs, quotas and
 * audit entries of the connection are those of the user and the user's address. Like Kafka's Envelope request, this
 * requires ClusterAction. A broker of an earlier release rejects the request, so it never serves the user as a broker.
 */
export function withDelegation(
  entries: readonly UnaryEntry[],
  gate: BrokerGate,
  deps: RequestDependencies,
): readonly UnaryEntry[] {
  const { method, call, cost } = authenticateApi;
  const authenticate = (request: broker.AuthenticateRequest, caller: Caller) => {
    const given = caller.login === undefined && request.mechanism === 'PLAIN' ? parsePlain(request.token) : undefined;
    if (given?.user !== username) return call(deps, request, caller);
    const refusal = gate.refusalOf(caller) ?? followerDenial(deps.authorizer, caller);
    if (refusal !== undefined) return failed('SASL_AUTHENTICATION_FAILED', `${refusal}.`);
    const [, host, principal] = /^(\S+) (User%3A\S*)$/.exec(given.password) ?? [];
    if (host === undefined || principal === undefined) return failed('ILLEGAL_SASL_STATE', 'malformed delegation');
    (caller as ClientSession).delegate(decodeURIComponent(principal) as Principal, host);
    return { ...failed('NONE', ''), authenticated: true };
  };
  return entries.map((each) => (each.method.path === method.path ? entry(method, authenticate, cost) : each));
}

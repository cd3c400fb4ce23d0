import type { ConsoleSecurity, Visitor } from '@naru/console';
import type { Broker } from '../broker.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { Access } from '../requests/authorization/access.ts';
import { need } from '../requests/authorization/required-acls.ts';
import { delegationCredentials } from '../requests/delegation.ts';
import { clusterName } from '../security/authorizer.ts';
import type { Caller } from '../security/caller.ts';
import type { Principal } from '../security/principal.ts';
import type { AuthenticationRules } from '../security/sasl/authenticator.ts';
import { credentialCheck } from '../security/sasl/credential-check.ts';

/** The name of the console in the audit log. */
const listener = 'console';

/** Authenticates and authorizes the users of the console with the mechanisms of a listener and the broker's ACLs. */
export function consoleSecurityOf(config: BrokerConfig, broker: Broker, saslListener: string): ConsoleSecurity {
  const { authorizer, audit, logins } = broker.consoleParts;
  const rules = logins.get(saslListener) as AuthenticationRules;
  const callerOf = ({ principal, host }: Visitor): Caller => ({ principal: principal as Principal, host, listener });
  // Scripts could use the node's token for changes before the console had users, if both settings were enabled.
  const acceptsNodeToken = config['console.enable'] === true && config['console.write.enable'] === true;
  return {
    methods: [
      ...new Set(Array.from(rules.mechanisms.keys(), (name) => (name === 'OAUTHBEARER' ? 'token' : 'password'))),
    ],
    sessionTimeoutMs: config['console.session.timeout.ms'],
    authenticate: credentialCheck(broker.publisher, rules),
    isNodeToken: (authorization) => acceptsNodeToken && broker.http?.hasToken(authorization) === true,
    allows: (visitor, operation, type, name = clusterName) =>
      authorizer.allows(callerOf(visitor), operation, type, name),
    allowsAny: (visitor, operation, type) => authorizer.allowsAny(callerOf(visitor), operation, type),
    denial: (visitor, operation, type, name = clusterName) =>
      new Access(authorizer, callerOf(visitor)).refusal([need(operation, type)], { [type]: name })?.message,
    credentialsFor: delegationCredentials,
    audit: {
      refused: (host, reason) => audit?.connectionRefused({ host, listener, reason }),
      read: (visitor, action) => audit?.read(callerOf(visitor), action),
      changed: (visitor, action, details) => audit?.changed(callerOf(visitor), action, details),
    },
  };
}

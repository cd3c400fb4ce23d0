import type { ConsoleSecurity, Identity, Visitor } from '@naru/console';
import { formatBearer, formatPlain, isScramMechanism } from '@naru/kafka-protocol';
import type { Broker } from '../broker.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { Access } from '../requests/authorization/access.ts';
import { need } from '../requests/authorization/required-acls.ts';
import { delegationCredentials } from '../requests/delegation.ts';
import { clusterName } from '../security/authorizer.ts';
import type { Caller } from '../security/caller.ts';
import { type Principal, userPrincipal } from '../security/principal.ts';
import type { AuthenticationRules } from '../security/sasl/authenticator.ts';
import { checkScramPasswords } from '../security/sasl/passwords.ts';
import { ScramUsers } from '../security/sasl/scram-users.ts';

/** The name of the console in the audit log. */
const listener = 'console';

/** Authenticates and authorizes the users of the console with the mechanisms of a listener and the broker's ACLs. */
export function consoleSecurityOf(config: BrokerConfig, broker: Broker, saslListener: string): ConsoleSecurity {
  const { authorizer, audit, logins } = broker.consoleParts;
  const { mechanisms } = logins.get(saslListener) as AuthenticationRules;
  const callerOf = ({ principal, host }: Visitor): Caller => ({ principal: principal as Principal, host, listener });
  const checkPassword = passwordCheck(broker, mechanisms);
  // Scripts could use the node's token for changes before the console had users, if both settings were enabled.
  const acceptsNodeToken = config['console.enable'] === true && config['console.write.enable'] === true;
  return {
    methods: [...new Set(Array.from(mechanisms.keys(), (name) => (name === 'OAUTHBEARER' ? 'token' : 'password')))],
    sessionTimeoutMs: config['console.session.timeout.ms'],
    authenticate: async (credentials) => {
      if ('user' in credentials) return checkPassword(credentials.user, credentials.password);
      const step = await mechanisms.get('OAUTHBEARER')?.().respond(formatBearer(credentials.token, {}));
      if (step?.kind !== 'authenticated') return step?.kind === 'refused' ? step.reason : 'OAUTHBEARER is not enabled';
      return { principal: userPrincipal(step.user), validMs: step.validMs, isCurrent: () => true };
    },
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

function passwordCheck({ publisher }: Broker, mechanisms: AuthenticationRules['mechanisms']) {
  const users = new ScramUsers(() => publisher.image);
  const checks = [...mechanisms.keys()].filter(isScramMechanism).map((name) => checkScramPasswords(users, name));
  const plain = mechanisms.get('PLAIN');
  if (plain !== undefined) {
    checks.push(async (user, password) => {
      const step = await plain().respond(formatPlain({ user, password }));
      return step.kind === 'authenticated' && step.user === user;
    });
  }
  const keysOf = (user: string): string =>
    Array.from(publisher.image.users.get(user)?.credentials.values() ?? [], ({ storedKey }) => storedKey.join())
      .sort()
      .join();
  return async (user: string, password: string): Promise<Identity | string> => {
    // Read first, so that a password that is replaced during the check yields no valid session.
    const keys = keysOf(user);
    const identity = { principal: userPrincipal(user), validMs: undefined, isCurrent: () => keysOf(user) === keys };
    for (const check of checks) if (await check(user, password)) return identity;
    return `unknown user ${JSON.stringify(user)} or wrong password`;
  };
}

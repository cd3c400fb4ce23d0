import { formatBearer, formatPlain, isScramMechanism } from '@naru/kafka-protocol';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { Caller } from '../caller.ts';
import { type Principal, userPrincipal } from '../principal.ts';
import type { AuthenticationRules } from './authenticator.ts';
import { checkScramPasswords } from './passwords.ts';
import { ScramUsers } from './scram-users.ts';

interface Identity {
  readonly principal: Principal;
  /** The remaining lifetime of a token. */
  readonly validMs: number | undefined;
  /** False once the user has been deleted or the password has been replaced. */
  isCurrent(): boolean;
}

/** Returns the identity, or the reason for the rejection, which only the audit log may show. */
export type CredentialCheck = (
  credentials: { readonly user: string; readonly password: string } | { readonly token: string },
) => Promise<Identity | string>;

/** Authenticates the user of a service, at the address `host`. Returns undefined if the credentials are not valid. */
export type SignIn = (
  credentials: Parameters<CredentialCheck>[0],
  host: string,
  service: Caller,
) => Promise<Principal | undefined>;

type Publisher = { readonly image: MetadataImage };

/** Checks credentials that have arrived over HTTP with the mechanisms of a listener. */
export function credentialCheck(publisher: Publisher, rules: AuthenticationRules): CredentialCheck {
  const { mechanisms } = rules;
  const checkPassword = passwordCheck(publisher, rules);
  return async (credentials) => {
    if ('user' in credentials) return checkPassword(credentials.user, credentials.password);
    const step = await mechanisms.get('OAUTHBEARER')?.().respond(formatBearer(credentials.token, {}));
    if (step?.kind !== 'authenticated') return step?.kind === 'refused' ? step.reason : 'OAUTHBEARER is not enabled';
    return { principal: userPrincipal(step.user), validMs: step.validMs, isCurrent: () => true };
  };
}

function passwordCheck(publisher: Publisher, { mechanisms, pbkdf2 }: AuthenticationRules) {
  const users = new ScramUsers(() => publisher.image);
  const checks = [...mechanisms.keys()]
    .filter(isScramMechanism)
    .map((mechanism) => checkScramPasswords(users, { mechanism, pbkdf2 }));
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

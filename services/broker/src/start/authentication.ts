import { isScramMechanism } from '@naru/kafka-protocol';
import { sleep } from '@naru/runtime';
import { signInListenerOf } from '../config/console-mode.ts';
import type { ListenerSasl, SaslMechanism } from '../config/sasl-config.ts';
import { emptyImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { AuthenticationRules } from '../security/sasl/authenticator.ts';
import { credentialCheck, type SignIn } from '../security/sasl/credential-check.ts';
import type { Mechanism } from '../security/sasl/exchange.ts';
import { OauthExchange } from '../security/sasl/oauth-exchange.ts';
import { checkListedPasswords, checkScramPasswords } from '../security/sasl/passwords.ts';
import { type PasswordCheck, PlainExchange } from '../security/sasl/plain-exchange.ts';
import { ScramExchange } from '../security/sasl/scram-exchange.ts';
import { ScramUsers } from '../security/sasl/scram-users.ts';
import type { TokenValidator } from '../security/sasl/token-validator.ts';
import type { BrokerContext } from './broker-context.ts';
import { openTokenValidators } from './token-validators.ts';

/** The SASL settings of each listener that requires authentication, by listener name. */
export async function authenticationRules(context: BrokerContext): Promise<ReadonlyMap<string, AuthenticationRules>> {
  const { runtime, config, late } = context;
  const validators = await openTokenValidators(context);
  // Listeners serve requests only after the metadata has been loaded.
  const users = new ScramUsers(() => late.publisher?.image ?? emptyImage);
  const checkScram = checkScramPasswords(users, runtime);
  const mechanismOf = (name: SaslMechanism, listener: string, checkPlain: PasswordCheck): Mechanism => {
    if (name === 'PLAIN') return () => new PlainExchange(checkPlain);
    if (name !== 'OAUTHBEARER') return () => new ScramExchange(name, users, runtime.random);
    const validator = validators.get(listener) as TokenValidator;
    return () => new OauthExchange(validator);
  };
  const rulesOf = (
    listener: string,
    { mechanisms, plainPasswords, oauth: _, ...limits }: ListenerSasl,
  ): AuthenticationRules => {
    const checkPlain = plainPasswords === undefined ? checkScram : checkListedPasswords(plainPasswords);
    const named = mechanisms.map((name) => [name, mechanismOf(name, listener, checkPlain)] as const);
    const isDeleted = (mechanism: string, user: string): boolean => {
      const credentials = late.publisher?.image.users.get(user)?.credentials;
      if (isScramMechanism(mechanism)) return !credentials?.has(mechanism);
      return mechanism === 'PLAIN' && plainPasswords === undefined && !credentials?.size;
    };
    return { ...limits, mechanisms: new Map(named), isDeleted, pbkdf2: runtime.pbkdf2 };
  };
  return new Map(Array.from(config.logins, ([listener, login]) => [listener, rulesOf(listener, login)]));
}

/** A rejection is audited and delayed as on a listener. Returns undefined if the broker has no suitable listener. */
export function signInOf(
  { runtime, config, audit }: BrokerContext,
  publisher: MetadataPublisher,
  logins: ReadonlyMap<string, AuthenticationRules>,
): SignIn | undefined {
  const rules = logins.get(signInListenerOf(config) ?? '');
  if (rules === undefined) return undefined;
  const check = credentialCheck(publisher, rules);
  return async (credentials, host, service) => {
    const result = await check(credentials);
    if (typeof result !== 'string') return result.principal;
    const reason = `authentication through ${service.principal} at ${service.host} failed: ${result}`;
    audit?.connectionRefused({ host, listener: 'REST', reason });
    await sleep(runtime.timers, rules.refusalDelayMs);
    return undefined;
  };
}

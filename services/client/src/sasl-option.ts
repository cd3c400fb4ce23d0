import { ConfigError, camelCase } from '@naru/config';
import { parseJaas } from '@naru/kafka-protocol';
import {
  type OauthBearerProvider,
  type OauthBearerSettings,
  type TokenCredentials,
  tokenCredentialsOf,
} from './oauth-option.ts';

/** Password authentication, with the option names of KafkaJS. */
export interface SaslOption {
  /** `plain`, `scram-sha-256` or `scram-sha-512`, in lower or upper case. */
  readonly mechanism: string;
  readonly username: string;
  readonly password: string;
}

/** Token authentication, with the option names of KafkaJS. */
export interface OauthBearerOption {
  /** `oauthbearer`, in lower or upper case. */
  readonly mechanism: string;
  /**
   * Called for each authentication, including when a connection re-authenticates because its token is about to expire.
   */
  readonly oauthBearerProvider: OauthBearerProvider;
}

export const saslMechanisms = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const;
export type SaslMechanism = (typeof saslMechanisms)[number];
type PasswordMechanism = Exclude<SaslMechanism, 'OAUTHBEARER'>;

const optionNames = ['mechanism', 'username', 'password', 'oauthBearerProvider'] as const;
const tokenForm = "{ mechanism: 'oauthbearer', oauthBearerProvider: async () => token }";

type Input = Readonly<Record<string, unknown>>;

/** Replaces the option `sasl` with the equivalent settings. Throws `ConfigError`. */
export function settingsOfSaslOption({ sasl, ...settings }: Input): Input {
  if (sasl === undefined || sasl === null || sasl === false) return settings;
  const wanted = "'sasl' must be an object, such as { mechanism: 'scram-sha-512', username: 'alice', password: '…' }";
  if (typeof sasl !== 'object' || Array.isArray(sasl)) throw new ConfigError('sasl', wanted);
  const unknown = Object.keys(sasl).find((name) => !(optionNames as readonly string[]).includes(name));
  if (unknown !== undefined) throw new ConfigError('sasl', `'sasl.${unknown}' is not supported; ${wanted}`);
  const { mechanism, username, password, oauthBearerProvider } = sasl as Record<(typeof optionNames)[number], unknown>;
  const isToken = isTokenMechanism(mechanism);
  if (isToken ? typeof oauthBearerProvider !== 'function' || username || password : oauthBearerProvider !== undefined)
    throw new ConfigError('sasl', `to authenticate with a token, 'sasl' must be ${tokenForm}`);
  if (typeof mechanism !== 'string' || (!isToken && (typeof username !== 'string' || typeof password !== 'string')))
    throw new ConfigError('sasl', wanted);
  const named = Object.fromEntries(Object.entries(settings).map(([key, value]) => [camelCase(key), value]));
  const protocol = String(named.securityProtocol ?? (settings.ssl ? 'SASL_SSL' : 'SASL_PLAINTEXT')).toUpperCase();
  if (!protocol.startsWith('SASL_')) {
    throw new ConfigError('sasl', `with 'sasl', security.protocol must be SASL_SSL or SASL_PLAINTEXT, not ${protocol}`);
  }
  return {
    ...settings,
    securityProtocol: undefined,
    'security.protocol': protocol,
    'sasl.mechanism': mechanism,
    'sasl.username': username,
    'sasl.password': password,
  };
}

function isTokenMechanism(mechanism: unknown): boolean {
  return typeof mechanism === 'string' && mechanism.toUpperCase() === 'OAUTHBEARER';
}

/** Returns the function in the option `sasl`, which has no equivalent setting. */
export function providerIn({ sasl }: Input): OauthBearerProvider | undefined {
  return (sasl as Partial<OauthBearerOption> | undefined)?.oauthBearerProvider;
}

/** The credentials with which a client authenticates. */
export type Credentials = PasswordCredentials | TokenCredentials;

export interface PasswordCredentials {
  readonly mechanism: PasswordMechanism;
  readonly username: string;
  readonly password: string;
  /** True if the name and the password are the id and the HMAC of one of Kafka's delegation tokens. */
  readonly isToken?: boolean;
}

interface SaslValues extends OauthBearerSettings {
  readonly 'security.protocol': string;
  readonly 'sasl.mechanism': string | undefined;
  readonly 'sasl.username': string | undefined;
  readonly 'sasl.password': string | undefined;
  readonly 'sasl.jaas.config': string | undefined;
}

/** Returns undefined if the client does not use SASL. Throws `ConfigError`. */
export function credentialsOf(values: SaslValues): Credentials | undefined {
  if (!values['security.protocol'].startsWith('SASL_')) return undefined;
  const mechanism = saslMechanisms.find((name) => name === values['sasl.mechanism']);
  if (mechanism === undefined) {
    const names = saslMechanisms.join(', ');
    throw new ConfigError('sasl.mechanism', `to authenticate, set 'sasl.mechanism' to one of ${names}`);
  }
  if (mechanism === 'OAUTHBEARER') return tokenCredentialsOf(values);
  const [username, password] = [values['sasl.username'], values['sasl.password']];
  if (username && password) return { mechanism, username, password };
  return { mechanism, ...ofJaas(mechanism, values['sasl.jaas.config']) };
}

function ofJaas(mechanism: PasswordMechanism, text: string | undefined): Omit<PasswordCredentials, 'mechanism'> {
  const module = `org.apache.kafka.common.security.${mechanism === 'PLAIN' ? 'plain.Plain' : 'scram.Scram'}LoginModule`;
  const entry = parseJaas(text ?? '');
  const [username, password] = [entry?.options.get('username'), entry?.options.get('password')];
  const isToken = entry?.options.get('tokenauth')?.toLowerCase() === 'true';
  if (entry !== undefined && module.endsWith(`.${entry.module}`) && username && password)
    return { username, password, ...(isToken && { isToken }) };
  const form = `${module} required username="…" password="…";`;
  throw new ConfigError('sasl.jaas.config', `'sasl.jaas.config' must be: ${form}`);
}

import {
  ConfigError,
  type ConfigInput,
  type ConfigValues,
  defineConfig,
  ProblemCollector,
  type Settings,
} from '@naru/config';
import { parseJaas } from '@naru/kafka-protocol';

/** The settings of OAUTHBEARER, with Kafka's names and defaults. They can be overridden per listener. */
export const oauthSettings = {
  'sasl.oauthbearer.jwks.endpoint.url': {
    type: 'string',
    doc: "Location of the token issuer's public keys (JWKS), as an https URL or as file:///path. Required for OAUTHBEARER.",
  },
  'sasl.oauthbearer.expected.issuer': {
    type: 'string',
    doc: 'The issuer (iss claim) that accepted tokens must have. Required for OAUTHBEARER unless sasl.oauthbearer.allow.unverified.issuer is true.',
  },
  'sasl.oauthbearer.expected.audience': {
    type: 'list',
    default: [],
    doc: 'A token must name one of these audiences (aud claim). Required for OAUTHBEARER unless sasl.oauthbearer.allow.unverified.audience is true.',
  },
  'sasl.oauthbearer.allow.unverified.audience': {
    type: 'boolean',
    default: false,
    doc: 'Whether tokens with any audience or none, such as the access tokens of Amazon Cognito, are accepted if sasl.oauthbearer.expected.audience is not set.',
  },
  'sasl.oauthbearer.allow.unverified.issuer': {
    type: 'boolean',
    default: false,
    doc: 'Whether tokens with any issuer or none are accepted if sasl.oauthbearer.expected.issuer is not set. Their signature is still verified.',
  },
  'sasl.oauthbearer.sub.claim.name': { type: 'string', default: 'sub', doc: 'The claim that contains the user name.' },
  'sasl.oauthbearer.scope.claim.name': {
    type: 'string',
    default: 'scope',
    doc: 'The claim that contains the scopes. It has no effect, because only ACLs determine the permissions of a user.',
  },
  'sasl.oauthbearer.clock.skew.seconds': {
    type: 'int',
    default: 30,
    min: 0,
    max: 3_600,
    doc: 'Maximum difference between the clocks of the issuer and this broker, in seconds.',
  },
  'sasl.oauthbearer.jwks.endpoint.refresh.ms': {
    type: 'long',
    default: 3_600_000,
    min: 100,
    doc: "Interval at which the issuer's keys are fetched again, in milliseconds.",
  },
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.ms': {
    type: 'long',
    default: 100,
    min: 1,
    doc: "Initial backoff after a failed attempt to fetch the issuer's keys, in milliseconds. It doubles after each failure.",
  },
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms': {
    type: 'long',
    default: 10_000,
    min: 1,
    doc: "Maximum backoff after a failed attempt to fetch the issuer's keys, in milliseconds.",
  },
} as const satisfies Settings;

export type OauthValues = ConfigValues<typeof oauthSettings>;

/** How tokens are validated on one listener. */
export interface OauthConfig {
  readonly keysUrl: URL;
  /** Undefined if the issuer is not verified. */
  readonly issuer: string | undefined;
  /** Empty if the audience is not verified. */
  readonly audiences: readonly string[];
  readonly userClaim: string;
  readonly skewMs: number;
  readonly refreshMs: number;
  readonly retryMs: number;
  readonly retryMsMax: number;
  /** The TLS settings for `keysUrl`, such as `ssl.truststore.location`. */
  readonly tls: Readonly<Record<string, string>>;
}

const definition = defineConfig(oauthSettings);
const prefix = 'sasl.oauthbearer.';

export function isOauthKey(key: string): boolean {
  return key.startsWith(prefix);
}

export interface OauthInput {
  /** The listener name, for error messages. */
  readonly listener: string;
  readonly general: OauthValues;
  /** The per-listener settings, and their full names in the properties file. */
  readonly own: ConfigInput;
  readonly written: ReadonlyMap<string, string>;
  /** The JAAS configuration of `OAuthBearerLoginModule`, and the key of that setting. */
  readonly jaas: { readonly key: string; readonly value: string } | undefined;
}

/** Throws a `ConfigError` if a setting that token validation requires is missing. */
export function oauthOf({ listener, general, own, written, jaas }: OauthInput): OauthConfig {
  const problems = new ProblemCollector();
  const checked = definition.check(own);
  const nameOf = (key: string): string => written.get(key) ?? key;
  for (const { key, message } of checked.problems) {
    problems.add([new ConfigError(nameOf(key), message.replaceAll(`'${key}'`, `'${nameOf(key)}'`))]);
  }
  const given = Object.keys(own).map((key) => [key, checked.values[key as keyof OauthValues]]);
  const values: OauthValues = { ...general, ...Object.fromEntries(given) };
  const need = (key: string, fix: string): ConfigError =>
    new ConfigError(nameOf(key), `listener ${listener} uses OAUTHBEARER, which requires '${key}': ${fix}`);
  const issuer = values['sasl.oauthbearer.expected.issuer'] || undefined;
  if (issuer === undefined && !values['sasl.oauthbearer.allow.unverified.issuer']) {
    problems.add([need('sasl.oauthbearer.expected.issuer', "the claim 'iss' of the issuer's tokens")]);
  }
  const audiences = values['sasl.oauthbearer.expected.audience'].filter((one) => one !== '');
  if (audiences.length === 0 && !values['sasl.oauthbearer.allow.unverified.audience']) {
    const fix = `the claim 'aud' of tokens for this cluster; if they have none, set '${prefix}allow.unverified.audience=true'`;
    problems.add([need('sasl.oauthbearer.expected.audience', fix)]);
  }
  const urlKey = 'sasl.oauthbearer.jwks.endpoint.url';
  const url = values[urlKey];
  if (!url) problems.add([need(urlKey, "the 'jwks_uri' of the issuer, or a file with its keys as file:///path")]);
  const keysUrl = url ? problems.attempt(() => keysUrlOf(nameOf(urlKey), url)) : undefined;
  const tls = problems.attempt(() => tlsOptionsOf(jaas));
  problems.throwIfAny();
  return {
    keysUrl: keysUrl as URL,
    issuer,
    audiences,
    userClaim: values['sasl.oauthbearer.sub.claim.name'],
    skewMs: values['sasl.oauthbearer.clock.skew.seconds'] * 1_000,
    refreshMs: values['sasl.oauthbearer.jwks.endpoint.refresh.ms'],
    retryMs: values['sasl.oauthbearer.jwks.endpoint.retry.backoff.ms'],
    retryMsMax: values['sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms'],
    tls: tls ?? {},
  };
}

function keysUrlOf(key: string, text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol === 'https:' || (url?.protocol === 'file:' && url.host === '')) return url;
  const reason =
    url?.protocol === 'http:'
      ? 'keys that are fetched without TLS could be forged; use https, or save the keys to a file'
      : 'write https://… or file:///path';
  throw new ConfigError(key, `'${key}' is '${text}', which cannot be used: ${reason}`);
}

/** As in Kafka, the TLS settings for the issuer are options of the JAAS login module. */
function tlsOptionsOf(jaas: OauthInput['jaas']): Readonly<Record<string, string>> {
  if (jaas === undefined) return {};
  const options = [...(parseJaas(jaas.value)?.options ?? [])];
  const unsigned = options.find(([name]) => name.startsWith('unsecured'));
  if (unsigned !== undefined) {
    const fix = `remove it, and set '${prefix}jwks.endpoint.url'`;
    throw new ConfigError(jaas.key, `'${jaas.key}' has ${unsigned[0]}, but unsigned tokens are never accepted: ${fix}`);
  }
  return Object.fromEntries(options.filter(([name]) => /^ssl\.(truststore|keystore|key|endpoint)\./.test(name)));
}

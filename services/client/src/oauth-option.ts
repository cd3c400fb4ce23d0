import { ConfigError, type ConfigValues, type Settings } from '@naru/config';
import { extensionsProblem, parseJaas, type SaslExtensions } from '@naru/kafka-protocol';

/**
 * Returns a token for the brokers: a string, an object in the form of KafkaJS (`value`), or an object in the form of
 * the signer for Amazon MSK and of Azure's credentials (`token`). Expiry times are in milliseconds since the epoch.
 */
export type OauthBearerProvider = () => Token | Promise<Token>;
type Token = string | (({ readonly value: string } | { readonly token: string }) & TokenDetails);

interface TokenDetails {
  /** SASL extensions (KIP-342), which are added to the extensions in the settings. */
  readonly extensions?: Readonly<Record<string, string>> | ReadonlyMap<string, string> | undefined;
  readonly expiryTime?: number | undefined;
  /** The name of `expiryTime` in Azure's credentials. */
  readonly expiresOnTimestamp?: number | undefined;
  /** The name of `expiryTime` in Confluent's client. */
  readonly lifetime?: number | undefined;
}

/** The settings of Java and librdkafka for a client that obtains its own tokens. */
export const oauthBearerSettings = {
  'sasl.oauthbearer.token.endpoint.url': {
    type: 'string',
    doc: 'With OAUTHBEARER: the token endpoint (client credentials grant), or a file that contains a token, as file:///path',
  },
  'sasl.oauthbearer.client.credentials.client.id': {
    type: 'string',
    doc: 'Id of the client at sasl.oauthbearer.token.endpoint.url, instead of clientId in sasl.jaas.config',
  },
  'sasl.oauthbearer.client.credentials.client.secret': {
    type: 'string',
    isSecret: true,
    doc: 'Secret of the client at sasl.oauthbearer.token.endpoint.url, instead of clientSecret in sasl.jaas.config',
  },
  'sasl.oauthbearer.extensions': {
    type: 'string',
    doc: 'SASL extensions that are sent with every token, as name=value,name=value. Options named extension_NAME in sasl.jaas.config have the same effect',
  },
  'sasl.oauthbearer.scope': {
    type: 'string',
    doc: 'Scope that the client requests, instead of scope in sasl.jaas.config',
  },
  'sasl.oauthbearer.header.urlencode': {
    type: 'boolean',
    default: false,
    doc: 'Whether the client id and secret are URL-encoded; RFC 6749 requires this, but some issuers do not support it',
  },
} as const satisfies Settings;

export interface OauthBearerSettings extends ConfigValues<typeof oauthBearerSettings> {
  readonly 'sasl.jaas.config': string | undefined;
  readonly oauthBearerProvider?: OauthBearerProvider | undefined;
}

/** The source of a client's tokens. */
export type TokenOrigin =
  | { readonly kind: 'provider'; readonly provider: OauthBearerProvider }
  | { readonly kind: 'file'; readonly path: string }
  | {
      readonly kind: 'server';
      readonly url: URL;
      readonly clientId: string;
      readonly clientSecret: string;
      readonly scope: string | undefined;
      readonly isUrlEncoded: boolean;
      /** The TLS settings for this server, such as `ssl.truststore.location`. */
      readonly tls: Readonly<Record<string, string>>;
    };

export interface TokenCredentials {
  readonly mechanism: 'OAUTHBEARER';
  readonly origin: TokenOrigin;
  readonly extensions: SaslExtensions;
}

const urlKey = 'sasl.oauthbearer.token.endpoint.url';
const idKey = 'sasl.oauthbearer.client.credentials.client.id';
const secretKey = 'sasl.oauthbearer.client.credentials.client.secret';
const extensionsKey = 'sasl.oauthbearer.extensions';
const extensionPrefix = 'extension_';
const loginModule = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule';

/** Throws a `ConfigError` if the settings provide no way to obtain tokens. */
export function tokenCredentialsOf(values: OauthBearerSettings): TokenCredentials {
  return { mechanism: 'OAUTHBEARER', origin: originOf(values), extensions: extensionsOf(values) };
}

function extensionsOf({ 'sasl.jaas.config': jaas, [extensionsKey]: list = '' }: OauthBearerSettings): SaslExtensions {
  const inJaas = [...optionsOf(jaas?.includes(extensionPrefix) ? jaas : undefined)]
    .filter(([name]) => name.startsWith(extensionPrefix))
    .map(([name, value]) => [name.slice(extensionPrefix.length), value]);
  // As in librdkafka, a backslash escapes a comma.
  const items = list.split(/(?<!\\),/).filter((item) => item.trim() !== '');
  const listed = items.map((item) => {
    const at = item.indexOf('=');
    if (at < 0) throw new ConfigError(extensionsKey, `'${extensionsKey}' must have the form name=value,name=value`);
    return [item.slice(0, at), item.slice(at + 1).replaceAll('\\,', ',')].map((part) => part.trim());
  });
  return { ...checkedExtensions('sasl.jaas.config', inJaas), ...checkedExtensions(extensionsKey, listed) };
}

function checkedExtensions(key: string, pairs: readonly (readonly string[])[]): SaslExtensions {
  const extensions: SaslExtensions = Object.fromEntries(pairs);
  const problem = extensionsProblem(extensions);
  if (problem !== undefined) throw new ConfigError(key, `in '${key}', ${problem}`);
  return extensions;
}

function originOf(values: OauthBearerSettings): TokenOrigin {
  const { [urlKey]: text, oauthBearerProvider: provider } = values;
  if (provider !== undefined) return { kind: 'provider', provider };
  if (!text) {
    const other = "or, in a program, sasl: { mechanism: 'oauthbearer', oauthBearerProvider: async () => token }";
    throw new ConfigError(urlKey, `to authenticate with OAUTHBEARER, set '${urlKey}', ${other}`);
  }
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol === 'file:') return { kind: 'file', path: decodeURIComponent(url.pathname) };
  if (url?.protocol !== 'https:' && url?.protocol !== 'http:') {
    throw new ConfigError(urlKey, `'${urlKey}' is '${text}': write https://… or file:///path`);
  }
  const options = optionsOf(values['sasl.jaas.config']);
  const clientId = values[idKey] || options.get('clientId');
  const clientSecret = values[secretKey] || options.get('clientSecret');
  if (!clientId) throw new ConfigError(idKey, `'${urlKey}' needs '${idKey}', or clientId in 'sasl.jaas.config'`);
  if (!clientSecret) {
    throw new ConfigError(secretKey, `'${urlKey}' needs '${secretKey}', or clientSecret in 'sasl.jaas.config'`);
  }
  return {
    kind: 'server',
    url,
    clientId,
    clientSecret,
    scope: values['sasl.oauthbearer.scope'] || options.get('scope'),
    isUrlEncoded: values['sasl.oauthbearer.header.urlencode'],
    tls: Object.fromEntries([...options].filter(([name]) => /^ssl\.(truststore|keystore|key|endpoint)\./.test(name))),
  };
}

function optionsOf(jaas: string | undefined): ReadonlyMap<string, string> {
  if (!jaas) return new Map();
  const entry = parseJaas(jaas);
  if (entry !== undefined && loginModule.endsWith(`.${entry.module}`)) return entry.options;
  const form = `${loginModule} required clientId="…" clientSecret="…";`;
  throw new ConfigError('sasl.jaas.config', `with OAUTHBEARER, 'sasl.jaas.config' must be: ${form}`);
}

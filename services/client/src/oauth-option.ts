import { ConfigError, type ConfigValues, type Settings } from '@naru/config';
import { parseJaas } from '@naru/kafka-protocol';

/** Returns a token for the brokers, as text or in KafkaJS's form. */
export type OauthBearerProvider = () => Token | Promise<Token>;
type Token = string | { readonly value: string };

/** Java's settings for a client that obtains its own tokens. */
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
}

const urlKey = 'sasl.oauthbearer.token.endpoint.url';
const idKey = 'sasl.oauthbearer.client.credentials.client.id';
const secretKey = 'sasl.oauthbearer.client.credentials.client.secret';
const loginModule = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule';

/** Throws a `ConfigError` if the settings provide no way to obtain tokens. */
export function tokenCredentialsOf(values: OauthBearerSettings): TokenCredentials {
  return { mechanism: 'OAUTHBEARER', origin: originOf(values) };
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

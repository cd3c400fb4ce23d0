import { ConfigError } from '@naru/config';
import type { Logger } from '@naru/observability';
import { type Disk, NetworkError } from '@naru/runtime';
import { RenewableTls, renewalIntervalMs, SslError } from '@naru/runtime/certificates';
import { httpRequest } from '@naru/runtime/node';
import { decodeText } from '@naru/runtime/text';
import type { OauthConfig } from '../config/oauth-config.ts';
import { IssuerKeys } from '../security/sasl/issuer-keys.ts';
import { TokenValidator } from '../security/sasl/token-validator.ts';
import type { BrokerContext } from './broker-context.ts';

const requestTimeoutMs = 5_000;
const keySetBytesMax = 1_048_576;

/**
 * Creates the token validator of each listener, and first fetches the issuers' keys. An unresponsive issuer does not
 * stop the broker, because other clients can still authenticate. An unusable file stops it with a `ConfigError`.
 */
export async function openTokenValidators(context: BrokerContext): Promise<ReadonlyMap<string, TokenValidator>> {
  const { runtime, config, parts, logger } = context;
  const keys = new Map<string, IssuerKeys>();
  const validators = new Map<string, TokenValidator>();
  parts.started('token keys', () => {
    for (const one of keys.values()) one.close();
  });
  for (const [listener, { oauth }] of config.logins) {
    if (oauth === undefined) continue;
    const source = JSON.stringify([oauth.keysUrl, oauth.tls, oauth.refreshMs, oauth.retryMs, oauth.retryMsMax]);
    const known = keys.get(source) ?? keysOf(listener, oauth, context);
    if (!keys.has(source)) {
      keys.set(source, known);
      await known.start();
    }
    if (known.problem !== undefined && oauth.keysUrl.protocol === 'file:') {
      const key = 'sasl.oauthbearer.jwks.endpoint.url';
      throw new ConfigError(key, `'${key}' of listener ${listener} cannot be used: ${known.problem}`);
    }
    const unverified = [oauth.issuer === undefined && 'iss', oauth.audiences.length === 0 && 'aud'].filter(Boolean);
    if (unverified.length > 0) {
      logger.warn({ listener, claims: unverified }, 'tokens are accepted regardless of these claims');
    }
    // Other nodes must not be able to extend or end the life of a token.
    validators.set(listener, new TokenValidator(oauth, known.find, runtime.clock.host));
  }
  return validators;
}

function keysOf(listener: string, oauth: OauthConfig, { runtime, logger }: BrokerContext): IssuerKeys {
  const { keysUrl, refreshMs } = oauth;
  const isFile = keysUrl.protocol === 'file:';
  return new IssuerKeys({
    ...oauth,
    ...runtime,
    logger,
    source: keysUrl.href,
    // Reading a file is cheap.
    refreshMs: isFile ? Math.min(refreshMs, renewalIntervalMs) : refreshMs,
    fetch: isFile ? () => readKeys(runtime.disk, keysUrl) : requestOf(listener, oauth, logger),
  });
}

async function readKeys(disk: Disk, url: URL): Promise<string> {
  return decodeText(await disk.readFile(decodeURIComponent(url.pathname)));
}

function requestOf(listener: string, { keysUrl, tls }: OauthConfig, logger: Logger): () => Promise<string> {
  const jaas = `listener.name.${listener.toLowerCase()}.oauthbearer.sasl.jaas.config`;
  const trust = trustOf(jaas, tls);
  return async () => {
    try {
      trust.refresh();
    } catch (error) {
      logger.error(
        { reason: (error as Error).message },
        `the files in '${jaas}' cannot be used; the previous files stay in use`,
      );
    }
    const limits = { timeoutMs: requestTimeoutMs, responseBytesMax: keySetBytesMax };
    const { status, body } = await httpRequest(keysUrl, { tls: trust.source(), ...limits }).catch((error: Error) => {
      throw new Error(`${error.message}; ${cureOf(error, jaas)}`);
    });
    if (status === 200) return body;
    const fix = "set 'sasl.oauthbearer.jwks.endpoint.url' to the jwks_uri of the issuer";
    throw new Error(`${keysUrl.host} responded with status ${status}; ${fix}`);
  };
}

function trustOf(jaas: string, tls: OauthConfig['tls']): RenewableTls {
  try {
    return new RenewableTls(tls);
  } catch (error) {
    if (error instanceof SslError) throw new ConfigError(jaas, `'${jaas}': ${error.message}`);
    throw error;
  }
}

function cureOf(error: Error, jaas: string): string {
  const isUntrusted = error instanceof NetworkError && error.code === 'tls';
  if (!isUntrusted) return "check that this host reaches it, and 'sasl.oauthbearer.jwks.endpoint.url'";
  const option = 'ssl.truststore.location="/path/ca.pem"';
  return `if it uses a private CA, configure that CA: ${jaas}=…OAuthBearerLoginModule required ${option};`;
}

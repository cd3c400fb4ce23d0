import { extensionsProblem, type SaslExtensions } from '@naru/kafka-protocol';
import { NetworkError as ConnectionError, formatMs, type Runtime, within } from '@naru/runtime';
import { RenewableTls, SslError } from '@naru/runtime/certificates';
import { httpRequest, readBytes } from '@naru/runtime/node';
import { decodeText } from '@naru/runtime/text';
import { AuthenticationError, ConfigError, NetworkError } from '../errors.ts';
import type { ClientLogger } from '../logger.ts';
import type { TokenOrigin } from '../oauth-option.ts';
import { isObject } from '../usage.ts';

type Server = Extract<TokenOrigin, { kind: 'server' }>;

export interface BearerToken {
  readonly value: string;
  readonly extensions: SaslExtensions;
  /** The expiry time in milliseconds since the epoch, or 0 if it is unknown. Only brokers enforce it. */
  readonly untilMs: number;
}

interface Received extends BearerToken {
  /** The lifetime that the issuer specifies. It takes precedence over `untilMs`. */
  readonly validMs?: number | undefined;
}

const timeoutMs = 8_000;
const responseBytesMax = 1_048_576;
/** A token from a token endpoint is renewed after this fraction of its lifetime, as in Kafka. */
const renewedPart = 0.8;
/** The time within which the source of an expired token is expected to replace it. Allows for clock skew. */
const replacedWithinMs = 10_000;
/** A token with less than this time left may expire on its way to the broker. */
const transitMs = 1_000;

/**
 * Provides the tokens with which a client authenticates. Connections that authenticate concurrently share one token
 * request. If no new token is available, the previous token is used until it expires.
 */
export class Tokens {
  readonly #origin: TokenOrigin;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #logger: ClientLogger;
  readonly #get: () => Promise<Received>;
  #last: (BearerToken & { readonly renewMs: number }) | undefined;
  #running: Promise<BearerToken> | undefined;
  /** The last token that a broker accepted, and the wall time of its first rejection since then. */
  #accepted: { readonly value: string; rejectedMs?: number } | undefined;

  /** Throws `ConfigError` for certificates that cannot be used. */
  constructor(origin: TokenOrigin, runtime: Pick<Runtime, 'clock' | 'timers'>, logger: ClientLogger) {
    this.#origin = origin;
    this.#runtime = runtime;
    this.#logger = logger;
    this.#get = getterOf(origin, logger);
  }

  /** Fails with `AuthenticationError` if a retry cannot succeed, and with `NetworkError` otherwise. */
  current(): Promise<BearerToken> {
    if (this.#last !== undefined && this.#runtime.clock.wallMs() < this.#last.renewMs) {
      return Promise.resolve(this.#last);
    }
    this.#running ??= this.#renew().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  onAccepted({ value }: BearerToken): void {
    this.#accepted = { value };
  }

  /**
   * Discards a token that a broker has rejected, so that the next authentication obtains a new token. Returns true if
   * the token appears to have expired just now. A retry can then succeed, because many sources keep a token until it
   * expires.
   */
  onRejected({ value, untilMs }: BearerToken): boolean {
    this.#last = undefined;
    const nowMs = this.#runtime.clock.wallMs();
    if (this.#accepted?.value !== value) return nowMs > untilMs - transitMs && nowMs < untilMs + replacedWithinMs;
    this.#accepted.rejectedMs ??= nowMs;
    return nowMs < this.#accepted.rejectedMs + replacedWithinMs;
  }

  async #renew(): Promise<BearerToken> {
    const { clock } = this.#runtime;
    try {
      const { validMs, ...token } = await this.#inTime(this.#get());
      const nowMs = clock.wallMs();
      const untilMs = validMs === undefined ? token.untilMs : nowMs + validMs;
      const isKept = this.#origin.kind === 'server';
      this.#last = { ...token, untilMs, renewMs: isKept ? nowMs + renewedPart * (untilMs - nowMs) : 0 };
      return this.#last;
    } catch (error) {
      if (this.#last === undefined || clock.wallMs() >= this.#last.untilMs) throw error;
      this.#logger.warn(
        { reason: (error as Error).message },
        'cannot renew the token; the previous token is used until it expires',
      );
      return this.#last;
    }
  }

  async #inTime(got: Promise<Received>): Promise<Received> {
    const received = await within({ runtime: this.#runtime }, timeoutMs, got);
    if (received !== undefined) return received;
    throw new NetworkError(`no token within ${formatMs(timeoutMs)}`, { outcome: 'definite' });
  }
}

function getterOf(origin: TokenOrigin, logger: ClientLogger): () => Promise<Received> {
  if (origin.kind === 'server') return fromServer(origin, logger);
  const [name, get] =
    origin.kind === 'provider'
      ? ["'oauthBearerProvider'", async () => origin.provider()]
      : [origin.path, async () => decodeText(await readBytes(origin.path))];
  return async () => {
    let given: unknown;
    try {
      given = await get();
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new NetworkError(`${name} returned no token: ${reason}`, { outcome: 'definite', cause });
    }
    return providedToken(typeof given === 'string' ? { value: given } : Object(given), name);
  };
}

function providedToken(given: Readonly<Record<string, unknown>>, source: string): BearerToken {
  const value = checkedToken(given.value ?? given.token, `${source} must provide`);
  const listed = given.extensions ?? {};
  const extensions = listed instanceof Map ? Object.fromEntries(listed) : listed;
  const problem = isObject(extensions) ? extensionsProblem(extensions) : "'extensions' must be an object";
  if (problem !== undefined) throw new AuthenticationError(`in the result of ${source}, ${problem}`);
  const expiry = given.expiryTime ?? given.expiresOnTimestamp ?? given.lifetime;
  return { value, extensions, untilMs: endOf(value) || (typeof expiry === 'number' ? expiry : 0) };
}

function checkedToken(value: unknown, who: string): string {
  const text = typeof value === 'string' ? value.trim() : '';
  // The syntax of RFC 6750. The token need not be a JWT.
  if (/^[\w.~+/-]+=*$/.test(text)) return text;
  const form = "letters, digits and the characters - . _ ~ + / =, without quotes or the prefix 'Bearer'";
  throw new AuthenticationError(`${who} a bearer token as text, which consists of ${form}`);
}

/** Returns the expiry time of a JWT in milliseconds since the epoch, or 0 if the token does not state one. */
function endOf(token: string): number {
  const { exp } = claimsOf(token);
  return typeof exp === 'number' ? exp * 1_000 : 0;
}

/** Describes the claims of the token, for error messages. */
export function describeToken(token: string): string {
  const { sub, iss, aud, exp } = claimsOf(token);
  if ((sub ?? iss ?? aud ?? exp) === undefined) return 'opaque (not a JWT)';
  const end = new Date(Number(exp) * 1_000);
  const until = Number.isNaN(end.getTime()) ? String(exp) : end.toISOString();
  return `of '${sub}', issuer '${iss}', audience '${aud}', until ${until}`;
}

function claimsOf(token: string): Readonly<Record<string, unknown>> {
  try {
    return JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()) ?? {};
  } catch {
    return {};
  }
}

/** The client credentials grant of OAuth 2 (RFC 6749, 4.4). */
function fromServer(server: Server, logger: ClientLogger): () => Promise<Received> {
  const { url, clientId, clientSecret, scope, isUrlEncoded } = server;
  const tls = trustOf(server);
  if (url.protocol === 'http:' && !/^(localhost|127\.[\d.]+|\[::1\])$/.test(url.hostname)) {
    logger.warn({ url: url.origin }, 'the secret of this client is sent without encryption; use https');
  }
  const [id, secret] = isUrlEncoded ? [urlEncoded(clientId), urlEncoded(clientSecret)] : [clientId, clientSecret];
  const headers = {
    authorization: `Basic ${Buffer.from(`${id}:${secret}`).toString('base64')}`,
    'content-type': 'application/x-www-form-urlencoded',
  };
  const body = new URLSearchParams({ grant_type: 'client_credentials', ...(scope && { scope }) }).toString();
  return async () => {
    const request = { body, headers, tls: tls.source(), timeoutMs, responseBytesMax };
    const response = await httpRequest(url, request).catch((cause: Error) => {
      throw new NetworkError(`cannot get a token: ${cause.message}; ${fixOf(cause)}`, { outcome: 'definite', cause });
    });
    return receivedOf(response, server);
  };
}

function receivedOf({ status, body }: { readonly status: number; readonly body: string }, server: Server): Received {
  const { access_token, expires_in, error, error_description } = parsed(body);
  if (status === 200) {
    const seconds = Number(expires_in);
    const value = checkedToken(access_token, `${server.url.origin} must respond with`);
    return { value, extensions: {}, untilMs: endOf(value), validMs: seconds > 0 ? seconds * 1_000 : undefined };
  }
  const said = [error, error_description].filter((text) => typeof text === 'string').join(': ') || `status ${status}`;
  const text = `${server.url.origin} issued no token to client '${server.clientId}': ${said}`;
  if (status >= 500 || status === 429 || status === 408) throw new NetworkError(text, { outcome: 'definite' });
  const fix =
    error === undefined
      ? "check 'sasl.oauthbearer.token.endpoint.url'"
      : "check the client's id, its secret and 'sasl.oauthbearer.scope'";
  throw new AuthenticationError(`${text}; ${fix}`);
}

function parsed(body: string): Readonly<Record<string, unknown>> {
  try {
    return JSON.parse(body) ?? {};
  } catch {
    return {};
  }
}

function trustOf({ tls }: Server): RenewableTls {
  try {
    return new RenewableTls(tls);
  } catch (error) {
    if (error instanceof SslError) throw new ConfigError(`in 'sasl.jaas.config': ${error.message}`, { cause: error });
    throw error;
  }
}

function fixOf(error: Error): string {
  const isUntrusted = error instanceof ConnectionError && error.code === 'tls';
  if (!isUntrusted) return "check 'sasl.oauthbearer.token.endpoint.url'";
  return 'if it uses a private CA, add ssl.truststore.location="/path/ca.pem" to \'sasl.jaas.config\'';
}

function urlEncoded(text: string): string {
  return new URLSearchParams([['', text]]).toString().slice(1);
}

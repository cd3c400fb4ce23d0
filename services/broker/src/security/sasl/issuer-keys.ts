import type { Logger } from '@naru/observability';
import { backoffMs, type Clock, type Timer, type Timers } from '@naru/runtime';
import { createLocalJWKSet, errors, type JSONWebKeySet, type JWTVerifyGetKey, type LocalJWKSet } from 'jose';

export interface IssuerKeysOptions {
  /** URL or file, for the log. */
  readonly source: string;
  /** Fetches the key set as JSON, within seconds. Throws an `Error` that describes the fix. */
  readonly fetch: () => Promise<string>;
  readonly refreshMs: number;
  /** The backoff after a failure. It doubles with each failure. */
  readonly retryMs: number;
  readonly retryMsMax: number;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** The minimum interval between fetches that clients trigger by presenting tokens with unknown keys. */
const unknownKeyIntervalMs = 60_000;
/** A persistent failure is logged again after this time. */
const logIntervalMs = 60_000;

/**
 * The public keys that verify an issuer's tokens. They are fetched in the background, and authentication uses the
 * cached keys. While the issuer does not respond, the last keys remain in use.
 */
export class IssuerKeys {
  readonly #options: IssuerKeysOptions;
  #keys: LocalJWKSet | undefined;
  #text = '';
  #running: Promise<void> | undefined;
  #timer: Timer | undefined;
  #failures = 0;
  #logged: { readonly reason: string; readonly atMs: number } | undefined;
  #nextUnknownMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(options: IssuerKeysOptions) {
    this.#options = options;
  }

  /** Fetches the keys now and periodically. Resolves after the first attempt, even if it failed. */
  start(): Promise<void> {
    return this.#refresh();
  }

  /** The reason why no keys are available yet, or undefined if keys are available. */
  get problem(): string | undefined {
    return this.#keys === undefined ? (this.#logged?.reason ?? 'they were not fetched yet') : undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  readonly find: JWTVerifyGetKey = async (header, token) => {
    try {
      return await this.#find(header, token);
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
      if (!(await this.#isRefreshed())) throw error;
      return this.#find(header, token);
    }
  };

  readonly #find: JWTVerifyGetKey = (header, token) => {
    if (this.#keys === undefined) throw new Error(`the issuer's keys are missing: ${this.problem}`);
    return this.#keys(header, token);
  };

  /** Whether the keys may have been updated. All authentications with unknown keys wait for the same fetch. */
  async #isRefreshed(): Promise<boolean> {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#running === undefined) {
      if (nowMs < this.#nextUnknownMs) return false;
      this.#nextUnknownMs = nowMs + unknownKeyIntervalMs;
    }
    await this.#refresh();
    return true;
  }

  #refresh(): Promise<void> {
    this.#running ??= this.#fetch().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #fetch(): Promise<void> {
    const { fetch, timers, refreshMs, retryMs, retryMsMax } = this.#options;
    this.#timer?.cancel();
    let pauseMs = refreshMs;
    try {
      this.#use(await fetch());
    } catch (error) {
      pauseMs = backoffMs(this.#failures++, retryMs, Math.min(retryMsMax, refreshMs));
      this.#logFailure((error as Error).message);
    }
    if (!this.#isClosed) this.#timer = timers.after(pauseMs, () => void this.#refresh());
  }

  /** Throws if the text is not a key set. */
  #use(text: string): void {
    const { logger, source } = this.#options;
    if (text !== this.#text || this.#keys === undefined) {
      this.#keys = createLocalJWKSet(keySetOf(text));
      this.#text = text;
      const ids = this.#keys.jwks().keys.map(({ kid }) => kid);
      logger.info({ source, keys: ids }, "loaded the issuer's keys for authentication");
    } else if (this.#failures > 0) logger.info({ source }, "the issuer's keys can be fetched again");
    this.#failures = 0;
    this.#logged = undefined;
  }

  #logFailure(reason: string): void {
    const { clock, logger, source } = this.#options;
    const nowMs = clock.monotonicMs();
    if (this.#logged?.reason === reason && nowMs - this.#logged.atMs < logIntervalMs) return;
    this.#logged = { reason, atMs: nowMs };
    const effect = this.#keys === undefined ? 'until then, token authentication fails' : 'the last keys stay in use';
    logger.error({ source, reason }, `cannot fetch the issuer's keys; retrying, ${effect}`);
  }
}

/** Throws an `Error` that describes the expected format. */
export function keySetOf(text: string): JSONWebKeySet {
  let parsed: Partial<JSONWebKeySet> | null | undefined;
  try {
    parsed = JSON.parse(text);
  } catch {}
  const keys = parsed?.keys;
  // An issuer without keys could not sign anything, so such a response is either from the wrong URL or truncated.
  if (Array.isArray(keys) && keys.some((key) => typeof key?.kty === 'string' && key.kty !== 'oct')) {
    return { keys: keys.filter((key) => typeof key?.kty === 'string' && key.kty !== 'oct') };
  }
  throw new Error('this is not a set of public keys ({"keys": […]}): use the jwks_uri of the issuer');
}

import type { Logger } from '@naru/observability';
import type { Clock, PeerCertificate, TlsSource } from '@naru/runtime';
import {
  type CheckCertificate,
  checkClientAuthorities,
  type ExpiryProblem,
  type OwnCertificate,
  RenewableTls,
  type ReplacedAuthority,
  SslError,
  type SslKey,
  type SslValues,
} from '@naru/runtime/certificates';
import { anonymous, type Principal } from './principal.ts';
import { type PrincipalMapping, parsePrincipalMapping } from './principal-mapping.ts';

const dayMs = 86_400_000;

/** Kafka's settings of one listener. */
export interface ListenerTlsSettings extends SslValues {
  readonly 'ssl.principal.mapping.rules': string;
  readonly 'ssl.allow.dn.changes': boolean;
  readonly 'ssl.allow.san.changes': boolean;
}

export interface ListenerTlsOptions {
  readonly listener: string;
  readonly settings: ListenerTlsSettings;
  /** The host name under which clients reach the listener. */
  readonly host: string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Throws if changed settings must not be applied. */
  readonly checkChange?: (settings: ListenerTlsSettings) => void;
}

/** The certificate of a TLS listener, and the mapping of client certificates to principals. */
export class ListenerTls {
  readonly listener: string;
  readonly #options: ListenerTlsOptions;
  readonly #tls: RenewableTls;
  readonly #mapping: PrincipalMapping;
  /** The most recently attempted settings that differ from the properties file. */
  #changed = '{}';

  /** Throws an `SslError` that describes the fix if clients would be unable to use the listener. */
  constructor(options: ListenerTlsOptions) {
    const { listener, settings } = options;
    this.listener = listener;
    this.#options = options;
    checkClientAuthorities(settings);
    try {
      this.#mapping = parsePrincipalMapping(settings['ssl.principal.mapping.rules']);
    } catch (error) {
      const key = 'ssl.principal.mapping.rules';
      throw new SslError(key as SslKey, `'${key}': ${(error as Error).message}`);
    }
    this.#tls = new RenewableTls(settings, this.#check, 'server');
    this.#warnOfGaps();
  }

  get source(): TlsSource {
    return this.#tls.source;
  }

  /** Days until the certificate expires. */
  get daysLeft(): number {
    return ((this.#tls.certificate?.untilMs ?? 0) - this.#options.clock.wallMs()) / dayMs;
  }

  get expiry(): ExpiryProblem | undefined {
    return this.#tls.expiryAt(this.#options.clock.wallMs());
  }

  get replacedAuthority(): ReplacedAuthority | undefined {
    return this.#tls.replacedAuthorityAt(this.#options.clock.wallMs());
  }

  /** The principal that other brokers derive from this listener's certificate. Undefined if no rule matches. */
  get ownPrincipal(): Principal | undefined {
    return this.#mapping(this.#tls.certificate?.subject ?? '');
  }

  /** Undefined if no rule matches the client's certificate, in which case the client is rejected. */
  principalOf(peer: PeerCertificate | undefined): Principal | undefined {
    return peer === undefined ? anonymous : this.#mapping(peer.subject);
  }

  /**
   * Applies renewed files and changed listener settings to new connections. Invalid files and settings are logged and
   * ignored.
   */
  refresh(changed: SslValues = {}): void {
    const { logger, listener, settings } = this.#options;
    try {
      const changes = this.#renew({ ...settings, ...changed }, JSON.stringify(changed));
      if (changes.length === 0) return;
      const until = new Date(this.#tls.certificate?.untilMs ?? 0).toISOString();
      for (const change of changes) logger.info({ listener, until }, change);
      this.#warnOfGaps();
    } catch (error) {
      const reason = (error as Error).message;
      logger.error({ listener, reason }, 'a renewed certificate cannot be used; the previous certificate stays in use');
    }
  }

  #renew(values: ListenerTlsSettings, changed: string): readonly string[] {
    if (changed === this.#changed) return this.#tls.refresh();
    this.#changed = changed;
    checkClientAuthorities(values);
    this.#options.checkChange?.(values);
    return this.#tls.replace(values);
  }

  readonly #check: CheckCertificate = (next, current) => {
    const { listener, settings, clock } = this.#options;
    if (next === undefined) {
      const cure = 'name a PEM, PKCS12 or JKS file with its certificate and key';
      throw new SslError('ssl.keystore.location', `listener ${listener} needs 'ssl.keystore.location': ${cure}`);
    }
    checkDates(next, listener, clock.wallMs());
    this.#checkName(next);
    if (current !== undefined) checkSameIdentity(next, current, settings);
  };

  #checkName(certificate: OwnCertificate): void {
    const { listener, settings, host } = this.#options;
    const algorithm = 'ssl.endpoint.identification.algorithm';
    if (settings[algorithm] === '' || certificate.isFor(host)) return;
    const names = certificate.names.length === 0 ? 'no names' : certificate.names.join(', ');
    throw new SslError(
      'ssl.keystore.location',
      `clients reach listener ${listener} at ${host}, but its certificate is for ${names}: issue one with this name ` +
        `as subject alternative name, or correct 'advertised.listeners' (an empty '${algorithm}' skips this check)`,
    );
  }

  #warnOfGaps(): void {
    const { logger, listener } = this.#options;
    const authority = this.#tls.certificate?.missingAuthority;
    if (authority === undefined) return;
    logger.warn({ listener, authority }, 'clients must trust this CA: the keystore does not lead to a known root');
  }
}

function checkDates({ fromMs, untilMs }: OwnCertificate, listener: string, nowMs: number): void {
  if (nowMs >= fromMs && nowMs < untilMs) return;
  const text =
    nowMs < fromMs
      ? `is not valid before ${new Date(fromMs).toISOString()}`
      : `ended ${new Date(untilMs).toISOString()}`;
  throw new SslError(
    'ssl.keystore.location',
    `the certificate of listener ${listener} ${text}: renew it, or set the clock`,
  );
}

/**
 * As in Kafka, the names and the subject must not change, because clients and operators may identify the listener by
 * them.
 */
function checkSameIdentity(next: OwnCertificate, current: OwnCertificate, settings: ListenerTlsSettings): void {
  if (next.subject !== current.subject && !settings['ssl.allow.dn.changes']) {
    const change = `the subject changes from '${current.subject}' to '${next.subject}'`;
    throw new SslError('ssl.keystore.location', `${change}, which needs a restart or ssl.allow.dn.changes=true`);
  }
  const lost = current.names.filter((name) => !next.names.includes(name));
  if (lost.length === 0 || settings['ssl.allow.san.changes']) return;
  const change = `the new certificate lacks ${lost.join(', ')}`;
  throw new SslError('ssl.keystore.location', `${change}, which needs a restart or ssl.allow.san.changes=true`);
}

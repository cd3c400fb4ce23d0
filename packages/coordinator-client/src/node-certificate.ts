import type { Logger } from '@naru/observability';
import type { Clock, TlsSource } from '@naru/runtime';
import {
  type ExpiryProblem,
  RenewableTls,
  type ReplacedAuthority,
  renewalIntervalMs,
  SslError,
  type SslValues,
} from '@naru/runtime/certificates';

export interface NodeCertificate {
  /** The subject in RFC 2253 format. */
  readonly subject: string;
  /** Supplies the TLS settings of new connections. Changed files are reloaded, and unusable files are ignored. */
  readonly source: TlsSource;
  /** Reports a certificate or CA that has expired or is about to expire. Changed files are reloaded first. */
  expiry(): ExpiryProblem | undefined;
  replacedAuthority(): ReplacedAuthority | undefined;
}

export interface CertificateEdges {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Loads the certificate that a node or a tool uses to connect to coordinators. Throws `SslError`. */
export function openCertificate(values: SslValues, { clock, logger }: CertificateEdges): NodeCertificate {
  const tls = new RenewableTls(values, (next, current) => {
    if (next === undefined) throw missing('ssl.keystore.location', 'a file with its certificate and key');
    if (!values['ssl.truststore.location'] && !values['ssl.truststore.certificates']) {
      throw missing('ssl.truststore.location', "a file with the CA of the cluster's certificates");
    }
    const nowMs = clock.wallMs();
    if (nowMs >= next.untilMs) throw expired(`expired ${new Date(next.untilMs).toISOString()}`);
    if (nowMs < next.fromMs) throw expired(`is not valid before ${new Date(next.fromMs).toISOString()}`);
    if (current !== undefined && current.subject !== next.subject) {
      const change = `from '${current.subject}' to '${next.subject}'`;
      throw new SslError('ssl.keystore.location', `the subject changes ${change}, which requires a restart`);
    }
  });
  let checkedMs = clock.monotonicMs();
  const source: TlsSource = () => {
    if (clock.monotonicMs() - checkedMs >= renewalIntervalMs) {
      checkedMs = clock.monotonicMs();
      try {
        for (const change of tls.refresh()) logger.info({ subject: tls.certificate?.subject }, change);
      } catch (error) {
        const reason = (error as Error).message;
        logger.error({ reason }, 'a renewed certificate cannot be used; the previous certificate remains in use');
      }
    }
    return tls.source();
  };
  const expiry = (): ExpiryProblem | undefined => {
    source();
    return tls.expiryAt(clock.wallMs());
  };
  const replacedAuthority = (): ReplacedAuthority | undefined => tls.replacedAuthorityAt(clock.wallMs());
  return { subject: tls.certificate?.subject ?? '', source, expiry, replacedAuthority };
}

function missing(key: 'ssl.keystore.location' | 'ssl.truststore.location', what: string): SslError {
  return new SslError(key, `'${key}' is missing: with TLS, coordinators and their clients need ${what}`);
}

function expired(text: string): SslError {
  return new SslError('ssl.keystore.location', `the certificate ${text}: renew it, or set the clock`);
}

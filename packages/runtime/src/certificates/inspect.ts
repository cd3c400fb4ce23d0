import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { Duplex } from 'node:stream';
import { rootCertificates, TLSSocket } from 'node:tls';
import { secureContextOf } from '../node/tls/tls-context.ts';
import type { TlsSettings } from '../tls.ts';
import { loadError, SslError, type SslValues } from './stores.ts';
import { subjectOf } from './subject.ts';

/** The certificate that the local endpoint presents. */
export interface OwnCertificate {
  /** The subject in the format of RFC 2253. */
  readonly subject: string;
  /** The subject alternative names in Node's format, such as `DNS:example.com`. */
  readonly names: readonly string[];
  readonly fromMs: number;
  readonly untilMs: number;
  /** The issuer of the last certificate in the chain, if that CA is neither in the truststore nor a public CA. */
  readonly missingAuthority: string | undefined;
  /** Whether a client that connects to this host or address accepts the certificate. */
  isFor(host: string): boolean;
}

/**
 * Reads the local certificate and its key. Returns undefined if there is no certificate, and throws `SslError` if the
 * certificate or the key cannot be used.
 */
export function inspectTls(settings: TlsSettings, values: SslValues): OwnCertificate | undefined {
  const location = values['ssl.keystore.location'] || undefined;
  try {
    const context = secureContextOf(settings);
    if (settings.certificate === undefined) return undefined;
    const socket = new TLSSocket(new Duplex(), { isServer: true, secureContext: context });
    const certificate = socket.getX509Certificate();
    socket.destroy();
    if (certificate === undefined) throw new SslError('ssl.keystore.location', `${location} has no certificate`);
    checkOrder(settings);
    return ownCertificate(certificate, settings);
  } catch (error) {
    throw error instanceof SslError ? error : loadError(error, location);
  }
}

/** Each certificate must be followed by the certificate of its issuer, because Java clients accept no other order. */
function checkOrder({ certificate }: TlsSettings): void {
  const chain = chainOf(certificate ?? '');
  for (const [i, issued] of chain.entries()) {
    const authority = chain[i + 1];
    if (authority === undefined || issued.checkIssued(authority)) continue;
    throw new SslError(
      'ssl.keystore.location',
      `the certificates are not in order: after '${subjectOf(issued.raw)}' must come the certificate of its issuer, ` +
        `but there is '${subjectOf(authority.raw)}'`,
    );
  }
}

function chainOf(text: string): X509Certificate[] {
  const ends = text.split(/(?<=-----END CERTIFICATE-----)/);
  return ends.filter((part) => part.includes('BEGIN')).map((part) => new X509Certificate(part));
}

function ownCertificate(certificate: X509Certificate, settings: TlsSettings): OwnCertificate {
  return {
    missingAuthority: missingAuthorityOf(certificate, settings),
    subject: subjectOf(certificate.raw),
    names: certificate.subjectAltName?.split(', ') ?? [],
    fromMs: Date.parse(certificate.validFrom),
    untilMs: Date.parse(certificate.validTo),
    isFor: (host) => (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined,
  };
}

function missingAuthorityOf(own: X509Certificate, settings: TlsSettings): string | undefined {
  const chain = chainOf(settings.certificate ?? '');
  const anchors = chainOf(settings.authorities ?? '');
  const isAnchored = (link: X509Certificate): boolean =>
    anchors.some((anchor) => link.checkIssued(anchor) || link.raw.equals(anchor.raw));
  const last = chain.at(-1) ?? own;
  if (last.checkIssued(last) || chain.some(isAnchored)) return undefined;
  return rootCertificates.some((root) => last.checkIssued(new X509Certificate(root)))
    ? undefined
    : last.issuer.replaceAll('\n', ', ');
}

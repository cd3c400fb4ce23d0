import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { rootCertificates } from 'node:tls';
import { type Chain, isAnchored, untilMsOf } from './chain.ts';
import type { Identity } from './stores.ts';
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

export function ownCertificate({ chain }: Identity, anchors: readonly X509Certificate[]): OwnCertificate {
  const [certificate] = chain;
  return {
    // Only listeners ask for this, and it takes long to read the public CAs.
    get missingAuthority() {
      return missingAuthorityOf(chain, anchors);
    },
    subject: subjectOf(certificate.raw),
    names: certificate.subjectAltName?.split(', ') ?? [],
    fromMs: Date.parse(certificate.validFrom),
    untilMs: untilMsOf(certificate),
    isFor: (host) => (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined,
  };
}

function missingAuthorityOf(chain: Chain, anchors: readonly X509Certificate[]): string | undefined {
  const last = chain.at(-1) ?? chain[0];
  if (last.checkIssued(last) || isAnchored(chain, anchors)) return undefined;
  return rootCertificates.some((root) => last.checkIssued(new X509Certificate(root)))
    ? undefined
    : last.issuer.replaceAll('\n', ', ');
}

import type { X509Certificate } from 'node:crypto';

/** A certificate, followed by its issuers. */
export type Chain = readonly [X509Certificate, ...X509Certificate[]];

export function untilMsOf(certificate: X509Certificate): number {
  return Date.parse(certificate.validTo);
}

export function latestFirst(certificates: readonly X509Certificate[]): X509Certificate[] {
  return [...certificates].sort((a, b) => untilMsOf(b) - untilMsOf(a));
}

export function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/** Whether a certificate of the chain is a trust anchor or was issued by one. */
export function isAnchored(chain: readonly X509Certificate[], anchors: readonly X509Certificate[]): boolean {
  return chain.some((link) => anchors.some((anchor) => link.raw.equals(anchor.raw) || isIssuedBy(link, anchor)));
}

/**
 * Returns a certificate followed by its issuers, which is the only order that Java clients accept. `certificates` may
 * be unordered, and may contain unrelated certificates or both the old and the renewed certificate of a CA.
 */
export function chainFrom(own: X509Certificate, certificates: readonly X509Certificate[]): Chain {
  // An ordered chain is kept, because its author may have chosen between several paths.
  const isOrdered = certificates.every((link, i) =>
    i === 0 ? link === own : (certificates[i - 1] as X509Certificate).checkIssued(link),
  );
  if (isOrdered) return [own, ...certificates.slice(1)];
  const candidates = latestFirst(certificates);
  const chain: [X509Certificate, ...X509Certificate[]] = [own];
  for (let last = own; !last.checkIssued(last); ) {
    const issuer = candidates.find(
      (other) => !chain.some(({ raw }) => raw.equals(other.raw)) && isIssuedBy(last, other),
    );
    if (issuer === undefined) break;
    chain.push(issuer);
    last = issuer;
  }
  return chain;
}

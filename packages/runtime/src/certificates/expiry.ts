import type { X509Certificate } from 'node:crypto';
import { type Chain, chainFrom, latestFirst, untilMsOf } from './chain.ts';
import { subjectOf } from './subject.ts';

const dayMs = 86_400_000;

/** The time from which connections fail, and the certificate that is the reason. */
export interface Expiry {
  /** Such as `the CA 'CN=root' of the certificate 'CN=broker-1'`. */
  readonly what: string;
  readonly untilMs: number;
}

export interface ExpiryProblem {
  readonly state: 'expiring' | 'expired';
  /** Such as `the certificate 'CN=broker-1' expires in 3 days, at 2031-05-04T10:00:00Z`. */
  readonly text: string;
}

/**
 * Returns the first expiry among a certificate, its CAs, and the truststore as a whole. Other certificates of the
 * truststore are not considered, because truststores commonly keep CAs that are no longer in use.
 */
export function firstExpiry(chain: Chain | undefined, anchors: readonly X509Certificate[]): Expiry | undefined {
  const named = (certificate: X509Certificate): string => `'${subjectOf(certificate.raw)}'`;
  const expiries = (chain === undefined ? [] : pathOf(chain, anchors)).map((link, i, [own = link]) => ({
    what: `${i === 0 ? '' : `the CA ${named(link)} of `}the certificate ${named(own)}`,
    untilMs: untilMsOf(link),
  }));
  const [last] = latestFirst(anchors);
  if (last !== undefined)
    expiries.push({ what: `the last CA of the truststore, ${named(last)},`, untilMs: untilMsOf(last) });
  return expiries.sort((a, b) => a.untilMs - b.untilMs)[0];
}

/**
 * The certificates that a peer with the same truststore verifies. Such a peer uses its own copy of a root CA, which may
 * have been renewed, and continues an incomplete chain with the CAs in the truststore.
 */
function pathOf(chain: Chain, anchors: readonly X509Certificate[]): readonly X509Certificate[] {
  const roots = latestFirst(anchors.filter((anchor) => anchor.checkIssued(anchor)));
  for (const [i, link] of chain.entries()) {
    const root = roots.find(({ subject, publicKey }) => subject === link.subject && publicKey.equals(link.publicKey));
    if (i > 0 && root !== undefined) return [...chain.slice(0, i), root];
  }
  return [...chain, ...chainFrom(chain.at(-1) ?? chain[0], anchors).slice(1)];
}

/** Returns undefined if more than `warningDays` remain. */
export function expiryProblem(
  expiry: Expiry | undefined,
  nowMs: number,
  warningDays: number,
): ExpiryProblem | undefined {
  if (expiry === undefined || expiry.untilMs - nowMs > warningDays * dayMs) return undefined;
  const { what, untilMs } = expiry;
  const time = new Date(untilMs).toISOString().replace('.000', '');
  if (nowMs >= untilMs) return { state: 'expired', text: `${what} expired at ${time}` };
  const days = Math.round((untilMs - nowMs) / dayMs);
  return { state: 'expiring', text: `${what} expires ${days > 1 ? `in ${days} days` : 'soon'}, at ${time}` };
}

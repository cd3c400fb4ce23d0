import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { connect, type DetailedPeerCertificate } from 'node:tls';
import type { Address, TlsSettings } from '@naru/runtime';
import {
  chainFrom,
  type ExpiryProblem,
  expiryProblem,
  firstExpiry,
  RenewableTls,
  readContents,
  SslError,
  type SslValues,
} from '@naru/runtime/certificates';
import type { Finding } from './finding.ts';

const timeoutMs = 2_000;

/** The TLS settings of a listener, of a node's connections to coordinators, or of a client. */
export interface TlsUse {
  readonly values: SslValues;
  /** The advertised host of a listener. It selects among the keys of a keystore. */
  readonly host?: string | undefined;
}

/** `owner` is the node or the client that uses the certificate. */
export function expiryFinding(owner: string, problem: ExpiryProblem | undefined): Finding[] {
  if (problem === undefined) return [];
  const isExpired = problem.state === 'expired';
  return [
    {
      severity: isExpired ? 'error' : 'warning',
      what: `${owner}: ${problem.text}`,
      why: isExpired ? 'new TLS connections fail.' : 'new TLS connections will fail from then on.',
      remedy: 'renew the certificate and replace its file; see "Renewal" in docs/security/tls.md.',
    },
  ];
}

/** Reads the stores as their owner does, and compares their dates with the clock of this machine. */
export function storeFindings(owner: string, uses: readonly TlsUse[], nowMs: number): Finding[] {
  const findings = uses.flatMap((use): Finding[] => {
    try {
      return expiryFinding(owner, open(use).expiryAt(nowMs));
    } catch (error) {
      if (!(error instanceof SslError)) throw error;
      const why = 'it cannot start with these files, and does not reload them.';
      return [
        { severity: 'error', what: `${owner}: ${error.message}`, why, remedy: `correct '${error.key}' or its file.` },
      ];
    }
  });
  return [...new Map(findings.map((finding) => [finding.what, finding])).values()];
}

function open({ values, host }: TlsUse): RenewableTls {
  if (host === undefined) return new RenewableTls(values);
  try {
    const check = (certificate: RenewableTls['certificate']): void => {
      if (!certificate?.isFor(host)) throw new RangeError(`the certificate is not for ${host}`);
    };
    return new RenewableTls(values, check, 'server');
  } catch (error) {
    if (error instanceof SslError) throw error;
    return new RenewableTls(values, undefined, 'server');
  }
}

/**
 * Checks the dates of the chain that a TLS port presents, which needs no access to the host or its HTTP port. The chain
 * is not verified and nothing is sent. A port that does not complete a handshake has other findings.
 */
export async function presentedExpiry(
  { host, port }: Address,
  client: TlsSettings,
  warningDays: number,
): Promise<ExpiryProblem | undefined> {
  const name = isIP(host) === 0 ? { servername: host } : {};
  const identity = { cert: client.certificate, key: client.key, ca: client.authorities };
  const socket = connect({ host, port, ...name, ...identity, rejectUnauthorized: false, timeout: timeoutMs });
  let link = await new Promise<DetailedPeerCertificate | undefined>((resolve) => {
    socket.once('secureConnect', () => resolve(socket.getPeerCertificate(true)));
    for (const event of ['error', 'timeout', 'close']) socket.on(event, () => resolve(undefined));
  });
  socket.end();
  socket.unref();
  const presented = new Set<DetailedPeerCertificate>();
  // A root CA is its own issuer.
  for (; link?.raw !== undefined && !presented.has(link); link = link.issuerCertificate) presented.add(link);
  const certificates = [...presented].map(({ raw }) => new X509Certificate(raw));
  if (certificates[0] === undefined) return undefined;
  const anchors = readContents(Buffer.from(client.authorities ?? '')).trusted;
  return expiryProblem(firstExpiry(chainFrom(certificates[0], certificates), anchors), Date.now(), warningDays);
}

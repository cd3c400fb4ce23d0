import { X509Certificate } from 'node:crypto';
import { subjectOf } from '../certificates/subject.ts';
import type { PeerCertificate, TlsSettings } from '../tls.ts';

/**
 * The contents of a simulated certificate. Nothing is signed or encrypted, because the simulation tests only the
 * consequences of an identity. Nodes can also use real certificates from their settings, in which case only the names
 * are considered.
 */
export interface SimulatedCertificate extends PeerCertificate {
  readonly authority: string;
}

/**
 * Returns the value for `certificate` in the settings of a simulated node. `authorities` is then the name of the CA.
 */
export function simulatedCertificate(certificate: SimulatedCertificate): string {
  return JSON.stringify(certificate);
}

/**
 * Caches the parsed certificate of each settings object, because parsing PEM takes longer than the rest of a simulated
 * handshake.
 */
const known = new WeakMap<TlsSettings, SimulatedCertificate>();

export function certificateIn(settings: TlsSettings): SimulatedCertificate | undefined {
  const { certificate } = settings;
  if (certificate === undefined) return undefined;
  const found = known.get(settings) ?? (isPem(certificate) ? readPem(certificate) : JSON.parse(certificate));
  known.set(settings, found);
  return found;
}

const isPem = (text: string): boolean => text.includes('-----BEGIN');

function readPem(text: string): SimulatedCertificate {
  const certificate = new X509Certificate(text);
  const names = certificate.subjectAltName?.split(', ') ?? [];
  return {
    subject: subjectOf(certificate.raw),
    names: names.map((name) => name.replace(/^[^:]+:/, '')),
    authority: certificate.issuer,
  };
}

function authoritiesIn({ authorities = '' }: TlsSettings): readonly string[] {
  return isPem(authorities) ? [new X509Certificate(authorities).subject] : authorities.split('\n');
}

/** The identities that a handshake establishes, or the reason why one end closes the connection. */
export type HandshakeResult =
  | { readonly client: PeerCertificate | undefined; readonly server: PeerCertificate | undefined }
  | { readonly refusedBy: 'client' | 'server'; readonly reason: string };

export function shakeHands(
  host: string,
  client: TlsSettings | undefined,
  server: TlsSettings | undefined,
): HandshakeResult {
  if (client === undefined && server === undefined) return { client: undefined, server: undefined };
  const notTls = 'the peer does not use TLS';
  if (client === undefined) return { refusedBy: 'server', reason: notTls };
  if (server === undefined) return { refusedBy: 'client', reason: notTls };
  const shown = certificateIn(server);
  const serverProblem = problemOf(shown, client);
  if (serverProblem !== undefined) return { refusedBy: 'client', reason: serverProblem };
  if (client.checksName !== false && !shown?.names.includes(host)) {
    return { refusedBy: 'client', reason: `the certificate is not for ${host}` };
  }
  const wanted = server.clientCertificate ?? 'none';
  const own = wanted === 'none' ? undefined : certificateIn(client);
  const clientProblem = own === undefined && wanted !== 'required' ? undefined : problemOf(own, server);
  if (clientProblem !== undefined) return { refusedBy: 'server', reason: clientProblem };
  return { client: identityOf(own), server: identityOf(shown) };
}

function problemOf(certificate: SimulatedCertificate | undefined, settings: TlsSettings): string | undefined {
  if (certificate === undefined) return 'the peer presented no certificate';
  const isTrusted = authoritiesIn(settings).includes(certificate.authority);
  return isTrusted ? undefined : 'the certificate of the peer is not signed by a trusted CA';
}

function identityOf(certificate: SimulatedCertificate | undefined): PeerCertificate | undefined {
  return certificate && { subject: certificate.subject, names: certificate.names };
}

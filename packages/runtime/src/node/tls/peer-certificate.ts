import type { TLSSocket } from 'node:tls';
import { subjectOf } from '../../certificates/subject.ts';
import type { PeerCertificate } from '../../tls.ts';

/** `DNS:example.com, IP Address:127.0.0.1`. Names with commas are quoted as JSON. */
const alternativeName = /(DNS|IP Address):("(?:[^"\\]|\\.)*"|[^,]*)/g;

/** Returns the certificate of a verified peer, or undefined if the peer presented no certificate. */
export function peerCertificateOf(socket: TLSSocket): PeerCertificate | undefined {
  const certificate = socket.authorized ? socket.getPeerX509Certificate() : undefined;
  if (certificate === undefined) return undefined;
  const names = (certificate.subjectAltName ?? '').matchAll(alternativeName);
  return {
    subject: subjectOf(certificate.raw),
    names: Array.from(names, ([, , name = '']) => (name.startsWith('"') ? String(JSON.parse(name)) : name)),
  };
}

import { X509Certificate } from 'node:crypto';
import type { CertificateAuthority } from '@naru/runtime/certificates';
import { writeAtomically } from './pem-file.ts';
import type { CertificateRequest } from './request.ts';

/** Issues a certificate and writes it, with its new key, to `NAME.pem`. Returns the path of the file. */
export function issueKeystore(
  directory: string,
  authority: CertificateAuthority,
  { name, hosts }: CertificateRequest,
  untilMs: number,
): string {
  const { certificate, key } = authority.issue({ subject: [['CN', name]], names: hosts, untilMs });
  const { subject, issuer } = new X509Certificate(authority.certificate);
  // Peers may trust only the root CA, so a node must also send the certificates of intermediate CAs.
  const intermediates = subject === issuer ? '' : authority.certificate;
  const file = `${directory}/${name}.pem`;
  writeAtomically(file, certificate + intermediates + key);
  return file;
}

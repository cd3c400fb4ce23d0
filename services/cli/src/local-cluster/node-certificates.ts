import { mkdirSync } from 'node:fs';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { issueKeystore } from '../certificates/issue.ts';
import { expiresBefore, readCertificates } from '../certificates/pem-file.ts';
import { authorityFile, keystoreFile, operatorName, securityDirectory, writePrivately } from './security-files.ts';

const yearMs = 365 * 86_400_000;
const validityMs = 10 * yearMs;
/** A cluster can run at least this long before it must be restarted to renew its certificates. */
const leftMsMin = yearMs;

const hosts = ['localhost', '127.0.0.1', '::1'];

/**
 * Issues the certificates of all nodes and of the operator, as `naru certificates` does, unless all of them remain
 * valid. They are issued together while no node is running, and the key of the CA is then discarded, so no file on this
 * machine can be used to issue another certificate that the cluster trusts. `spare` names nodes that may be
 * added while the cluster runs.
 */
export function prepareCertificates(
  dataDirectory: string,
  nodes: readonly string[],
  nowMs: number,
  spare: readonly string[] = [],
): void {
  const names = [...nodes, operatorName];
  const directory = securityDirectory(dataDirectory);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  if (areUsable(dataDirectory, names, nowMs + leftMsMin)) return;
  const untilMs = nowMs + validityMs;
  const authority = new CertificateAuthority('Naru on this machine', { untilMs });
  for (const name of [...names, ...spare]) issueKeystore(directory, authority, { name, hosts }, untilMs);
  writePrivately(authorityFile(dataDirectory), authority.certificate);
}

/** After a crash while the files were written, some certificates can be from a different CA than `ca.pem`. */
function areUsable(dataDirectory: string, names: readonly string[], atMs: number): boolean {
  const [authority] = readCertificates(authorityFile(dataDirectory));
  return names.every((name) => {
    const [certificate] = readCertificates(keystoreFile(dataDirectory, name));
    return authority !== undefined && certificate?.verify(authority.publicKey) && !expiresBefore(certificate, atMs);
  });
}

import type { KeyObject, X509Certificate } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { isIP } from 'node:net';
import { CertificateAuthority, chainFrom, newPrivateKey } from '@naru/runtime/certificates';
import { chainErrors, ignoreInGit } from '@naru/runtime/node';
import { CommandError } from '../command.ts';
import { issueKeystore } from './issue.ts';
import { expiresBefore, readCertificates, readKey, writeAtomically } from './pem-file.ts';
import type { CertificateRequest } from './request.ts';

/** The common name by which the command recognizes a CA that it created and may renew. */
const authorityName = 'Naru authority';
export const authoritySubject = `CN=${authorityName}`;
/** The directory may also contain the password of the first user, as in the instructions for Kubernetes. */
const generatedFiles = ['*.pem', 'ca.key', 'password'];
const dayMs = 86_400_000;
const authorityValidityMs = 3650 * dayMs;

/** A directory with `ca.pem`, optionally `ca.key`, and a file `NAME.pem` for each certificate. */
export class CertificateDirectory {
  readonly #path: string;
  readonly #caFile: string;
  readonly #keyFile: string;
  readonly #validityMs: number;
  readonly #renewsAll: boolean;
  readonly #nowMs = Date.now();

  /** `days` is the validity period of new certificates. */
  constructor(path: string, days: number, { renewsAll = false } = {}) {
    this.#renewsAll = renewsAll;
    this.#path = path;
    this.#caFile = `${path}/ca.pem`;
    this.#keyFile = `${path}/ca.key`;
    this.#validityMs = days * dayMs;
  }

  /** Checks every file before it writes any. Prints a line only for a written file, which the playbooks rely on. */
  async update(requests: readonly CertificateRequest[], isDryRun = false): Promise<void> {
    const existing = this.#checkAuthority();
    const pending: CertificateRequest[] = [];
    for (const request of requests) pending.push(...(await this.#plan(request)));
    const expiresFirst = existing !== undefined && expiresBefore(existing, this.#nowMs + this.#validityMs);
    const needsAuthority = existing === undefined || (expiresFirst && this.#isOwn(existing));
    if (isDryRun) {
      const names = [...(needsAuthority ? ['ca'] : []), ...pending.map(({ name }) => name)];
      for (const name of names) process.stdout.write(`would make ${this.#path}/${name}.pem\n`);
      return;
    }
    if (needsAuthority) this.#writeAuthority();
    else if (expiresBefore(existing, this.#nowMs + this.#validityMs / 3))
      process.stderr.write(`the CA in ${this.#caFile} expires ${existing.validTo}. Replace it in time\n`);
    ignoreInGit(this.#path, generatedFiles);
    if (pending.length === 0) return;
    const certificate = readCertificates(this.#caFile).join('');
    const authority = new CertificateAuthority({ certificate }, { key: this.#key() });
    for (const request of pending)
      process.stdout.write(`made ${issueKeystore(this.#path, authority, request, this.#nowMs + this.#validityMs)}\n`);
  }

  /** Returns the certificate of the CA, or undefined if the directory has no CA yet. */
  #checkAuthority(): X509Certificate | undefined {
    const path = this.#path;
    if (!existsSync(path)) return undefined;
    if (!statSync(path).isDirectory()) throw new CommandError(`${path} is not a directory. Specify another path`);
    if (!existsSync(this.#caFile)) {
      if (!readdirSync(path).some((name) => /^[^.].*\.pem$/.test(name))) return undefined;
      throw new CommandError(`${path} has certificates but no ca.pem. Copy the certificate of their CA there`);
    }
    const [certificate] = readCertificates(this.#caFile);
    if (certificate === undefined)
      throw new CommandError(`${this.#caFile} is not a certificate in PEM format. Copy it there again`);
    if (existsSync(this.#keyFile) && !certificate.checkPrivateKey(this.#key())) {
      throw new CommandError(
        `${this.#keyFile} is not the key of the first certificate in ca.pem. Copy the correct key there, or remove ca.key`,
      );
    }
    if (expiresBefore(certificate, this.#nowMs) && !this.#isOwn(certificate))
      throw new CommandError(`the CA in ${this.#caFile} has expired. Replace it with a valid one`);
    return certificate;
  }

  #key(): KeyObject {
    const key = readKey(this.#keyFile);
    if (key !== undefined) return key;
    throw new CommandError(
      `${this.#keyFile} is not a private key in PEM format without a password. Replace or remove it`,
    );
  }

  #isOwn(authority: X509Certificate): boolean {
    return existsSync(this.#keyFile) && authority.subject === authoritySubject;
  }

  /** A renewed CA keeps its key and subject, so the old and the new `ca.pem` verify the same certificates. */
  #writeAuthority(): void {
    mkdirSync(this.#path, { recursive: true, mode: 0o700 });
    const key = newPrivateKey().export({ type: 'pkcs8', format: 'pem' }) as string;
    if (!existsSync(this.#keyFile)) writeAtomically(this.#keyFile, key, { keepsExisting: true });
    const options = { key: this.#key(), untilMs: this.#nowMs + authorityValidityMs };
    writeAtomically(this.#caFile, new CertificateAuthority(authorityName, options).certificate);
    chmodSync(this.#caFile, 0o644);
    process.stdout.write(`made ${this.#caFile}\n`);
  }

  /** Returns the certificate to issue for a request, or an empty list if the existing file is kept. */
  async #plan({ name, hosts }: CertificateRequest): Promise<CertificateRequest[]> {
    const file = `${this.#path}/${name}.pem`;
    const old = existsSync(file) ? await this.#checkKeystore(file) : undefined;
    const added = hosts.filter((host) => old === undefined || !isFor(old, host));
    const reason = this.#reasonToIssue(old, added);
    if (reason === undefined) return [];
    if (existsSync(this.#caFile) && !existsSync(this.#keyFile)) {
      const why = `ca.key is not in ${this.#path}`;
      if (reason !== 'expires soon') throw new CommandError(`${file} ${reason}. Put one from your CA there: ${why}`);
      process.stderr.write(`${file} expires soon. Replace it in time: ${why}\n`);
      return [];
    }
    if (old !== undefined && old.subject !== `CN=${name}`)
      throw new CommandError(
        `${file} ${reason}, and its subject is not CN=${name}. Replace the file, or remove it to get a new one`,
      );
    // A running broker accepts a renewed certificate only if it has all names of the old certificate.
    return [{ name, hosts: [...hostsOf(old), ...added] }];
  }

  #reasonToIssue(old: X509Certificate | undefined, added: readonly string[]): string | undefined {
    if (old === undefined) return 'does not exist';
    if (added.length > 0) return `is not for ${added[0]}`;
    if (expiresBefore(old, this.#nowMs)) return 'has expired';
    if (this.#renewsAll) return 'is to be renewed';
    return expiresBefore(old, this.#nowMs + this.#validityMs / 3) ? 'expires soon' : undefined;
  }

  /** Rejects a file that is unusable regardless of its names and dates. It may be a mistake, so it is not replaced. */
  async #checkKeystore(file: string): Promise<X509Certificate> {
    const fix = existsSync(this.#keyFile)
      ? 'Correct the file, or remove it to get a new one'
      : 'Put the correct file there';
    const [certificates, key, trusted] = [readCertificates(file), readKey(file), readCertificates(this.#caFile)];
    const certificate = key && certificates.find((one) => one.checkPrivateKey(key));
    if (key === undefined || certificate === undefined)
      throw new CommandError(
        `${file} does not have a certificate and its private key without a password, in PEM format. ${fix}`,
      );
    const chain = chainFrom(certificate, certificates);
    const errors = await chainErrors({
      certificate: chain.join(''),
      key: key.export({ type: 'pkcs8', format: 'pem' }) as string,
      authorities: trusted.join(''),
    }).catch((error: Error) => [error.message]);
    // OpenSSL reports only its last error, so an error about dates can hide an unknown issuer.
    const error = isSignedBy(trusted, chain)
      ? errors.find((code) => code !== 'CERT_HAS_EXPIRED' && code !== 'CERT_NOT_YET_VALID')
      : 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY';
    if (error !== undefined)
      throw new CommandError(`${file} cannot be used with ${this.#caFile}: error ${error}. ${fix}`);
    return certificate;
  }
}

/** Whether signatures lead from the first certificate of `chain` to a trusted certificate, which need not be a root. */
function isSignedBy(trusted: readonly X509Certificate[], [first, ...rest]: readonly X509Certificate[]): boolean {
  if (first === undefined) return false;
  const isIssuer = (other: X509Certificate): boolean => first.checkIssued(other) && first.verify(other.publicKey);
  if (trusted.some((anchor) => anchor.raw.equals(first.raw) || isIssuer(anchor))) return true;
  const issuer = rest.find(isIssuer);
  return issuer !== undefined && isSignedBy(trusted, [issuer, ...rest.filter((other) => other !== issuer)]);
}

export function hostsOf(certificate: X509Certificate | undefined): string[] {
  const entries = (certificate?.subjectAltName ?? '').split(', ');
  return entries.flatMap((entry) => /^(?:DNS|IP Address):(.*)/.exec(entry)?.[1] ?? []);
}

function isFor(certificate: X509Certificate, host: string): boolean {
  const match = isIP(host) === 0 ? certificate.checkHost(host, { subject: 'never' }) : certificate.checkIP(host);
  return match !== undefined;
}

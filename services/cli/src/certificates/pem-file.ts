import { type KeyObject, randomUUID, type X509Certificate } from 'node:crypto';
import { linkSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { readContents } from '@naru/runtime/certificates';

/** The path of a file, or its contents. */
type Source = string | Buffer | undefined;

function contentsOf(source: Source): ReturnType<typeof readContents> {
  return readContents(typeof source === 'string' ? readFileSync(source) : (source ?? Buffer.alloc(0)));
}

/** Returns the certificates in a file, or an empty list if the file is missing or invalid. */
export function readCertificates(file: Source): readonly X509Certificate[] {
  try {
    return contentsOf(file).certificates;
  } catch {
    return [];
  }
}

/** Returns the private key in a file, or undefined if the file has no key that can be read without a password. */
export function readKey(file: Source): KeyObject | undefined {
  try {
    return contentsOf(file).keys[0]?.open('');
  } catch {
    return undefined;
  }
}

export function expiresBefore(certificate: X509Certificate, ms: number): boolean {
  return Date.parse(certificate.validTo) <= ms;
}

/** Writes a file atomically. With `keepsExisting`, the first of several concurrent writers wins. */
export function writeAtomically(file: string, content: string | Buffer, { keepsExisting = false } = {}): void {
  const temporary = `${file}.${randomUUID()}.new`;
  try {
    writeFileSync(temporary, content, { mode: 0o600, flush: true });
    (keepsExisting ? linkSync : renameSync)(temporary, file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  } finally {
    rmSync(temporary, { force: true });
  }
}

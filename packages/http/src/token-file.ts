import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { isSecret } from './credentials.ts';

const ownerOnly = 0o600;

/**
 * A random token that is valid for the lifetime of the process, stored in a file that only the process's user can read.
 */
export class TokenFile {
  readonly path: string;
  readonly #token = randomBytes(32).toString('base64url');

  constructor(path: string) {
    this.path = path;
  }

  /** Writes the file unless it already contains the token. Throws if the write fails. */
  write(): void {
    const content = `${this.#token}\n`;
    const size = statSync(this.path, { throwIfNoEntry: false })?.size;
    if (size === content.length && readFileSync(this.path, 'utf8') === content) return;
    // An existing file would keep its permissions, and could be a symbolic link.
    const next = `${this.path}.new`;
    mkdirSync(dirname(next), { recursive: true });
    rmSync(next, { force: true });
    writeFileSync(next, content, { mode: ownerOnly, flag: 'wx' });
    renameSync(next, this.path);
  }

  /** Compares in constant time, regardless of how much of the token is correct. */
  matches(candidate: string): boolean {
    return isSecret(candidate, this.#token);
  }
}

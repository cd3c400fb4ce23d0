import { readFileSync, statSync } from 'node:fs';
import type { TlsSource } from '../tls.ts';
import { AuthorityWatch, type ReplacedAuthority } from './authority-watch.ts';
import { type ExpiryProblem, expiryProblem } from './expiry.ts';
import type { OwnCertificate } from './inspect.ts';
import { readTls, type TlsChoice, type TlsRole } from './read-tls.ts';
import { fileKeys, type SslValues } from './ssl-values.ts';

/** The interval at which certificate files are checked for changes, in milliseconds. */
export const renewalIntervalMs = 10_000;

/** Throws `SslError` if the new certificate cannot replace the current one. */
export type CheckCertificate = (next: OwnCertificate | undefined, current: OwnCertificate | undefined) => void;

/** A change that applies to new connections, as a line for the log. */
export type TlsChange = 'the certificate was renewed' | 'the truststore was reloaded' | 'the TLS settings were changed';

/** The TLS settings of one endpoint. They are reloaded when their files change. */
export class RenewableTls {
  /** For `listen` and `connect`. */
  readonly source: TlsSource = () => this.#current.settings;
  readonly #check: CheckCertificate;
  readonly #role: TlsRole;
  readonly #authority: AuthorityWatch;
  #values: SslValues;
  #stamp: string;
  #current: TlsChoice;
  /** What the files contain, until the check accepts it. A new certificate may only not be valid yet. */
  #pending: readonly TlsChoice[] = [];

  /**
   * Of several keys in a keystore, the most suitable one that passes `check` is used. Throws `SslError` if the stores
   * cannot be used.
   */
  constructor(values: SslValues, check: CheckCertificate = () => {}, role: TlsRole = 'client') {
    this.#check = check;
    this.#role = role;
    this.#values = values;
    this.#stamp = stampOf(values);
    this.#current = this.#choose(readTls(values, readFileSync, role), undefined);
    this.#authority = new AuthorityWatch(this.#current);
  }

  /** The local certificate that is currently in use. */
  get certificate(): OwnCertificate | undefined {
    return this.#current.certificate;
  }

  /** Reports a certificate in use, or one of its CAs, that has expired or is about to expire. */
  expiryAt(nowMs: number): ExpiryProblem | undefined {
    return expiryProblem(this.#current.expiry, nowMs, this.#values['ssl.expiry.warning.days'] ?? 0);
  }

  /** Reports a recent reload that locks out the peers with the previous truststore. */
  replacedAuthorityAt(nowMs: number): ReplacedAuthority | undefined {
    return this.#authority.replacedAt(nowMs);
  }

  /**
   * Reloads the stores if a file has changed since the last attempt, and returns what has changed. If the new stores
   * cannot be used, throws `SslError` once and keeps the current settings.
   */
  refresh(): readonly TlsChange[] {
    // The stamp is taken first, so that a change during the reading causes another attempt.
    const stamp = stampOf(this.#values);
    if (stamp !== this.#stamp) {
      this.#stamp = stamp;
      this.#pending = [];
      this.#pending = readTls(this.#values, readFileSync, this.#role);
      return this.#adopt(this.#pending);
    }
    try {
      return this.#pending.length === 0 ? [] : this.#adopt(this.#pending);
    } catch {
      return [];
    }
  }

  /** Reads the stores with other settings. Returns and throws like `refresh`. */
  replace(values: SslValues): readonly TlsChange[] {
    const stamp = stampOf(values);
    const changes = this.#adopt(readTls(values, readFileSync, this.#role));
    this.#values = values;
    this.#stamp = stamp;
    return changes;
  }

  #adopt(choices: readonly TlsChoice[]): readonly TlsChange[] {
    const current = this.#current;
    const isSame = choices.every((choice) => changesOf(current, choice).length === 0);
    const next = isSame ? current : this.#choose(choices, current.certificate);
    this.#pending = [];
    const changes = changesOf(current, next);
    if (changes.length === 0) return changes;
    this.#current = next;
    this.#authority.adopt(next);
    return changes;
  }

  #choose(choices: readonly TlsChoice[], current: OwnCertificate | undefined): TlsChoice {
    const problems: unknown[] = [];
    for (const choice of choices) {
      try {
        this.#check(choice.certificate, current);
        return choice;
      } catch (error) {
        problems.push(error);
      }
    }
    throw problems[0];
  }
}

function changesOf({ settings: old }: TlsChoice, { settings: next }: TlsChoice): TlsChange[] {
  const options = [old, next].map(({ certificate, key, authorities, ...rest }) => JSON.stringify(rest));
  const changes: TlsChange[] = [];
  if (old.certificate !== next.certificate) changes.push('the certificate was renewed');
  if (old.authorities !== next.authorities) changes.push('the truststore was reloaded');
  if (options[0] !== options[1]) changes.push('the TLS settings were changed');
  return changes;
}

/**
 * Returns a value that changes whenever the files change. Renewal tools replace a file or a link in its path, which
 * changes the inode number. The change time also covers corrected permissions and copies that keep the old time.
 */
function stampOf(values: SslValues): string {
  const stamps = fileKeys.map((key) => {
    const path = values[key];
    try {
      const stat = path ? statSync(path) : undefined;
      return stat && `${stat.ino} ${stat.size} ${stat.mtimeMs} ${stat.ctimeMs}`;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code;
    }
  });
  return stamps.join(',');
}

import { readFileSync, statSync } from 'node:fs';
import type { TlsSettings, TlsSource } from '../tls.ts';
import { inspectTls, type OwnCertificate } from './inspect.ts';
import { type ReadStore, readSslValues, type SslValues } from './stores.ts';

/** The interval at which certificate files are checked for changes, in milliseconds. */
export const renewalIntervalMs = 10_000;

/** Throws `SslError` if the new certificate cannot replace the current one. */
export type CheckCertificate = (next: OwnCertificate | undefined, current: OwnCertificate | undefined) => void;

/** The TLS settings of one endpoint. They are reloaded when their files change. */
export class RenewableTls {
  /** For `listen` and `connect`. */
  readonly source: TlsSource;
  readonly #check: CheckCertificate;
  #values: SslValues;
  #settings: TlsSettings;
  #certificate: OwnCertificate | undefined;
  #stamp: string;

  /** Throws `SslError` if the stores cannot be used. */
  constructor(values: SslValues, check: CheckCertificate = () => {}) {
    this.#check = check;
    this.#values = values;
    this.#stamp = stampOf(values);
    this.#settings = readSslValues(values, readStoreFile);
    this.#certificate = inspectTls(this.#settings, values);
    check(this.#certificate, undefined);
    this.source = () => this.#settings;
  }

  /** The local certificate that is currently in use. */
  get certificate(): OwnCertificate | undefined {
    return this.#certificate;
  }

  /**
   * Reloads the stores if a file has changed since the last attempt. Returns whether new connections now use different
   * settings. If the new stores cannot be used, throws `SslError` and keeps the current settings.
   */
  refresh(): boolean {
    const stamp = stampOf(this.#values);
    if (stamp === this.#stamp) return false;
    this.#stamp = stamp;
    return this.replace(this.#values);
  }

  /** Reads the stores with other settings. Throws like `refresh`. */
  replace(values: SslValues): boolean {
    const settings = readSslValues(values, readStoreFile);
    if (JSON.stringify(settings) === JSON.stringify(this.#settings)) return false;
    const certificate = inspectTls(settings, values);
    this.#check(certificate, this.#certificate);
    this.#values = values;
    this.#stamp = stampOf(values);
    this.#settings = settings;
    this.#certificate = certificate;
    return true;
  }
}

const readStoreFile: ReadStore = (path) => readFileSync(path);

/**
 * Returns a value that changes whenever the files change. Renewal tools replace a file or the link to it, which changes
 * the inode number.
 */
function stampOf(values: SslValues): string {
  const paths = [values['ssl.keystore.location'], values['ssl.truststore.location']];
  const stamps = paths.map((path) => {
    if (!path) return '';
    const stat = statSync(path, { throwIfNoEntry: false });
    return stat === undefined ? 'missing' : `${stat.ino} ${stat.size} ${stat.mtimeMs}`;
  });
  return stamps.join(',');
}

import type { KeyObject, X509Certificate } from 'node:crypto';

/** What a file with certificates and keys contains, whatever its format. */
export interface Contents {
  /** All certificates, in the order of the file. */
  readonly certificates: readonly X509Certificate[];
  /** The certificates that are trust anchors if the file is used as a truststore. */
  readonly trusted: readonly X509Certificate[];
  readonly keys: readonly StoredKey[];
}

export interface StoredKey {
  readonly alias?: string | undefined;
  /** The certificate of the key and its CAs, if the format assigns certificates to keys. */
  readonly chain?: readonly X509Certificate[] | undefined;
  /** Throws a `PasswordError` if the key is encrypted with another password. */
  open(password: string): KeyObject;
}

/** A store or a key is protected by another password. A damaged file can have the same effect. */
export class PasswordError extends RangeError {
  override readonly name = 'PasswordError';

  constructor() {
    super('the password is wrong');
  }
}

export function merged(parts: readonly Contents[]): Contents {
  return {
    certificates: parts.flatMap(({ certificates }) => certificates),
    trusted: parts.flatMap(({ trusted }) => trusted),
    keys: parts.flatMap(({ keys }) => keys),
  };
}

/** Returns the result for the first password that is not rejected with a `PasswordError`. */
export function withAny<Password, Result>(passwords: readonly Password[], use: (password: Password) => Result): Result {
  for (const password of new Set(passwords)) {
    try {
      return use(password);
    } catch (error) {
      if (!(error instanceof PasswordError)) throw error;
    }
  }
  throw new PasswordError();
}

import { createHash, createHmac, pbkdf2Sync, timingSafeEqual } from 'node:crypto';

/** The SCRAM mechanisms, each with its Kafka type number, digest and key length. */
export const scramMechanisms = {
  'SCRAM-SHA-256': { type: 1, digest: 'sha256', keyBytes: 32 },
  'SCRAM-SHA-512': { type: 2, digest: 'sha512', keyBytes: 64 },
} as const;

export type ScramMechanism = keyof typeof scramMechanisms;

export const scramMechanismNames = Object.keys(scramMechanisms) as readonly ScramMechanism[];

export function isScramMechanism(name: string): name is ScramMechanism {
  return Object.hasOwn(scramMechanisms, name);
}

/** Kafka's limits for the iterations of a credential. */
export const scramIterations = { min: 4_096, max: 16_384 } as const;

/** The length of the salts that Naru's tools generate, and the maximum length that a broker accepts. */
export const scramSaltBytes = 24;
export const scramSaltBytesMax = 64;

/**
 * The credential that a broker stores for a password (RFC 5802). It is sufficient to verify a client, but not to
 * authenticate as that client.
 */
export interface ScramCredential {
  readonly salt: Uint8Array;
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
  readonly iterations: number;
}

/**
 * Hashes the raw bytes of the password, as Kafka does. RFC 5802 requires SASLprep first, but applying it would prevent
 * other clients from authenticating with a non-ASCII password.
 */
export function saltPassword(
  mechanism: ScramMechanism,
  password: string,
  { salt, iterations }: Pick<ScramCredential, 'salt' | 'iterations'>,
): Uint8Array {
  const { digest, keyBytes } = scramMechanisms[mechanism];
  return pbkdf2Sync(password, salt, iterations, keyBytes, digest);
}

export interface ScramKeys {
  readonly clientKey: Uint8Array;
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
}

export function scramKeys(mechanism: ScramMechanism, saltedPassword: Uint8Array): ScramKeys {
  const clientKey = hmac(mechanism, saltedPassword, 'Client Key');
  return {
    clientKey,
    storedKey: hash(mechanism, clientKey),
    serverKey: hmac(mechanism, saltedPassword, 'Server Key'),
  };
}

/** The proof that a client knows the password. */
export function clientProof(mechanism: ScramMechanism, keys: ScramKeys, authMessage: string): Uint8Array {
  return xor(keys.clientKey, hmac(mechanism, keys.storedKey, authMessage));
}

/** Verifies a client's proof in constant time. */
export function isClientProof(
  mechanism: ScramMechanism,
  { storedKey }: Pick<ScramCredential, 'storedKey'>,
  authMessage: string,
  proof: Uint8Array,
): boolean {
  if (proof.length !== storedKey.length) return false;
  const clientKey = xor(proof, hmac(mechanism, storedKey, authMessage));
  return timingSafeEqual(hash(mechanism, clientKey), storedKey);
}

/** The proof that a server has the credential. */
export function serverSignature(
  mechanism: ScramMechanism,
  { serverKey }: Pick<ScramCredential, 'serverKey'>,
  authMessage: string,
): Uint8Array {
  return hmac(mechanism, serverKey, authMessage);
}

export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && timingSafeEqual(a, b);
}

function hmac(mechanism: ScramMechanism, key: Uint8Array, text: string): Uint8Array {
  return createHmac(scramMechanisms[mechanism].digest, key).update(text).digest();
}

function hash(mechanism: ScramMechanism, bytes: Uint8Array): Uint8Array {
  return createHash(scramMechanisms[mechanism].digest).update(bytes).digest();
}

function xor(a: Uint8Array, b: Uint8Array): Uint8Array {
  return a.map((byte, index) => byte ^ (b[index] as number));
}

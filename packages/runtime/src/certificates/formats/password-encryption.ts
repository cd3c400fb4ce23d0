import { createHash, pbkdf2Sync } from 'node:crypto';
import { type BerValue, fieldOf, octetsOf, readBer, tags, typeOf } from '../asn1.ts';
import { decipher, keyBytesOf } from './ciphers.ts';
import { PasswordError, withAny } from './contents.ts';

/** Throws a `PasswordError` if the password is wrong. */
type Scheme = (parameters: BerValue, encrypted: Buffer, password: string) => BerValue;

const pbes2Ciphers: Readonly<Record<string, string>> = {
  '1.3.14.3.2.7': 'des-cbc',
  '1.2.840.113549.3.7': 'des-ede3-cbc',
  '2.16.840.1.101.3.4.1.2': 'aes-128-cbc',
  '2.16.840.1.101.3.4.1.22': 'aes-192-cbc',
  '2.16.840.1.101.3.4.1.42': 'aes-256-cbc',
  '1.2.392.200011.61.1.1.1.2': 'camellia-128-cbc',
  '1.2.392.200011.61.1.1.1.3': 'camellia-192-cbc',
  '1.2.392.200011.61.1.1.1.4': 'camellia-256-cbc',
  '1.2.410.200046.1.1.2': 'aria-128-cbc',
  '1.2.410.200046.1.1.7': 'aria-192-cbc',
  '1.2.410.200046.1.1.12': 'aria-256-cbc',
};

/** The identifiers of the digests, and of HMAC with each of them. */
const digests: Readonly<Record<string, string>> = {
  '1.2.840.113549.2.5': 'md5',
  '1.3.14.3.2.26': 'sha1',
  '2.16.840.1.101.3.4.2.4': 'sha224',
  '2.16.840.1.101.3.4.2.1': 'sha256',
  '2.16.840.1.101.3.4.2.2': 'sha384',
  '2.16.840.1.101.3.4.2.3': 'sha512',
  '2.16.840.1.101.3.4.2.5': 'sha512-224',
  '2.16.840.1.101.3.4.2.6': 'sha512-256',
  '1.2.840.113549.2.7': 'sha1',
  '1.2.840.113549.2.8': 'sha224',
  '1.2.840.113549.2.9': 'sha256',
  '1.2.840.113549.2.10': 'sha384',
  '1.2.840.113549.2.11': 'sha512',
  '1.2.840.113549.2.12': 'sha512-224',
  '1.2.840.113549.2.13': 'sha512-256',
};

const schemes: Readonly<Record<string, Scheme>> = {
  '1.2.840.113549.1.5.3': pbes1('md5', 'des-cbc'),
  '1.2.840.113549.1.5.6': pbes1('md5', 'rc2-64-cbc'),
  '1.2.840.113549.1.5.10': pbes1('sha1', 'des-cbc'),
  '1.2.840.113549.1.5.11': pbes1('sha1', 'rc2-64-cbc'),
  '1.2.840.113549.1.5.13': pbes2,
  '1.2.840.113549.1.12.1.1': pkcs12Scheme('rc4'),
  '1.2.840.113549.1.12.1.2': pkcs12Scheme('rc4-40'),
  '1.2.840.113549.1.12.1.3': pkcs12Scheme('des-ede3-cbc'),
  '1.2.840.113549.1.12.1.4': pkcs12Scheme('des-ede-cbc'),
  '1.2.840.113549.1.12.1.5': pkcs12Scheme('rc2-cbc'),
  '1.2.840.113549.1.12.1.6': pkcs12Scheme('rc2-40-cbc'),
  '1.3.6.1.4.1.42.2.17.1.1': jksScheme,
  '1.3.6.1.4.1.42.2.19.1': jceksScheme,
};

/** The same limit as in Java. */
const iterationsMax = 5_000_000;
const sha1Bytes = 20;

/** Decrypts a key or a part of a store. Throws a `PasswordError`, or a `RangeError` for an unknown algorithm. */
export function decrypt(algorithm: BerValue, encrypted: Buffer, password: string): BerValue {
  return entryOf(algorithm, schemes)(algorithm.fields[1] ?? algorithm, encrypted, password);
}

/** The result of a wrong password can have valid padding, but it is practically never exactly one ASN.1 sequence. */
export function plaintextOf(bytes: Buffer): BerValue {
  let value: BerValue | undefined;
  try {
    value = readBer(bytes);
  } catch {}
  if (value?.tag !== tags.sequence || value.bytes.length !== bytes.length) throw new PasswordError();
  return value;
}

export function digestOf(algorithm: BerValue): string {
  return entryOf(algorithm, digests);
}

export function hashOf(digest: string, ...parts: readonly Buffer[]): Buffer {
  return parts.reduce((hash, part) => hash.update(part), createHash(digest)).digest();
}

/**
 * The latest results of `iterated`. A keystore from Java 8 takes about a second to open, and a running broker reloads
 * it for each of its listeners.
 */
const derivations = new Map<string, Buffer>();
const derivationsMax = 32;

/** Hashes `start`, and then each result, `count` times in all. `suffix` is appended each time. */
function iterated(digest: string, count: number, start: Buffer, ...suffix: readonly Buffer[]): Buffer {
  const id = [digest, count, ...[start, ...suffix].map((part) => part.toString('hex'))].join();
  const known = derivations.get(id);
  if (known !== undefined) return known;
  let hash = start;
  for (let left = count; left > 0; left--) hash = hashOf(digest, hash, ...suffix);
  if (derivations.size >= derivationsMax) derivations.clear();
  derivations.set(id, hash);
  return hash;
}

/** The bytes of Java's `char[]`. */
export function utf16Of(text: string): Buffer {
  return Buffer.from(text, 'utf16le').swap16();
}

export function countOf({ content }: BerValue, max = iterationsMax): number {
  const count = content.reduce((sum, byte) => sum * 256 + byte, 0);
  if (count < 1 || count > max) throw new RangeError(`its key derivation has a parameter of ${count}`);
  return count;
}

/** RFC 8018, section 6.1. */
function pbes1(digest: string, cipher: string): Scheme {
  return (parameters, encrypted, password) => {
    const start = Buffer.concat([Buffer.from(password), octetsOf(fieldOf(parameters, 0))]);
    const hash = iterated(digest, countOf(fieldOf(parameters, 1)), start);
    return plaintextOf(decipher(cipher, hash.subarray(0, 8), hash.subarray(8, 16), encrypted));
  };
}

/** RFC 8018, section 6.2. */
function pbes2(parameters: BerValue, encrypted: Buffer, password: string): BerValue {
  const scheme = fieldOf(parameters, 1);
  const cipher = entryOf(scheme, pbes2Ciphers);
  const key = pbkdf2Key(fieldOf(parameters, 0), password, keyBytesOf(cipher));
  return plaintextOf(decipher(cipher, key, octetsOf(fieldOf(scheme, 1)), encrypted));
}

/** RFC 8018, section 5.2. Without `length`, the parameters must state the length of the key. */
export function pbkdf2Key(derivation: BerValue, password: string, length?: number): Buffer {
  entryOf(derivation, { '1.2.840.113549.1.5.12': 'PBKDF2' });
  const inputs = fieldOf(derivation, 1);
  const hmac = inputs.fields.slice(2).find(({ tag }) => tag === tags.sequence);
  const [salt, iterations] = [octetsOf(fieldOf(inputs, 0)), countOf(fieldOf(inputs, 1))];
  const bytes = length ?? countOf(fieldOf(inputs, 2), 128);
  return pbkdf2Sync(password, salt, iterations, bytes, hmac === undefined ? 'sha1' : digestOf(hmac));
}

/** RFC 7292, appendix C. */
function pkcs12Scheme(cipher: string): Scheme {
  return (parameters, encrypted, password) => {
    const inputs = { digest: 'sha1', salt: octetsOf(fieldOf(parameters, 0)), count: countOf(fieldOf(parameters, 1)) };
    return withAny(pkcs12Secrets(password), (secret) => {
      const key = pkcs12Key(inputs, secret, 1, keyBytesOf(cipher));
      return plaintextOf(decipher(cipher, key, pkcs12Key(inputs, secret, 2, 8), encrypted));
    });
  };
}

/**
 * The encodings of a password in PKCS #12 files. Implementations differ in whether the empty password has a terminator,
 * and OpenSSL 1.0 treated each byte of a password as a character.
 */
export function pkcs12Secrets(password: string): Buffer[] {
  const texts = new Set([`${password}\0`, password && `${Buffer.from(password).toString('latin1')}\0`]);
  return [...texts].map(utf16Of);
}

interface Derivation {
  readonly digest: string;
  readonly salt: Buffer;
  readonly count: number;
}

/** RFC 7292, appendix B.2. `purpose` is 1 for a key, 2 for an initialization vector and 3 for the key of a MAC. */
export function pkcs12Key(
  { digest, salt, count }: Derivation,
  secret: Buffer,
  purpose: number,
  length: number,
): Buffer {
  const blockBytes = /^sha(384|512)/.test(digest) ? 128 : 64;
  const inBlocks = (bytes: Buffer): Buffer =>
    bytes.length === 0 ? bytes : Buffer.alloc(Math.ceil(bytes.length / blockBytes) * blockBytes, bytes);
  const input = Buffer.concat([inBlocks(salt), inBlocks(secret)]);
  let output = Buffer.alloc(0);
  while (output.length < length) {
    const hash = iterated(digest, count, Buffer.concat([Buffer.alloc(blockBytes, purpose), input]));
    output = Buffer.concat([output, hash]);
    // Each block of the input is a big-endian number, to which the repeated hash and 1 are added.
    const addend = inBlocks(hash);
    for (let at = input.length - 1, carry = 0; at >= 0; at--) {
      const inBlock = at % blockBytes;
      const sum = input.readUInt8(at) + addend.readUInt8(inBlock) + (inBlock === blockBytes - 1 ? 1 : carry);
      input[at] = sum & 0xff;
      carry = sum >> 8;
    }
  }
  return output.subarray(0, length);
}

/** A key in a JKS file consists of a salt, the key masked with a chain of SHA-1 hashes, and a checksum. */
function jksScheme(_: BerValue, encrypted: Buffer, password: string): BerValue {
  const secret = utf16Of(password);
  const plain = Buffer.from(encrypted.subarray(sha1Bytes, -sha1Bytes));
  let mask = encrypted.subarray(0, sha1Bytes);
  for (const [at, byte] of plain.entries()) {
    if (at % sha1Bytes === 0) mask = hashOf('sha1', secret, mask);
    plain[at] = byte ^ mask.readUInt8(at % sha1Bytes);
  }
  if (!hashOf('sha1', secret, plain).equals(encrypted.subarray(-sha1Bytes))) throw new PasswordError();
  return readBer(plain);
}

/** Java's PBEWithMD5AndTripleDES hashes each half of the salt separately. */
function jceksScheme(parameters: BerValue, encrypted: Buffer, password: string): BerValue {
  const [salt, secret] = [octetsOf(fieldOf(parameters, 0)), Buffer.from(password)];
  const halves = [salt.subarray(0, 4), salt.subarray(4)];
  const derived = Buffer.concat(halves.map((half) => iterated('md5', countOf(fieldOf(parameters, 1)), half, secret)));
  return plaintextOf(decipher('des-ede3-cbc', derived.subarray(0, 24), derived.subarray(24), encrypted));
}

function entryOf<Entry>(algorithm: BerValue, known: Readonly<Record<string, Entry>>): Entry {
  const entry = known[typeOf(algorithm)];
  if (entry !== undefined) return entry;
  throw new RangeError(`its algorithm (${typeOf(algorithm)}) is not supported; export it again with AES encryption`);
}

import { createDecipheriv, createHash, getCipherInfo, pbkdf2Sync } from 'node:crypto';
import { type BerValue, fieldOf, octetsOf, readBer } from './ber.ts';
import { readOid, tags } from './der.ts';

const pbes2 = '1.2.840.113549.1.5.13';
const keyDerivations: Readonly<Record<string, string>> = { '1.2.840.113549.1.5.12': 'pbkdf2' };

/** The schemes of RFC 7292, appendix C, that OpenSSL 3 still supports. */
const pkcs12Ciphers: Readonly<Record<string, string>> = {
  '1.2.840.113549.1.12.1.3': 'des-ede3-cbc',
  '1.2.840.113549.1.12.1.4': 'des-ede-cbc',
};

const pbes2Ciphers: Readonly<Record<string, string>> = {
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

const digests: Readonly<Record<string, string>> = {
  '1.2.840.113549.2.7': 'sha1',
  '1.2.840.113549.2.8': 'sha224',
  '1.2.840.113549.2.9': 'sha256',
  '1.2.840.113549.2.10': 'sha384',
  '1.2.840.113549.2.11': 'sha512',
  '1.2.840.113549.2.12': 'sha512-224',
  '1.2.840.113549.2.13': 'sha512-256',
};

/** The same limit as in Java. */
const iterationsMax = 5_000_000;
const sha1BlockBytes = 64;

/** Decrypts a value of a PKCS #12 file. Throws a `RangeError` for an unknown algorithm. */
export function decrypt(algorithm: BerValue, encrypted: Buffer, password: string): BerValue {
  const parameters = fieldOf(algorithm, 1);
  if (readOid(fieldOf(algorithm, 0).content) === pbes2) return decryptPbes2(parameters, encrypted, password);
  const cipher = nameOf(algorithm, pkcs12Ciphers);
  const decryptWith = (secret: Buffer): BerValue => {
    const key = pkcs12Key(parameters, secret, 1, keyBytesOf(cipher));
    return deciphered(cipher, key, pkcs12Key(parameters, secret, 2, 8), encrypted);
  };
  try {
    return decryptWith(Buffer.from(`${password}\0`, 'utf16le').swap16());
  } catch (error) {
    // Implementations differ in whether the empty password has a terminator.
    if (password !== '') throw error;
    return decryptWith(Buffer.alloc(0));
  }
}

/** RFC 8018, section 6.2. */
function decryptPbes2(parameters: BerValue, encrypted: Buffer, password: string): BerValue {
  const [derivation, scheme] = [fieldOf(parameters, 0), fieldOf(parameters, 1)];
  nameOf(derivation, keyDerivations);
  const cipher = nameOf(scheme, pbes2Ciphers);
  const inputs = fieldOf(derivation, 1);
  const hmac = inputs.fields.slice(2).find(({ tag }) => tag === tags.sequence);
  const digest = hmac === undefined ? 'sha1' : nameOf(hmac, digests);
  const key = pbkdf2Sync(password, octetsOf(fieldOf(inputs, 0)), iterationsOf(inputs), keyBytesOf(cipher), digest);
  return deciphered(cipher, key, octetsOf(fieldOf(scheme, 1)), encrypted);
}

/** RFC 7292, appendix B.2, with SHA-1. `purpose` is 1 for a key and 2 for an initialization vector. */
function pkcs12Key(parameters: BerValue, secret: Buffer, purpose: number, length: number): Buffer {
  const inBlocks = (bytes: Buffer): Buffer =>
    bytes.length === 0 ? bytes : Buffer.alloc(Math.ceil(bytes.length / sha1BlockBytes) * sha1BlockBytes, bytes);
  const input = Buffer.concat([inBlocks(octetsOf(fieldOf(parameters, 0))), inBlocks(secret)]);
  let output = Buffer.alloc(0);
  while (output.length < length) {
    let hash: Buffer = Buffer.concat([Buffer.alloc(sha1BlockBytes, purpose), input]);
    for (let left = iterationsOf(parameters); left > 0; left--) hash = createHash('sha1').update(hash).digest();
    output = Buffer.concat([output, hash]);
    // Each block of the input is a big-endian number, to which the repeated hash and 1 are added.
    const addend = inBlocks(hash);
    for (let at = input.length - 1, carry = 0; at >= 0; at--) {
      const inBlock = at % sha1BlockBytes;
      const sum = input.readUInt8(at) + addend.readUInt8(inBlock) + (inBlock === sha1BlockBytes - 1 ? 1 : carry);
      input[at] = sum & 0xff;
      carry = sum >> 8;
    }
  }
  return output.subarray(0, length);
}

function deciphered(cipher: string, key: Buffer, iv: Buffer, encrypted: Buffer): BerValue {
  const decipher = createDecipheriv(cipher, key, iv);
  return readBer(Buffer.concat([decipher.update(encrypted), decipher.final()]));
}

function keyBytesOf(cipher: string): number {
  return getCipherInfo(cipher)?.keyLength ?? 0;
}

function iterationsOf(parameters: BerValue): number {
  const count = fieldOf(parameters, 1).content.reduce((sum, byte) => sum * 256 + byte, 0);
  if (count < 1 || count > iterationsMax) throw new RangeError(`it derives its key in ${count} iterations`);
  return count;
}

function nameOf(algorithm: BerValue, known: Readonly<Record<string, string>>): string {
  const oid = readOid(fieldOf(algorithm, 0).content);
  const name = known[oid];
  if (name !== undefined) return name;
  throw new RangeError(`its encryption (${oid}) is not supported; convert it to PEM with 'openssl pkcs12 -nodes'`);
}

import { createPrivateKey, type KeyObject } from 'node:crypto';
import { type BerValue, fieldOf, octetsOf, tags } from '../asn1.ts';
import { decipher, keyBytesOf } from './ciphers.ts';
import { PasswordError } from './contents.ts';
import { decrypt, hashOf, plaintextOf } from './password-encryption.ts';

/** Reads a key in the format of PKCS #8 with or without encryption, PKCS #1 (RSA) or SEC 1 (EC). */
export function openKey(value: BerValue, password: string): KeyObject {
  if (fieldOf(value, 0).tag === tags.sequence) return openEncrypted(value, password);
  const { tag } = fieldOf(value, 1);
  const type = tag === tags.sequence ? 'pkcs8' : tag === tags.integer ? 'pkcs1' : 'sec1';
  return createPrivateKey({ key: value.bytes, format: 'der', type });
}

function openEncrypted(value: BerValue, password: string): KeyObject {
  try {
    const { bytes } = decrypt(fieldOf(value, 0), octetsOf(fieldOf(value, 1)), password);
    return createPrivateKey({ key: bytes, format: 'der', type: 'pkcs8' });
  } catch (error) {
    if (error instanceof PasswordError) throw error;
    // OpenSSL knows some rare schemes, such as scrypt.
    try {
      return createPrivateKey({ key: value.bytes, format: 'der', type: 'pkcs8', passphrase: password });
    } catch (reason) {
      throw /decrypt/i.test(String(reason)) ? new PasswordError() : error;
    }
  }
}

/** The `DEK-Info` header of a key in OpenSSL's traditional PEM format. */
export interface PemEncryption {
  readonly cipher: string;
  readonly iv: Buffer;
}

export function openTraditionalKey(encrypted: Buffer, { cipher, iv }: PemEncryption, password: string): KeyObject {
  const length = keyBytesOf(cipher);
  let key = Buffer.alloc(0);
  while (key.length < length) {
    key = Buffer.concat([key, hashOf('md5', key.subarray(-16), Buffer.from(password), iv.subarray(0, 8))]);
  }
  return openKey(plaintextOf(decipher(cipher, key.subarray(0, length), iv, encrypted)), password);
}

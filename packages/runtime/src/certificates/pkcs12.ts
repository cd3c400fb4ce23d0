import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import type { KeyPair } from './authority.ts';
import { type BerValue, fieldOf, octetsOf, readBer } from './ber.ts';
import { readOid, tags } from './der.ts';
import { decrypt } from './password-encryption.ts';

const oids = {
  data: '1.2.840.113549.1.7.1',
  encryptedData: '1.2.840.113549.1.7.6',
  keyBag: '1.2.840.113549.1.12.10.1.1',
  encryptedKeyBag: '1.2.840.113549.1.12.10.1.2',
  certificateBag: '1.2.840.113549.1.12.10.1.3',
  nestedBags: '1.2.840.113549.1.12.10.1.6',
} as const;

/**
 * Returns the first private key of a PKCS #12 file (RFC 7292) and its certificate chain, in PEM format. Throws if the
 * file cannot be used.
 *
 * Node can load such a file directly, but it then also trusts every CA in the file. A keystore must only identify its
 * owner. Only the truststore determines which CAs are trusted.
 */
export function readPkcs12(bytes: Uint8Array, password: string): KeyPair {
  // OpenSSL verifies the password and the integrity of the file. This context is never used for a connection.
  createSecureContext({ pfx: Buffer.from(bytes), passphrase: password });
  const contents = readBer(octetsOf(fieldOf(readBer(Buffer.from(bytes)), 1, 1, 0)));
  const bags = contents.fields.flatMap((content) => bagsIn(content, password)).flatMap(flattened);
  const key = bags.map((bag) => keyIn(bag, password)).find((found) => found !== undefined);
  const certificates = bags
    .filter((bag) => typeOf(bag) === oids.certificateBag)
    .map((bag) => fieldOf(bag, 1, 0, 1, 0))
    .filter(({ tag }) => tag !== tags.ia5)
    .map((value) => new X509Certificate(octetsOf(value)));
  const own = key && certificates.find((certificate) => certificate.checkPrivateKey(key));
  if (key === undefined || own === undefined) throw new RangeError('it has no private key with a certificate');
  return {
    certificate: chainFrom(own, certificates).join(''),
    key: key.export({ type: 'pkcs8', format: 'pem' }) as string,
  };
}

function typeOf(value: BerValue): string {
  return readOid(fieldOf(value, 0).content);
}

function bagsIn(content: BerValue, password: string): readonly BerValue[] {
  if (typeOf(content) === oids.data) return readBer(octetsOf(fieldOf(content, 1, 0))).fields;
  if (typeOf(content) !== oids.encryptedData) return [];
  const encrypted = fieldOf(content, 1, 0, 1);
  return decrypt(fieldOf(encrypted, 1), octetsOf(fieldOf(encrypted, 2)), password).fields;
}

function flattened(bag: BerValue): BerValue[] {
  return typeOf(bag) === oids.nestedBags ? fieldOf(bag, 1, 0).fields.flatMap(flattened) : [bag];
}

function keyIn(bag: BerValue, password: string): KeyObject | undefined {
  const type = typeOf(bag);
  if (type !== oids.keyBag && type !== oids.encryptedKeyBag) return undefined;
  const value = fieldOf(bag, 1, 0);
  const { bytes } = type === oids.keyBag ? value : decrypt(fieldOf(value, 0), octetsOf(fieldOf(value, 1)), password);
  return createPrivateKey({ key: bytes, format: 'der', type: 'pkcs8' });
}

/**
 * The certificates in the file are unordered. The file may also contain unrelated certificates, or both the old and the
 * renewed certificate of a CA.
 */
function chainFrom(own: X509Certificate, certificates: readonly X509Certificate[]): X509Certificate[] {
  const latestFirst = [...certificates].sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo));
  const chain = [own];
  for (let last = own; !last.checkIssued(last); ) {
    const issuer = latestFirst.find((other) => !chain.includes(other) && last.checkIssued(other));
    if (issuer === undefined) break;
    chain.push(issuer);
    last = issuer;
  }
  return chain;
}

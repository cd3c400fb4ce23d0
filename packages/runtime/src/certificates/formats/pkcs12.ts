import { createHmac, X509Certificate } from 'node:crypto';
import { type BerValue, fieldOf, octetsOf, readBer, tags, typeOf } from '../asn1.ts';
import { type Contents, PasswordError, type StoredKey } from './contents.ts';
import { countOf, decrypt, digestOf, hashOf, pbkdf2Key, pkcs12Key, pkcs12Secrets } from './password-encryption.ts';
import { openKey } from './private-key.ts';

const oids = {
  data: '1.2.840.113549.1.7.1',
  encryptedData: '1.2.840.113549.1.7.6',
  keyBag: '1.2.840.113549.1.12.10.1.1',
  encryptedKeyBag: '1.2.840.113549.1.12.10.1.2',
  certificateBag: '1.2.840.113549.1.12.10.1.3',
  nestedBags: '1.2.840.113549.1.12.10.1.6',
  friendlyName: '1.2.840.113549.1.9.20',
  localKeyId: '1.2.840.113549.1.9.21',
  trustedByJava: '2.16.840.1.113894.746875.1.1',
  pbmac1: '1.2.840.113549.1.5.14',
} as const;

/**
 * Reads a PKCS #12 file (RFC 7292). As in Java, its integrity is verified only if there is a password. Throws a
 * `RangeError`.
 *
 * Node can load such a file directly, but it then also trusts every CA in the file. A keystore must only identify its
 * owner. Only the truststore determines which CAs are trusted.
 */
export function readPkcs12(file: BerValue, password: string | undefined): Contents {
  const [covered, mac] = [octetsOf(fieldOf(file, 1, 1, 0)), file.fields[2]];
  if (mac !== undefined && password !== undefined) verify(mac, covered, password);
  const bags = readBer(covered)
    .fields.flatMap((content) => bagsIn(content, password ?? ''))
    .flatMap(flattened);
  const entries = bags
    .filter((bag) => typeOf(bag) === oids.certificateBag && fieldOf(bag, 1, 0, 1, 0).tag !== tags.ia5)
    .map((bag) => ({ bag, certificate: new X509Certificate(octetsOf(fieldOf(bag, 1, 0, 1, 0))) }));
  const keys = bags.filter((bag) => typeOf(bag) === oids.keyBag || typeOf(bag) === oids.encryptedKeyBag).map(keyIn);
  // Java trusts the certificates that keytool has marked and those of keys, but not the CAs in the chain of a key.
  const marked = entries.filter(({ bag }) => attributeOf(bag, oids.trustedByJava) ?? attributeOf(bag, oids.localKeyId));
  // OpenSSL marks nothing when it writes a file that consists of certificates.
  const trusted = marked.length === 0 && keys.length === 0 ? entries : marked;
  return {
    certificates: entries.map(({ certificate }) => certificate),
    trusted: trusted.map(({ certificate }) => certificate),
    keys,
  };
}

function verify(mac: BerValue, covered: Buffer, password: string): void {
  const [algorithm, expected] = [fieldOf(mac, 0, 0), octetsOf(fieldOf(mac, 0, 1))];
  const isValid = (digest: string, key: Buffer): boolean =>
    createHmac(digest, key).update(covered).digest().equals(expected);
  if (typeOf(algorithm) === oids.pbmac1) {
    // RFC 9579.
    if (isValid(digestOf(fieldOf(algorithm, 1, 1)), pbkdf2Key(fieldOf(algorithm, 1, 0), password))) return;
    throw new PasswordError();
  }
  const digest = digestOf(algorithm);
  const inputs = { digest, salt: octetsOf(fieldOf(mac, 1)), count: mac.fields[2] ? countOf(mac.fields[2]) : 1 };
  const keyOf = (secret: Buffer): Buffer => pkcs12Key(inputs, secret, 3, hashOf(digest).length);
  if (!pkcs12Secrets(password).some((secret) => isValid(digest, keyOf(secret)))) throw new PasswordError();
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

function attributeOf(bag: BerValue, oid: string): BerValue | undefined {
  return bag.fields[2]?.fields.find((attribute) => typeOf(attribute) === oid)?.fields[1]?.fields[0];
}

function keyIn(bag: BerValue): StoredKey {
  const name = attributeOf(bag, oids.friendlyName);
  return {
    alias: name && Buffer.from(octetsOf(name)).swap16().toString('utf16le'),
    open: (password) => openKey(fieldOf(bag, 1, 0), password),
  };
}

import { X509Certificate } from 'node:crypto';
import { readBer } from '../asn1.ts';
import { type Contents, merged, PasswordError } from './contents.ts';
import { hashOf, utf16Of } from './password-encryption.ts';
import { openKey } from './private-key.ts';

const entryTags = { privateKey: 1, certificate: 2, secretKey: 3 } as const;
const digestBytes = 20;
/** Java mixes this text into the digest of the file. */
const digestText = Buffer.from('Mighty Aphrodite');
const sealAlgorithm = 'PBEWithMD5AndTripleDES';
const serializedString = 0x74;

/** Whether the bytes begin like a JKS or a JCEKS file. The two formats differ only in how they encrypt keys. */
export function isJks(bytes: Buffer): boolean {
  return ['feedfeed', 'cececece'].includes(bytes.toString('hex', 0, 4));
}

/** As in Java, the integrity of the file is verified only if there is a password. Throws a `RangeError`. */
export function readJks(bytes: Buffer, password: string | undefined): Contents {
  const reader = new EntryReader(bytes);
  const entries: Contents[] = [];
  for (let left = reader.integer(); left > 0; left--) entries.push(reader.entry());
  const [covered, digest] = [reader.consumed, reader.take(digestBytes)];
  if (password !== undefined && !hashOf('sha1', utf16Of(password), digestText, covered).equals(digest)) {
    throw new PasswordError();
  }
  return merged(entries);
}

class EntryReader {
  readonly #bytes: Buffer;
  readonly #hasCertificateTypes: boolean;
  #at = 4;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.#hasCertificateTypes = this.integer() > 1;
  }

  get consumed(): Buffer {
    return this.#bytes.subarray(0, this.#at);
  }

  take(length: number): Buffer {
    if (length < 0 || this.#at + length > this.#bytes.length) throw new RangeError('it is incomplete');
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  integer(): number {
    return this.take(4).readUInt32BE();
  }

  entry(): Contents {
    const [tag, alias] = [this.integer(), this.#text()];
    // The creation time.
    this.take(8);
    if (tag === entryTags.secretKey) return this.#skipSecretKey();
    if (tag === entryTags.certificate) {
      const certificates = [this.#certificate()];
      return { certificates, trusted: certificates, keys: [] };
    }
    if (tag !== entryTags.privateKey) throw new RangeError(`it has an entry of the unknown type ${tag}`);
    const encrypted = readBer(this.take(this.integer()));
    const chain: X509Certificate[] = [];
    for (let left = this.integer(); left > 0; left--) chain.push(this.#certificate());
    // Java trusts the certificate of a key entry, but not its CAs.
    const keys = [{ alias, chain, open: (password: string) => openKey(encrypted, password) }];
    return { certificates: chain, trusted: chain.slice(0, 1), keys };
  }

  #text(): string {
    return this.take(this.take(2).readUInt16BE()).toString();
  }

  #certificate(): X509Certificate {
    if (this.#hasCertificateTypes) this.#text();
    return new X509Certificate(this.take(this.integer()));
  }

  /**
   * A secret key is a serialized Java object without a length. Its last two fields name the algorithm. The second field
   * is either a string or a reference to the first.
   */
  #skipSecretKey(): Contents {
    this.take(this.#bytes.indexOf(sealAlgorithm, this.#at) - this.#at);
    this.take(sealAlgorithm.length);
    if (this.take(1)[0] === serializedString) this.#text();
    else this.take(4);
    return merged([]);
  }
}

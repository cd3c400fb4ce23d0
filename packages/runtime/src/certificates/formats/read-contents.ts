import { X509Certificate } from 'node:crypto';
import { type BerValue, fieldOf, readBer, tags } from '../asn1.ts';
import { type Contents, merged, type StoredKey } from './contents.ts';
import { isJks, readJks } from './jks.ts';
import { asciiOf, type PemBlock, readPem } from './pem.ts';
import { readPkcs12 } from './pkcs12.ts';
import { openKey, openTraditionalKey } from './private-key.ts';

/** Other blocks, such as `EC PARAMETERS` and `CERTIFICATE REQUEST`, have no meaning in a store. */
const usedLabels = /(CERTIFICATE|PRIVATE KEY|^PKCS ?#?(7|12).*|^CMS)$/;

/**
 * Reads certificates and keys in any supported format: JKS, JCEKS, PKCS #12, PKCS #7, PEM and DER, and each of them in
 * Base64. The format is detected from the content, because Java also reads some formats under the name of another type.
 * Throws a `PasswordError` if `password` is not the password of the store, and another error if the file is damaged.
 */
export function readContents(input: Uint8Array, password?: string): Contents {
  const bytes = Buffer.from(input);
  if (isBinary(bytes)) return readBinary(bytes, password);
  const text = asciiOf(bytes);
  if (/^[\s\w+/=]+$/.test(text)) {
    const decoded = Buffer.from(text, 'base64');
    if (isBinary(decoded) || decoded.includes('-----BEGIN ')) return readContents(decoded, password);
  }
  const blocks = readPem(text).filter(({ label }) => usedLabels.test(label));
  return merged(blocks.map((block) => readBlock(block, password)));
}

/** The tag of a sequence is also the digit 0, but a text does not continue with a long length or a tag. */
function isBinary(bytes: Buffer): boolean {
  const [tag, length = 0, next] = bytes;
  return (
    isJks(bytes) || (tag === tags.sequence && (length >= 0x80 || next === tags.integer || length === bytes.length - 2))
  );
}

function readBlock({ label, bytes, encryption }: PemBlock, password: string | undefined): Contents {
  if (encryption !== undefined) return ofKey((secret) => openTraditionalKey(bytes, encryption, secret));
  if (!isBinary(bytes)) throw new RangeError(`the data after BEGIN ${label} is not in a format for TLS`);
  // OpenSSL appends its trust settings to such a certificate.
  return readBinary(label === 'TRUSTED CERTIFICATE' ? readBer(bytes).bytes : bytes, password);
}

function readBinary(bytes: Buffer, password: string | undefined): Contents {
  if (isJks(bytes)) return readJks(bytes, password);
  const parts: Contents[] = [];
  for (let rest = bytes; rest[0] === tags.sequence; ) {
    const value = readBer(rest);
    parts.push(readValue(value, password));
    rest = rest.subarray(value.bytes.length);
  }
  return merged(parts);
}

/** The first fields of a sequence identify its format. */
function readValue(value: BerValue, password: string | undefined): Contents {
  const { tag, content } = fieldOf(value, 0);
  if (tag === tags.integer && content[0] === 3) return readPkcs12(value, password);
  if (tag === tags.sequence && value.fields.length === 3) return ofCertificates([value]);
  if (tag !== tags.oid) return ofKey((secret) => openKey(value, secret));
  // The signed data of PKCS #7 (RFC 2315, section 9.1).
  return ofCertificates(fieldOf(value, 1, 0).fields.find((field) => field.tag === tags.context)?.fields ?? []);
}

function ofCertificates(values: readonly BerValue[]): Contents {
  const certificates = values.map(({ bytes }) => new X509Certificate(bytes));
  return { certificates, trusted: certificates, keys: [] };
}

function ofKey(open: StoredKey['open']): Contents {
  return { certificates: [], trusted: [], keys: [{ open }] };
}

import { createHash, createPublicKey, generateKeyPairSync, type KeyObject, randomBytes, sign } from 'node:crypto';
import { createRequire } from 'node:module';
import { isIP } from 'node:net';
import type { Extension, Name } from '@peculiar/x509';

/** The signature algorithm for each type of key. EdDSA has no separate digest. */
const algorithms: Readonly<Record<string, { algorithm: string; parameters?: null; digest?: string }>> = {
  ec: { algorithm: '1.2.840.10045.4.3.2', digest: 'sha256' },
  rsa: { algorithm: '1.2.840.113549.1.1.11', parameters: null, digest: 'sha256' },
  ed25519: { algorithm: '1.3.101.112' },
  ed448: { algorithm: '1.3.101.113' },
};

/** A certificate and its private key, in PEM format. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

export interface CertificateOptions {
  /** The most general attribute comes first, as in `[['O', 'Example'], ['CN', 'alice']]`. */
  readonly subject: readonly (readonly [type: string, value: string])[];
  /** Host names and IP addresses. */
  readonly names?: readonly string[] | undefined;
  /** Default: an hour ago, to allow for clock skew. */
  readonly fromMs?: number;
  /** Default: in 30 days. */
  readonly untilMs?: number;
}

export interface AuthorityOptions extends Pick<CertificateOptions, 'fromMs' | 'untilMs'> {
  /** The private key of the CA. Default: a new key that exists only in memory. */
  readonly key?: KeyObject | undefined;
}

/**
 * Issues certificates for TLS servers and clients. The libraries encode a certificate and Node signs it: the generator
 * of `@peculiar/x509` is asynchronous, so the simulation could not use it deterministically.
 */
export class CertificateAuthority {
  /** The certificate that peers must trust, in PEM format. */
  readonly certificate: string;
  readonly #key: KeyObject;
  readonly #name: Name;
  readonly #keyId: string;

  /** Creates a root CA with the given common name, or opens an existing CA from its certificate and `options.key`. */
  constructor(source: string | { readonly certificate: string } = 'Test CA', options: AuthorityOptions = {}) {
    const { x509 } = libraries();
    this.#key = options.key ?? newPrivateKey();
    if (typeof source !== 'string') {
      const existing = new x509.X509Certificate(source.certificate);
      this.#name = existing.subjectName;
      this.#keyId = existing.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId ?? keyIdOf(this.#key);
      this.certificate = source.certificate;
      return;
    }
    this.#name = nameOf([['CN', source]]);
    this.#keyId = keyIdOf(this.#key);
    this.certificate = this.#sign({ ...options, subject: [['CN', source]] }, this.#key, [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
    ]);
  }

  /** Returns a certificate that is signed with its own key rather than by a CA. */
  static selfSigned(name: string, options: Omit<CertificateOptions, 'subject'> = {}): KeyPair {
    const key = newPrivateKey();
    return new CertificateAuthority(name, { key }).issue({ ...options, subject: [['CN', name]] }, key);
  }

  issue(options: CertificateOptions, key: KeyObject = newPrivateKey()): KeyPair {
    const { x509 } = libraries();
    const names = (options.names ?? []).map(
      (value) => ({ type: isIP(value) === 0 ? x509.DNS : x509.IP, value }) as const,
    );
    const certificate = this.#sign(options, key, [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
      ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
    ]);
    return { certificate, key: key.export({ type: 'pkcs8', format: 'pem' }) as string };
  }

  #sign(options: CertificateOptions, key: KeyObject, extensions: readonly Extension[]): string {
    const { x509, asn, AsnConvert } = libraries();
    const { fromMs = Date.now() - 3_600_000, untilMs = Date.now() + 30 * 86_400_000 } = options;
    const type = this.#key.asymmetricKeyType as string;
    if (algorithms[type] === undefined) throw new RangeError(`the CA has a ${type} key; use an EC, RSA or EdDSA key`);
    const { digest, ...identifier } = algorithms[type];
    const signatureAlgorithm = new asn.AlgorithmIdentifier(identifier);
    const keyIds = [
      new x509.SubjectKeyIdentifierExtension(keyIdOf(key)),
      new x509.AuthorityKeyIdentifierExtension(this.#keyId),
    ];
    const tbsCertificate = new asn.TBSCertificate({
      version: asn.Version.v3,
      // The first byte keeps the number positive.
      serialNumber: Uint8Array.of(1, ...randomBytes(15)).buffer,
      signature: signatureAlgorithm,
      issuer: AsnConvert.parse(this.#name.toArrayBuffer(), asn.Name),
      validity: new asn.Validity({ notBefore: new Date(fromMs), notAfter: new Date(untilMs) }),
      subject: AsnConvert.parse(nameOf(options.subject).toArrayBuffer(), asn.Name),
      subjectPublicKeyInfo: publicKeyOf(key),
      extensions: new asn.Extensions(
        [...extensions, ...keyIds].map(({ rawData }) => AsnConvert.parse(rawData, asn.Extension)),
      ),
    });
    const signature = sign(digest, Buffer.from(AsnConvert.serialize(tbsCertificate)), this.#key);
    const signatureValue = Uint8Array.from(signature).buffer;
    const certificate = new asn.Certificate({ tbsCertificate, signatureAlgorithm, signatureValue });
    return `${x509.PemConverter.encode(AsnConvert.serialize(certificate), 'CERTIFICATE')}\n`;
  }
}

export function newPrivateKey(): KeyObject {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
}

interface Libraries {
  readonly x509: typeof import('@peculiar/x509');
  readonly asn: typeof import('@peculiar/asn1-x509');
  readonly AsnConvert: typeof import('@peculiar/asn1-schema').AsnConvert;
}

/** Loads the libraries on first use, because nodes and clients import this package but never issue certificates. */
function libraries(): Libraries {
  const load = createRequire(import.meta.url);
  // `@peculiar/x509` requires this polyfill.
  load('reflect-metadata');
  const { AsnConvert } = load('@peculiar/asn1-schema');
  return { x509: load('@peculiar/x509'), asn: load('@peculiar/asn1-x509'), AsnConvert };
}

function nameOf(subject: CertificateOptions['subject']): Name {
  const { x509 } = libraries();
  return new x509.Name(subject.map(([type, utf8String]) => ({ [type]: [{ utf8String }] })));
}

function publicKeyOf(key: KeyObject): import('@peculiar/asn1-x509').SubjectPublicKeyInfo {
  const { asn, AsnConvert } = libraries();
  return AsnConvert.parse(createPublicKey(key).export({ type: 'spki', format: 'der' }), asn.SubjectPublicKeyInfo);
}

/** The identifier of RFC 5280, section 4.2.1.2. OpenSSL uses it too, so a renewed CA keeps its identifier. */
function keyIdOf(key: KeyObject): string {
  return createHash('sha1')
    .update(Buffer.from(publicKeyOf(key).subjectPublicKey))
    .digest('hex');
}

import type { TlsProtocol, TlsSettings } from '../tls.ts';
import { opensslName } from './cipher-suites.ts';
import { readPem } from './pem.ts';
import { readPkcs12 } from './pkcs12.ts';

/** The TLS settings of one endpoint, under their Kafka names. An empty string is equivalent to an unset value. */
export interface SslValues {
  readonly 'ssl.keystore.type'?: string | undefined;
  readonly 'ssl.keystore.location'?: string | undefined;
  readonly 'ssl.keystore.password'?: string | undefined;
  readonly 'ssl.keystore.certificate.chain'?: string | undefined;
  readonly 'ssl.keystore.key'?: string | undefined;
  readonly 'ssl.key.password'?: string | undefined;
  readonly 'ssl.truststore.type'?: string | undefined;
  readonly 'ssl.truststore.location'?: string | undefined;
  readonly 'ssl.truststore.password'?: string | undefined;
  readonly 'ssl.truststore.certificates'?: string | undefined;
  readonly 'ssl.enabled.protocols'?: readonly string[] | undefined;
  readonly 'ssl.cipher.suites'?: readonly string[] | undefined;
  readonly 'ssl.endpoint.identification.algorithm'?: string | undefined;
  readonly 'ssl.client.auth'?: string | undefined;
}

export type SslKey = keyof SslValues;

/** A TLS setting cannot be used. The message names the cause and the fix. */
export class SslError extends Error {
  override readonly name = 'SslError';
  readonly key: SslKey;

  constructor(key: SslKey, message: string) {
    super(message);
    this.key = key;
  }
}

/** OpenSSL's errors for keys and PKCS #12 files, each with the setting that it concerns. */
const loadProblems: readonly (readonly [pattern: RegExp, key: SslKey, text: string])[] = [
  [/mac verify failure/, 'ssl.keystore.password', 'is not the password of the keystore'],
  [/KEY_VALUES_MISMATCH/, 'ssl.keystore.location', 'has a key that does not belong to its first certificate'],
  [
    /BAD_DECRYPT|BAD_PASSWORD|MISSING_PASSPHRASE|INTERRUPTED|CRYPT/i,
    'ssl.key.password',
    'is not the password of the key',
  ],
];

/** Explains why a keystore could not be loaded. */
export function loadError(error: unknown, location: string | undefined): SslError {
  const { code = '', message } = error as { readonly code?: string; readonly message: string };
  if (code === 'ERR_CRYPTO_UNSUPPORTED_OPERATION' && location !== undefined) {
    const reason = 'is encrypted in a way that is no longer safe (RC2), as by an old Java';
    const fix = `openssl pkcs12 -legacy -nodes -in ${location} -out ${location}.pem`;
    return new SslError('ssl.keystore.location', `${location} ${reason}. Convert it, and specify the new file: ${fix}`);
  }
  const [, key, text] = loadProblems.find(([pattern]) => pattern.test(`${code} ${message}`)) ?? [];
  if (key === undefined) {
    const where = location ?? "'ssl.keystore.key' with 'ssl.keystore.certificate.chain'";
    return new SslError('ssl.keystore.location', `${where} cannot be used: ${message.split('\n', 1)[0]}`);
  }
  const subject = key === 'ssl.keystore.location' && location !== undefined ? location : `'${key}'`;
  return new SslError(key, `${subject} ${text}`);
}

export type ReadStore = (path: string) => Uint8Array;

const clientCertificates = { none: 'none', requested: 'requested', required: 'required' } as const;

/** Reads the stores that the settings name. Throws `SslError`. */
export function readSslValues(values: SslValues, read: ReadStore): TlsSettings {
  const protocols = values['ssl.enabled.protocols'] ?? [];
  const auth = (values['ssl.client.auth'] ?? 'none') as keyof typeof clientCertificates;
  return {
    ...identityIn(values, read),
    authorities: authoritiesIn(values, read),
    clientCertificate: clientCertificates[auth],
    checksName: values['ssl.endpoint.identification.algorithm'] !== '',
    protocolMin: protocols.includes('TLSv1.2') || protocols.length === 0 ? 'TLSv1.2' : 'TLSv1.3',
    protocolMax: protocols.includes('TLSv1.3') || protocols.length === 0 ? 'TLSv1.3' : ('TLSv1.2' as TlsProtocol),
    ciphers: ciphersIn(values),
  };
}

type Identity = Pick<TlsSettings, 'certificate' | 'key' | 'password'>;

function identityIn(values: SslValues, read: ReadStore): Identity {
  const location = values['ssl.keystore.location'] || undefined;
  const [chain, key] = [values['ssl.keystore.certificate.chain'], values['ssl.keystore.key']];
  if (location === undefined) {
    if (!chain && !key) return {};
    if (!chain) throw missing('ssl.keystore.certificate.chain', 'ssl.keystore.key');
    if (!key) throw missing('ssl.keystore.key', 'ssl.keystore.certificate.chain');
    return pemIdentity(`${chain}\n${key}`, values, 'ssl.keystore.key');
  }
  if (chain || key) {
    const other = chain ? 'ssl.keystore.certificate.chain' : 'ssl.keystore.key';
    throw new SslError(other, `'${other}' and 'ssl.keystore.location' are mutually exclusive: remove one of them`);
  }
  const store = readStore('ssl.keystore.location', location, read);
  if (store.kind === 'pem') return pemIdentity(store.text, values, 'ssl.keystore.location');
  if (store.kind === 'pkcs12') return pkcs12Identity(store.bytes, values['ssl.keystore.password'] ?? '', location);
  const target = location.replace(/\.(jks|keystore)$/, '');
  throw new SslError(
    'ssl.keystore.location',
    `${location} is a JKS keystore, which only Java reads. Convert it, and specify the new file: ` +
      `keytool -importkeystore -srckeystore ${location} -destkeystore ${target}.p12 -deststoretype PKCS12`,
  );
}

function pkcs12Identity(bytes: Uint8Array, password: string, location: string): Identity {
  try {
    return readPkcs12(bytes, password);
  } catch (error) {
    throw loadError(error, location);
  }
}

function missing(key: SslKey, other: SslKey): SslError {
  return new SslError(key, `'${other}' needs '${key}' beside it`);
}

function pemIdentity(text: string, values: SslValues, key: SslKey): Identity {
  const { certificates, keys } = readPem(text);
  const where = values['ssl.keystore.location'] || "'ssl.keystore.key' with 'ssl.keystore.certificate.chain'";
  if (certificates.length === 0) throw new SslError(key, `${where} has no certificate (BEGIN CERTIFICATE)`);
  if (keys.length !== 1) {
    const found = keys.length === 0 ? 'no private key (BEGIN PRIVATE KEY)' : `${keys.length} private keys`;
    throw new SslError(
      key,
      `${where} has ${found}: it must have the certificates and the one key that belongs to them`,
    );
  }
  return { certificate: certificates.join(''), key: keys[0], password: values['ssl.key.password'] };
}

function authoritiesIn(values: SslValues, read: ReadStore): string | undefined {
  const location = values['ssl.truststore.location'] || undefined;
  const given = values['ssl.truststore.certificates'] || undefined;
  if (location === undefined && given === undefined) return undefined;
  if (location !== undefined && given !== undefined) {
    const keys = "'ssl.truststore.certificates' and 'ssl.truststore.location'";
    throw new SslError('ssl.truststore.certificates', `${keys} are mutually exclusive: remove one of them`);
  }
  const key = location === undefined ? 'ssl.truststore.certificates' : 'ssl.truststore.location';
  const store = location === undefined ? undefined : readStore(key, location, read);
  if (store !== undefined && store.kind !== 'pem') {
    throw new SslError(
      key,
      `${location} is a truststore that only Java reads. Write its certificates to a PEM file, and specify that file: ` +
        `keytool -list -rfc -keystore ${location} > ${location}.pem`,
    );
  }
  const { certificates } = readPem(store?.text ?? given ?? '');
  if (certificates.length > 0) return certificates.join('');
  throw new SslError(key, `${location ?? `'${key}'`} has no certificate (BEGIN CERTIFICATE)`);
}

type Store =
  | { readonly kind: 'pem'; readonly text: string }
  | { readonly kind: 'pkcs12'; readonly bytes: Uint8Array }
  | { readonly kind: 'jks' };

/**
 * The format is detected from the content rather than from the type setting, because Java also reads some formats under
 * the name of another type.
 */
function readStore(key: SslKey, path: string, read: ReadStore): Store {
  let bytes: Uint8Array;
  try {
    bytes = read(path);
  } catch (error) {
    throw new SslError(key, `'${key}': cannot read ${path}: ${(error as Error).message.split(',')[0]}`);
  }
  const magic = Buffer.from(bytes.subarray(0, 4)).toString('hex');
  if (magic === 'feedfeed' || magic === 'cececece') return { kind: 'jks' };
  if (bytes[0] === 0x30) return { kind: 'pkcs12', bytes };
  return { kind: 'pem', text: Buffer.from(bytes).toString('utf8') };
}

function ciphersIn(values: SslValues): string | undefined {
  const names = values['ssl.cipher.suites'] ?? [];
  if (names.length === 0) return undefined;
  const suites = names.map((name) => {
    const suite = opensslName(name);
    if (suite !== undefined) return suite;
    throw new SslError('ssl.cipher.suites', `'ssl.cipher.suites' has ${name}, which is not supported: remove it`);
  });
  return suites.join(':');
}

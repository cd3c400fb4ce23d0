// The files in testing/stores are the output of keytool and OpenSSL.
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { readTls } from './read-tls.ts';
import { RenewableTls } from './renewable-tls.ts';
import { SslError, type SslValues } from './ssl-values.ts';
import { storeFile } from './testing/store-files.ts';

const bytesOf = (name: string): Buffer => readFileSync(storeFile(name));
const textOf = (...names: string[]): string => names.map(bytesOf).join('');
const chainOf = (name: string): string => textOf(`${name}.crt`, 'issuing.crt', 'root.crt');
const identityOf = (name: string) => ({ certificate: chainOf(name), key: textOf(`${name}.key`) });
const settingsOf = (values: SslValues) => new RenewableTls(values).source();
const settingsIn = (content: Uint8Array, values: SslValues) => readTls(values, () => content)[0]?.settings;

function keystore(name: string, password?: string, keyPassword?: string): SslValues {
  return {
    'ssl.keystore.location': storeFile(name),
    'ssl.keystore.password': password,
    'ssl.key.password': keyPassword,
  };
}

function truststore(name: string, password?: string): SslValues {
  return { 'ssl.truststore.location': storeFile(name), 'ssl.truststore.password': password };
}

function twoFiles(certificates: string, key: string, password?: string): SslValues {
  return { ...keystore(certificates, undefined, password), 'ssl.key.location': storeFile(key) };
}

test.each([
  ['rsa.jks', 'rsa', 'secret', undefined],
  ['ed25519.jks', 'ed25519', 'pässwört', 'schlüssel'],
  ['ed25519.jks', 'ed25519', undefined, 'schlüssel'],
  ['ec.jceks', 'ec', 'secret', 'key-secret'],
  ['java8.p12', 'rsa', 'secret', 'secret'],
  ['rsa.p12', 'rsa', 'secret', 'unused'],
  ['ed25519.p12', 'ed25519', 'secret', undefined],
  ['rc2.p12', 'ec', 'pässwört', undefined],
  ['rc4.p12', 'ec', 'secret', undefined],
  ['no-mac.p12', 'ec', 'another', 'secret'],
])(
  'the keystore %s gives its key and its chain, and no trust (%#)',
  (file, name, password, keyPassword) => {
    const values = {
      ...keystore(file, password, keyPassword),
      'ssl.keystore.type': file.endsWith('p12') ? 'JKS' : 'PKCS12',
    };
    expect(settingsOf(values)).toMatchObject({ ...identityOf(name), authorities: undefined });
  },
  60_000,
);

test.each([
  ['trust.jks', 'secret', ['root', 'other']],
  ['trust.jks', undefined, ['root', 'other']],
  ['trust.p12', 'secret', ['root']],
  ['trust-java8.p12', 'secret', ['root']],
  ['trust-open.p12', undefined, ['root']],
  ['trust-open.p12', 'changeit', ['root']],
  ['trust-openssl.p12', 'secret', ['root', 'issuing']],
  ['chain.p7b', undefined, ['root', 'issuing', 'ec']],
  // As in Java, the certificate of a key is trusted, but its CAs are not.
  ['rsa.jks', 'secret', ['rsa', 'other']],
  ['aliases.p12', 'secret', ['rsa', 'ec', 'other']],
  ['ec.p12', 'secret', ['ec']],
])('the truststore %s with the password %s trusts %j', (file, password, names) => {
  const anchors = settingsOf(truststore(file, password)).authorities?.split(/(?=-----BEGIN)/);
  expect(anchors?.sort()).toEqual(names.map((name) => textOf(`${name}.crt`)).sort());
});

test.each(['ec.key', 'md5-des.key', 'sha1-rc2.key', 'pbes2-des.key', 'scrypt.key', 'aes.der', 'traditional-des.key'])(
  'the key %s is read from its own file, and a wrong password is named',
  (file) => {
    expect(settingsOf(twoFiles('chain.p7b', file, 'secret'))).toMatchObject(identityOf('ec'));
    if (file === 'ec.key') return;
    expect(() => settingsOf(twoFiles('ec.crt', file, 'wrong'))).toThrow("'ssl.key.password' is not the password of");
    expect(() => settingsOf(twoFiles('ec.crt', file))).toThrow("'ssl.key.password' is missing");
  },
);

test.each([
  ['rsa', 'pkcs1'],
  ['ec', 'sec1'],
  ['ed25519', 'pkcs8'],
] as const)('a certificate and a key in DER are read: %s as %s', (name, type) => {
  const files: Record<string, Buffer> = {
    certificate: new X509Certificate(textOf(`${name}.crt`)).raw,
    key: createPrivateKey(textOf(`${name}.key`)).export({ type, format: 'der' }),
  };
  const values = { 'ssl.keystore.location': 'certificate', 'ssl.key.location': 'key' };
  const [choice] = readTls({ ...values, 'ssl.truststore.location': 'certificate' }, (path) => files[path] as Buffer);
  const certificate = textOf(`${name}.crt`);
  expect(choice?.settings).toMatchObject({ certificate, key: textOf(`${name}.key`), authorities: certificate });
});

const pem = chainOf('rsa') + textOf('traditional-aes.key');
const crlf = pem.replaceAll('\n', '\r\n');

test.each([
  ['a byte-order mark and CRLF', `\ufeff${crlf}`],
  ['UTF-16', Buffer.from(`\ufeff${crlf}`, 'utf16le')],
  ['big-endian UTF-16 without a mark', Buffer.from(pem, 'utf16le').swap16()],
  ['attributes', `0 s:/CN=Müller\n${pem.replaceAll('-----BEGIN', 'Bag Attributes\n  localKeyID: 01\n-----BEGIN')}`],
  ['another order', textOf('root.crt', 'traditional-aes.key', 'other.crt', 'issuing.crt', 'rsa.crt', 'root.crt')],
  ['spaces for line breaks', pem.replaceAll('\n', ' ')],
  ['no line breaks', pem.replaceAll('\n', '')],
  ['escaped line breaks', JSON.stringify(crlf)],
  ['indentation with no-break spaces', pem.replace(/^/gm, '\u00a0\t')],
  ['a block that is commented out', textOf('ec.crt', 'ec.key').replace(/^/gm, '# ').slice(0, -2) + pem],
  ['other blocks', `-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n${pem}`],
  ['Base64 around it', Buffer.from(pem).toString('base64')],
])('PEM with %s is read', (_, content) => {
  const values = { 'ssl.keystore.location': 'file', 'ssl.key.password': 'secret' };
  expect(settingsIn(Buffer.from(content), values)).toMatchObject(identityOf('rsa'));
});

test('of several keys, the one that suits the role and passes the check is used, unless an alias is set', () => {
  const subjectOf = (values: SslValues, role: 'client' | 'server', host?: string) => {
    const check = (next: RenewableTls['certificate']): void => {
      if (host !== undefined && !next?.isFor(host)) throw new Error('another host');
    };
    return new RenewableTls(values, check, role).certificate?.subject;
  };
  // The certificate of the CA expires last. It is followed by rsa, which is only for clients, ed25519 and ec.
  const jks = keystore('aliases.jks', 'secret');
  expect(subjectOf(jks, 'client')).toBe('CN=rsa');
  expect(subjectOf(jks, 'server')).toBe('CN=ed25519');
  expect(subjectOf(jks, 'server', 'localhost')).toBe('CN=ec');
  expect(subjectOf({ ...jks, 'ssl.keystore.alias': 'EC' }, 'client')).toBe('CN=ec');
  expect(subjectOf({ ...keystore('aliases.p12', 'secret'), 'ssl.keystore.alias': 'ec' }, 'client')).toBe('CN=ec');
});

test.each([
  [keystore('rsa.jks', 'hunter2'), "'ssl.keystore.password' is not the password of the keystore"],
  [keystore('rc2.p12', 'hunter2'), "'ssl.keystore.password' is not the password of the keystore"],
  [keystore('rsa.p12'), "'ssl.keystore.password' is missing"],
  [keystore('ed25519.jks', 'pässwört'), 'ed25519.jks has another password than the keystore'],
  [keystore('ec.jceks', 'secret', 'hunter2'), "'ssl.key.password' is not the password of the key in"],
  [keystore('trust.jks', 'secret'), 'trust.jks has no private key'],
  [keystore('ec.crt'), "if the key is in another file, set 'ssl.key.location'"],
  [{ ...keystore('rsa.jks', 'secret'), 'ssl.keystore.alias': 'other' }, 'the keys of the keystore have rsa'],
  [twoFiles('ec.crt', 'rsa.key'), 'rsa.key has a key that does not belong to the certificate in'],
  [{ 'ssl.key.location': storeFile('ec.key') }, "'ssl.key.location' needs 'ssl.keystore.location'"],
  [truststore('trust.jks', 'hunter2'), "'ssl.truststore.password' is not the password of the truststore"],
  [truststore('trust.p12'), "'ssl.truststore.password' is missing"],
  [truststore('ec.key'), 'ec.key has no certificate'],
  [{ 'ssl.truststore.certificates': chainOf('ec').slice(0, -100) }, 'BEGIN CERTIFICATE has no END line'],
])('an error names the setting or the file, and never the password (%#)', (values, message) => {
  expect(() => settingsOf(values)).toThrow(message);
  expect(() => settingsOf(values)).not.toThrow('hunter2');
});

test('a damaged store gives its original content or an SslError', () => {
  const values = { 'ssl.keystore.location': 'file', 'ssl.keystore.password': 'secret' };
  const damage = fc.record({ file: fc.constantFrom('rsa.jks', 'rsa.p12'), at: fc.nat(), byte: fc.option(fc.nat(255)) });
  const property = fc.property(damage, ({ file, at, byte }) => {
    const bytes = bytesOf(file);
    const position = at % bytes.length;
    const damaged = byte === null ? bytes.subarray(0, position) : bytes.fill(byte, position, position + 1);
    try {
      return settingsIn(damaged, values)?.certificate === chainOf('rsa');
    } catch (error) {
      return error instanceof SslError;
    }
  });
  fc.assert(property, { seed: 1, numRuns: 60 });
});

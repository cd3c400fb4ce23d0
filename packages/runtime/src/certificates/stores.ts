import type { KeyObject, X509Certificate } from 'node:crypto';
import { type Chain, chainFrom } from './chain.ts';
import { type Contents, merged, PasswordError, type StoredKey, withAny } from './formats/contents.ts';
import { readContents } from './formats/read-contents.ts';
import { fileKeys, SslError, type SslKey, type SslValues } from './ssl-values.ts';

export type ReadStore = (path: string) => Uint8Array;

export interface Identity {
  readonly alias: string | undefined;
  readonly key: KeyObject;
  readonly chain: Chain;
}

/** A setting that names a file, or that contains certificates or a key. */
type SourceKey =
  | (typeof fileKeys)[number]
  | 'ssl.keystore.certificate.chain'
  | 'ssl.keystore.key'
  | 'ssl.truststore.certificates';

/** Returns every usable key of the keystore, or an empty list if the settings name no keystore. Throws `SslError`. */
export function readIdentities(values: SslValues, read: ReadStore): Identity[] {
  checkSources(values);
  const certificateSource = oneOf(values, 'ssl.keystore.certificate.chain', 'ssl.keystore.location');
  if (certificateSource === undefined) return [];
  const keySource = oneOf(values, 'ssl.keystore.key', 'ssl.key.location') ?? certificateSource;
  const store = readSource(certificateSource, values, read);
  const parts = keySource === certificateSource ? [store] : [store, readSource(keySource, values, read)];
  // A listener may have its own complete keystore, and still inherit the general 'ssl.key.location'.
  const { certificates, keys } = merged(parts);
  const [where, whereKey] = [nameOf(certificateSource, values), nameOf(keySource, values)];
  if (certificates.length === 0) throw noCertificate(certificateSource, values);
  if (keys.length === 0) {
    const fix = keySource === 'ssl.keystore.location' ? ": if the key is in another file, set 'ssl.key.location'" : '';
    throw new SslError(keySource, `${whereKey} has no private key (BEGIN PRIVATE KEY)${fix}`);
  }
  const identities = openKeys(selected(keys, values), keySource, values).flatMap(([{ alias, chain }, key]) => {
    const owners = (chain?.slice(0, 1) ?? certificates).filter((certificate) => certificate.checkPrivateKey(key));
    return owners.map((own) => ({ alias, key, chain: chainFrom(own, chain ?? certificates) }));
  });
  if (identities.length > 0) return identities;
  const other = keySource === certificateSource ? 'any of its certificates' : `the certificate in ${where}`;
  throw new SslError(keySource, `${whereKey} has a key that does not belong to ${other}`);
}

/** Returns the trust anchors, or undefined if the settings name no truststore. Throws `SslError`. */
export function readAnchors(values: SslValues, read: ReadStore): readonly X509Certificate[] | undefined {
  const source = oneOf(values, 'ssl.truststore.certificates', 'ssl.truststore.location');
  if (source === undefined) return undefined;
  const { trusted } = readSource(source, values, read);
  if (trusted.length === 0) throw noCertificate(source, values);
  return trusted;
}

function checkSources(values: SslValues): void {
  const hasKey = oneOf(values, 'ssl.keystore.key', 'ssl.key.location') !== undefined;
  oneOf(values, 'ssl.keystore.key', 'ssl.keystore.location');
  if (values['ssl.keystore.location']) return;
  const hasChain = Boolean(values['ssl.keystore.certificate.chain']);
  if (hasChain && !hasKey) throw missing('ssl.keystore.key', 'ssl.keystore.certificate.chain');
  if (!hasChain && values['ssl.keystore.key']) throw missing('ssl.keystore.certificate.chain', 'ssl.keystore.key');
  if (!hasChain && hasKey) throw missing('ssl.keystore.location', 'ssl.key.location');
}

/** Returns the one of two alternative settings that is set. */
function oneOf(values: SslValues, first: SourceKey, second: SourceKey): SourceKey | undefined {
  if (!values[first] || !values[second]) return [first, second].find((key) => values[key]);
  throw new SslError(first, `'${first}' and '${second}' are mutually exclusive: remove one of them`);
}

function isFile(source: SourceKey): boolean {
  return fileKeys.some((key) => key === source);
}

function nameOf(source: SourceKey, values: SslValues): string {
  return isFile(source) ? String(values[source]) : `'${source}'`;
}

function readSource(source: SourceKey, values: SslValues, read: ReadStore): Contents {
  const value = values[source] ?? '';
  let bytes: Uint8Array;
  try {
    bytes = isFile(source) ? read(value) : Buffer.from(value);
  } catch (error) {
    throw new SslError(source, `'${source}': cannot read ${value}: ${(error as Error).message.split(',')[0]}`);
  }
  const store = source.startsWith('ssl.truststore') ? 'truststore' : 'keystore';
  const key = `ssl.${store}.password` as const;
  try {
    return readContents(bytes, values[key] || undefined);
  } catch (error) {
    if (!(error instanceof PasswordError)) throw unusable(source, nameOf(source, values), error);
    if (values[key]) throw new SslError(key, `'${key}' is not the password of the ${store}`);
    throw new SslError(key, `'${key}' is missing: the certificates in ${nameOf(source, values)} are encrypted`);
  }
}

function selected(keys: readonly StoredKey[], values: SslValues): readonly StoredKey[] {
  const wanted = values['ssl.keystore.alias'];
  if (!wanted) return keys;
  // Java converts aliases to lower case.
  const found = keys.filter(({ alias }) => alias?.toLowerCase() === wanted.toLowerCase());
  if (found.length > 0) return found;
  const aliases = keys.flatMap(({ alias }) => alias ?? []).join(', ') || 'no aliases';
  const problem = `'ssl.keystore.alias' is '${wanted}', but the keys of the keystore have ${aliases}`;
  throw new SslError('ssl.keystore.alias', `${problem}: correct or remove the setting`);
}

/** Keys with other passwords are left out, unless no key remains. */
function openKeys(keys: readonly StoredKey[], source: SourceKey, values: SslValues): [StoredKey, KeyObject][] {
  const passwords = [values['ssl.key.password'], values['ssl.keystore.password']].flatMap((given) => given || []);
  const opened = keys.flatMap((stored): [StoredKey, KeyObject][] => {
    try {
      return [[stored, withAny([...passwords, ''], stored.open)]];
    } catch (error) {
      if (error instanceof PasswordError) return [];
      throw unusable(source, nameOf(source, values), error);
    }
  });
  if (opened.length > 0) return opened;
  const [key, where] = ['ssl.key.password', nameOf(source, values)] as const;
  if (values[key]) throw new SslError(key, `'${key}' is not the password of the key in ${where}`);
  const reason = passwords.length > 0 ? 'has another password than the keystore' : 'is encrypted';
  throw new SslError(key, `'${key}' is missing: the key in ${where} ${reason}`);
}

function missing(key: SslKey, other: SslKey): SslError {
  return new SslError(key, `'${other}' needs '${key}' beside it`);
}

function noCertificate(source: SourceKey, values: SslValues): SslError {
  const expected = isFile(source) ? 'a file in PEM, DER, PKCS12 or JKS format' : 'the content of a PEM file';
  return new SslError(source, `${nameOf(source, values)} has no certificate (BEGIN CERTIFICATE): specify ${expected}`);
}

export function unusable(key: SslKey, where: string, error: unknown): SslError {
  return new SslError(key, `${where} cannot be used: ${(error as Error).message.split('\n', 1)[0]}`);
}

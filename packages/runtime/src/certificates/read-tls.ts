import type { X509Certificate } from 'node:crypto';
import { secureContextOf } from '../node/tls/tls-context.ts';
import type { TlsSettings } from '../tls.ts';
import type { Trust } from './authority-watch.ts';
import { isAnchored, untilMsOf } from './chain.ts';
import { opensslName } from './cipher-suites.ts';
import { type Expiry, firstExpiry } from './expiry.ts';
import { type OwnCertificate, ownCertificate } from './inspect.ts';
import { SslError, type SslValues } from './ssl-values.ts';
import { type Identity, type ReadStore, readAnchors, readIdentities, unusable } from './stores.ts';

/** The side of a connection on which a certificate is used. */
export type TlsRole = 'server' | 'client';

/** The TLS settings of an endpoint with one key of its keystore, or without a keystore. */
export interface TlsChoice extends Trust {
  readonly settings: TlsSettings;
  readonly certificate: OwnCertificate | undefined;
  readonly expiry: Expiry | undefined;
}

const extendedKeyUsages = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const;
const clientCertificates = { none: 'none', requested: 'requested', required: 'required' } as const;

/**
 * Reads the stores that the settings name. Returns one choice for each usable key, the most suitable first, and at
 * least one choice. Throws `SslError`.
 */
export function readTls(values: SslValues, read: ReadStore, role: TlsRole = 'client'): TlsChoice[] {
  const identities = readIdentities(values, read);
  const trusted = readAnchors(values, read);
  const anchors = trusted ?? [];
  const common = { ...optionsOf(values), authorities: trusted?.join('') };
  if (identities.length === 0) {
    return [{ settings: common, certificate: undefined, expiry: firstExpiry(undefined, anchors), chain: [], anchors }];
  }
  const problems: unknown[] = [];
  const choices = bestFirst(identities, anchors, role).flatMap((identity) => {
    const { chain, key } = identity;
    try {
      const pem = key.export({ type: 'pkcs8', format: 'pem' }) as string;
      const settings = { ...common, certificate: chain.join(''), key: pem };
      checkStrength(identity, settings);
      return [
        {
          settings,
          certificate: ownCertificate(identity, anchors),
          expiry: firstExpiry(chain, anchors),
          chain,
          anchors,
        },
      ];
    } catch (error) {
      problems.push(error);
      return [];
    }
  });
  if (choices.length > 0) return choices;
  const where = values['ssl.keystore.location'] || "'ssl.keystore.certificate.chain'";
  throw unusable('ssl.keystore.location', where, problems[0]);
}

/** Java chooses among the keys of a keystore during each handshake. Node needs one key in advance. */
function bestFirst(identities: readonly Identity[], anchors: readonly X509Certificate[], role: TlsRole): Identity[] {
  const ranks = ({ chain }: Identity): number[] => [
    // Node's `keyUsage` is the extended key usage.
    Number(chain[0].keyUsage?.includes(extendedKeyUsages[role]) ?? true),
    Number(!chain[0].ca),
    Number(isAnchored(chain, anchors)),
    untilMsOf(chain[0]),
  ];
  return [...identities].sort((a, b) => {
    const [first, second] = [ranks(a), ranks(b)];
    return second.map((rank, i) => rank - (first[i] as number)).find((difference) => difference !== 0) ?? 0;
  });
}

function checkStrength({ key }: Identity, settings: TlsSettings): void {
  const fix = 'issue a certificate with an EC key or an RSA key of at least 2048 bits, signed with SHA-256';
  // Old versions of keytool create such keys by default.
  if (key.asymmetricKeyType === 'dsa') throw new RangeError(`no supported cipher suite works with a DSA key; ${fix}`);
  try {
    secureContextOf(settings);
  } catch (error) {
    const [weakness] = /key too small|md too weak/.exec((error as Error).message) ?? [];
    if (weakness === undefined) throw error;
    throw new RangeError(`a ${weakness.startsWith('key') ? 'key' : 'signature'} in its chain is too weak; ${fix}`);
  }
}

function optionsOf(values: SslValues): TlsSettings {
  const protocols = values['ssl.enabled.protocols'] ?? [];
  const auth = (values['ssl.client.auth'] ?? 'none') as keyof typeof clientCertificates;
  return {
    clientCertificate: clientCertificates[auth],
    checksName: values['ssl.endpoint.identification.algorithm'] !== '',
    protocolMin: protocols.includes('TLSv1.2') || protocols.length === 0 ? 'TLSv1.2' : 'TLSv1.3',
    protocolMax: protocols.includes('TLSv1.3') || protocols.length === 0 ? 'TLSv1.3' : 'TLSv1.2',
    ciphers: ciphersIn(values),
  };
}

/** The table of settings has already removed, with a remark, the suites that no version of Node supports. */
function ciphersIn(values: SslValues): string | undefined {
  const names = values['ssl.cipher.suites'] ?? [];
  if (names.length === 0) return undefined;
  const suites = names.flatMap((name) => opensslName(name) ?? []);
  if (suites.length > 0) return suites.join(':');
  const fix = 'add a suite such as TLS_AES_256_GCM_SHA384, or remove the setting';
  throw new SslError(
    'ssl.cipher.suites',
    `'ssl.cipher.suites' has ${names.join(', ')}, which is not supported: ${fix}`,
  );
}

import { getCiphers } from 'node:tls';

const suite =
  /^(?:TLS|SSL)_(?:(ECDHE|DHE)_(RSA|ECDSA)|RSA)_WITH_(?:AES_(128|256)_(GCM|CBC)_SHA(256|384)?|(CHACHA20_POLY1305)_SHA256)$/;

/**
 * Translates the Java and IANA name of a cipher suite to its OpenSSL name. Returns undefined if this version of Node
 * does not support the suite.
 */
export function opensslName(name: string): string | undefined {
  const known = getCiphers();
  // The suites of TLS 1.3 have the same names everywhere.
  if (known.includes(name.toLowerCase())) return name;
  const [matched, exchange, signature, bits, mode, hash = '', chacha] = suite.exec(name) ?? [];
  if (matched === undefined) return undefined;
  const cipher = chacha === undefined ? `AES${bits}${mode === 'GCM' ? '-GCM' : ''}-SHA${hash}` : 'CHACHA20-POLY1305';
  const openssl = exchange === undefined ? cipher : `${exchange}-${signature}-${cipher}`;
  return known.includes(openssl.toLowerCase()) ? openssl : undefined;
}

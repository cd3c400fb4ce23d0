import { NetworkError } from '@naru/runtime';

/** The suggested fix for each error code of Node or OpenSSL. */
const cures: readonly (readonly [code: RegExp, cure: string])[] = [
  [
    /SELF_SIGNED|UNABLE_TO|UNTRUSTED|INVALID_CA|SIGNATURE_FAILURE/,
    "name the file with the authority's certificate in 'ssl.truststore.location', or give it as ssl.ca",
  ],
  [
    /ALTNAME_INVALID/,
    "connect with a name that the certificate has, or add this one to the certificate and 'advertised.listeners'",
  ],
  [/NOT_HTTP2/, "a port with TLS needs 'security.protocol=SSL', or SASL_SSL where users log in"],
  [/CERT_HAS_EXPIRED/, 'renew it on the broker'],
  [/CERTIFICATE_REQUIRED/, "name a file with certificate and key in 'ssl.keystore.location'"],
  [
    /ALERT|CLOSED_AFTER/,
    "the certificate in 'ssl.keystore.location' must be valid, and of an authority that the broker trusts",
  ],
  [/ECONNRESET|WRONG_VERSION|PACKET_LENGTH|RECORD_LAYER/, "a PLAINTEXT port needs 'security.protocol=PLAINTEXT'"],
];

export interface TlsFailure {
  /** The reason and the suggested fix. */
  readonly text: string;
  /**
   * `yes` means that a retry cannot succeed. `perhaps` means that the connection was closed, which happens both when
   * the broker rejects the client and when the broker shuts down.
   */
  readonly isFinal: 'yes' | 'perhaps';
}

/** Returns the reason why a TLS handshake failed, or undefined for any other failure. */
export function tlsFailureOf(error: unknown): TlsFailure | undefined {
  const { cause } = error as { readonly cause?: unknown };
  if (!(cause instanceof NetworkError) || cause.code !== 'tls') return undefined;
  const code = String((cause.cause as { readonly code?: unknown } | undefined)?.code);
  const cure = cures.find(([pattern]) => pattern.test(code))?.[1];
  const reason = cause.message.replace(/^cannot connect to \S+ /, '');
  return {
    text: cure === undefined ? reason : `${reason}; ${cure}`,
    isFinal: /ECONNRESET|CLOSED/.test(code) ? 'perhaps' : 'yes',
  };
}

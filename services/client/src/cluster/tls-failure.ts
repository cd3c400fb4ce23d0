import { NetworkError } from '@naru/runtime';

/** The suggested fix for each error code of Node or OpenSSL. */
const fixes: readonly (readonly [code: RegExp, fix: string])[] = [
  [
    /SELF_SIGNED|UNABLE_TO|UNTRUSTED|INVALID_CA|SIGNATURE_FAILURE/,
    "set 'ssl.truststore.location' to the file with the CA certificate, or pass the certificate as ssl.ca",
  ],
  [
    /ALTNAME_INVALID/,
    "connect with a host name that the certificate contains, or add this name to the certificate and 'advertised.listeners'",
  ],
  [/NOT_HTTP2/, "a port with TLS needs 'security.protocol=SSL', or SASL_SSL if it requires authentication"],
  [/CERT_HAS_EXPIRED/, 'renew it on the broker'],
  [/CERTIFICATE_REQUIRED/, "set 'ssl.keystore.location' to a file with the client's certificate and key"],
  [
    /ALERT|CLOSED_AFTER/,
    "the certificate in 'ssl.keystore.location' must be valid and issued by a CA that the broker trusts",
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
  const fix = fixes.find(([pattern]) => pattern.test(code))?.[1];
  const reason = cause.message.replace(/^cannot connect to \S+ /, '');
  return {
    text: fix === undefined ? reason : `${reason}; ${fix}`,
    isFinal: /ECONNRESET|CLOSED/.test(code) ? 'perhaps' : 'yes',
  };
}

import { type Address, formatAddress, NetworkError } from './network.ts';

const untrusted = 'the certificate of the peer is not signed by a trusted CA';
const refused = 'the peer does not accept the local certificate';
const plaintext = 'the peer does not use TLS';
const noCommonProtocol = 'the two sides have no TLS version or cipher suite in common';

/** The error codes of Node and OpenSSL, without the part that depends on the TLS version. */
const causes: readonly (readonly [code: RegExp, text: string])[] = [
  [
    /^UNABLE_TO_GET_ISSUER_CERT$/,
    'the trusted CA is not a root CA; intermediate CAs in a truststore require Node 20.18 or later',
  ],
  [/SELF_SIGNED_CERT|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|CERT_UNTRUSTED|CERT_SIGNATURE_FAILURE|INVALID_CA/, untrusted],
  [/^CERT_HAS_EXPIRED$/, 'the certificate of the peer has expired'],
  [/^CERT_NOT_YET_VALID$/, 'the certificate of the peer is not valid yet; compare the clocks'],
  [/DID_NOT_RETURN_A_CERTIFICATE/, 'the client presented no certificate'],
  [/ALERT_CERTIFICATE_REQUIRED/, 'the peer requires a certificate'],
  [/ALERT_(UNKNOWN_CA|BAD_CERTIFICATE|CERTIFICATE_\w+|UNSUPPORTED_CERTIFICATE)/, refused],
  [/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|HTTP_REQUEST|RECORD_LAYER_FAILURE/, plaintext],
  [
    /NO_SHARED_CIPHER|UNSUPPORTED_PROTOCOL|VERSION_TOO_LOW|ALERT_(HANDSHAKE_FAILURE|PROTOCOL_VERSION)/,
    noCommonProtocol,
  ],
  [/^ERR_TLS_HANDSHAKE_TIMEOUT$/, 'no TLS handshake in time'],
  // Node does not distinguish these two causes.
  [/^CLOSED_OR_REFUSED$/, 'the client has closed the connection, or has a certificate that is not accepted'],
  [/^ECONNRESET$/, 'the peer closed the connection during the TLS handshake'],
];

/** Returns the cause of an error that a TLS socket has reported, with a readable description for known errors. */
export function tlsCauseOf(error: unknown): string {
  const { code = '', message = String(error) } = error as { readonly code?: string; readonly message?: string };
  const known = causes.find(([pattern]) => pattern.test(code))?.[1];
  return known === undefined ? (message.split('\n', 1)[0] ?? '') : `${known} (${code})`;
}

/** Converts an error of a handshake to one line with the cause. */
export function toTlsError(error: unknown, what: string, address: Address): NetworkError {
  return new NetworkError('tls', `${what} ${formatAddress(address)}: ${tlsCauseOf(error)}`, { cause: error });
}

/** The identity that one TLS endpoint presents, and the CAs that it trusts. Certificates and keys are in PEM format. */
export interface TlsSettings {
  /** The local certificate, followed by the certificates of the intermediate CAs. */
  readonly certificate?: string | undefined;
  readonly key?: string | undefined;
  /** The password of the key. */
  readonly password?: string | undefined;
  /** The trust anchors, which need not be root CAs. Default: the public CAs that Node trusts. */
  readonly authorities?: string | undefined;
  /** For listeners: whether clients present a certificate. Default `none`. */
  readonly clientCertificate?: 'none' | 'requested' | 'required' | undefined;
  /**
   * For clients: whether the server's certificate must contain the host name or address of the connection. Default
   * true.
   */
  readonly checksName?: boolean | undefined;
  readonly protocolMin?: TlsProtocol | undefined;
  readonly protocolMax?: TlsProtocol | undefined;
  /** OpenSSL cipher names, separated by colons. Default: Node's ciphers. */
  readonly ciphers?: string | undefined;
}

export type TlsProtocol = 'TLSv1.2' | 'TLSv1.3';

/**
 * Called for each new connection, so that certificates can be renewed without a restart. Returns the same object as
 * long as nothing has changed. Existing connections keep their settings.
 */
export type TlsSource = () => TlsSettings;

/** A certificate that a trusted CA has signed and whose private key the peer holds. */
export interface PeerCertificate {
  /** The subject in the format of RFC 2253, as Java writes it: `CN=alice,OU=payments,O=Example`. */
  readonly subject: string;
  /** Host names and addresses of the subject's alternative names, as in the certificate. */
  readonly names: readonly string[];
}

/** The time limit for a client's TLS handshake, in milliseconds. */
export const handshakeTimeoutMs = 10_000;

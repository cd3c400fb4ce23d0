/** The TLS settings of one endpoint, under their Kafka names. An empty string is equivalent to an unset value. */
export interface SslValues {
  readonly 'ssl.keystore.type'?: string | undefined;
  readonly 'ssl.keystore.location'?: string | undefined;
  readonly 'ssl.keystore.password'?: string | undefined;
  readonly 'ssl.keystore.alias'?: string | undefined;
  readonly 'ssl.keystore.certificate.chain'?: string | undefined;
  readonly 'ssl.keystore.key'?: string | undefined;
  readonly 'ssl.key.location'?: string | undefined;
  readonly 'ssl.key.password'?: string | undefined;
  readonly 'ssl.truststore.type'?: string | undefined;
  readonly 'ssl.truststore.location'?: string | undefined;
  readonly 'ssl.truststore.password'?: string | undefined;
  readonly 'ssl.truststore.certificates'?: string | undefined;
  readonly 'ssl.enabled.protocols'?: readonly string[] | undefined;
  readonly 'ssl.cipher.suites'?: readonly string[] | undefined;
  readonly 'ssl.endpoint.identification.algorithm'?: string | undefined;
  readonly 'ssl.expiry.warning.days'?: number | undefined;
  readonly 'ssl.client.auth'?: string | undefined;
}

export type SslKey = keyof SslValues;

/** The settings that name files. */
export const fileKeys = ['ssl.keystore.location', 'ssl.key.location', 'ssl.truststore.location'] as const;

/** A TLS setting cannot be used. The message names the cause and the fix. */
export class SslError extends Error {
  override readonly name = 'SslError';
  readonly key: SslKey;

  constructor(key: SslKey, message: string) {
    super(message);
    this.key = key;
  }
}

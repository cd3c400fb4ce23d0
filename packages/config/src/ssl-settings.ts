import type { Settings } from './definition.ts';

const storeType = {
  type: 'string',
  oneOf: ['JKS', 'JCEKS', 'PKCS12', 'PEM'],
  anyCase: true,
  doc: 'Optional: the format is detected from the file.',
} as const;

/** The cipher suites of Node, by their Java names and by their OpenSSL names. */
const supportedSuites = [
  /^TLS_(AES_(128_GCM_SHA256|256_GCM_SHA384|128_CCM(_8)?_SHA256)|CHACHA20_POLY1305_SHA256)$/i,
  /^(TLS|SSL)_(ECDHE_(RSA|ECDSA)|RSA)_WITH_AES_(128_(GCM_SHA256|CBC_SHA(256)?)|256_(GCM_SHA384|CBC_SHA(256|384)?))$/,
  /^(TLS|SSL)_ECDHE_(RSA|ECDSA)_WITH_CHACHA20_POLY1305_SHA256$/,
  /^(ECDHE-(RSA|ECDSA)-)?(AES(128|256)(-GCM)?-SHA(256|384)?|CHACHA20-POLY1305)$/i,
];

/** The TLS settings of a broker or client. Those that Kafka also has mean the same as in Kafka. */
export const sslSettings = {
  'ssl.keystore.type': storeType,
  'ssl.keystore.location': {
    type: 'string',
    doc: 'The PEM, PKCS12 or JKS file with the certificate, its intermediate CA certificates and the private key.',
  },
  'ssl.keystore.password': { type: 'string', isSecret: true, doc: 'Password of a PKCS12 or JKS keystore.' },
  'ssl.keystore.alias': {
    type: 'string',
    doc: 'The alias of the key to use, if the keystore has several keys. By default, the most suitable key is used.',
  },
  'ssl.keystore.certificate.chain': {
    type: 'string',
    isSecret: true,
    doc: 'The certificate and its CA certificates in PEM format, as an alternative to a file.',
  },
  'ssl.keystore.key': {
    type: 'string',
    isSecret: true,
    doc: 'The private key in PEM format, used with ssl.keystore.certificate.chain.',
  },
  'ssl.key.location': {
    type: 'string',
    doc: 'The file with the private key, if ssl.keystore.location contains only the certificates.',
  },
  'ssl.key.password': {
    type: 'string',
    isSecret: true,
    doc: 'Password of the private key. The default is ssl.keystore.password.',
  },
  'ssl.truststore.type': storeType,
  'ssl.truststore.location': {
    type: 'string',
    doc: 'The PEM, DER, PKCS12 or JKS file with the trusted CA certificates. By default, the public CAs are trusted.',
  },
  'ssl.truststore.password': {
    type: 'string',
    isSecret: true,
    doc: 'Password of a PKCS12 or JKS truststore. Without it, the integrity of the file is not verified.',
  },
  'ssl.truststore.certificates': {
    type: 'string',
    isSecret: true,
    doc: 'The trusted CA certificates in PEM format, as an alternative to a file.',
  },
  'ssl.enabled.protocols': {
    type: 'list',
    oneOf: ['TLSv1.2', 'TLSv1.3'],
    default: ['TLSv1.2', 'TLSv1.3'],
    isUnsupported: (version: string) => ['TLSv1.1', 'TLSv1', 'SSLv3', 'SSLv2Hello', 'SSLv2', 'SSL'].includes(version),
    doc: 'The enabled TLS versions. Older versions in the list are left out.',
  },
  'ssl.cipher.suites': {
    type: 'list',
    isUnsupported: (suite: string) => !supportedSuites.some((pattern) => pattern.test(suite)),
    doc: 'The enabled cipher suites, by their Java names. Unsupported suites are left out. By default, secure suites are enabled.',
  },
  'ssl.expiry.warning.days': {
    type: 'int',
    default: 21,
    min: 0,
    doc: 'The number of days before the expiry of the certificate, or of one of its CAs, from which a warning is reported.',
  },
  'ssl.endpoint.identification.algorithm': {
    type: 'string',
    oneOf: ['https', ''],
    anyCase: true,
    default: 'https',
    doc: 'With https, the broker certificate must match the host name or address. An empty value disables the check.',
  },
} as const satisfies Settings;

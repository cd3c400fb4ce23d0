import type { Settings } from './definition.ts';

/** The TLS settings of a broker or client. Names and meanings are the same as in Kafka. */
export const sslSettings = {
  'ssl.keystore.type': {
    type: 'string',
    oneOf: ['JKS', 'PKCS12', 'PEM'],
    anyCase: true,
    doc: 'Optional: the format is detected from the file. PEM and PKCS12 are supported; JKS must be converted.',
  },
  'ssl.keystore.location': {
    type: 'string',
    doc: 'The file that contains the certificate, its intermediate CA certificates and the private key.',
  },
  'ssl.keystore.password': { type: 'string', isSecret: true, doc: 'Password of a PKCS12 file.' },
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
  'ssl.key.password': { type: 'string', isSecret: true, doc: 'Password of an encrypted private key in PEM.' },
  'ssl.truststore.type': {
    type: 'string',
    oneOf: ['JKS', 'PKCS12', 'PEM'],
    anyCase: true,
    doc: 'Not needed: truststores are PEM files.',
  },
  'ssl.truststore.location': {
    type: 'string',
    doc: 'The PEM file with the trusted CA certificates. By default, the public CAs are trusted.',
  },
  'ssl.truststore.password': { type: 'string', isSecret: true, doc: 'Not required: PEM files have no password.' },
  'ssl.truststore.certificates': {
    type: 'string',
    isSecret: true,
    doc: 'The trusted CA certificates in PEM format, as an alternative to a file.',
  },
  'ssl.enabled.protocols': {
    type: 'list',
    oneOf: ['TLSv1.2', 'TLSv1.3'],
    default: ['TLSv1.2', 'TLSv1.3'],
    doc: 'The enabled TLS versions.',
  },
  'ssl.cipher.suites': {
    type: 'list',
    doc: 'The enabled cipher suites, by their Java names. By default, secure suites are enabled.',
  },
  'ssl.endpoint.identification.algorithm': {
    type: 'string',
    oneOf: ['https', ''],
    anyCase: true,
    default: 'https',
    doc: 'With https, the broker certificate must match the host name or address. An empty value disables the check.',
  },
} as const satisfies Settings;

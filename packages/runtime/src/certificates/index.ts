export {
  CertificateAuthority,
  type CertificateOptions,
  type KeyPair,
  newPrivateKey,
} from './authority.ts';
export type { OwnCertificate } from './inspect.ts';
export { readPem } from './pem.ts';
export { type CheckCertificate, RenewableTls, renewalIntervalMs } from './renewable-tls.ts';
export { SslError, type SslKey, type SslValues } from './stores.ts';
export { subjectOf } from './subject.ts';

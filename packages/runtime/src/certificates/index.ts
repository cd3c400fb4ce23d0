export {
  CertificateAuthority,
  type CertificateOptions,
  type KeyPair,
  newPrivateKey,
} from './authority.ts';
export type { ReplacedAuthority } from './authority-watch.ts';
export { chainFrom } from './chain.ts';
export { checkClientAuthorities } from './client-authorities.ts';
export { type ExpiryProblem, expiryProblem, firstExpiry } from './expiry.ts';
export { readContents } from './formats/read-contents.ts';
export type { OwnCertificate } from './inspect.ts';
export { type CheckCertificate, RenewableTls, renewalIntervalMs } from './renewable-tls.ts';
export { SslError, type SslKey, type SslValues } from './ssl-values.ts';
export { subjectOf } from './subject.ts';

export * from './administration.ts';
export { certificateConditions, watchCertificates } from './certificate-conditions.ts';
export { defaultSessionTimeoutMs, openSession } from './client-session.ts';
export { type CertificateEdges, type NodeCertificate, openCertificate } from './node-certificate.ts';
export { CoordinatorReach } from './reach.ts';
export * from './session.ts';

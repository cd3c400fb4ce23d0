export * from './administration.ts';
export { watchCertificates } from './certificate-conditions.ts';
export { defaultSessionTimeoutMs, openSession } from './client-session.ts';
export { KnownQuorum, type QuorumView } from './known-quorum.ts';
export { type CertificateEdges, type NodeCertificate, openCertificate } from './node-certificate.ts';
export { CoordinatorReach } from './reach.ts';
export { readTree, scanTree, type TreeContent } from './read-tree.ts';
export { parseAddress } from './server-list.ts';
export * from './session.ts';

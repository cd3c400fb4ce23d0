export * from '../tests/harness/local-cluster.ts';
export * from '../tests/harness/ports.ts';

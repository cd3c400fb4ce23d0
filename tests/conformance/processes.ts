export * from '../harness/ports.ts';
export * from '../harness/processes.ts';

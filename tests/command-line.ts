export * from './harness/command-line.ts';

/**
 * Returns the location of the entry file of the broker's worker threads. A bundle replaces this module, and contains
 * that file as a bundle of its own (`scripts/package/worker-program.ts`).
 */
export function workerProgram(): URL {
  return new URL('../worker-main.ts', import.meta.url);
}

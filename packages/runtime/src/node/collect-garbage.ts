import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

let collect: ((options?: { type: 'minor' }) => void) | undefined;

/** Frees the dead objects and buffers of this thread. Collecting only the young ones takes a fraction of the time. */
export function collectGarbage(generation: 'all' | 'young' = 'all'): void {
  if (collect === undefined) {
    setFlagsFromString('--expose-gc');
    collect = runInNewContext('gc');
  }
  if (generation === 'all') collect?.();
  else collect?.({ type: 'minor' });
  // Another thread frees the dead buffers, and the next collection waits for it.
  collect?.({ type: 'minor' });
}

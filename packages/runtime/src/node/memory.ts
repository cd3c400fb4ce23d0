import { setFlagsFromString } from 'node:v8';

/**
 * Makes V8 count buffers towards the heap limit, which grows with the live data. By default, V8 runs a full collection
 * whenever about 16 MB of buffers have been allocated, regardless of the available memory. A broker at 100 MB/s spent a
 * quarter of its time in these collections. The flag reduces them to a third, and the memory usage of the process stays
 * the same.
 *
 * A `main` function calls this before it allocates. A library must not change the process that hosts it.
 */
export function countBuffersInHeapLimit(): void {
  // Node 22 does not know the flag, and would print an error at each start.
  if (Number.parseInt(process.versions.node, 10) < 24) return;
  setFlagsFromString('--external-memory-accounted-in-global-limit');
}

import { inspect } from 'node:util';
import { TopologyError } from '../errors.ts';
import { murmur3 } from '../serialization/murmur3.ts';

/**
 * When `TopologyTestDriver` flushes the record caches: after each record, only when the test reads results, after a
 * number of input records, or at random points that the seed determines.
 */
export type FlushSchedule = 'each-record' | 'on-read' | { readonly every: number } | { readonly seed: number };

/** Returns a function that is called for each input record, and tells whether a flush follows it. */
export function flushesOf(schedule: Exclude<FlushSchedule, 'each-record'>): () => boolean {
  if (schedule === 'on-read') return () => false;
  const { every, seed } = Object.keys(Object(schedule)).length === 1 ? Object(schedule) : {};
  let count = 0;
  if (Number.isSafeInteger(every) && every > 0) return () => ++count % every === 0;
  if (Number.isSafeInteger(seed)) {
    // Consecutive seeds flush after 2 to 64 records on average, so a few seeds suit both short and long tests.
    const interval = 2 << (Math.abs(seed) % 6);
    return () => murmur3(Buffer.from(`${seed} ${++count}`)).readUInt8(0) % interval === 0;
  }
  throw new TopologyError(
    "The option 'flush' of TopologyTestDriver must be 'each-record', 'on-read', { every: a positive integer } or " +
      `{ seed: an integer }, not ${inspect(schedule)}`,
  );
}

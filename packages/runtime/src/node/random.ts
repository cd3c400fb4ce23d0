import { randomBytes, randomInt } from 'node:crypto';
import type { Random } from '../random.ts';

/** A call to the system's generator costs the same for 16 bytes as for a few thousand. */
const poolBytes = 4_096;
let pool: Uint8Array = new Uint8Array();

function nextBytes(length: number): Uint8Array {
  if (length > pool.length) pool = randomBytes(Math.max(length, poolBytes));
  const bytes = Buffer.from(pool.subarray(0, length));
  pool = pool.subarray(length);
  return bytes;
}

/**
 * The system's generator. Nodes that start at the same moment, or from the same image, must not draw the same numbers.
 */
export const nodeRandom: Random = {
  nextFloat: () => randomInt(2 ** 47) / 2 ** 47,
  nextInt: (maxExclusive) => randomInt(maxExclusive),
  nextBytes,
};

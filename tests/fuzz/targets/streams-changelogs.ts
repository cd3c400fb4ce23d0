import assert from 'node:assert';
import { decodeHeld, encodeHeld } from '../../../services/streams/src/stores/held-change-format.ts';
import { listOf } from '../../../services/streams/src/stores/join-stores.ts';
import type { FuzzTarget } from '../target.ts';

const value = Buffer.from('value');
const record = { topic: 'in', partition: 1, offset: 2n, timestamp: 3, headers: [['trace', value] as const] };

/** Undefined: the decoder has refused the bytes. */
function decoded<T>(decode: (bytes: Buffer) => T, input: Uint8Array): T | undefined {
  try {
    return decode(Buffer.from(input));
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Values in the changelogs of suppression buffers and outer joins. */
export const target: FuzzTarget = {
  seeds: [
    encodeHeld({ record, before: value, oldValue: value, newValue: null, time: 4 }),
    Buffer.from('0100000002000000020161000000020162', 'hex'),
  ],
  check: (input) => {
    const held = decoded(decodeHeld, input);
    if (held !== undefined) assert.deepStrictEqual(decodeHeld(encodeHeld(held)), held);
    const list = decoded(listOf, input) ?? [];
    if (list.length > 0) assert.equal(5 + 4 * list.length + Buffer.concat(list).length, input.length);
    return held !== undefined || list.length > 0;
  },
};

import assert from 'node:assert';
import { decodeBufferValue, encodeBufferValue } from '../../../services/streams/src/stores/buffer-value.ts';
import { listOf } from '../../../services/streams/src/stores/join-stores.ts';
import type { FuzzTarget } from '../target.ts';

const value = Buffer.from('value');
const record = { topic: 'in', partition: 1, offset: 2n, timestamp: 3, headers: [['trace', value] as const] };

/** Returns undefined if the decoder rejects the bytes. */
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
    encodeBufferValue({ record, before: value, oldValue: value, newValue: null, time: 4 }),
    Buffer.from('0100000002000000020161000000020162', 'hex'),
  ],
  check: (input) => {
    const buffered = decoded(decodeBufferValue, input);
    if (buffered !== undefined) assert.deepStrictEqual(decodeBufferValue(encodeBufferValue(buffered)), buffered);
    const list = decoded(listOf, input) ?? [];
    if (list.length > 0) assert.equal(5 + 4 * list.length + Buffer.concat(list).length, input.length);
    return buffered !== undefined || list.length > 0;
  },
};

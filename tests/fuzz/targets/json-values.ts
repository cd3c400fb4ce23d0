import assert from 'node:assert';
import { serdes } from '@naru/client';
import { decoded, type FuzzTarget } from '../target.ts';

const context = { topic: 'store', part: 'value' as const, headers: [], isReadBack: true };
const serde = serdes.json();

/** The values of `serdes.json()`. Whatever is read and can be written again must then keep its bytes. */
export const target: FuzzTarget = {
  seeds: [{ id: 1234567890123456789n, text: 'a"\\' }, [new Date(0), 3n, 1.5e300, null, {}]].map(
    (value) => serde.serialize(value, context) as Buffer,
  ),
  bytesMax: 256,
  check: (input) => {
    const value = decoded(() => serde.deserialize(input, context), SyntaxError, RangeError);
    const written = value === undefined ? undefined : decoded(() => serde.serialize(value, context), TypeError);
    if (written == null) return false;
    assert.deepStrictEqual(serde.serialize(serde.deserialize(Buffer.from(written), context), context), written);
    return true;
  },
};

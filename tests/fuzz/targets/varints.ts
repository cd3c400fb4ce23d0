import assert from 'node:assert';
import { RecordError, VarintReader, writeVarint, writeVarlong } from '@naru/record';
import { decoded, type FuzzTarget } from '../target.ts';

const bytesMax = 12;

/** The variable-length integers in records. */
export const target: FuzzTarget = {
  seeds: [0, -1, 300, -70_000, 2 ** 31 - 1, 2 ** 40, -(2 ** 53) + 1].map((value) => {
    const bytes = Buffer.alloc(bytesMax);
    return bytes.subarray(0, writeVarlong(bytes, 0, value));
  }),
  bytesMax,
  check: (input) => {
    const short = decoded(() => new VarintReader(input).readVarint(), RecordError);
    const long = decoded(() => new VarintReader(input).readVarlong(), RecordError);
    const bytes = Buffer.alloc(bytesMax);
    if (short !== undefined) {
      assert.strictEqual(long, short);
      writeVarint(bytes, 0, short);
      assert.strictEqual(new VarintReader(bytes).readVarint(), short);
    }
    if (long === undefined) return false;
    writeVarlong(bytes, 0, long);
    assert.strictEqual(new VarintReader(bytes).readVarlong(), long);
    return true;
  },
};

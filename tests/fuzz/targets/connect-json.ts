import assert from 'node:assert';
import { DataError, type SchemaAndValue } from '@naru/connect';
import { order } from '../../../services/connect/src/converters/testing/samples.ts';
import { configured } from '../../connect/formats/configured.ts';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

const json = await configured('JsonConverter', { 'decimal.format': 'NUMERIC' });
const header = await configured('SimpleHeaderConverter');
const read = (bytes: Buffer | null) => json.toConnect('t', bytes) as SchemaAndValue;
const write = (data: SchemaAndValue) => json.fromConnect('t', data) as Buffer | null;

/** The envelopes of Connect's `JsonConverter`, and headers, which must keep their bytes. */
export const target: FuzzTarget = {
  seeds: [
    write(order)!,
    ...textSeeds('{"payload":[1e3,"a"],"schema":null}', '{"schema":{"type":"bytes"},"payload":"AP8="}'),
  ],
  bytesMax: 2_048,
  check: (input) => {
    assert.deepStrictEqual(header.fromConnect('t', header.toConnect('t', input) as SchemaAndValue), input);
    const data = decoded(() => read(input), DataError);
    if (data === undefined) return false;
    // The first round may change the spelling of a number.
    const written = write(read(write(data)));
    assert.deepStrictEqual(write(read(written)), written);
    return true;
  },
};

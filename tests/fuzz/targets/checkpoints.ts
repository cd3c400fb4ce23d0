import assert from 'node:assert';
import { formatCheckpoint, parseCheckpoint } from '../../../services/broker/src/log/files/checkpoint-file.ts';
import type { FuzzTarget } from '../target.ts';

const fieldsPerEntry = 3;

/** Kafka's text files with one line for each partition. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: [
    formatCheckpoint([
      ['orders', 0, 17],
      ['orders', 1, 0],
    ]),
  ],
  check: (input) => {
    const entries = parseCheckpoint(input, fieldsPerEntry);
    if (entries === undefined) return false;
    assert.deepStrictEqual(parseCheckpoint(formatCheckpoint(entries), fieldsPerEntry), entries);
    return true;
  },
};

import assert from 'node:assert';
import { crc32c, writeInt32 } from '@naru/record';
import {
  decodeTransactionIndex,
  encodeTransactionIndex,
} from '../../../services/broker/src/log/transactions/transaction-index-format.ts';
import type { FuzzTarget } from '../target.ts';

const segmentEnd = 200;
const crcBytes = 4;

/** `.txnindex` files of a log. The checksum is recomputed for each input. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: [
    encodeTransactionIndex([], segmentEnd),
    encodeTransactionIndex(
      [
        { producerId: 1, firstOffset: 100, markerOffset: 110, lastStableOffset: 105 },
        { producerId: 2, firstOffset: 105, markerOffset: 199, lastStableOffset: 200 },
      ],
      segmentEnd,
    ),
  ],
  check: (input) => {
    const bytes = Buffer.from(input);
    const crcAt = bytes.length - crcBytes;
    if (crcAt >= 0) writeInt32(bytes, crcAt, crc32c(bytes.subarray(0, crcAt)));
    const aborted = decodeTransactionIndex(bytes, segmentEnd);
    if (aborted === undefined) return false;
    assert.deepStrictEqual(decodeTransactionIndex(encodeTransactionIndex(aborted, segmentEnd), segmentEnd), aborted);
    return true;
  },
};

import assert from 'node:assert';
import { crc32c, writeInt32 } from '@naru/record';
import {
  decodeProducerSnapshot,
  encodeProducerSnapshot,
} from '../../../services/broker/src/log/producers/producer-snapshot-format.ts';
import type { FuzzTarget } from '../target.ts';

const crcAt = 2;
const checkedFrom = 6;

/** `.snapshot` files of a log. The checksum is recomputed for each input. */
export const target: FuzzTarget = {
  seeds: [
    encodeProducerSnapshot([
      {
        producerId: 1,
        epoch: 0,
        lastSequence: 9,
        lastActiveMs: 1_000,
        lastTimestampMs: 900,
        lastOffset: 114,
        runs: [
          { firstSequence: 0, recordsCount: 5, baseOffset: 100 },
          { firstSequence: 5, recordsCount: 5, baseOffset: 110 },
        ],
        coordinatorEpoch: 4,
        transactionStart: 112,
      },
      {
        producerId: 2,
        epoch: 3,
        lastSequence: 7,
        lastActiveMs: 1_000,
        lastTimestampMs: 900,
        lastOffset: 114,
        runs: [],
        coordinatorEpoch: -1,
        transactionStart: -1,
      },
    ]),
  ],
  check: (input) => {
    const bytes = Buffer.from(input);
    if (bytes.length >= checkedFrom) writeInt32(bytes, crcAt, crc32c(bytes.subarray(checkedFrom)));
    const producers = decodeProducerSnapshot(bytes);
    if (producers === undefined) return false;
    assert.deepStrictEqual(decodeProducerSnapshot(encodeProducerSnapshot(producers)), producers);
    return true;
  },
};

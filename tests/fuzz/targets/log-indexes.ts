import assert from 'node:assert';
import { OffsetIndex } from '../../../services/broker/src/log/segment/offset-index.ts';
import { TimeIndex } from '../../../services/broker/src/log/segment/time-index.ts';
import type { FuzzTarget } from '../target.ts';

const baseOffset = 1_000;
const segmentBytes = 1_000_000;

const offsets = new OffsetIndex(baseOffset);
const times = new TimeIndex(baseOffset);
for (let i = 1; i < 4; i++) {
  offsets.append(baseOffset + 10 * i, 4_096 * i);
  times.maybeAppend(1_700_000_000_000 + i, baseOffset + 10 * i);
}

/** `.index` and `.timeindex` files. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: [offsets.encode(), times.encode()],
  check: (input) => {
    const offsetIndex = OffsetIndex.decode(baseOffset, input, segmentBytes);
    const timeIndex = TimeIndex.decode(baseOffset, input);
    if (offsetIndex !== undefined) assert.deepStrictEqual(offsetIndex.encode(), input);
    if (timeIndex !== undefined) assert.deepStrictEqual(timeIndex.encode(), input);
    return offsetIndex !== undefined || timeIndex !== undefined;
  },
};

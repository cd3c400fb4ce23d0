import assert from 'node:assert';
import { decodeRebalance, encodeRebalance } from '../../../services/broker/src/metadata/rebalance.ts';
import { ZnodeDecodeError } from '../../../services/broker/src/metadata/znode-fields.ts';
import { type FuzzTarget, textSeeds } from '../target.ts';

const seed = encodeRebalance({
  id: 'a',
  description: 'drain of broker 2',
  state: 'running',
  startedAt: 1,
  throttle: 1_000,
  moves: new Map([['topic', new Map([[7, { from: [1, 2], to: [1, 3], sizeBytes: 500 }]])]]),
  settled: { movesTotal: 1, movesDone: 0, movesSkipped: 1, bytesTotal: 0, bytesDone: 0 },
  drained: [2],
  draining: [2],
});

/** The znode of a rebalance. What is accepted is written and read again without a change. */
export const target: FuzzTarget = {
  seeds: textSeeds(Buffer.from(seed).toString()),
  check: (input) => {
    const rewritten = (data: Uint8Array): Uint8Array => encodeRebalance(decodeRebalance('/admin/rebalance', data));
    let data: Uint8Array;
    try {
      data = rewritten(input);
    } catch (error) {
      if (error instanceof ZnodeDecodeError) return false;
      throw error;
    }
    assert.deepStrictEqual(rewritten(data), data);
    return true;
  },
};

import type { replication } from '@naru/rpc';
import type { PartitionLog } from '../log/partition-log.ts';
import { digestOf } from '../log/scrub/range-digest.ts';
import type { BatchDigest } from '../log/segment/batch-digest.ts';
import type { ComparedRange } from './core/range-comparison.ts';

/** Any replica can describe its log, whatever its role is. `known` saves the read if it has the same range. */
export async function describeRange(
  log: PartitionLog | undefined,
  { offset, endOffset, probes }: ComparedRange,
  known?: BatchDigest,
): Promise<replication.DescribeRangeResponse> {
  const isKnown = known?.offset === offset && known.endOffset === endOffset;
  const found = isKnown ? known : log && (await digestOf(log, offset, endOffset));
  if (log?.recoveryPoint === undefined) return { digest: undefined, epochs: [], isCompacted: false };
  return { digest: found !== undefined && found.offset <= offset ? found.value : undefined, ...epochsAt(log, probes) };
}

export function epochsAt(log: PartitionLog, probes: readonly number[]): { epochs: number[]; isCompacted: boolean } {
  return {
    epochs: probes.map((offset) => (offset < log.logEndOffset ? log.leaderEpochs.epochOf(offset) : -1)),
    isCompacted: log.wasCompacted,
  };
}

import type { replication } from '@naru/rpc';
import type { PartitionLog } from '../log/partition-log.ts';
import { digestOf } from '../log/scrub/batch-digest.ts';
import type { ComparedRange } from './core/range-comparison.ts';

/** Any replica can describe its log, whatever its role is. */
export async function describeRange(
  log: PartitionLog | undefined,
  { offset, endOffset, probes }: ComparedRange,
): Promise<replication.DescribeRangeResponse> {
  const found = log && (await digestOf(log, offset, endOffset));
  if (log?.recoveryPoint === undefined) return { digest: undefined, epochs: [], isCompacted: false };
  return { digest: found !== undefined && found.offset <= offset ? found.value : undefined, ...epochsAt(log, probes) };
}

export function epochsAt(log: PartitionLog, probes: readonly number[]): { epochs: number[]; isCompacted: boolean } {
  return {
    epochs: probes.map((offset) => (offset < log.logEndOffset ? log.leaderEpochs.epochOf(offset) : -1)),
    isCompacted: log.manifestEntry.removedBelow !== undefined,
  };
}

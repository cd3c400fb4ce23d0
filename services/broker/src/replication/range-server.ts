import { errorCodes } from '@naru/kafka-protocol';
import type { replication } from '@naru/rpc';
import { releaseAll } from '@naru/runtime';
import { emptyBatch } from '../log/repair/salvage.ts';
import type { Partition } from './partition.ts';

/** The size of one response. */
export const rangeBytesMax = 1_048_576;

/**
 * Serves `ReadRange` on the leader. It serves nothing from an offset after which compaction may have removed a
 * tombstone or a marker, because the caller may still have their records (row 69).
 */
export async function serveRange(
  partition: Partition | undefined,
  { leaderEpoch, offset, endOffset, endEpoch }: replication.ReadRangeRequest,
): Promise<replication.ReadRangeResponse> {
  const nothing = { errorCode: errorCodes.NONE, records: new Uint8Array() };
  const notLeader = { ...nothing, errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER };
  if (partition?.checkLeader(leaderEpoch) !== 'leader') return notLeader;
  const { log } = partition;
  const agrees = endOffset < log.logEndOffset && log.leaderEpochs.epochOf(endOffset) === endEpoch;
  if (!agrees || offset >= endOffset) return nothing;
  const read = await log.read(offset, rangeBytesMax, endOffset).catch(() => undefined);
  if (read === undefined || partition.checkLeader(leaderEpoch) !== 'leader') return notLeader;
  if (read.kind !== 'batches') return nothing;
  // Checked after the read, during which the cleaner may have replaced the segment.
  const served = log.removedBelow <= offset ? read.records : undefined;
  const records = Buffer.concat(served ?? []);
  if (served !== undefined) partition.sentToFollower(served);
  releaseAll(read.records);
  // The caller's segment must end at `endOffset`, but only the last batches of this log's own segments are retained.
  if (served !== undefined && records.length === 0 && log.wasCompacted)
    return { ...nothing, records: emptyBatch(endOffset - 1, 1, log.leaderEpochs.epochOf(endOffset - 1)) };
  return { ...nothing, records };
}

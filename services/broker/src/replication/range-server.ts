import { errorCodes } from '@naru/kafka-protocol';
import type { replication } from '@naru/rpc';
import { releaseAll } from '@naru/runtime';
import type { Partition } from './partition.ts';

/** The size of one response. */
export const rangeBytesMax = 1_048_576;

/**
 * Serves `ReadRange` on the leader. A compacted log serves nothing: its range may lack a tombstone or a marker whose
 * records the caller still has (row 69).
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
  if (!agrees || log.wasCompacted) return nothing;
  const read = await log.read(offset, rangeBytesMax, endOffset).catch(() => undefined);
  if (read === undefined || partition.checkLeader(leaderEpoch) !== 'leader') return notLeader;
  if (read.kind !== 'batches') return nothing;
  const records = Buffer.concat(read.records);
  partition.sentToFollower(read.records);
  releaseAll(read.records);
  return { ...nothing, records };
}

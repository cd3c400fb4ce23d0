import { type EpochRange, isAbandoned } from '../../metadata/partition-state.ts';

/** A follower's log, and the offset from which the leader wants it removed. */
export interface TruncationRequest {
  readonly to: number;
  readonly logEndOffset: number;
  readonly highWatermark: number;
  /** Leader epoch of the last batch; -1 without batches. */
  readonly lastEpoch: number;
  /**
   * Whether the leader has records that supersede the follower's: batches of a later epoch from before its election, or
   * records that it has committed itself.
   */
  readonly isSuperseded: boolean;
}

/** The metadata about the election of the leader. */
export interface LeaderElection {
  /** The leader epoch of the last unclean election of the partition; -1 when there was none. */
  readonly uncleanEpoch: number;
  /**
   * The leader was elected after a restart, no replica has matched its log since, and the follower is a member of the
   * ISR or the ELR. Nothing has been committed in this epoch, and the follower's high watermark may be stale.
   */
  readonly isUnconfirmed: boolean;
  /** The leader epoch of the last election that did not compare two logs. */
  readonly uncomparedEpoch?: number | undefined;
  readonly abandonedEpochs?: EpochRange | undefined;
}

/**
 * - `truncate`: the records were never committed.
 * - `quarantine`: committed records may be among them. They are copied aside, and then truncated.
 * - `refuse`: the leader lacks records that may be committed. The follower keeps them and reports the leader.
 */
export type TruncationVerdict = 'truncate' | 'quarantine' | 'refuse';

/**
 * A follower never destroys committed records only because a leader instructs it to (row 67). This rule is independent
 * of the comparison of logs during the election. Either safeguard alone prevents a faulty replica from emptying the
 * other replicas.
 *
 * A superseded follower does not refuse. Its own files may be faulty, and replacing the leader would remove records
 * that the leader has acknowledged. Older records that were committed later supersede an abandoned epoch (row 81).
 */
export function judgeTruncation(request: TruncationRequest, election: LeaderElection): TruncationVerdict {
  const { to, logEndOffset, highWatermark, lastEpoch } = request;
  const isSuperseded = request.isSuperseded || isAbandoned(lastEpoch, election.abandonedEpochs);
  if (to >= logEndOffset) return 'truncate';
  if (election.uncleanEpoch > lastEpoch) return 'quarantine';
  const mayBeCommitted = to < highWatermark || election.isUnconfirmed;
  if (mayBeCommitted) return isSuperseded ? 'quarantine' : 'refuse';
  return (election.uncomparedEpoch ?? -1) > lastEpoch ? 'quarantine' : 'truncate';
}

import { compareLogEnds, emptyLogEnd, type LogEnd } from '../../metadata/log-ends.ts';
import { isEndOutdated, reportedEnd, reportedLog } from '../../metadata/log-status.ts';
import type { BrokerImage, MetadataImage } from '../../metadata/metadata-image.ts';
import { includesMember, isAbandoned, type Member } from '../../metadata/partition-state.ts';
import type { ComparedPartition } from './log-comparison.ts';

/** The log of a live replica. */
export interface LiveLog extends Member {
  /** False if the log is known to have no records of this topic. */
  readonly mayHaveRecords: boolean;
  /** It is the best log among the restarted members of the ISR and the ELR. */
  readonly isMember: boolean;
  /** The epoch of its last batch. A leader needs a later one. */
  readonly lastEpoch: number;
  /** The end of its intact part, as far as that can be believed. */
  readonly end: LogEnd;
  /** It is damaged, or its end is unknown or in an epoch that cannot have committed records. */
  readonly isDoubtful: boolean;
}

/** Epochs have 31 bits, and later elections need some of them. */
const lastEpochMax = 2 ** 31 - 2 ** 24;
/** As in `compareLogs`, a log counts as complete if its broker does not report the end. */
const unknownEnd: LogEnd = { leaderEpoch: -1, endOffset: Number.MAX_SAFE_INTEGER };

/**
 * The equally good logs with which an unclean election loses the fewest records (row 22), in the order of `brokerIds`.
 * `members` is the result of `compareLogs`. These are probably complete, so a doubtful log beats them only if they are
 * empty.
 */
export function bestLiveLogs(
  image: MetadataImage,
  compared: ComparedPartition,
  brokerIds: readonly number[],
  members: readonly Member[],
): readonly LiveLog[] {
  const all = brokerIds.flatMap((id) => liveLog(image.brokers.get(id), compared, members) ?? []);
  const hasMember = all.some(({ isMember, end }) => isMember && end.endOffset > 0);
  const logs = all.filter(({ isMember, isDoubtful }) => !hasMember || isMember || !isDoubtful).sort(bestFirst);
  return logs.filter((log) => bestFirst(log, logs[0] as LiveLog) === 0);
}

function bestFirst(a: LiveLog, b: LiveLog): number {
  return (
    compareLogEnds(b.end, a.end) ||
    Number(b.mayHaveRecords) - Number(a.mayHaveRecords) ||
    Number(b.isMember) - Number(a.isMember) ||
    Number(a.isDoubtful) - Number(b.isDoubtful)
  );
}

function liveLog(
  broker: BrokerImage | undefined,
  compared: ComparedPartition,
  members: readonly Member[],
): LiveLog | undefined {
  const { topicId, partition, partitionImage, firstEpoch = 0 } = compared;
  const { status, intactEnd } = reportedLog(broker, topicId, partition);
  if (broker === undefined || status === 'offline') return undefined;
  const whole = reportedEnd(broker, topicId, partition) ?? unknownEnd;
  const intact = intactEnd ?? whole;
  const lastEpoch = Math.max(whole.leaderEpoch, intact.leaderEpoch);
  if (lastEpoch > lastEpochMax) return undefined;
  const isOfDeletedTopic = lastEpoch >= 0 && lastEpoch < firstEpoch;
  const end = isOfDeletedTopic ? emptyLogEnd : believedEnd(intact, compared);
  const member = { brokerId: broker.id, brokerEpoch: broker.epoch };
  return {
    ...member,
    mayHaveRecords: (!isOfDeletedTopic && whole.endOffset > 0) || isEndOutdated(broker, partitionImage),
    isMember: includesMember(members, member),
    lastEpoch,
    end,
    isDoubtful: status !== 'intact' || end !== intact || end === unknownEnd,
  };
}

/** The last epoch must not decide if it is corrupt or abandoned, but the records before it still count. */
function believedEnd(end: LogEnd, { leaderEpoch, abandonedEpochs }: ComparedPartition): LogEnd {
  if (end.leaderEpoch > leaderEpoch) return { ...end, leaderEpoch: -1 };
  if (abandonedEpochs && isAbandoned(end.leaderEpoch, abandonedEpochs))
    return { ...end, leaderEpoch: abandonedEpochs[0] - 1 };
  return end;
}

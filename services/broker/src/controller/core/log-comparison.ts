import { compareLogEnds, emptyLogEnd, type LogEnd } from '../../metadata/log-ends.ts';
import { isEndDue, reportedEnd, reportedLog } from '../../metadata/log-status.ts';
import { hasDirectoryOf, type MetadataImage, type PartitionImage } from '../../metadata/metadata-image.ts';
import { isAbandoned, type Member, type PartitionState } from '../../metadata/partition-state.ts';

/** A member of the ISR or the ELR whose broker has restarted with the same data directory. */
interface ReturnedMember {
  /** The current incarnation. */
  readonly member: Member;
  /** Undefined if the broker does not report its log end offsets. */
  readonly end: LogEnd | undefined;
  /** The log is damaged after its recovery point. Only the part before the damage is compared. */
  readonly isDamaged: boolean;
}

export interface LogComparison {
  /** The current incarnations of the returned members with the most recent log, in the order of `members`. */
  readonly best: readonly Member[];
  /** The number of further members that must return before one of `best` may be elected. */
  readonly missingCount: number;
  /** The brokers whose logs may be complete, and that have not returned or whose directory is offline. */
  readonly absent: readonly number[];
  /** The members that were left out, because their logs end in an epoch that the partition has not reached. */
  readonly corrupt: readonly number[];
}

export interface ComparedPartition extends Pick<PartitionState, 'leaderEpoch' | 'abandonedEpochs' | 'firstEpoch'> {
  readonly topicId: string;
  readonly partition: number;
  readonly partitionImage: PartitionImage;
  /** The members of the ISR and the ELR. */
  readonly members: readonly Member[];
  readonly minIsr: number;
}

/**
 * Compares the logs of the members that have restarted. A restarted replica cannot prove that its log is complete,
 * because its files may have been truncated or rolled back undetectably (row 66). The comparison therefore requires
 * more logs than may be faulty: `min.insync.replicas` and at least two, or all logs if there are fewer.
 *
 * The most recent of these logs has every acknowledged record (R2, R8, C1):
 * 1. An acknowledged record was synced on every member (R2), and at least one of the compared logs is not faulty. A
 *    power failure may have left a hole in that log, but only after all synced data (row 57).
 * 2. If log A has every acknowledged record and log B does not precede A in (leader epoch, end offset), then B also has
 *    them. With the same last epoch, A is a prefix of B (L5). With a later epoch, B agrees with the log of that epoch's
 *    leader, which had every acknowledged record when it was elected (R1). No record was appended and acknowledged in
 *    that epoch, because A would then have batches from it.
 * 3. A still later leader may have committed records of A that B lacks. It has then recorded B's epoch as abandoned,
 *    and B counts as empty (row 81). So does a log of a deleted topic.
 *
 * A member that is known to have lost synced records is neither compared nor awaited. An offline directory proves no
 * loss, because a disk may only be full or not mounted yet. Such a member is awaited like a stopped broker.
 */
export function compareLogs(image: MetadataImage, compared: ComparedPartition): LogComparison {
  const present: ReturnedMember[] = [];
  const absent: number[] = [];
  for (const { brokerId, brokerEpoch } of compared.members) {
    const broker = image.brokers.get(brokerId);
    const { status, intactEnd } = reportedLog(broker, compared.topicId, compared.partition);
    // The membership relied on a data directory that has been replaced (R7).
    const hasLostDirectory = !hasDirectoryOf(image, { brokerId, brokerEpoch });
    if (hasLostDirectory || status === 'lost') continue;
    if (broker === undefined || status === 'offline') absent.push(brokerId);
    else if (broker.epoch >= brokerEpoch && broker.directoryId === image.directories.get(brokerId)?.directoryId) {
      const member = { brokerId, brokerEpoch: broker.epoch };
      const end = intactEnd ?? reportedEnd(broker, compared.topicId, compared.partition);
      present.push({
        member,
        end: end && isOutdated(end, compared) ? emptyLogEnd : end,
        isDamaged: status === 'uncertain',
      });
    }
  }
  const { corrupt, witnesses } = findCorruptEpochs(image, compared, present);
  const returned = present.filter(({ member }) => !corrupt.includes(member.brokerId));
  absent.push(...witnesses.filter((id) => !absent.includes(id)));
  const neededCount = Math.min(Math.max(2, compared.minIsr), returned.length + absent.length);
  const best = mostRecent(returned).map(({ member }) => member);
  return { best, missingCount: Math.max(0, neededCount - returned.length), absent, corrupt };
}

/**
 * A log that ends in an epoch that the partition has not reached would win the comparison, but cannot lead. No checksum
 * covers the epoch of a batch, so it counts as corrupt if the log is damaged or is the only such log. Otherwise the
 * coordinators are outdated, which the broker reports when it is elected. Their ISR is then outdated too, so every
 * replica can be the second log. `witnesses` are the replicas for which that is still open.
 */
function findCorruptEpochs(
  image: MetadataImage,
  { topicId, partition, partitionImage, leaderEpoch }: ComparedPartition,
  present: readonly ReturnedMember[],
): { readonly corrupt: readonly number[]; readonly witnesses: readonly number[] } {
  // An intact log can lead in the epoch of this election. As a follower in that epoch, it would seem to match any log.
  const isAhead = (end: LogEnd | undefined, isDamaged = false): boolean =>
    end !== undefined && end.leaderEpoch > leaderEpoch + Number(!isDamaged);
  const idsOf = (some: readonly ReturnedMember[]): number[] => some.map(({ member }) => member.brokerId);
  const ahead = present.filter(({ end, isDamaged }) => isAhead(end, isDamaged));
  const damaged = ahead.filter(({ isDamaged }) => isDamaged);
  const onlyDamaged = { corrupt: idsOf(damaged), witnesses: [] };
  if (ahead.length > 1 || ahead.length === damaged.length) return onlyDamaged;
  const witnesses: number[] = [];
  for (const id of partitionImage.replicas.filter((id) => !idsOf(present).includes(id))) {
    const broker = image.brokers.get(id);
    if (broker !== undefined && !isAhead(reportedEnd(broker, topicId, partition))) continue;
    if (broker !== undefined && !isEndDue(broker, partitionImage)) return onlyDamaged;
    witnesses.push(id);
  }
  return { corrupt: idsOf(ahead), witnesses };
}

function isOutdated({ leaderEpoch }: LogEnd, { abandonedEpochs, firstEpoch = 0 }: ComparedPartition): boolean {
  if (leaderEpoch >= 0 && leaderEpoch < firstEpoch) return true;
  return isAbandoned(leaderEpoch, abandonedEpochs);
}

function mostRecent(returned: readonly ReturnedMember[]): readonly ReturnedMember[] {
  let best: ReturnedMember[] = [];
  for (const each of returned) {
    const order = best[0] === undefined ? 1 : compare(each, best[0]);
    if (order > 0) best = [each];
    else if (order === 0) best.push(each);
  }
  return best;
}

/**
 * A broker that does not report its log end offsets wins the comparison. If its log is faulty, the reporting followers
 * refuse to truncate their logs (row 67), whereas this broker would truncate its log for any leader.
 */
function compare(a: ReturnedMember, b: ReturnedMember): number {
  if (a.end === undefined || b.end === undefined) return Number(a.end === undefined) - Number(b.end === undefined);
  return compareLogEnds(a.end, b.end) || Number(b.isDamaged) - Number(a.isDamaged);
}

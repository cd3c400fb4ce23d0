import type { replication } from '@naru/rpc';
import { Slots, sleep } from '@naru/runtime';
import { logsMax } from '../../log/concurrently.ts';
import { keyOf } from '../../log/log-registry.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { digestOf } from '../../log/scrub/range-digest.ts';
import { type BatchDigest, endBytes } from '../../log/segment/batch-digest.ts';
import { noLeader } from '../../metadata/partition-state.ts';
import {
  type ComparedRange,
  compareRange,
  isContinued,
  type RangeDescription,
  standingOf,
  type Testimony,
} from '../core/range-comparison.ts';
import { describeRange, epochsAt } from '../range-description.ts';
import type { GateContext, GateOptions } from './gate-context.ts';
import { RangeRequests, serveRanges } from './range-requests.ts';

/** After a restart, the ends of this many leader epochs are compared. */
const epochsMax = 32;
/** Each segment takes several operations of the disk to open, and a follower does not fetch meanwhile. */
const segmentsMax = 16;
const firstRetryMs = 50;
/** The longest pause in a dispute. */
const retryMs = 3_000;
/** A follower whose log end differs from that of its leader waits this long for a third replica. */
const thirdReplicaWaitMs = 30_000;

interface Sample {
  readonly log: PartitionLog;
  readonly range: ComparedRange;
  readonly own: RangeDescription;
  readonly truncationsCount: number;
  /** Another replica has asked for this comparison, which therefore challenges nobody. */
  readonly isChallenge?: true;
  /** The leader has found no divergence in this log. */
  readonly isPrefix?: boolean;
  isAnswered?: true;
}

interface Dispute {
  readonly reason: string;
}

/**
 * Finds a log that is well-formed, but differs from the other replicas (row 99). A replica only ever condemns its own
 * log, which is then quarantined and fetched again like any damaged log.
 */
export class ReplicaComparison {
  readonly #context: GateContext;
  readonly #options: GateOptions;
  /** The replicas (`keyOf`) that had records at startup, until another replica has taken part in a comparison. */
  readonly #restarted = new Map<string, { running?: Promise<void> | undefined; triedInEpoch?: number }>();
  readonly #reads = new Slots(logsMax);
  readonly #disputes = new Map<PartitionLog, Dispute>();
  readonly #requests: RangeRequests;

  constructor(context: GateContext) {
    this.#context = context;
    this.#options = context.options;
    this.#requests = new RangeRequests(context.options);
    for (const log of context.options.logs.logs)
      if (log.sizeBytes > 0) this.#restarted.set(keyOf(log.topicId, log.partition), {});
  }

  /** Describes the differences that no majority has decided yet. */
  get disputes(): readonly string[] {
    return [...this.#disputes].map(([{ topic, partition }, { reason }]) => `${topic}-${partition} ${reason}`);
  }

  /**
   * Called before a replica takes a role. Returns the comparison that a follower must await, if one is due. If no other
   * replica responds, as after a crash of the whole cluster, it is repeated in the next leader epoch.
   */
  afterRestart(log: PartitionLog, leaderEpoch: number): Promise<void> | undefined {
    const key = keyOf(log.topicId, log.partition);
    const due = this.#restarted.get(key);
    if (due === undefined || due.running !== undefined || due.triedInEpoch === leaderEpoch) return due?.running;
    due.triedInEpoch = leaderEpoch;
    due.running = this.#compareEnd(log).then((isDone) => {
      due.running = undefined;
      if (isDone) this.#restarted.delete(key);
    });
    return due.running;
  }

  /** Compares batches that the scrubber has read. */
  async scrubbed(log: PartitionLog, digest: BatchDigest): Promise<void> {
    if (!this.#disputes.has(log)) await this.#compare(this.#sampleOf(log, digest, []));
  }

  /** Repeats the comparison after a restart for the part of the log that a truncation has left. */
  async truncated(log: PartitionLog): Promise<void> {
    await this.#compareEnd(log);
  }

  /** Compares the end of a log that the leader takes for a prefix of its own, although there is reason for doubt. */
  async contradicted(log: PartitionLog): Promise<void> {
    await this.#compareEnd(log, true);
  }

  /** Serves `DescribeRange`. A challenge is only a reason to ask the others, because the caller may be faulty. */
  async describe(
    request: replication.DescribeRangeRequest,
    isAfterRestart = false,
  ): Promise<replication.DescribeRangeResponse> {
    const { topicId, partition, isChallenge, ...range } = request;
    const log = this.#options.logs.get(topicId, partition);
    const truncationsCount = log?.truncationsCount ?? 0;
    const own = await describeRange(log, range, isAfterRestart ? log?.recoveredEnd : undefined);
    if (isChallenge && log !== undefined) await this.#compare({ log, range, own, truncationsCount, isChallenge });
    return own;
  }

  describeAll(request: replication.DescribeRangesRequest): Promise<replication.DescribeRangesResponse> {
    return serveRanges(this.#options.runtime.clock, request, (range) => this.describe(range, true));
  }

  /** A dispute continues in the background. */
  async #compare(sample: Sample): Promise<void> {
    const dispute = await this.#vote(sample);
    if (!this.#disputes.has(sample.log)) void this.#settle(sample, dispute, () => false);
  }

  async #compareEnd(log: PartitionLog, isPrefix = false): Promise<boolean> {
    if (this.#peersOf(log).length === 0) return false;
    const end = await this.#reads.run(() => this.#endOf(log));
    if (end === undefined || (end.range.offset === end.range.endOffset && !isPrefix)) return true;
    const sample = { ...end, isPrefix };
    const dispute = await this.#vote(sample, 'together');
    const deadlineMs = this.#nowMs + thirdReplicaWaitMs;
    // Without a third replica, the log that consumers have read prevails.
    await this.#settle(sample, dispute, () => {
      const { state, replicas = [] } = this.#context.partitionOf(log) ?? {};
      const isFollower = state !== undefined && state.leader !== noLeader && state.leader !== this.#options.brokerId;
      return isFollower && (replicas.length === 2 || this.#nowMs >= deadlineMs);
    });
    return sample.isAnswered === true;
  }

  async #endOf(log: PartitionLog): Promise<Sample | undefined> {
    const { logStartOffset, logEndOffset, sizeBytes, leaderEpochs } = log;
    const count = Math.ceil(((logEndOffset - logStartOffset) * endBytes) / Math.max(endBytes, sizeBytes));
    const earliest = Math.max(logStartOffset, log.segments.at(-segmentsMax)?.baseOffset ?? 0);
    const from = Math.max(logEndOffset - count, earliest);
    const known = log.recoveredEnd;
    const isKnown = known?.endOffset === logEndOffset && known.offset >= earliest && known.offset <= from;
    const digest = isKnown ? known : await digestOf(log, from, logEndOffset);
    const epochEnds = leaderEpochs.entries.slice(-epochsMax).map(({ startOffset }) => startOffset - 1);
    return digest && this.#sampleOf(log, digest, epochEnds);
  }

  #sampleOf(log: PartitionLog, { offset, endOffset, value }: BatchDigest, more: readonly number[]): Sample {
    const committed = (this.#options.highWatermarkOf(log) ?? 0) - 1;
    const probes = [...new Set([...more, endOffset - 1, committed])].filter((each) => each >= 0).sort((a, b) => a - b);
    const own = { digest: value, ...epochsAt(log, probes) };
    return { log, range: { offset, endOffset, probes }, own, truncationsCount: log.truncationsCount };
  }

  /** Repeats the vote until a majority decides, the difference is gone, or this replica gives way. */
  async #settle(sample: Sample, first: Dispute | undefined, givesWay: () => boolean): Promise<void> {
    if (first === undefined) return;
    let delayMs = firstRetryMs;
    for (let dispute: Dispute | undefined = first; dispute !== undefined; dispute = await this.#vote(sample)) {
      if (givesWay()) {
        condemn(sample.log, dispute);
        break;
      }
      this.#disputes.set(sample.log, dispute);
      await sleep(this.#options.runtime.timers, delayMs);
      delayMs = Math.min(2 * delayMs, retryMs);
    }
    this.#disputes.delete(sample.log);
  }

  /** Asks one replica, and the others unless that one agrees. Returns the dispute if it remains open. */
  async #vote(sample: Sample, how: 'alone' | 'together' = 'alone'): Promise<Dispute | undefined> {
    const { log, truncationsCount } = sample;
    const testimonies: Testimony[] = [];
    const dissenters: number[] = [];
    let dispute: Dispute | undefined;
    for (const brokerId of this.#peersOf(log)) {
      const testimony = await this.#ask(brokerId, sample, how);
      if (log.recoveryPoint === undefined || log.truncationsCount !== truncationsCount) return undefined;
      if (testimony === 'same' && dispute === undefined) return undefined;
      testimonies.push(testimony);
      if (typeof testimony !== 'object') continue;
      dissenters.push(brokerId);
      dispute ??= { reason: `differs from the log of broker ${brokerId}, which has ${testimony.evidence}` };
    }
    const standing = standingOf(testimonies);
    if (standing === 'outvoted' && dispute !== undefined) {
      // Nobody could be elected in place of the only member. The majority joins the ISR first.
      if (this.#isOnlyMember(log, this.#options.brokerId)) return dispute;
      condemn(log, dispute);
    }
    // This majority cannot join the ISR, because it cannot continue the log of the only member.
    if (sample.isPrefix && dissenters.some((id) => this.#isOnlyMember(log, id))) return dispute;
    if (standing === 'sound' && !sample.isChallenge)
      for (const id of dissenters) await this.#ask(id, sample, 'challenge');
    return standing === 'disputed' ? dispute : undefined;
  }

  #isOnlyMember(log: PartitionLog, id: number): boolean {
    const { isr = [], elr = [] } = this.#context.partitionOf(log)?.state ?? {};
    return [...isr, ...elr].every(({ brokerId }) => brokerId === id);
  }

  /** The leader comes first, because a follower continues its log. */
  #peersOf(log: PartitionLog): readonly number[] {
    const { brokerId, image } = this.#options;
    const { state, replicas = [] } = this.#context.partitionOf(log) ?? {};
    return [...new Set([state?.leader ?? noLeader, ...replicas])].filter(
      (id) => id !== brokerId && image().brokers.has(id),
    );
  }

  async #ask(brokerId: number, sample: Sample, how: 'alone' | 'together' | 'challenge'): Promise<Testimony> {
    const { log, range, own } = sample;
    const request = {
      topicId: log.topicId,
      partition: log.partition,
      ...range,
      probes: [...range.probes],
      isChallenge: how === 'challenge',
    };
    const other = await this.#requests[how === 'together' ? 'together' : 'alone'](brokerId, request);
    if (other === undefined) return 'unknown';
    sample.isAnswered = true;
    const isPrefix = sample.isPrefix || (sample.isChallenge && isContinued(log.leaderEpochs.entries, own, other));
    return compareRange(range, own, other, isPrefix);
  }

  get #nowMs(): number {
    return this.#options.runtime.clock.monotonicMs();
  }
}

/** The damage names no segment, because all files that were derived from the wrong batches must be replaced too. */
export function condemn(log: PartitionLog, { reason }: Dispute): void {
  log.reportDamage({ offset: log.logEndOffset, file: log.directory, position: 0, reason: `the log ${reason}` });
}

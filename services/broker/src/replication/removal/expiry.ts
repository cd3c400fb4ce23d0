import { peerMethods, type replication, type shareState } from '@naru/rpc';
import type { Manifest } from '../../backup-core/manifest.ts';
import type { CompactionPermit } from '../../log/compaction/cleaner.ts';
import { budgetOf } from '../../log/directories/space-budget.ts';
import type { LogConfig } from '../../log/log-config.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { awaitsResume } from '../../metadata/backup-state.ts';
import { brokersWithout } from '../../metadata/features.ts';
import { hostsOf } from '../../metadata/hosts.ts';
import { visibleStart } from '../../metadata/log-start.ts';
import { defaultBrokerConfig, type MetadataImage, topicById } from '../../metadata/metadata-image.ts';
import { recordClockError, recordTimelyArrival } from '../../metadata/partition-change.ts';
import { type ClockError, minIsrFor, type PartitionState } from '../../metadata/partition-state.ts';
import { agreedTerms, type CleanupTerms, skewMsMax } from '../core/cleanup-terms.ts';
import { hiddenAgeCheck } from '../earlier/understated-objects.ts';
import { unlessUnreachable } from '../tiering/saved-logs.ts';
import { expiredRemoteEnd, lossyEpochOf } from '../tiering/tiering-rules.ts';
import { termsOf, witnessTimeoutMs } from './cleanup-witnesses.ts';
import type { GateContext, GateOptions } from './gate-context.ts';
import { JobHolds } from './job-holds.ts';

export interface Expired {
  /** The records below this offset may be deleted. */
  readonly end: number;
  /** Why records stay that this host alone would delete. */
  readonly dispute?: string | undefined;
  /** The jobs for which expired records stay, the earliest first. */
  readonly holds?: readonly shareState.JobHold[];
}

/** The end of the expired records. See `LogReader.expiredEnd`. */
type EndAt = (atMs: number, config: LogConfig, fileTimesEnd?: number) => Promise<number>;

/** How often a clock that stays wrong is recorded again. */
const clockRecordMs = 3_600_000;

const unconfirmedTerms =
  'no other host confirms that they have expired; check the clock and the retention settings of this broker, and that another broker runs';
const unconfirmedAge =
  'their timestamps do not show when they arrived, and no replica on another host confirms the age of their file; without one, they stay for another retention.ms';
const notResumed = "the cluster was restored, and expires nothing before 'naru backup resume', 'move' or 'disable'";

/** Decides which records are old. The time, the settings and the age of a file each need a second host. */
export class Expiry {
  readonly #context: GateContext;
  readonly #options: GateOptions;
  readonly #holds: JobHolds;
  /** Records that were committed at a monotonic time, and are therefore at least as old as that. */
  readonly #observed = new WeakMap<PartitionLog, { end: number; atMs: number; truncationsCount: number }>();
  /** The logs whose state is being written. */
  readonly #recording = new WeakSet<PartitionLog>();

  constructor(context: GateContext) {
    this.#context = context;
    this.#options = context.options;
    this.#holds = new JobHolds(context);
  }

  compactionOf(log: PartitionLog): CompactionPermit | undefined {
    const { nowMs, cleanupPolicy } = this.#termsOf(log);
    const { replicas = [], state } = this.#context.partitionOf(log) ?? {};
    const knowsTime = nowMs !== undefined;
    if (!cleanupPolicy.includes('compact') || (!knowsTime && log.config['min.compaction.lag.ms'] > 0)) return undefined;
    const areInSync = state !== undefined && replicas.every((id) => state.isr.some(({ brokerId }) => brokerId === id));
    return {
      ...this.#context.permit,
      nowMs: nowMs ?? this.#options.witnesses.clock.wallMs(),
      isFullyReplicated: knowsTime && areInSync,
      unsavedFrom: () => this.#options.saved.unsavedFrom(log),
    };
  }

  /** The first offset that retention has not deleted. */
  startOf(log: PartitionLog): number {
    return visibleStart(this.#context.recordedStart(log), log.logStartOffset);
  }

  /** Remote records expire first, and only according to `manifest`. */
  async expiredOf(log: PartitionLog, manifest?: Manifest): Promise<Expired> {
    const { witnesses, image } = this.#options;
    this.#recordClockError(log);
    const endAt = this.#endsOf(log, manifest);
    const ownMs = Math.max(witnesses.clock.host.wallMs(), witnesses.clock.wallMs());
    const ownEnd = await endAt(ownMs, log.config);
    if (ownEnd <= this.startOf(log)) return { end: 0 };
    if (awaitsResume(image().backup, image().clusterId) && !(await this.#holds.isShortOfSpace(log)))
      return { end: 0, dispute: notResumed };

    await witnesses.refresh();
    const terms = this.#termsOf(log);
    const { nowMs = ownMs, cleanupPolicy, retentionBytes, isRetentionUnset = false } = terms;
    const retentionMs = terms.nowMs === undefined ? -1 : terms.retentionMs;
    if (!cleanupPolicy.includes('delete')) return { end: 0, dispute: unconfirmedTerms };
    const config = { ...log.config, 'retention.ms': retentionMs, 'retention.bytes': retentionBytes, isRetentionUnset };
    const areSame =
      retentionMs === log.config['retention.ms'] &&
      retentionBytes === log.config['retention.bytes'] &&
      isRetentionUnset === (log.config.isRetentionUnset ?? false);
    const agreedEnd = await endAt(nowMs, config);
    let dispute = agreedEnd < ownEnd && !(areSame && ownMs - nowMs < skewMsMax) ? unconfirmedTerms : undefined;

    const { truncationsCount } = log;
    let end = await endAt(nowMs, config, 0);
    if (end < agreedEnd) {
      const witnessedEnd = await this.#witnessedEnd(log, nowMs, retentionMs);
      end = await endAt(nowMs, config, Math.max(witnessedEnd, this.#observedEnd(log, retentionMs)));
      if (end < agreedEnd) dispute = unconfirmedAge;
    }
    if (!isRetentionUnset) return { end, dispute };

    // Only a user sets `retention.bytes`, so it waits for no job.
    const unheldEnd = Math.max(this.#decidedEnd(log), await endAt(nowMs, { ...config, 'retention.ms': -1 }));
    if (end <= Math.max(unheldEnd, this.startOf(log))) return { end, dispute };
    const { end: heldFrom, holds, doubt } = await this.#holds.limit(log, end, { nowMs, retentionMs });
    if (log.truncationsCount !== truncationsCount) return { end: 0 };
    return { end: Math.max(unheldEnd, heldFrom), dispute: doubt ?? dispute, holds };
  }

  /** Advances `timelyBelow`. Any replica in the ISR may do so, because the leader may be a recent copy. */
  async recordArrival(log: PartitionLog, highWatermark: number): Promise<void> {
    const { isRetentionUnset, 'cleanup.policy': policy } = log.config;
    const { state } = this.#context.partitionOf(log) ?? {};
    if (!isRetentionUnset || !policy.includes('delete') || !this.#context.mayChangeState(log)) return;
    const from = Math.max(state?.timelyBelow ?? 0, log.logStartOffset);
    const end = await log.lifecycle.timelyEnd(from, highWatermark, this.#options.witnesses.clock.host.wallMs());
    if (end === from || this.#context.partitionOf(log)?.state !== state) return;
    this.#record(log, (before) => recordTimelyArrival(before, end));
  }

  #recordClockError(log: PartitionLog): void {
    const { replicas = [], state } = this.#context.partitionOf(log) ?? {};
    const error = replicas.length === 1 && this.#clockErrorOf(log, this.#options.witnesses.clock.confirmedMs() ?? 0);
    const { behindMs = 0, seenMs = 0 } = state?.clockError ?? {};
    if (error && (error.behindMs >= behindMs + skewMsMax || error.seenMs >= seenMs + clockRecordMs))
      this.#record(log, (before) => recordClockError(before, error));
  }

  /** Retention does not wait for the coordinators. The next check repeats a failed write. */
  #record(log: PartitionLog, change: (before: PartitionState) => PartitionState): void {
    if (this.#recording.has(log)) return;
    this.#recording.add(log);
    void this.#context.changeState(log, change).then(() => this.#recording.delete(log));
  }

  /** An error no longer matters when all that was written during it has expired. */
  #clockErrorOf(log: PartitionLog, nowMs: number): ClockError | undefined {
    const fromMs = nowMs - log.config['retention.ms'] - 2 * clockRecordMs;
    const errors = [this.#options.witnesses.clock.error, this.#context.partitionOf(log)?.state?.clockError];
    const [one, other = one] = errors.filter((error) => error !== undefined && error.seenMs >= fromMs);
    if (one === undefined || other === undefined) return undefined;
    return { behindMs: Math.max(one.behindMs, other.behindMs), seenMs: Math.max(one.seenMs, other.seenMs) };
  }

  #endsOf(log: PartitionLog, manifest: Manifest | undefined): EndAt {
    const { highWatermarkOf, saved, image } = this.#options;
    const remoteRecords = manifest && {
      pages: saved,
      manifest,
      ownedSinceMs: image().backup?.enabledMs,
      hidesAge: hiddenAgeCheck(saved, manifest),
    };
    const endAt: EndAt = async (atMs, config, fileTimesEnd) => {
      const start = this.startOf(log);
      const remote = remoteRecords && expiredRemoteEnd(remoteRecords, start, log, config, atMs);
      const remoteEnd = remote === undefined ? start : ((await remote.catch(unlessUnreachable)) ?? start);
      if (remoteEnd < log.logStartOffset) return remoteEnd;
      const highWatermark = highWatermarkOf(log) ?? 0;
      // A segment usually expires as a whole. But full followers can commit its last records only after they have
      // deleted the earlier ones, so its committed part does not wait while the ISR is too small.
      const upTo = this.#isUnderMinIsr(log) ? log.logEndOffset : highWatermark;
      return Math.min(highWatermark, await log.lifecycle.expiredEnd(atMs, upTo, config, fileTimesEnd));
    };
    return async (atMs, config, fileTimesEnd) => {
      const end = await endAt(atMs, config, fileTimesEnd);
      const timelyEnd = this.#context.partitionOf(log)?.state?.timelyBelow ?? 0;
      const decidedEnd = config.isRetentionUnset ? Math.max(this.#decidedEnd(log), timelyEnd) : 0;
      if (decidedEnd <= Math.max(end, this.startOf(log))) return end;
      // The files of a new replica are younger than the arrival of their records on this cluster.
      const endByRecords = await endAt(atMs, { ...config, isRetentionUnset: false }, fileTimesEnd);
      return Math.max(end, Math.min(decidedEnd, endByRecords));
    };
  }

  /** The end of the records whose arrival and jobs another replica has already considered, and that it has deleted. */
  #decidedEnd(log: PartitionLog): number {
    const { retained } = this.#context.recordedStart(log);
    if (retained <= this.startOf(log)) return 0;
    const { brokers } = this.#options.image();
    const { replicas = [], state } = this.#context.partitionOf(log) ?? {};
    const hasOlderReplica = brokersWithout(brokers, 'job_holds').some((id) => replicas.includes(id));
    // After a loss, new records can have offsets below the recorded start.
    return hasOlderReplica || lossyEpochOf(state) >= 0 ? 0 : retained;
  }

  #isUnderMinIsr(log: PartitionLog): boolean {
    const { replicas = [], state } = this.#context.partitionOf(log) ?? {};
    const minIsr = minIsrFor(log.config['min.insync.replicas'], replicas.length);
    return (state?.isr.length ?? 0) < Math.min(replicas.length, minIsr);
  }

  /** The defaults of a broker apply to the partitions that only it stores. `nowMs` is undefined without a witness. */
  #termsOf(log: PartitionLog): CleanupTerms & { readonly nowMs: number | undefined } {
    const { witnesses, image, brokerId } = this.#options;
    const topic = topicById(image(), log.topicId);
    const replicas = topic?.partitions[log.partition]?.replicas ?? [];
    const isOnlyReplica = replicas.length === 1;
    const didOtherDelete = replicas.some((id) => id !== brokerId && deletesByDefault(image(), id));
    const isCommitted = (setting: string): boolean => isOnlyReplica || (topic?.config.has(setting) ?? false);
    const { clock } = witnesses;
    const nowMs = clock.confirmedMs() ?? (isOnlyReplica && witnesses.isOneHost ? clock.wallMs() : undefined);
    return { ...agreedTerms(termsOf(log.config), witnesses.defaults(), isCommitted, didOtherDelete), nowMs };
  }

  /** The end of the records that have also expired on a replica of another host, if the partition has one. */
  async #witnessedEnd(log: PartitionLog, nowMs: number, retentionMs: number): Promise<number> {
    const { brokerId, image, peers } = this.#options;
    const { brokers } = image();
    const others = this.#context.partitionOf(log)?.replicas.filter((id) => id !== brokerId);
    if (others === undefined) return 0;
    if (others.length === 0) return this.#onlyReplicaEnd(log, nowMs, retentionMs);
    const elsewhere = others.filter((id) => hostsOf(brokers).get(id) !== hostsOf(brokers).get(brokerId));
    const asked = elsewhere.length > 0 && !this.#options.witnesses.isOneHost ? elsewhere : others;
    const request = { topicId: log.topicId, partition: log.partition, nowMs: Math.floor(nowMs), retentionMs };
    const recordedEnd = this.#context.recordedStart(log).retained;
    const ends = asked
      .filter((id) => brokers.has(id))
      .map((id) => peers.call(id, peerMethods.describeExpired, request, witnessTimeoutMs).catch(() => undefined));
    return Math.max(recordedEnd, ...(await Promise.all(ends)).map((response) => response?.endOffset ?? 0));
  }

  /** Nobody can confirm the age of these files, so they count as younger by the largest known error of their clock. */
  async #onlyReplicaEnd(log: PartitionLog, nowMs: number, retentionMs: number): Promise<number> {
    const error = this.#clockErrorOf(log, nowMs);
    if (error === undefined) return log.logEndOffset;
    const config = { ...log.config, 'retention.ms': retentionMs };
    return log.lifecycle.expiredEnd(nowMs - error.behindMs, log.logEndOffset, config);
  }

  /** Ends the wait for a witness: the records that this process has itself seen for the whole retention time. */
  #observedEnd(log: PartitionLog, retentionMs: number): number {
    const nowMs = this.#options.witnesses.clock.monotonicMs();
    const { truncationsCount } = log;
    const observed = this.#observed.get(log);
    const isCurrent = observed?.truncationsCount === truncationsCount && observed.end > log.logStartOffset;
    if (isCurrent && nowMs - observed.atMs <= retentionMs) return 0;
    this.#observed.set(log, { end: this.#options.highWatermarkOf(log) ?? 0, atMs: nowMs, truncationsCount });
    return isCurrent ? observed.end : 0;
  }
}

/** Whether `log.cleanup.policy` of a broker, which may be down, includes `delete`. Release 0.9.1 records no policy. */
function deletesByDefault({ brokerConfigs, locations }: MetadataImage, brokerId: number): boolean {
  const setFor = (name: string): string | undefined => brokerConfigs.get(name)?.get('log.cleanup.policy');
  const policy = setFor(String(brokerId)) ?? setFor(defaultBrokerConfig) ?? locations.get(brokerId)?.cleanupPolicy;
  return policy?.includes('delete') ?? true;
}

/** Serves `DescribeExpired`. */
export async function describeExpired(
  replica: { readonly log: PartitionLog; readonly highWatermark: number } | undefined,
  { nowMs, retentionMs }: replication.DescribeExpiredRequest,
): Promise<replication.DescribeExpiredResponse> {
  if (replica === undefined) return { endOffset: 0 };
  const { log, highWatermark } = replica;
  const config = { ...log.config, 'retention.ms': retentionMs, 'retention.bytes': -1 };
  const isShortOfSpace = budgetOf(log.disk, log.directory)?.isShort;
  return { endOffset: await log.lifecycle.expiredEnd(nowMs, highWatermark, config), isShortOfSpace };
}

import { type Timer, within } from '@naru/runtime';
import type { Manifest } from '../../backup-core/manifest.ts';
import type { CompactionPermit } from '../../log/compaction/cleaner.ts';
import { StorageError } from '../../log/log-errors.ts';
import type { CleanupGate, LogName } from '../../log/log-manager-options.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { isAlive } from '../../metadata/metadata-image.ts';
import { recordDeletion, recordLeaderDeletion } from '../../metadata/partition-change.ts';
import type { PartitionState } from '../../metadata/partition-state.ts';
import { agreedStart, deletedEnd, hasLostStart, permittedStart } from '../core/removal-rules.ts';
import type { FollowerLogStarts } from '../follower-log-starts.ts';
import { unlessUnreachable } from '../tiering/saved-logs.ts';
import { DeletedRecords } from './deleted-records.ts';
import { Expiry } from './expiry.ts';
import type { GateContext, GateOptions } from './gate-context.ts';
import { RemovalDelay } from './removal-delay.ts';

/** Other replicas record the same deletion at about the same time. */
const recordAttempts = 3;
/** Group coordinators normally ask about a deletion within seconds. */
const rememberedMs = 600_000;
const surveyMsMax = 2_000;
/** A follower repeats a deletion that lacked space this often. */
const repeatMs = 2_000;

type Reason = 'retention' | 'a request' | 'a deletion by the leader';

/** The work in progress on the start of one log. Its parts can overlap. */
interface LogState {
  /** Retention waits for the object store. */
  isLoading?: boolean;
  /** Retention waits until its deletion is recorded and performed. */
  isExpiring?: boolean;
  /** `#completeRecord` waits for the coordinators. */
  isCompleting?: boolean;
  /** `follow` waits for a round of the backup. */
  isPostponed?: boolean;
  /** Repeats the latest call of `follow`. */
  followAgain?: () => void;
  /** The offset of the last deletion of a follower that lacked space. Only its first attempt is logged. */
  refusedOffset?: number;
  repetition?: Timer | undefined;
  deletion?: { readonly offset: number; readonly done: Promise<void> } | undefined;
  deleted?: DeletedRecords | undefined;
  /** What the followers have reported, if this broker has led the log. */
  followerStarts?: FollowerLogStarts;
}

/** Removes old records: by retention, on request, after the leader, and by compaction. */
export class StartGate implements CleanupGate {
  readonly delay: RemovalDelay;
  readonly #context: GateContext;
  readonly #options: GateOptions;
  readonly #expiry: Expiry;
  readonly #states = new WeakMap<PartitionLog, LogState>();
  /** Tiered logs that start before the leader, whose start stays when remote records are deleted. */
  readonly #trailing = new Set<LogState>();

  constructor(context: GateContext) {
    this.#context = context;
    this.#options = context.options;
    this.#expiry = new Expiry(context);
    this.delay = new RemovalDelay(context.options.runtime);
  }

  agreedMs(): number {
    return this.#options.witnesses.agreedMs();
  }

  metadataChanged(): void {
    for (const state of [...this.#trailing]) state.followAgain?.();
  }

  compactionOf(log: PartitionLog): CompactionPermit | undefined {
    if (this.#isTiered(log)) return undefined;
    const permit = this.#expiry.compactionOf(log);
    return permit && { ...permit, beforeSwap: (waiter) => this.delay.wait(log, 'compaction', waiter) };
  }

  deletionsOf(log: PartitionLog): DeletedRecords {
    const state = this.#stateOf(log);
    state.deleted ??= new DeletedRecords();
    return state.deleted;
  }

  async applyRetention(log: PartitionLog): Promise<void> {
    if (this.#expiry.startOf(log) === log.logStartOffset) return this.#expire(log);
    const state = this.#stateOf(log);
    if (state.isLoading) return;
    state.isLoading = true;
    // Not awaited, so that the other logs do not wait for the store.
    const expiry = this.#options.saved
      .manifestOf(log)
      .then((manifest) => this.#expire(log, manifest), unlessUnreachable);
    void this.#logFailure(log, expiry).then(() => {
      state.isLoading = false;
    });
  }

  #stateOf(log: PartitionLog): LogState {
    const state = this.#states.get(log) ?? {};
    this.#states.set(log, state);
    return state;
  }

  #isTiered(log: PartitionLog): boolean {
    return log.config['remote.storage.enable'] || this.#context.recordedStart(log).isTiered;
  }

  async #expire(log: PartitionLog, manifest?: Manifest): Promise<void> {
    const state = this.#stateOf(log);
    const surveyedMs = state.deleted?.surveyedMs ?? 0;
    if (this.#options.runtime.clock.monotonicMs() - surveyedMs > rememberedMs) state.deleted = undefined;
    const { withheld, held } = this.#context;
    const highWatermark = this.#options.highWatermarkOf(log);
    if (highWatermark === undefined) return;
    if (state.isExpiring) {
      if (this.#context.recordedStart(log).local <= log.logStartOffset)
        withheld.set(log, { reason: 'retention waits for the coordinators, which must record the deletion' });
      return;
    }
    const { end, dispute, holds = [] } = await this.#expiry.expiredOf(log, manifest);
    if (holds.length > 0) held.set(log, holds);
    else held.delete(log);
    if (dispute !== undefined) withheld.set(log, { reason: dispute });
    else if (withheld.get(log)?.retry === undefined) withheld.delete(log);
    if (end > this.#expiry.startOf(log)) return this.#expireBefore(log, end, 'retention');
    // This comes second, because a deletion within a segment needs the space that retention frees.
    if (this.repeatDeletion(log)) return;
    this.#completeRecord(log);
    if (!this.#isTiered(log)) await this.#expiry.recordArrival(log, highWatermark);
  }

  #expireBefore(log: PartitionLog, end: number, reason: Reason): void {
    const state = this.#stateOf(log);
    state.isExpiring = true;
    // Not awaited, so that the deletions of many logs share a write.
    void this.#logFailure(log, this.deleteBefore(log, end, reason)).then(() => {
      state.isExpiring = false;
    });
  }

  /**
   * Records the deletion and performs it. Returns false if it could not be recorded. Waits while the coordinators are
   * unavailable, unless there is no other replica. Throws `StorageError`.
   */
  async deleteBefore(log: PartitionLog, offset: number, reason: Reason): Promise<boolean> {
    const context = this.#context;
    const { truncationsCount } = log;
    // A truncation has overtaken the decision.
    if (offset > log.logEndOffset) return false;
    const recording = this.#record(log, offset);
    const needsRecord = context.partitionOf(log)?.replicas.length !== 1;
    const isRecorded = !(needsRecord || this.#isTiered(log)) || (await recording);
    if (context.partitionOf(log)?.state?.leader === this.#options.brokerId) await this.#survey(log, offset);
    if (reason === 'a request') this.deletionsOf(log).requestedEnd = Math.max(offset, log.logStartOffset);
    const delay = this.delay.wait(log, offset, { isUrgent: reason === 'a request' });
    if (delay !== undefined) await delay;
    if (log.truncationsCount !== truncationsCount || log.lifecycle.isTruncating) return false;
    await this.#delete(log, isRecorded ? offset : permittedStart(offset, context.recordedStart(log).retained), reason);
    return isRecorded;
  }

  /** Advances the log start of a follower towards that of its leader, for as long as `isWanted` is true. */
  follow(log: PartitionLog, leaderStart: number, isWanted: () => boolean, onAdvanced: () => void): void {
    const { withheld } = this.#context;
    if (withheld.get(log)?.retry !== undefined) withheld.delete(log);
    const state = this.#stateOf(log);
    this.#trailing.delete(state);
    if (!isWanted()) return;
    const retry = (): void => this.follow(log, leaderStart, isWanted, onAdvanced);
    state.followAgain = retry;
    const { retained, localMax } = this.#context.recordedStart(log);
    // Only `TierGate` removes retained records, because that needs evidence from the store.
    const permitted = permittedStart(leaderStart, retained);
    if (localMax < leaderStart) {
      const reason = `the log of the leader starts at offset ${leaderStart}, but no such deletion is recorded`;
      withheld.set(log, { reason, retry });
    } else if (Math.max(permitted, log.logStartOffset) < leaderStart) this.#trailing.add(state);
    if (state.isPostponed || this.#postpones(log, permitted)) return;
    const onFailed = (error: unknown): void => this.#repeatIfFull(state, permitted, error);
    void this.#logFailure(log, this.#delete(log, permitted, 'a deletion by the leader').then(onAdvanced, onFailed));
  }

  /**
   * The next response of the leader would repeat the deletion, but an idle partition has none. Throws the error unless
   * the same deletion has lacked space before.
   */
  #repeatIfFull(state: LogState, offset: number, error: unknown): void {
    if (!(error instanceof StorageError) || error.code !== 'full') throw error;
    state.repetition ??= this.#options.runtime.timers.after(repeatMs, () => {
      state.repetition = undefined;
      state.followAgain?.();
    });
    if (state.refusedOffset === offset) return;
    state.refusedOffset = offset;
    throw error;
  }

  #postpones(log: PartitionLog, offset: number): boolean {
    const state = this.#stateOf(log);
    const delay = this.delay.wait(log, offset);
    state.isPostponed = delay !== undefined;
    void delay?.then(() => {
      state.isPostponed = false;
      state.followAgain?.();
    });
    return state.isPostponed;
  }

  /** Called on a leader after each fetch of a follower. */
  followerFetched(log: PartitionLog, starts: FollowerLogStarts): void {
    if (log.logStartOffset === 0 || this.#context.partitionOf(log)?.state?.leaderDeletion !== undefined) return;
    this.#stateOf(log).followerStarts = starts;
    this.#completeRecord(log);
  }

  /**
   * The offset below which the records of a leader are gone for good: their deletion is recorded, or no other member of
   * the ISR has them. A repair can bring back the records between this offset and the log start.
   */
  confirmedStart(log: PartitionLog, starts: FollowerLogStarts): number {
    const { logStartOffset } = log;
    if (logStartOffset === 0 || this.#context.partitionOf(log)?.replicas.length === 1) return logStartOffset;
    const recorded = permittedStart(logStartOffset, this.#context.recordedStart(log).retained);
    const others = recorded < logStartOffset ? this.#startsInSync(log, starts) : [];
    return others.length === 0 ? recorded : Math.max(recorded, Math.min(logStartOffset, ...others));
  }

  /** The log starts of the other members of the ISR. Empty until all of them have fetched. */
  #startsInSync(log: PartitionLog, starts: FollowerLogStarts | undefined): readonly number[] {
    const reported = (this.#context.partitionOf(log)?.state?.isr ?? [])
      .filter(({ brokerId }) => brokerId !== this.#options.brokerId)
      .map(({ brokerId, brokerEpoch }) => starts?.of(brokerId, brokerEpoch));
    return reported.every((start) => start !== undefined) ? reported : [];
  }

  /** Called when the log of another replica starts earlier. Records that were lost instead of deleted are repaired. */
  compare(log: PartitionLog, otherId: number, otherStart: number): void {
    const { logStartOffset: offset, directory: file } = log;
    if (!hasLostStart(offset, otherStart, this.#context.recordedStart(log))) return;
    const other = this.#context.partitionOf(log)?.state?.isr.find(({ brokerId }) => brokerId === otherId);
    if (other === undefined || !isAlive(this.#options.image(), other)) return;
    const reason = `the log starts at ${offset} without a recorded deletion, and that of broker ${otherId} at ${otherStart}`;
    log.reportDamage({ offset: log.logEndOffset, file, position: 0, reason });
  }

  /** Deletes the committed records of a leader that an earlier leader has deleted. Returns false if there are none. */
  repeatDeletion(log: PartitionLog): boolean {
    const { leader, leaderDeletion } = this.#context.partitionOf(log)?.state ?? {};
    const end = Math.min(deletedEnd(leaderDeletion, log), this.#options.highWatermarkOf(log) ?? 0);
    if (leader !== this.#options.brokerId || end <= log.logStartOffset) return false;
    if (!this.#stateOf(log).isExpiring) this.#expireBefore(log, end, 'a deletion by the leader');
    return true;
  }

  /** Records the start of a leader that the metadata lacks after an upgrade, a restore or a deletion as a follower. */
  #completeRecord(log: PartitionLog): void {
    const state = this.#stateOf(log);
    const start = state.isCompleting ? undefined : this.#unrecordedStart(log);
    if (start === undefined) return;
    state.isCompleting = true;
    void this.#record(log, start).then(() => {
      state.isCompleting = false;
    });
  }

  #unrecordedStart(log: PartitionLog): number | undefined {
    const { state, replicas = [] } = this.#context.partitionOf(log) ?? {};
    if (state?.leader !== this.#options.brokerId) return undefined;
    const { isTiered, isLocalRecorded, retained } = this.#context.recordedStart(log);
    // The local start of a tiered log is no deletion. `TierGate` records it.
    const start = this.#expiry.startOf(log);
    const isSingle = replicas.length === 1;
    if (!isTiered && !isLocalRecorded) {
      if (start === 0 || isSingle) return start;
      return agreedStart(start, this.#startsInSync(log, this.#stateOf(log).followerStarts));
    }
    // A single replica deletes without the coordinators, and its later replicas need the record.
    return start > (state.leaderDeletion?.offset ?? 0) && (start <= retained || isSingle) ? start : undefined;
  }

  async #record(log: PartitionLog, offset: number): Promise<boolean> {
    // The log may be truncated before an attempt succeeds.
    const deletion = { offset, epoch: log.leaderEpochs.epochOf(Math.max(offset - 1, log.logStartOffset)) };
    for (let attempt = 0; attempt < recordAttempts; attempt++) {
      const { isTiered, isLocalRecorded, retained } = this.#context.recordedStart(log);
      const { leader, leaderDeletion } = this.#context.partitionOf(log)?.state ?? {};
      const isCovered = offset <= Math.min(leaderDeletion?.offset ?? 0, deletedEnd(leaderDeletion, log));
      const binds = leader === this.#options.brokerId && !isCovered;
      if (!binds && (isTiered || isLocalRecorded) && retained >= offset) return true;
      const change = (before: PartitionState): PartitionState =>
        binds ? recordLeaderDeletion(before, deletion) : recordDeletion(before, offset);
      if (await this.#context.changeState(log, change)) return true;
    }
    return false;
  }

  /** A survey that fails or hangs makes the count of a loss less exact, and must not prevent the deletion. */
  #survey(log: PartitionLog, offset: number): Promise<void> {
    const { runtime, logger } = this.#options;
    const { topic, partition } = log;
    const survey = this.deletionsOf(log).survey(log, offset, runtime.clock.monotonicMs());
    return within({ runtime }, surveyMsMax, survey).catch((err: unknown) =>
      logger.debug({ topic, partition, err }, 'could not count the records of a deletion'),
    );
  }

  /** Every response of the leader repeats its log start, so calls share a deletion in progress. */
  async #delete(log: PartitionLog, offset: number, reason: Reason): Promise<void> {
    const state = this.#stateOf(log);
    const running = state.deletion;
    if (offset <= (running?.offset ?? log.logStartOffset)) return running?.done;
    const context = this.#context;
    const isAnnounced = offset === state.refusedOffset;
    const permit = isAnnounced ? context.permit : context.announce(log, log.logStartOffset, offset, reason);
    const done = log.lifecycle.deleteRecordsBefore(permit, offset).finally(() => {
      state.deletion = undefined;
    });
    state.deletion = { offset, done };
    return done;
  }

  /** The log itself reports damage and permanent failures. */
  async #logFailure({ topic, partition }: LogName, deletion: Promise<unknown>): Promise<void> {
    await deletion.catch((error: unknown) => {
      if (!(error instanceof StorageError)) throw error;
      if (error.code !== 'closed')
        this.#options.logger.warn({ topic, partition, err: error }, 'could not move the log start offset');
    });
  }
}

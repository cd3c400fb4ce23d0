import type { backupRound } from '@naru/rpc';
import { longWorkOf, ObjectStoreError, type RateLimit, Slots, within, workersOf } from '@naru/runtime';
import { longStepBytes } from '../backup-core/backup-store.ts';
import { BackupObjectError } from '../backup-core/document.ts';
import { isPointLost } from '../backup-core/keys.ts';
import { type PartitionId, partitionKey } from '../backup-core/manifest.ts';
import { holding, objectsOf } from '../backup-core/pages.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { type BackupState, checkOf, isRoundRunning, keysToReplace } from '../metadata/backup-state.ts';
import { type LogStart, logStartOf } from '../metadata/log-start.ts';
import { topicById } from '../metadata/metadata-image.ts';
import type { Hold } from '../replication/high-watermark-hold.ts';
import type { Partition } from '../replication/partition.ts';
import type { Delay, Need, RemovalDelay } from '../replication/removal/removal-delay.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { SavedLogs } from '../replication/tiering/saved-logs.ts';
import type { BackupContext } from './backup-context.ts';
import { haveSameValues } from './compacted-digest.ts';
import { jobBytes, Pace } from './pace.ts';
import { type PartitionJob, wasCleaned } from './partition-job.ts';
import { holdMsMax, leaseMs, pollMs } from './timing.ts';
import { upload } from './upload.ts';
import { ReplicasDiffer, witness } from './witness.ts';

/** An upload holds one data object in memory. A witness holds one only for a compacted log. */
const jobsPerRole = 4;
/** Stands for `stalled` in `KeptRecords`. */
export const stalledOffset = 2 ** 52;

export interface ParticipantOptions extends BackupContext {
  readonly replicas: ReplicaManager;
  readonly delay: RemovalDelay;
  readonly saved: SavedLogs;
  readonly rates: Readonly<Record<'copy' | 'fetch', RateLimit>>;
}

interface HeldCut {
  readonly attempt: number;
  readonly sinceMs: number;
  readonly hold: Hold;
  /** Freed once the cut is final. An empty list would tell the runner that new partitions had no records. */
  partitions: backupRound.PartitionCut[] | undefined;
}

interface JoinedRound {
  readonly state: BackupState;
  readonly delay: Delay;
  readonly pace: Pace;
  readonly jobs: Map<number, Promise<backupRound.Upload>>;
  /** The first needed offset by `partitionKey`. Undefined until the cut, when everything is needed. */
  kept?: ReadonlyMap<string, number>;
  cut?: HeldCut;
  hasCurrentStore?: boolean;
  renewedMs: number;
  steps: number;
}

/** The part of every broker in a round. It acts only on the calls of the runner, and gives up when they stop. */
export class Participant {
  /** The duration of the latest hold. */
  heldMs = 0;
  readonly #options: ParticipantOptions;
  readonly #uploads = new Slots(jobsPerRole);
  readonly #witnesses = new Slots(jobsPerRole);
  readonly #digests = new Slots(1);
  /** The end of each log in the last round that needed it. */
  readonly #lastEnds = new WeakMap<PartitionLog, number>();
  #round: JoinedRound | undefined;
  #fault: { readonly round: number; readonly error: Error } | undefined;

  constructor(options: ParticipantOptions) {
    this.#options = options;
  }

  /** A fault in the latest round. If other replicas have stepped in, nothing else shows it. */
  get problem(): string | undefined {
    const { endedRound = 0 } = this.#options.publisher.image.backup ?? {};
    if (this.#fault === undefined || this.#fault.round < endedRound) return undefined;
    return `this broker could not save or confirm a partition in the backup: ${this.#fault.error.message}`;
  }

  async join(request: backupRound.JoinRoundRequest): Promise<backupRound.JoinRoundResponse> {
    const { publisher, runtime } = this.#options;
    // A broker that joined after the cut could already have compacted the records of that cut.
    if (request.keepsAll) {
      const { backup } = await publisher.waitUntil((image) => (image.backup?.round ?? 0) >= request.round, pollMs);
      if (backup?.round === request.round && !(this.#round && this.#isRunning(this.#round))) this.#begin(backup);
    }
    const round = this.#joined(request.round);
    if (round.kept === undefined) this.#expect(round.pace, request.kept);
    round.pace.spreadMs = request.spreadMs ?? 0;
    if (!request.keepsAll) round.kept = new Map(request.kept.map((each) => [partitionKey(each), each.fromOffset]));
    if (!request.keepsAll && round.cut) round.cut.partitions = undefined;
    round.renewedMs = runtime.clock.monotonicMs();
    return { steps: round.steps, isAwaited: round.delay.isAwaited() || round.pace.isDiskFilling };
  }

  /**
   * The starts are read now and not at the release. By then another broker may have acknowledged a commit from after
   * the cut, and its client may have deleted the records that it had processed.
   */
  hold({ round: number, attempt }: backupRound.HoldCutRequest): backupRound.HoldCutResponse {
    const { replicas, runtime } = this.#options;
    const round = this.#joined(number);
    if (attempt > (round.cut?.attempt ?? 0)) {
      const sinceMs = runtime.clock.monotonicMs();
      const hold = replicas.highWatermarks.hold(holdMsMax);
      const partitions = replicas.hosted.flatMap(({ partition }) => {
        if (partition?.state.knowsLatestOffset) return this.#cutOf(partition);
        // The runner must not mistake a leader that has resigned for one that has not begun.
        const hasResigned = partition?.state.role === 'idle' && partition.highWatermark > 0;
        return hasResigned ? { ...this.#cutOf(partition), leaderEpoch: -1 } : [];
      });
      round.cut = { attempt, sinceMs, hold, partitions };
    }
    return {};
  }

  release({ round, attempt }: backupRound.ReleaseCutRequest): backupRound.ReleaseCutResponse {
    const { cut } = this.#joined(round);
    if (cut?.attempt !== attempt || cut.partitions === undefined) throw new Error('the broker has missed the cut');
    this.heldMs = Math.min(holdMsMax, this.#options.runtime.clock.monotonicMs() - cut.sinceMs);
    return { wasHeld: cut.hold.release(), partitions: cut.partitions };
  }

  /** A job can take hours, so the runner polls it, and each call has a short deadline. */
  async save(request: backupRound.SavePartitionRequest): Promise<backupRound.SavePartitionResponse> {
    const round = this.#joined(request.round);
    const job = round.jobs.get(request.job) ?? this.#start(round, request);
    round.jobs.set(request.job, job);
    const upload = await within(this.#options, pollMs, job).catch((error: Error) => {
      const isFault = [ObjectStoreError, BackupObjectError, ReplicasDiffer].some((kind) => error instanceof kind);
      if (isFault) this.#fault = { round: request.round, error };
      throw error;
    });
    if (upload !== undefined) round.jobs.delete(request.job);
    return { upload };
  }

  async repair(request: backupRound.RepairObjectRequest): Promise<backupRound.RepairObjectResponse> {
    const { replicas, saved } = this.#options;
    const { topicId, partition, manifest: id } = request;
    const log = replicas.partitionById(topicId, partition)?.log;
    if (log === undefined || id === undefined) return { isRepaired: false };
    const manifest = await saved.request((store) => store.loadOutline(log, id));
    const { value: object } = await objectsOf(saved, manifest, holding(request.offset)).next();
    return { isRepaired: object !== undefined && (await saved.upkeep.repair(log, manifest, object)) };
  }

  close(): void {
    this.#round?.cut?.hold.release();
    this.#round?.delay.end();
  }

  #begin(state: BackupState): void {
    const needOf = (log: PartitionLog): Need | undefined => {
      const offset = round.kept === undefined ? 0 : round.kept.get(partitionKey(log));
      return offset === stalledOffset ? 'stalled' : offset;
    };
    const delay = this.#options.delay.begin({ isRunning: () => this.#isRunning(round), needOf });
    const renewedMs = this.#options.runtime.clock.monotonicMs();
    const pace = new Pace(this.#options.runtime);
    const round: JoinedRound = { state, delay, pace, jobs: new Map(), renewedMs, steps: 0 };
    this.#round = round;
  }

  #expect(pace: Pace, partitions: readonly PartitionId[]): void {
    const { replicas, publisher } = this.#options;
    for (const { topicId, partition } of partitions) {
      const log = replicas.partitionById(topicId, partition)?.log;
      const placement = topicById(publisher.image, topicId)?.partitions[partition];
      if (log === undefined || placement === undefined) continue;
      pace.expect(log, this.#lastEnds.get(log) ?? 0, placement.replicas.length);
      this.#lastEnds.set(log, log.logEndOffset);
    }
  }

  #isRunning({ state, renewedMs }: JoinedRound): boolean {
    const { publisher, runtime, signal } = this.#options;
    const isLeased = !signal.aborted && runtime.clock.monotonicMs() - renewedMs < leaseMs;
    return isLeased && isRoundRunning(publisher.image.backup, state);
  }

  #joined(number: number): JoinedRound {
    if (this.#round?.state.round === number && this.#isRunning(this.#round)) return this.#round;
    throw new Error(`the broker is not part of round ${number}`);
  }

  #startOf({ topicId, partition }: PartitionId): LogStart {
    return logStartOf(topicById(this.#options.publisher.image, topicId)?.partitions[partition]?.state);
  }

  #cutOf({ log, leaderEpoch, highWatermark, confirmedStartOffset }: Partition): backupRound.PartitionCut {
    const { isTiered, retained } = this.#startOf(log);
    // A log start without evidence may be the result of damage, and must not remove records from the backup.
    const startOffset = isTiered ? retained : Math.max(retained, confirmedStartOffset);
    return {
      topicId: log.topicId,
      partition: log.partition,
      leaderEpoch,
      startOffset: Math.min(startOffset, highWatermark),
      endOffset: highWatermark,
      lastEpoch: log.logStartOffset < highWatermark ? log.leaderEpochs.epochOf(highWatermark - 1) : -1,
    };
  }

  #start(round: JoinedRound, request: backupRound.SavePartitionRequest): Promise<backupRound.Upload> {
    const { runtime, signal } = this.#options;
    const lateMs = runtime.clock.monotonicMs() + request.budgetMs;
    return (request.upload ? this.#witnesses : this.#uploads).run(async () => {
      await round.pace.take(jobBytes, signal);
      const job = this.#jobOf(round, request);
      this.#checkLog(round, job);
      // In a wrong or outdated store, objects would look missing, and whole logs would be uploaded there.
      const point = isPointLost(this.#options.publisher.image.backup) ? undefined : round.state.point;
      if (!round.hasCurrentStore) await job.store.checkIsCurrent(point);
      round.hasCurrentStore = true;
      const result = request.upload
        ? await witness(job, request.upload, (own, stored, comparison) =>
            this.#digests.run(() => haveSameValues(own, stored, { ...comparison, workers: workersOf(runtime) })),
          )
        : await upload(job, checkOf(round.state, job.parent), () => runtime.clock.monotonicMs() >= lateMs);
      this.#checkLog(round, job);
      return result;
    });
  }

  #jobOf(round: JoinedRound, request: backupRound.SavePartitionRequest): PartitionJob {
    const { cut, parent, timeMs, upload, redoFrom } = request;
    const { replicas, saved, storeOf, logger, rates, runtime, signal } = this.#options;
    const { state } = this.#joined(round.state.round);
    const log = cut && replicas.partitionById(cut.topicId, cut.partition)?.log;
    if (cut === undefined || log === undefined) throw new Error('the broker has no replica of the partition');
    // See `Transfers.#laggingPairs`.
    const mayLag = upload === undefined && log.config['remote.storage.enable'];
    const isLagging = mayLag && cut.startOffset < log.logEndOffset && log.logEndOffset < cut.endOffset;
    return {
      log,
      store: storeOf(state),
      cut: isLagging ? { ...cut, endOffset: log.logEndOffset, lastEpoch: -1 } : cut,
      parent,
      terms: { round: state.round, timeMs, objectBytes: state.objectBytes, pageEntries: state.pageEntries },
      isTiered: this.#startOf(cut).isTiered,
      redoFrom,
      care: {
        listedKeys: keysToReplace(state, log, log.logStartOffset <= cut.startOffset),
        hasOneHistory: (state.held ?? []).length === 0,
        loadSaved: () => saved.summaryOf(log),
        repair: (manifest, object) => saved.upkeep.repair(log, manifest, object),
        suspect: (key) => saved.upkeep.suspect(key),
      },
      logger,
      step: async (direction, bytes = 0) => {
        if (direction !== 'copy') await round.pace.take(bytes, signal);
        if (direction !== undefined) await rates[direction].take(bytes, signal);
        else if (bytes >= longStepBytes) await longWorkOf(runtime).next();
        this.#joined(state.round).steps++;
      },
    };
  }

  /** Throws unless the log still has the records of the cut. */
  #checkLog(round: JoinedRound, { log, cut }: PartitionJob): void {
    this.#joined(round.state.round);
    const knowsEpoch = cut.lastEpoch >= 0 && log.logStartOffset < cut.endOffset;
    const hasDiverged = knowsEpoch && log.leaderEpochs.epochOf(cut.endOffset - 1) !== cut.lastEpoch;
    if (log.state.kind !== 'open') throw new Error(`the log is ${log.state.kind}`);
    if (log.logEndOffset < cut.endOffset || hasDiverged) throw new Error('the log was truncated after the cut');
    // The cleaner may have removed values of the cut in favour of later ones.
    if (wasCleaned(log) && !round.delay.hasKept(log)) throw new Error('compaction could not wait for the backup');
  }
}

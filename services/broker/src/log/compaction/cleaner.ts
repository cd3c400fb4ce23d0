import type { Logger } from '@naru/observability';
import { RecordError } from '@naru/record';
import {
  isDiskError,
  isDiskShortage,
  RateLimit,
  type Runtime,
  type Timer,
  WorkerError,
  type Workers,
  workersOf,
} from '@naru/runtime';
import { isCompacted } from '../log-config.ts';
import { StorageError } from '../log-errors.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { RemovalPermit } from '../removal-permit.ts';
import { type Cleaned, CleaningPass, type PassOptions } from './cleaning-pass.ts';
import { findLogToClean, type LogToClean } from './log-to-clean.ts';
import { StateCleaning, type StateCleaningSettings } from './state-cleaning.ts';

export interface CompactionPermit extends RemovalPermit, Pick<PassOptions, 'beforeSwap' | 'unsavedFrom'> {
  readonly nowMs: number;
  /** Whether tombstones and transaction markers may be removed. */
  readonly isFullyReplicated: boolean;
}

export interface CleanerSettings extends StateCleaningSettings {
  /** `log.cleaner.backoff.ms`: the delay after a round that left nothing to clean. */
  readonly backoffMs: number;
  /** `log.cleaner.dedupe.buffer.size`: the maximum memory for the offset map. */
  readonly dedupeBufferBytes: number;
  /** `log.cleaner.io.max.bytes.per.second`. */
  readonly ioBytesPerSecondMax: number;
}

export interface LogCleanerOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'workers'>;
  readonly logger: Logger;
  readonly logs: () => Iterable<PartitionLog>;
  readonly isStateTopic?: ((topic: string) => boolean) | undefined;
  readonly highWatermarkOf: (log: PartitionLog) => number | undefined;
  /** Returns undefined if the log must not be compacted now. */
  readonly permitOf: (log: PartitionLog) => CompactionPermit | undefined;
  readonly settings: CleanerSettings;
}

/** Metrics of the cleaner since the broker started. */
export interface CleanerCounts {
  passes: number;
  readBytes: number;
  /** The size of the cleaned segments before and after cleaning. */
  bytesBefore: number;
  bytesAfter: number;
  /** The number of logs that cannot be cleaned until the broker restarts. */
  uncleanable: number;
  /** Dirty ratio of the dirtiest log, when the logs were last compared. */
  maxDirtyRatio: number;
}

/** The logs of the state topics have their own rounds, because a pass over another log can take an hour. */
export const lanes = ['state', 'topics'] as const;
type Lane = (typeof lanes)[number];

/** The least time between two rounds that appends have caused. */
const wakeMs = 1_000;

class Stopped extends Error {}

/**
 * Compacts the logs of each lane one at a time, starting with the dirtiest. A broker has one cleaner for all its logs.
 * The cleaner reads records on a worker thread, and works only on closed segments of committed records. It blocks other
 * operations on a log only while it swaps files.
 */
export class LogCleaner {
  readonly counts: CleanerCounts = {
    passes: 0,
    readBytes: 0,
    bytesBefore: 0,
    bytesAfter: 0,
    uncleanable: 0,
    maxDirtyRatio: 0,
  };
  readonly #options: LogCleanerOptions;
  readonly #workers: Workers;
  readonly #uncleanable = new WeakSet<PartitionLog>();
  #isStopped = false;
  readonly #rounds = new Map<Lane, Promise<void>>();
  readonly #dirtyRatios: Record<Lane, number> = { state: 0, topics: 0 };
  readonly #states: StateCleaning;
  #wakeTimer: Timer | undefined;
  readonly #stopping = new AbortController();
  readonly #rate: RateLimit;

  constructor(options: LogCleanerOptions) {
    this.#options = options;
    this.#rate = new RateLimit(options.runtime, () => options.settings.ioBytesPerSecondMax);
    this.#workers = workersOf(options.runtime);
    this.#states = new StateCleaning(options.settings, options.runtime.clock);
  }

  /** Cleans until no log is dirty enough. A call during a round waits for that round. Never rejects. */
  clean(lane: Lane = 'topics'): Promise<void> {
    const round =
      this.#rounds.get(lane) ??
      this.#cleanAll(lane)
        .catch((error: unknown) => {
          if (!(error instanceof Stopped)) this.#options.logger.error({ err: error }, 'log cleaner failed');
        })
        .finally(() => this.#rounds.delete(lane));
    this.#rounds.set(lane, round);
    return round;
  }

  /** Called after each append to the log of a state topic, which can grow by 100 MiB between two regular rounds. */
  stateAppended(log: PartitionLog): void {
    if (this.#wakeTimer !== undefined || this.#isStopped || !this.#states.isOutgrown(log)) return;
    this.#wakeTimer = this.#options.runtime.timers.after(wakeMs, () => {
      this.#wakeTimer = undefined;
      void this.clean('state');
    });
  }

  /** Discards cleaned segments that have not been swapped in. Resolves when the cleaner no longer uses any file. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#stopping.abort(new Stopped());
    this.#wakeTimer?.cancel();
    await Promise.all(this.#rounds.values());
  }

  #logsOf(lane: Lane): PartitionLog[] {
    const { logs, isStateTopic } = this.#options;
    return [...logs()].filter(
      (log) => isCompacted(log.config) && lane === (isStateTopic?.(log.topic) ? 'state' : 'topics'),
    );
  }

  async #cleanAll(lane: Lane): Promise<void> {
    await this.#closeSegments(lane);
    // The round terminates, because each pass either makes progress or excludes its log from the rest of the round.
    const skipped = new Set<PartitionLog>();
    for (;;) {
      const target = await this.#dirtiest(lane, skipped);
      if (target === undefined) return;
      if (!(await this.#cleanLog(lane, target))) skipped.add(target.log);
    }
  }

  /** Rolls active segments. Otherwise a log that receives no more appends would never be cleaned completely. */
  async #closeSegments(lane: Lane): Promise<void> {
    for (const log of this.#logsOf(lane)) {
      const ageMsMax = lane === 'state' && this.#states.mustRoll(log) ? Number.NEGATIVE_INFINITY : undefined;
      try {
        if (log.lifecycle.rollWhenOld(this.#options.runtime.clock.wallMs(), ageMsMax)) await log.flush();
      } catch (error) {
        if (!(error instanceof StorageError)) throw error;
      }
    }
  }

  async #dirtiest(lane: Lane, except: ReadonlySet<PartitionLog>): Promise<LogToClean | undefined> {
    const { highWatermarkOf, permitOf } = this.#options;
    let best: LogToClean | undefined;
    let ratioMax = 0;
    for (const log of this.#logsOf(lane)) {
      if (this.#isStopped) throw new Stopped();
      const highWatermark = highWatermarkOf(log);
      if (highWatermark === undefined || except.has(log) || this.#uncleanable.has(log)) continue;
      const permit = permitOf(log);
      if (permit === undefined) continue;
      const bounds = { highWatermark, cleanedTo: log.facts.cleanedTo ?? 0, nowMs: permit.nowMs };
      const isDue = lane === 'state' && this.#states.isDue(log);
      const target = await this.#guarded(log, () => findLogToClean(log, bounds, isDue));
      if (target === undefined) continue;
      ratioMax = Math.max(ratioMax, target.ratio);
      if (target.mustClean && target.ratio > (best?.ratio ?? -1)) best = target;
    }
    this.#dirtyRatios[lane] = ratioMax;
    this.counts.maxDirtyRatio = Math.max(...Object.values(this.#dirtyRatios));
    return best;
  }

  /** Returns false when the log must not be tried again in this round. */
  async #cleanLog(lane: Lane, target: LogToClean): Promise<boolean> {
    const { log } = target;
    const { runtime, settings, logger } = this.#options;
    const startMs = runtime.clock.monotonicMs();
    const permit = this.#options.permitOf(log);
    if (permit === undefined) return false;
    const pass = new CleaningPass(target, {
      mapBytesMax: settings.dedupeBufferBytes,
      ...permit,
      earlyMs: this.#states.earlyMsOf(log),
      // A busy state log is cleaned so often that it would end the pacing of every round of the backup.
      isUrgent: lane === 'topics',
      workers: this.#workers,
      signal: this.#stopping.signal,
      throttle: (readBytes) => this.#throttle(readBytes),
    });
    const result = await this.#guarded(log, () => pass.run());
    if (result === undefined || result.kind === 'log-changed') return false;
    if (result.kind === 'damaged') {
      log.reportDamage(result.damage);
      return false;
    }
    this.#count(result);
    const { endOffset, bytesBefore, bytesAfter } = result;
    log.cleaned(endOffset);
    if (lane === 'state') this.#states.cleaned(log, result, permit.isFullyReplicated);
    const tookMs = Math.round(runtime.clock.monotonicMs() - startMs);
    const details = { directory: log.directory, endOffset, bytesBefore, bytesAfter, tookMs };
    logger[lane === 'state' ? 'debug' : 'info'](details, 'log cleaned');
    return endOffset > target.firstDirtyOffset;
  }

  #count(result: Cleaned): void {
    this.counts.passes++;
    this.counts.readBytes += result.readBytes;
    this.counts.bytesBefore += result.bytesBefore;
    this.counts.bytesAfter += result.bytesAfter;
  }

  /** Returns undefined when the work failed in a way that affects only this log. */
  async #guarded<T>(log: PartitionLog, work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work();
    } catch (error) {
      const { logger } = this.#options;
      const { directory } = log;
      if (log.state.kind === 'closed' || log.state.kind === 'failed') return undefined;
      if (error instanceof RecordError) {
        // Cleaning the other batches could resurrect a record that this batch replaces or deletes.
        logger.error(
          { err: error, directory },
          'could not read the records of a batch; the log is not compacted until the broker restarts',
        );
        this.#uncleanable.add(log);
        this.counts.uncleanable++;
      } else if (error instanceof WorkerError) {
        logger.warn({ err: error, directory }, 'could not clean the log; the next round tries again');
      } else if (isDiskShortage(error)) {
        logger.warn(
          { err: error, directory },
          'could not clean the log, because the disk is full or no file descriptor is available',
        );
      } else if (isDiskError(error)) {
        log.cleaningFailed(error);
      } else throw error;
      return undefined;
    }
  }

  /** Waits when more bytes were read than the I/O limit allows. */
  async #throttle(bytes: number): Promise<void> {
    if (this.#isStopped) throw new Stopped();
    await this.#rate.take(bytes, this.#stopping.signal);
  }
}

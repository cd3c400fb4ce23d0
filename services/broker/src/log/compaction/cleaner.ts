import type { Logger } from '@naru/observability';
import { RecordError } from '@naru/record';
import {
  isDiskError,
  isDiskShortage,
  RateLimit,
  type Runtime,
  WorkerError,
  type Workers,
  workersOf,
} from '@naru/runtime';
import { isCompacted } from '../log-config.ts';
import { StorageError } from '../log-errors.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { RemovalPermit } from '../removal-permit.ts';
import { CleaningPass, type PassOptions, type PassResult } from './cleaning-pass.ts';
import { findLogToClean, type LogToClean } from './log-to-clean.ts';

export interface CompactionPermit extends RemovalPermit, Pick<PassOptions, 'beforeSwap' | 'unsavedFrom'> {
  readonly nowMs: number;
  /** Whether tombstones and transaction markers may be removed. */
  readonly isFullyReplicated: boolean;
}

export interface CleanerSettings {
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

class Stopped extends Error {}

/**
 * Compacts logs one at a time, starting with the dirtiest. A broker has one cleaner for all its logs. The cleaner
 * reads records on a worker thread, and works only on closed segments of committed records. It blocks other operations
 * on a log only while it swaps files.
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
  #round: Promise<void> | undefined;
  readonly #stopping = new AbortController();
  readonly #rate: RateLimit;

  constructor(options: LogCleanerOptions) {
    this.#options = options;
    this.#rate = new RateLimit(options.runtime, () => options.settings.ioBytesPerSecondMax);
    this.#workers = workersOf(options.runtime);
  }

  /** Cleans until no log is dirty enough. A call during a round waits for that round. Never rejects. */
  clean(): Promise<void> {
    this.#round ??= this.#cleanAll()
      .catch((error: unknown) => {
        if (!(error instanceof Stopped)) this.#options.logger.error({ err: error }, 'log cleaner failed');
      })
      .finally(() => {
        this.#round = undefined;
      });
    return this.#round;
  }

  /** Discards cleaned segments that have not been swapped in. Resolves when the cleaner no longer uses any file. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#stopping.abort(new Stopped());
    await this.#round;
  }

  async #cleanAll(): Promise<void> {
    await this.#closeOldSegments();
    // The round terminates, because each pass either makes progress or excludes its log from the rest of the round.
    const skipped = new Set<PartitionLog>();
    for (let target = await this.#dirtiest(skipped); target !== undefined; target = await this.#dirtiest(skipped)) {
      if (!(await this.#cleanLog(target))) skipped.add(target.log);
    }
  }

  /** Rolls old active segments. Otherwise a log that receives no more appends would never be cleaned completely. */
  async #closeOldSegments(): Promise<void> {
    for (const log of [...this.#options.logs()]) {
      if (!isCompacted(log.config)) continue;
      try {
        if (log.lifecycle.rollWhenOld(this.#options.runtime.clock.wallMs())) await log.flush();
      } catch (error) {
        if (!(error instanceof StorageError)) throw error;
      }
    }
  }

  async #dirtiest(except: ReadonlySet<PartitionLog>): Promise<LogToClean | undefined> {
    const { logs, highWatermarkOf, permitOf } = this.#options;
    let best: LogToClean | undefined;
    this.counts.maxDirtyRatio = 0;
    for (const log of [...logs()]) {
      if (this.#isStopped) throw new Stopped();
      const highWatermark = isCompacted(log.config) ? highWatermarkOf(log) : undefined;
      if (highWatermark === undefined || except.has(log) || this.#uncleanable.has(log)) continue;
      const permit = permitOf(log);
      if (permit === undefined) continue;
      const bounds = { highWatermark, cleanedTo: log.facts.cleanedTo ?? 0, nowMs: permit.nowMs };
      const target = await this.#guarded(log, () => findLogToClean(log, bounds));
      if (target === undefined) continue;
      this.counts.maxDirtyRatio = Math.max(this.counts.maxDirtyRatio, target.ratio);
      if (target.mustClean && target.ratio > (best?.ratio ?? -1)) best = target;
    }
    return best;
  }

  /** Returns false when the log must not be tried again in this round. */
  async #cleanLog(target: LogToClean): Promise<boolean> {
    const { log } = target;
    const { runtime, settings, logger } = this.#options;
    const startMs = runtime.clock.monotonicMs();
    const permit = this.#options.permitOf(log);
    if (permit === undefined) return false;
    const pass = new CleaningPass(target, {
      mapBytesMax: settings.dedupeBufferBytes,
      ...permit,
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
    const tookMs = Math.round(runtime.clock.monotonicMs() - startMs);
    logger.info({ directory: log.directory, endOffset, bytesBefore, bytesAfter, tookMs }, 'log cleaned');
    return endOffset > target.firstDirtyOffset;
  }

  #count(result: PassResult & { readonly kind: 'cleaned' }): void {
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

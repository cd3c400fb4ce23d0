import { assert, isDiskError, type Timer } from '@naru/runtime';
import { type CleanerCounts, LogCleaner } from './compaction/cleaner.ts';
import { forEachConcurrently, Waves } from './concurrently.ts';
import type { MissingLog } from './expected-logs.ts';
import { partitionDirectoryName } from './files/partition-directory.ts';
import { isCorruptCopy } from './files/topic-identity.ts';
import { LogDirectory } from './log-directory.ts';
import { StorageError } from './log-errors.ts';
import { LogLifecycle, succeeds } from './log-lifecycle.ts';
import { loadLogs } from './log-loader.ts';
import type { LogManagerOptions, NewLog } from './log-manager-options.ts';
import { keyOf, LogRegistry } from './log-registry.ts';
import type { IntactPart } from './log-types.ts';
import type { PartitionLog } from './partition-log.ts';
import { ignoreShortage, isShortage } from './shortage.ts';

/** The delay between rolling a segment and writing the recovery points. It lets many logs share one write. */
const earlyCheckpointDelayMs = 1_000;
/** The number of idle logs whose files one checkpoint checks. Such logs take turns. */
const idleChecksMax = 500;
const producerIdExpirationDefaultMs = 86_400_000;

const noIntactPart: IntactPart = { endOffset: 0, leaderEpoch: -1, beyondRecoveryPoint: false };

/**
 * Manages the logs in all data directories of a broker: startup and shutdown, the periodic checkpoint, retention and
 * compaction tasks, and the order of creations and deletions. Every partition directory belongs to one topic id. A
 * directory whose topic id is missing, unreadable or different from the cluster's is quarantined: it is renamed to
 * `…-stray` and never deleted (rows 18, 58).
 */
export class LogManager {
  readonly #options: LogManagerOptions;
  readonly #directories: readonly LogDirectory[];
  readonly #registry: LogRegistry;
  readonly #lifecycle: LogLifecycle;
  /**
   * The latest unfinished creation or deletion of each partition, keyed by directory name. The next change waits for
   * it. The promises never reject.
   */
  readonly #changes = new Map<string, Promise<unknown>>();
  readonly #creations = new Waves();
  readonly #cleaner: LogCleaner | undefined;
  #timers: Timer[] = [];
  /** Set while a checkpoint that `#checkpointSoon` requested has not started yet. */
  #earlyTimer: Timer | undefined;
  /** The last write that `#earlyTimer` started. */
  #earlyCheckpoint: Promise<unknown> = Promise.resolve();
  /** The position in the registry of the next log whose turn it is. See `idleChecksMax`. */
  #nextIdleCheck = 0;
  #isClosed = false;

  private constructor(options: LogManagerOptions, directories: readonly LogDirectory[]) {
    this.#options = options;
    this.#directories = directories;
    this.#registry = new LogRegistry(options, () => this.#checkpointSoon());
    this.#lifecycle = new LogLifecycle(this.#registry, directories, options.runtime.disk, options.logger);
    const { runtime, logger, highWatermarkOf, isFullyReplicated = () => true, cleaner: settings } = options;
    this.#cleaner =
      settings &&
      new LogCleaner({
        runtime,
        logger,
        settings,
        highWatermarkOf,
        isFullyReplicated,
        logs: () => this.#registry.logs,
        checkpointOf: (log) => this.#registry.dataDirectoryOf(log),
      });
  }

  /** Opens the directories and recovers all their logs. Throws `StorageError`, `DiskError`. */
  static async open(options: LogManagerOptions): Promise<LogManager> {
    assert(options.directories.length > 0, 'a broker has a data directory');
    const { disk, random } = options.runtime;
    const directories: LogDirectory[] = [];
    try {
      for (const path of options.directories) {
        const { logger, brokerId, clusterId } = options;
        directories.push(await LogDirectory.open({ disk, random, logger, path, brokerId, clusterId }));
      }
      const manager = new LogManager(options, directories);
      for (const directory of directories) await loadLogs(directory, manager.#registry, options);
      manager.#schedule(
        () => options.checkpointIntervalMs,
        () => manager.checkpoint(),
      );
      manager.#schedule(
        () => options.retentionIntervalMs,
        () => manager.applyRetention(),
      );
      const { cleaner } = options;
      if (cleaner !== undefined)
        manager.#schedule(
          () => cleaner.backoffMs,
          () => manager.compact(),
        );
      return manager;
    } catch (error) {
      for (const directory of directories) await directory.close(undefined);
      throw error;
    }
  }

  /** The id of the first directory, with which the broker registers. */
  get directoryId(): string {
    return (this.#directories[0] as LogDirectory).directoryId;
  }

  /** The broker epoch of the last clean shutdown. Undefined when one of the directories was not closed cleanly. */
  get cleanShutdownEpoch(): number | undefined {
    const epochs = this.#directories.map((directory) => directory.cleanShutdown?.brokerEpoch);
    return epochs.every((epoch) => epoch === epochs[0]) ? epochs[0] : undefined;
  }

  get logs(): Iterable<PartitionLog> {
    return this.#registry.logs;
  }

  get(topicId: string, partition: number): PartitionLog | undefined {
    return this.#registry.get(topicId, partition);
  }

  /**
   * All damaged and missing logs by `topicId:partition`, with the end of their intact part. The broker publishes them
   * in its registration.
   */
  get damaged(): Map<string, IntactPart> {
    const damaged = new Map<string, IntactPart>();
    for (const { topicId, partition, damage, leaderEpochs } of this.#registry.logs) {
      if (damage === undefined) continue;
      const { offset: endOffset, beyondRecoveryPoint = false } = damage;
      damaged.set(keyOf(topicId, partition), {
        endOffset,
        leaderEpoch: leaderEpochs.epochOf(endOffset - 1),
        beyondRecoveryPoint,
      });
    }
    for (const { topicId, partition } of this.missing) {
      if (topicId !== undefined) damaged.set(keyOf(topicId, partition), noIntactPart);
    }
    return damaged;
  }

  /**
   * Logs whose directory was lost. `getOrCreate` replaces such a log with an empty log that is marked as damaged (row
   * 68).
   */
  get missing(): readonly MissingLog[] {
    return this.#directories.flatMap((directory) => [...directory.expected.missing.values()]);
  }

  /** Called when the metadata shows that this broker is not a replica of a missing log. */
  forgetMissing(missing: MissingLog): Promise<void> {
    const name = partitionDirectoryName(missing.topic, missing.partition);
    return this.#change(missing, async () => {
      const directory = this.#directories.find(({ expected }) => expected.missing.get(name) === missing);
      if (this.#registry.findByName(missing) === undefined) await directory?.forget(missing.topic, missing.partition);
      await directory?.expected.remove(name);
    });
  }

  /** The last checkpointed high watermark, limited to the offsets that the log has. */
  highWatermarkAtStart(log: PartitionLog): number {
    const checkpointed = this.#registry.dataDirectoryOf(log)?.highWatermarkOf(log.topic, log.partition) ?? 0;
    return Math.min(Math.max(checkpointed, log.logStartOffset), log.logEndOffset);
  }

  /** The cleaner's metrics, or undefined if there is no cleaner. */
  get cleanerCounts(): Readonly<CleanerCounts> | undefined {
    return this.#cleaner?.counts;
  }

  /**
   * Returns the log of this topic id, or creates it. A directory with the same name and another topic id is quarantined
   * (row 18).
   */
  getOrCreate(wanted: NewLog): Promise<PartitionLog> {
    return this.#change(wanted, async () => {
      const existing = this.get(wanted.topicId, wanted.partition);
      if (existing !== undefined) {
        await this.#registry.dataDirectoryOf(existing)?.expected.confirm(existing);
        return existing;
      }
      const sameName = this.#registry.findByName(wanted);
      const isKnown = sameName !== undefined && isCorruptCopy(sameName.topicId, wanted.topicId);
      const log = isKnown
        ? await this.#lifecycle.correctTopicId(sameName, wanted)
        : await this.#creations.run(() => this.#lifecycle.create(wanted, sameName));
      await this.#registry.dataDirectoryOf(log)?.expected.confirm(log);
      // Logs that were damaged at startup are reported with the registration instead.
      if (log.damage !== undefined) this.#options.onDamage?.(log, log.damage);
      return log;
    });
  }

  /**
   * Call this only after the deletion of the topic id or of this replica has been committed (row 58). The directory is
   * renamed before it is removed.
   */
  delete(topicId: string, partition: number): Promise<void> {
    const log = this.get(topicId, partition);
    return this.#change(log, async () => {
      if (log === undefined || this.get(topicId, partition) !== log) return;
      const directory = this.#registry.dataDirectoryOf(log) as LogDirectory;
      await this.#options.runtime.disk.remove(await this.#lifecycle.detach(log, 'deleted'));
      // If the disk was full, the removal has freed space for the checkpoints.
      if (directory.expected.missing.has(partitionDirectoryName(log.topic, partition))) return;
      await ignoreShortage(directory.forget(log.topic, partition));
    });
  }

  /** Closes a log that is no longer used, and renames its directory instead of deleting it. */
  quarantine(topicId: string, partition: number): Promise<void> {
    const log = this.get(topicId, partition);
    return this.#change(log, async () => {
      if (log !== undefined && this.get(topicId, partition) === log) await this.#lifecycle.quarantine(log);
    });
  }

  /** Flushes all logs and writes recovery points and high watermarks. Failures are reported through `onFailure`. */
  async checkpoint(): Promise<void> {
    const logs = [...this.#registry.logs];
    const first = this.#nextIdleCheck < logs.length ? this.#nextIdleCheck : 0;
    this.#nextIdleCheck = first + idleChecksMax;
    for (const [i, log] of logs.entries()) {
      const hasTurn = i >= first && i < first + idleChecksMax;
      if (!hasTurn && log.isIdle) continue;
      await log.lifecycle.releaseIdle().catch(() => {});
      await log.lifecycle.checkFiles().catch(() => {});
      if (log.state.kind === 'open' && log.flushedOffset < log.logEndOffset) await log.flush().catch(() => {});
    }
    for (const directory of this.#directories) {
      await this.#report(async () => {
        await directory.checkpointRecoveryPoints();
        await directory.checkpointHighWatermarks(this.#options.highWatermarkOf);
      });
    }
  }

  async applyRetention(): Promise<void> {
    const { producerIdExpirationMs = producerIdExpirationDefaultMs, runtime } = this.#options;
    for (const log of [...this.#registry.logs]) {
      log.producers.expire(runtime.clock.wallMs(), producerIdExpirationMs);
      const highWatermark = this.#options.highWatermarkOf(log);
      if (highWatermark === undefined) continue;
      await this.#report(() => log.lifecycle.applyRetention(runtime.clock.wallMs(), highWatermark));
    }
  }

  /** Cleans the compacted logs that are dirty enough, one at a time. */
  async compact(): Promise<void> {
    await this.#cleaner?.clean();
  }

  /**
   * Flushes and closes all logs. A directory gets the clean shutdown marker only if all its logs were flushed and none
   * is damaged or failed (rows 59, 60).
   */
  async close(brokerEpoch: number): Promise<void> {
    await this.#stop();
    for (const directory of this.#directories) {
      const isFlushed = await succeeds(async () => {
        await forEachConcurrently(directory.logs, (log) => log.flush());
        await directory.checkpointRecoveryPoints();
        await directory.checkpointHighWatermarks(this.#options.highWatermarkOf);
      });
      const isIntact = [...directory.logs].every((log) => log.state.kind === 'open');
      let isClosed = true;
      await forEachConcurrently(directory.logs, async (log) => {
        if (!(await succeeds(() => log.close()))) isClosed = false;
      });
      await directory.close(isFlushed && isIntact && isClosed ? { brokerEpoch } : undefined);
    }
  }

  /** Closes the logs without flushing them, after a disk failure. */
  async abandon(): Promise<void> {
    await this.#stop();
    for (const directory of this.#directories) {
      for (const log of directory.logs) await log.abandon().catch(() => {});
      await directory.close(undefined);
    }
  }

  /**
   * Schedules an early checkpoint. Once the recovery point lies in the last segment, recovery can detect the loss of
   * that segment.
   */
  #checkpointSoon(): void {
    if (this.#isClosed) return;
    this.#earlyTimer ??= this.#options.runtime.timers.after(earlyCheckpointDelayMs, () => {
      this.#earlyTimer = undefined;
      const writes = this.#directories.map((directory) => this.#report(() => directory.checkpointRecoveryPoints()));
      this.#earlyCheckpoint = Promise.all(writes);
    });
  }

  /** Runs `work` after all earlier creations and deletions of the same partition. */
  async #change<T>(
    of: { readonly topic: string; readonly partition: number } | undefined,
    work: () => Promise<T>,
  ): Promise<T> {
    const name = of === undefined ? '' : partitionDirectoryName(of.topic, of.partition);
    const done = (this.#changes.get(name) ?? Promise.resolve()).then(() => {
      if (this.#isClosed) throw new StorageError('closed', 'the logs are closed');
      return work().catch((error: unknown) => {
        // The next startup completes an interrupted creation or removal. Until then, further changes to the directory
        // are unsafe (row 56).
        if (!isDiskError(error)) throw error;
        throw new StorageError('failed', `could not create or delete ${name}: ${error.message}`, { cause: error });
      });
    });
    const settled = done.catch(() => {});
    this.#changes.set(name, settled);
    void settled.then(() => {
      if (this.#changes.get(name) === settled) this.#changes.delete(name);
    });
    return done;
  }

  /**
   * Runs `work` repeatedly, each time `intervalMs()` after the last run ended. The interval is read each time, because
   * it may have changed.
   */
  #schedule(intervalMs: () => number, work: () => Promise<void>): void {
    const i = this.#timers.length;
    const next = (): void => {
      if (this.#isClosed) return;
      this.#timers[i] = this.#options.runtime.timers.after(intervalMs(), () => {
        void work().then(next, next);
      });
    };
    next();
  }

  async #report(work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
    } catch (error) {
      // The files are unchanged, and an older checkpoint is safe, so a full disk is not a failure.
      if (isShortage(error)) return;
      // The log has reported its damage, and only that replica is affected.
      if (error instanceof StorageError && error.code === 'damaged') return;
      const failure =
        error instanceof StorageError ? error : new StorageError('failed', String(error), { cause: error });
      if (!this.#isClosed) this.#options.onFailure(undefined, failure);
    }
  }

  async #stop(): Promise<void> {
    this.#isClosed = true;
    for (const timer of this.#timers) timer.cancel();
    this.#earlyTimer?.cancel();
    await this.#cleaner?.stop();
    await this.#earlyCheckpoint;
    await Promise.all(this.#changes.values());
  }
}

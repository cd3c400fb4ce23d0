import { assert, isDiskError, longWorkOf, sleep, type Timer } from '@naru/runtime';
import { type CleanerCounts, LogCleaner, lanes } from './compaction/cleaner.ts';
import { forEachConcurrently } from './concurrently.ts';
import { DataDirectories } from './directories/data-directories.ts';
import { DirectoryStartup } from './directories/directory-startup.ts';
import { LogMover } from './directories/log-mover.ts';
import type { MissingLog } from './expected-logs.ts';
import { type PartitionName, partitionDirectoryName } from './files/partition-directory.ts';
import type { LogDirectory } from './log-directory.ts';
import { StorageError } from './log-errors.ts';
import { LogLifecycle, succeeds } from './log-lifecycle.ts';
import type { LogManagerOptions, NewLog } from './log-manager-options.ts';
import { keyOf, LogRegistry } from './log-registry.ts';
import type { IntactPart } from './log-types.ts';
import type { PartitionLog } from './partition-log.ts';
import type { RemovalPermit } from './removal-permit.ts';
import { ignoreShortage, isShortage } from './shortage.ts';

/** The number of idle logs whose files one checkpoint checks. Such logs take turns. */
const idleChecksMax = 500;
/** The pause between the syncs of a checkpoint, which leaves the device to the syncs that producers wait for. */
const flushPauseMsMax = 50;
const producerIdExpirationDefaultMs = 86_400_000;

const noIntactPart: IntactPart = { endOffset: 0, leaderEpoch: -1, beyondRecoveryPoint: false };

/**
 * Manages the logs in all data directories of a broker: startup and shutdown, the periodic checkpoint, retention and
 * compaction tasks, and the order of creations and deletions. Every partition directory belongs to one topic id. A
 * directory whose topic id is unknown or different from the cluster's is quarantined: it is renamed to
 * `…-stray` and never deleted (rows 18, 58).
 */
export class LogManager {
  readonly directories: DataDirectories;
  readonly mover: LogMover;
  readonly #options: LogManagerOptions;
  readonly #startup: DirectoryStartup;
  readonly #registry: LogRegistry;
  readonly #lifecycle: LogLifecycle;
  /**
   * The latest unfinished creation or deletion of each partition, keyed by directory name. The next change waits for
   * it. The promises never reject.
   */
  readonly #changes = new Map<string, Promise<unknown>>();
  readonly #cleaner: LogCleaner | undefined;
  #timers: Timer[] = [];
  /** For each directory, the position of the next log whose turn it is. See `idleChecksMax`. */
  readonly #nextIdleChecks = new Map<LogDirectory, number>();
  #directoryId = '';
  #isClosed = false;

  private constructor(options: LogManagerOptions) {
    this.#options = options;
    const registry: LogRegistry = new LogRegistry({
      ...options,
      onFailure: (log, error) => this.directories.failed(error, log && registry.dataDirectoryOf(log) && log),
      onStateAppended: (log) => this.#cleaner?.stateAppended(log),
    });
    const directories = new DataDirectories(options, registry);
    this.#registry = registry;
    this.directories = directories;
    this.#lifecycle = new LogLifecycle(registry, options.runtime, options.logger);
    this.#startup = new DirectoryStartup({ options, registry, directories, lifecycle: this.#lifecycle });
    this.mover = new LogMover(options, registry, directories, (of, work) => this.#change(of, work));
    const { runtime, logger, highWatermarkOf, gate, isStateTopic, cleaner: settings } = options;
    this.#cleaner =
      settings &&
      new LogCleaner({
        runtime,
        logger,
        settings,
        highWatermarkOf,
        isStateTopic,
        permitOf: (log) => gate()?.compactionOf(log),
        logs: () => this.#registry.logs,
      });
  }

  /** Opens the directories and recovers all their logs. Throws `StorageError`, `DiskError`. */
  static async open(options: LogManagerOptions): Promise<LogManager> {
    assert(options.directories.length > 0, 'a broker has a data directory');
    const manager = new LogManager(options);
    try {
      manager.#directoryId = await manager.#startup.run();
    } catch (error) {
      await manager.abandon();
      throw error;
    }
    for (const { topic, partition, topicId } of manager.missing) {
      const name = partitionDirectoryName(topic, partition);
      options.logger.error({ partition: name, topicId }, 'the directory of a log is missing; the replica is damaged');
    }
    // Each directory has its own schedule, so that a hung disk does not delay the others.
    for (const directory of manager.directories.online) {
      manager.#schedule(
        () => options.checkpointIntervalMs,
        () => manager.#checkpoint(directory),
      );
      manager.#schedule(
        () => options.retentionIntervalMs,
        () => manager.applyRetention(directory.logs),
      );
    }
    const { cleaner } = options;
    if (cleaner === undefined) return manager;
    for (const lane of lanes)
      manager.#schedule(
        () => cleaner.backoffMs,
        async () => manager.#cleaner?.clean(lane),
      );
    return manager;
  }

  /** The id with which the broker registers. See `DirectorySet`. */
  get directoryId(): string {
    return this.#directoryId;
  }

  /** The broker epoch of the last clean shutdown. Undefined when one of the directories was not closed cleanly. */
  get cleanShutdownEpoch(): number | undefined {
    const epochs = this.directories.online.map((directory) => directory.cleanShutdown?.brokerEpoch);
    return epochs.every((epoch) => epoch === epochs[0]) ? epochs[0] : undefined;
  }

  get logs(): Iterable<PartitionLog> {
    return this.#registry.logs;
  }

  get count(): number {
    return this.#registry.count;
  }

  get(topicId: string, partition: number): PartitionLog | undefined {
    return this.#registry.get(topicId, partition);
  }

  /** The logs of this partition in all topics that have had its name. */
  findByName(name: PartitionName): readonly PartitionLog[] {
    return this.#registry.findByName(name);
  }

  /** Whether a data directory does not distinguish names that differ only in case, as on macOS by default. */
  get ignoresCase(): boolean {
    return this.directories.online.some(({ ignoresCase }) => ignoresCase);
  }

  /**
   * All damaged, missing and offline logs by `topicId:partition`, with the end of their intact part. The broker
   * publishes them in its registration.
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
    for (const key of this.directories.offlineLogs.keys()) damaged.set(key, { ...noIntactPart, isOffline: true });
    return damaged;
  }

  /**
   * Logs whose directory was lost. `getOrCreate` replaces such a log with an empty log that is marked as damaged (row
   * 68).
   */
  get missing(): readonly MissingLog[] {
    return this.directories.online.flatMap((directory) => [...directory.expected.missing.values()]);
  }

  /** Called when the metadata shows that this broker is not a replica of a missing log. */
  forgetMissing(missing: MissingLog): Promise<void> {
    const name = partitionDirectoryName(missing.topic, missing.partition);
    return this.#change(missing, async () => {
      const directory = this.directories.online.find(({ expected }) => expected.missing.get(name) === missing);
      const isUsed = this.#registry.findByName(missing).some((log) => directory?.logs.has(log));
      if (!isUsed) await directory?.forget(missing.topic, missing.partition);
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
      if (this.directories.offlineLogs.has(keyOf(wanted.topicId, wanted.partition))) {
        throw new StorageError('closed', `the data directory of ${wanted.topic}-${wanted.partition} is offline`);
      }
      const existing = this.get(wanted.topicId, wanted.partition);
      if (existing !== undefined) {
        await this.#registry.dataDirectoryOf(existing)?.expected.confirm(existing);
        return existing;
      }
      const log = await this.#create(wanted);
      await this.#registry.dataDirectoryOf(log)?.expected.confirm(log);
      // Logs that were damaged at startup are reported with the registration instead.
      if (log.damage !== undefined) this.#options.onDamage?.(log, log.damage);
      return log;
    });
  }

  #create(wanted: NewLog): Promise<PartitionLog> {
    const directory = this.directories.place(wanted);
    const key = keyOf(wanted.topicId, wanted.partition);
    directory.arriving.add(key);
    return directory.creations.run(() =>
      this.#lifecycle.create(wanted, directory).finally(() => directory.arriving.delete(key)),
    );
  }

  /** The directory is renamed before it is removed. */
  async delete(_: RemovalPermit, topicId: string, partition: number): Promise<void> {
    try {
      await this.#delete(topicId, partition);
    } catch (error) {
      // A log in an offline directory is deleted when the directory returns.
      const isFailure = error instanceof StorageError && error.code === 'failed' && this.#options.several !== undefined;
      if (!isFailure || !this.directories.failed(error)) throw error;
    }
    this.directories.offlineLogs.delete(keyOf(topicId, partition));
  }

  #delete(topicId: string, partition: number): Promise<void> {
    const log = this.get(topicId, partition);
    return this.#change(log, async () => {
      if (log !== undefined) await this.mover.cancel(log);
      if (log === undefined || this.get(topicId, partition) !== log) return;
      const directory = this.#registry.dataDirectoryOf(log) as LogDirectory;
      await this.#options.runtime.disk.remove(await this.#lifecycle.detach(log, 'deleted'));
      // If the disk was full, the removal has freed space for the checkpoints.
      if (directory.expected.missing.has(partitionDirectoryName(log.topic, partition))) return;
      await ignoreShortage(directory.forget(log.topic, partition));
    });
  }

  /** Closes a log that is no longer used, and renames its directory instead of deleting it. */
  quarantine(_: RemovalPermit, topicId: string, partition: number): Promise<void> {
    const log = this.get(topicId, partition);
    return this.#change(log, async () => {
      if (log !== undefined) await this.mover.cancel(log);
      if (log !== undefined && this.get(topicId, partition) === log) await this.#lifecycle.quarantine(log);
    });
  }

  /** Changes the files of a damaged log while it is closed, and then verifies the whole log. */
  reopen(_: RemovalPermit, log: PartitionLog, change: (directory: string) => Promise<void>): Promise<PartitionLog> {
    return this.#change(log, async () => {
      await this.mover.cancel(log);
      return this.#lifecycle.reopen(log, change);
    });
  }

  /** Flushes all logs and writes recovery points and high watermarks. Failures are reported through `onFailure`. */
  async checkpoint(): Promise<void> {
    await Promise.all(this.directories.online.map((directory) => this.#checkpoint(directory)));
  }

  async #checkpoint(directory: LogDirectory): Promise<void> {
    await directory.journal.around(() => this.#checkAndFlush(directory));
    if (this.#isClosed) return;
    await this.#report(async () => {
      await directory.expected.update(directory.logs);
      await directory.checkpointHighWatermarks(this.#options.highWatermarkOf);
      await this.#startup.saveSet(directory);
    });
  }

  async #checkAndFlush(directory: LogDirectory): Promise<void> {
    const { runtime, checkpointIntervalMs } = this.#options;
    const logs = [...directory.logs];
    const pauseMs = Math.min(flushPauseMsMax, checkpointIntervalMs / 4 / logs.length);
    const next = this.#nextIdleChecks.get(directory) ?? 0;
    const first = next < logs.length ? next : 0;
    this.#nextIdleChecks.set(directory, first + idleChecksMax);
    for (const [i, log] of logs.entries()) {
      const hasTurn = i >= first && i < first + idleChecksMax;
      if (!hasTurn && log.isIdle) continue;
      await log.lifecycle.releaseIdle().catch(() => {});
      await log.lifecycle.checkFiles().catch(() => {});
      if (log.state.kind !== 'open' || log.isCheckpointed) continue;
      await log.checkpoint().catch(() => {});
      if (i < logs.length - 1) await sleep(runtime.timers, pauseMs);
    }
  }

  async applyRetention(logs: Iterable<PartitionLog> = this.#registry.logs): Promise<void> {
    const { producerIdExpirationMs = producerIdExpirationDefaultMs } = this.#options;
    const gate = this.#options.gate();
    if (gate === undefined) return;
    for (const log of [...logs]) {
      await longWorkOf(this.#options.runtime).run(log.producers.expire(gate.agreedMs(), producerIdExpirationMs));
      await this.#report(() => gate.applyRetention(log));
      await this.#report(() => log.lifecycle.checkpointProducers(producerIdExpirationMs));
    }
  }

  /** See `SegmentLifecycle.completeDeletion`. */
  async completeDeletions(logs: Iterable<PartitionLog>): Promise<void> {
    for (const log of [...logs]) await this.#report(() => log.lifecycle.completeDeletion());
  }

  /** Cleans the compacted logs that are dirty enough, one at a time. */
  async compact(): Promise<void> {
    for (const lane of lanes) await this.#cleaner?.clean(lane);
  }

  /**
   * Flushes and closes all logs, and removes the journals. A directory gets the clean shutdown marker only if all its
   * logs were flushed and none is damaged or failed (rows 59, 60).
   */
  async close(brokerEpoch: number): Promise<void> {
    await this.#stop();
    await forEachConcurrently(this.directories.online, async (directory) => {
      const isDrained = await succeeds(() => directory.journal.drain());
      const isFlushed = await succeeds(async () => {
        await forEachConcurrently(directory.logs, (log) => log.flushBeforeClose());
        await directory.checkpointHighWatermarks(this.#options.highWatermarkOf);
      });
      const isIntact = [...directory.logs].every((log) => log.state.kind === 'open');
      let isClosed = true;
      await forEachConcurrently(directory.logs, async (log) => {
        if (!(await succeeds(() => log.close()))) isClosed = false;
      });
      if (this.directories.at(directory.path) === undefined) return;
      const isListed = await succeeds(() => directory.expected.update(directory.logs));
      const isEmpty = isDrained && isListed && (await succeeds(() => directory.journal.remove()));
      await directory.close(isEmpty && isFlushed && isIntact && isClosed ? { brokerEpoch } : undefined);
    });
  }

  /** Closes the logs without flushing them, after a disk failure. */
  async abandon(): Promise<void> {
    await this.#stop();
    for (const directory of this.directories.online) {
      directory.journal.stop();
      for (const log of directory.logs) await log.abandon().catch(() => {});
      await directory.close(undefined);
    }
  }

  /** Runs `work` after all earlier creations and deletions of the same partition. */
  async #change<T>(
    of: { readonly topic: string; readonly partition: number } | undefined,
    work: () => Promise<T>,
  ): Promise<T> {
    const name = of === undefined ? '' : partitionDirectoryName(of.topic, of.partition);
    // Names that differ only in case can be the same directory.
    const key = name.toLowerCase();
    const done = (this.#changes.get(key) ?? Promise.resolve()).then(() => {
      if (this.#isClosed) throw new StorageError('closed', 'the logs are closed');
      return work().catch((error: unknown) => {
        // The next startup completes an interrupted creation or removal. Until then, further changes to the directory
        // are unsafe (row 56).
        if (!isDiskError(error)) throw error;
        throw new StorageError('failed', `could not create, move or delete ${name}: ${error.message}`, {
          cause: error,
        });
      });
    });
    const settled = done.catch(() => {});
    this.#changes.set(key, settled);
    void settled.then(() => {
      if (this.#changes.get(key) === settled) this.#changes.delete(key);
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
      // The log has reported its damage or was closed, and only that replica is affected.
      if (error instanceof StorageError && (error.code === 'damaged' || error.code === 'closed')) return;
      if (!this.#isClosed) this.directories.failed(error);
    }
  }

  async #stop(): Promise<void> {
    this.#isClosed = true;
    for (const timer of this.#timers) timer.cancel();
    await this.mover.stop();
    await this.#cleaner?.stop();
    await Promise.all(this.#changes.values());
  }
}

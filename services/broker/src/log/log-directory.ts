import type { Logger } from '@naru/observability';
import { assert, type DiskLock, isDiskError, randomUuid, Slots } from '@naru/runtime';
import type { CleanerCheckpoint } from './compaction/cleaner.ts';
import { Waves } from './concurrently.ts';
import { ExpectedLogs } from './expected-logs.ts';
import { type Checkpointed, OffsetCheckpoint } from './files/checkpoint-file.ts';
import { takeCleanShutdown, writeCleanShutdown } from './files/clean-shutdown.ts';
import {
  assertOwn,
  claimDirectory,
  confirmDirectoryId,
  type DirectoryIdentity,
  orphanedDirectoryId,
  readIdentity,
  restoreIdentity,
  unidentifiedFix,
} from './files/directory-identity.ts';
import { LogManifest } from './files/log-manifest.ts';
import { classifyName, deletedName, partitionDirectoryName, strayName } from './files/partition-directory.ts';
import { hasTopicIdMark } from './files/topic-identity.ts';
import { Journal, type JournalOptions } from './journal/journal.ts';
import { journalDirectoryIn } from './journal/journal-file.ts';
import { StorageError } from './log-errors.ts';
import type { LogCheckpoints, PartitionLog } from './partition-log.ts';

export const recoveryPointFile = 'recovery-point-offset-checkpoint';
export const highWatermarkFile = 'replication-offset-checkpoint';
export const logStartFile = 'log-start-offset-checkpoint';
export const cleanerFile = 'cleaner-offset-checkpoint';

export interface LogDirectoryOptions extends JournalOptions {
  /** Whether another data directory expects this partition, which an operator may have moved here. */
  readonly isListedElsewhere?: (name: string) => boolean;
  readonly logger: Logger;
  readonly brokerId: number;
  readonly clusterId: string;
}

type Entry = readonly [topic: string, partition: number, offset: number];

/**
 * One data directory (an entry of `log.dirs`): its identity, its lock, its journal, its checkpoint files and its
 * partition directories.
 */
export class LogDirectory implements LogCheckpoints, CleanerCheckpoint {
  readonly path: string;
  readonly directoryId: string;
  /** From the clean shutdown marker of the last broker process; undefined after a crash. */
  readonly cleanShutdown: { readonly brokerEpoch: number } | undefined;
  readonly ignoresCase: boolean;
  /** The value of `LogManifest.hasProofs` when the directory was opened. */
  readonly hadProofs: boolean | undefined;
  /** Whether the last process may have acknowledged batches of a segment without a proof. */
  readonly mayLackProofs: boolean;
  readonly logs = new Set<PartitionLog>();
  readonly expected: ExpectedLogs;
  readonly journal: Journal;
  /**
   * Admits the syncs of logs. A sync that waits here also covers the appends that arrive meanwhile, which it would not
   * in the queue of the thread pool. Two for each thread keep the pool busy.
   */
  readonly syncs: Slots;
  /** The logs that are being created here, or are switching to this directory, by `keyOf`. */
  readonly arriving = new Set<string>();
  readonly creations = new Waves();
  /** The names of the unfinished and of the possibly uncommitted copies that startup has found. See `LogMove`. */
  readonly futures: string[] = [];
  readonly incoming = new Set<string>();

  readonly #options: LogDirectoryOptions;
  readonly #lock: DiskLock;
  readonly #start: number;
  readonly #recoveryPointFile: OffsetCheckpoint;
  readonly #highWatermarkFile: OffsetCheckpoint;
  readonly #logStartFile: OffsetCheckpoint;
  readonly #cleanerFile: OffsetCheckpoint;
  /**
   * The content of the checkpoint files. Entries of partitions that are not open yet must be kept when a file is
   * replaced.
   */
  #recoveryPoints = new Map<string, number>();
  #areRecoveryPointsLost = false;
  #areRecoveryPointsChecked = true;
  #logStarts = new Map<string, number>();
  #areLogStartsWrong = false;
  #areLogStartsChecked = true;
  #mustWriteLogStarts = false;
  #highWatermarks = new Map<string, number>();
  #cleanedTo = new Map<string, number>();

  private constructor(
    options: LogDirectoryOptions,
    opened: {
      readonly directoryId: string;
      readonly ignoresCase: boolean;
      readonly lock: DiskLock;
      readonly manifest: LogManifest;
      readonly clean: { brokerEpoch: number } | undefined;
    },
  ) {
    this.#options = options;
    this.path = options.path;
    this.directoryId = opened.directoryId;
    this.ignoresCase = opened.ignoresCase;
    this.cleanShutdown = opened.clean;
    this.hadProofs = opened.manifest.hasProofs;
    this.mayLackProofs = this.hadProofs === true && !opened.manifest.syncsProofs;
    this.#lock = opened.lock;
    this.#start = opened.manifest.start;
    this.expected = new ExpectedLogs(opened.manifest);
    this.journal = new Journal(options);
    this.syncs = new Slots(2 * (options.disk.threadsCount ?? 4));
    const idOf = (name: string): string | undefined => this.expected.entryOf(name)?.topicId;
    this.#recoveryPointFile = new OffsetCheckpoint(options.disk, `${options.path}/${recoveryPointFile}`, idOf);
    this.#highWatermarkFile = new OffsetCheckpoint(options.disk, `${options.path}/${highWatermarkFile}`, idOf);
    this.#logStartFile = new OffsetCheckpoint(options.disk, `${options.path}/${logStartFile}`, idOf);
    this.#cleanerFile = new OffsetCheckpoint(options.disk, `${options.path}/${cleanerFile}`, idOf);
  }

  /**
   * Throws `StorageError` `foreign-directory` or `unreadable`, and `DiskError` (`locked` when another process uses the
   * directory).
   */
  static async open(options: LogDirectoryOptions): Promise<LogDirectory> {
    const { disk, path, brokerId, clusterId, logger } = options;
    await disk.makeDirectory(path);
    const lock = await disk.lock(path);
    try {
      const manifest = await LogManifest.read(disk, path, logger);
      const orphanedId = manifest.found === undefined ? await orphanedDirectoryId(disk, path) : undefined;
      const owner = orphanedId === undefined ? manifest.found?.owner : { brokerId, clusterId, directoryId: orphanedId };
      const isOwn = owner?.brokerId === brokerId && owner.clusterId === clusterId;
      if (isOwn) await restoreIdentity(disk, path, owner, logger);
      const found = await readIdentity(disk, path);
      if (found !== undefined) assertOwn(path, found, brokerId, clusterId);
      const marker = await takeCleanShutdown(disk, path);
      // A marker file from an earlier shutdown does not show that the last shutdown was clean (row 59).
      const isLatest = marker?.start === undefined || marker.start === manifest.found?.start;
      const clean = isLatest && (await disk.stat(journalDirectoryIn(path))) === undefined ? marker : undefined;
      const identity = found ?? { brokerId, clusterId, directoryId: randomUuid(options.random) };
      if (found === undefined) await LogDirectory.#claim(options, identity, owner);
      const directoryId = await confirmDirectoryId(disk, path, identity, logger);
      manifest.setOwner({ brokerId, clusterId, directoryId });
      const ignoresCase = (await disk.stat(`${path}/META.PROPERTIES`)) !== undefined;
      const directory = new LogDirectory(options, { directoryId, ignoresCase, lock, clean, manifest });
      await directory.#readCheckpoints();
      return directory;
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /**
   * Partitions in a directory without an identity may belong to another broker, so they are quarantined (row 68). The
   * directory is rejected if the manifest names another owner, or if the partitions were not written by Naru.
   */
  static async #claim(
    options: LogDirectoryOptions,
    identity: DirectoryIdentity,
    owner: DirectoryIdentity | undefined,
  ): Promise<void> {
    const { disk, path, logger } = options;
    const partitions = (await disk.list(path)).filter(
      (name) => classifyName(name).kind === 'partition' && !options.isListedElsewhere?.(name),
    );
    if (partitions.length > 0 && (owner !== undefined || !(await hasTopicIdMark(disk, path, partitions)))) {
      throw new StorageError(
        'foreign-directory',
        `${path} contains ${partitions[0]} but no meta.properties; ${unidentifiedFix}`,
      );
    }
    for (const name of partitions) {
      const quarantined = await renameDirectory(options, name, 'stray');
      logger.error({ path: quarantined }, 'quarantined a partition, because the directory has lost its identity');
    }
    await claimDirectory(disk, path, identity);
  }

  get sizeBytes(): number {
    let bytes = 0;
    for (const log of this.logs) bytes += log.sizeBytes;
    return bytes;
  }

  recoveryPointOf(topic: string, partition: number): number {
    return this.#recoveryPoints.get(partitionDirectoryName(topic, partition)) ?? 0;
  }

  /** The checkpoint of recovery points exists but is corrupt or unreadable. */
  get areRecoveryPointsLost(): boolean {
    return this.#areRecoveryPointsLost;
  }

  /** False if the recovery points have no valid checksum. Earlier releases wrote no checksum. */
  get areRecoveryPointsChecked(): boolean {
    return this.#areRecoveryPointsChecked;
  }

  get areLogStartsChecked(): boolean {
    return this.#areLogStartsChecked;
  }

  /** Names of the partitions that had records when the recovery points were last written. */
  get namesWithRecords(): readonly string[] {
    return [...this.#recoveryPoints].filter(([, offset]) => offset > 0).map(([name]) => name);
  }

  /** The highest offset that the checkpoints show to be committed. */
  committedOffsetOf(topic: string, partition: number): number {
    const cleanedTo = this.#cleanedTo.get(partitionDirectoryName(topic, partition)) ?? 0;
    return Math.max(cleanedTo, this.highWatermarkOf(topic, partition));
  }

  logStartOf(topic: string, partition: number): number {
    if (this.#areLogStartsWrong) return 0;
    return this.#logStarts.get(partitionDirectoryName(topic, partition)) ?? 0;
  }

  /**
   * Called when a log was opened and has determined its log start offset. If the checkpoint differs, the next write
   * corrects it.
   */
  compareLogStart(log: PartitionLog): void {
    const name = partitionDirectoryName(log.topic, log.partition);
    const said = this.#logStarts.get(name);
    const used = log.logStartOffset;
    if (log.state.kind !== 'open' || (said ?? 0) === used) return;
    this.#logStarts.set(name, used);
    this.#mustWriteLogStarts = true;
    if (said === undefined) return;
    const file = `${this.path}/${logStartFile}`;
    this.#options.logger.warn(
      { file, partition: name, said, used },
      'ignored a checkpointed log start offset that the log does not confirm',
    );
  }

  /** Called after all logs were opened; rewrites the checkpoint of log start offsets if it was wrong. */
  async correctLogStarts(): Promise<void> {
    if (this.#areLogStartsWrong) {
      const confirmed = [...this.logs].filter((log) => log.state.kind === 'open');
      this.#logStarts = new Map(
        confirmed.map((log) => [partitionDirectoryName(log.topic, log.partition), log.logStartOffset]),
      );
    }
    if (!this.#mustWriteLogStarts && !this.#areLogStartsWrong) return;
    this.#mustWriteLogStarts = false;
    this.#areLogStartsWrong = false;
    await this.#logStartFile.write(() => entriesOf(this.#logStarts));
  }

  highWatermarkOf(topic: string, partition: number): number {
    return this.#highWatermarks.get(partitionDirectoryName(topic, partition)) ?? 0;
  }

  async recoveryPointLowered(log: PartitionLog, offset: number): Promise<void> {
    const name = partitionDirectoryName(log.topic, log.partition);
    // Records that are appended after the truncation point have not been cleaned. If they counted as clean, a tombstone
    // among them could be removed before the records that it deletes.
    if ((this.#cleanedTo.get(name) ?? 0) > offset) await this.#setCleanedTo(name, offset);
    if ((this.#recoveryPoints.get(name) ?? 0) <= offset) return;
    this.#recoveryPoints.set(name, offset);
    await this.#writeRecoveryPoints();
  }

  async marksChanged(log: PartitionLog): Promise<void> {
    if (this.logs.has(log)) await this.expected.update([log]);
  }

  cleanedTo(log: PartitionLog): number {
    return this.#cleanedTo.get(partitionDirectoryName(log.topic, log.partition)) ?? 0;
  }

  async logCleaned(log: PartitionLog, offset: number): Promise<void> {
    if (this.logs.has(log)) await this.#setCleanedTo(partitionDirectoryName(log.topic, log.partition), offset);
  }

  async #setCleanedTo(name: string, offset: number): Promise<void> {
    this.#cleanedTo.set(name, offset);
    await this.#cleanerFile.write(() => entriesOf(this.#cleanedTo));
  }

  async logStartMoved(log: PartitionLog, offset: number): Promise<void> {
    this.#logStarts.set(partitionDirectoryName(log.topic, log.partition), offset);
    await this.#logStartFile.write(() => entriesOf(this.#logStarts));
  }

  /**
   * Row 60: a recovery point never exceeds what a successful sync has covered. The manifest is written first, because
   * recovery finds ABORT markers in the batches only beyond the recovery point.
   */
  async checkpointRecoveryPoints(): Promise<void> {
    let hasChanged = false;
    for (const log of this.logs) {
      const name = partitionDirectoryName(log.topic, log.partition);
      const { recoveryPoint } = log;
      if (recoveryPoint === undefined || this.#recoveryPoints.get(name) === recoveryPoint) continue;
      this.#recoveryPoints.set(name, recoveryPoint);
      hasChanged = true;
    }
    await this.expected.update(this.logs);
    if (hasChanged) await this.#writeRecoveryPoints();
  }

  /** Writes even if nothing has changed, so that an idle broker notices a disk that hangs. */
  async checkpointHighWatermarks(highWatermarkOf: (log: PartitionLog) => number | undefined): Promise<void> {
    for (const log of this.logs) {
      const highWatermark = highWatermarkOf(log);
      const name = partitionDirectoryName(log.topic, log.partition);
      if (highWatermark !== undefined) this.#highWatermarks.set(name, highWatermark);
    }
    await this.#highWatermarkFile.write(() => entriesOf(this.#highWatermarks));
  }

  /** Copies the checkpoint entries of a log that has moved to this directory. `writeCheckpoints` stores them. */
  takeCheckpoints(log: PartitionLog, source: LogDirectory): void {
    const name = partitionDirectoryName(log.topic, log.partition);
    this.#logStarts.set(name, log.logStartOffset);
    this.#highWatermarks.set(name, source.highWatermarkOf(log.topic, log.partition));
    if (source.cleanedTo(log) > 0) this.#cleanedTo.set(name, source.cleanedTo(log));
  }

  async writeCheckpoints(): Promise<void> {
    await this.checkpointRecoveryPoints();
    await this.checkpointHighWatermarks(() => undefined);
    await this.#logStartFile.write(() => entriesOf(this.#logStarts));
    await this.#cleanerFile.write(() => entriesOf(this.#cleanedTo));
  }

  /** Removes the checkpoint entries of a partition. They would make a new partition with the same name look damaged. */
  async forget(topic: string, partition: number): Promise<void> {
    const name = partitionDirectoryName(topic, partition);
    await forgetEntry(this.#recoveryPoints, name, () => this.#writeRecoveryPoints());
    await forgetEntry(this.#logStarts, name, () => this.#logStartFile.write(() => entriesOf(this.#logStarts)));
    await forgetEntry(this.#cleanedTo, name, () => this.#cleanerFile.write(() => entriesOf(this.#cleanedTo)));
    await forgetEntry(this.#highWatermarks, name, () => this.checkpointHighWatermarks(() => undefined));
  }

  /**
   * Renames a partition directory, so that even after a crash it is deleted or stays quarantined. Returns the new path.
   */
  rename(name: string, as: 'deleted' | 'stray'): Promise<string> {
    return renameDirectory(this.#options, name, as);
  }

  /** Called after all logs of the directory were closed. `clean` is given only if all of them were flushed. */
  async close(clean: { readonly brokerEpoch: number } | undefined): Promise<void> {
    try {
      await this.journal.close();
      if (clean !== undefined)
        await writeCleanShutdown(this.#options.disk, this.path, { ...clean, start: this.#start });
    } catch (error) {
      if (!isDiskError(error, 'full')) throw error;
      const text = 'the disk is too full to record a clean shutdown, so the next start recovers the logs';
      this.#options.logger.warn({ directory: this.path }, text);
    } finally {
      await this.#lock.release();
    }
  }

  /**
   * A corrupt or unreadable checkpoint does not stop the broker, but none of its values is used. Without recovery
   * points, all batches are checked. Log start offsets are then taken from the partition directories and high
   * watermarks from the other replicas, and compacted logs are cleaned from their start. A corrupt checkpoint never
   * causes a deletion (rows 58, 64).
   */
  async #readCheckpoints(): Promise<void> {
    const recoveryPoints = await this.#readOne(this.#recoveryPointFile);
    this.#areRecoveryPointsLost = recoveryPoints.checksum === 'wrong';
    this.#areRecoveryPointsChecked = recoveryPoints.checksum === 'right';
    this.#recoveryPoints = usable(recoveryPoints);
    const logStarts = await this.#readOne(this.#logStartFile);
    this.#logStarts = logStarts.offsets;
    this.#areLogStartsWrong = logStarts.checksum === 'wrong';
    this.#areLogStartsChecked = logStarts.checksum === 'right';
    this.#highWatermarks = usable(await this.#readOne(this.#highWatermarkFile));
    const cleanedTo = await this.#readOne(this.#cleanerFile);
    // These offsets require a valid checksum. A value that is too large would remove tombstones before the records that
    // they delete.
    this.#cleanedTo = cleanedTo.checksum === 'right' ? cleanedTo.offsets : new Map();
  }

  async #readOne(file: OffsetCheckpoint): Promise<Checkpointed> {
    try {
      const checkpointed = await file.read();
      // The next write would preserve the names in this file. An invalid partition name shows that the file is corrupt,
      // so the other entries may be wrong too.
      const invalid = [...checkpointed.offsets.keys()].find((name) => classifyName(name).kind !== 'partition');
      if (invalid !== undefined) {
        throw new StorageError('unreadable', `${JSON.stringify(invalid)} in the checkpoint is not a partition`);
      }
      if (checkpointed.checksum === 'wrong') {
        this.#options.logger.warn({ file: file.path }, 'ignored a checkpoint file with a wrong checksum');
      }
      if (checkpointed.foreign !== undefined) {
        const fields = { file: file.path, partitions: checkpointed.foreign };
        this.#options.logger.warn(fields, 'ignored the checkpointed offsets of other topics with the same names');
      }
      return checkpointed;
    } catch (error) {
      if (!(error instanceof StorageError) || error.code !== 'unreadable') throw error;
      this.#options.logger.error({ err: error, file: file.path }, 'ignored an unreadable checkpoint file');
      return { offsets: new Map(), checksum: 'wrong' };
    }
  }

  #writeRecoveryPoints(): Promise<void> {
    return this.#recoveryPointFile.write(() => entriesOf(this.#recoveryPoints));
  }
}

/** The entry stays if the file cannot be written, so that the next call tries again. */
async function forgetEntry(offsets: Map<string, number>, name: string, write: () => Promise<void>): Promise<void> {
  const offset = offsets.get(name);
  if (offset === undefined) return;
  offsets.delete(name);
  try {
    await write();
  } catch (error) {
    offsets.set(name, offset);
    throw error;
  }
}

function entriesOf(offsets: ReadonlyMap<string, number>): Entry[] {
  return [...offsets].map(([name, offset]) => {
    const kind = classifyName(name);
    assert(kind.kind === 'partition', `${name} names a partition`);
    return [kind.topic, kind.partition, offset];
  });
}

function usable({ offsets, checksum }: Checkpointed): Map<string, number> {
  return checksum === 'wrong' ? new Map() : offsets;
}

async function renameDirectory(
  { disk, random, path }: LogDirectoryOptions,
  name: string,
  as: 'deleted' | 'stray',
): Promise<string> {
  const uniqueId = Buffer.from(random.nextBytes(16)).toString('hex');
  const target = `${path}/${as === 'deleted' ? deletedName(name, uniqueId) : strayName(name, uniqueId)}`;
  await disk.rename(`${path}/${name}`, target);
  await disk.syncDirectory(path);
  return target;
}

import type { Logger } from '@naru/observability';
import { assert, type DiskLock, isDiskError, randomUuid, Slots } from '@naru/runtime';
import { Waves } from './concurrently.ts';
import { hasOwnLog } from './earlier/earlier-manifest.ts';
import { ExpectedLogs } from './expected-logs.ts';
import { OffsetCheckpoint } from './files/checkpoint-file.ts';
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
import { Journal, type JournalOptions } from './journal/journal.ts';
import { journalDirectoryIn } from './journal/journal-file.ts';
import { StorageError } from './log-errors.ts';
import type { PartitionLog } from './partition-log.ts';

export const highWatermarkFile = 'replication-offset-checkpoint';

export interface LogDirectoryOptions extends JournalOptions {
  /** Whether another data directory expects this partition, which an operator may have moved here. */
  readonly isListedElsewhere?: (name: string) => boolean;
  readonly logger: Logger;
  readonly brokerId: number;
  readonly clusterId: string;
}

type Entry = readonly [topic: string, partition: number, offset: number];

/**
 * One data directory (an entry of `log.dirs`): its identity, its lock, its journal, its manifest, its high
 * watermarks and its partition directories.
 */
export class LogDirectory {
  readonly path: string;
  readonly directoryId: string;
  /** From the clean shutdown marker of the last broker process; undefined after a crash. */
  readonly cleanShutdown: { readonly brokerEpoch: number } | undefined;
  readonly ignoresCase: boolean;
  readonly logs = new Set<PartitionLog>();
  readonly manifest: LogManifest;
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
  readonly #highWatermarkFile: OffsetCheckpoint;
  /** Entries of partitions that are not open yet must be kept when the file is replaced. */
  #highWatermarks = new Map<string, number>();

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
    this.#lock = opened.lock;
    this.manifest = opened.manifest;
    this.expected = new ExpectedLogs(opened.manifest);
    this.journal = new Journal(options);
    this.syncs = new Slots(2 * (options.disk.threadsCount ?? 4));
    const idOf = (name: string): string | undefined => this.expected.entryOf(name)?.topicId;
    this.#highWatermarkFile = new OffsetCheckpoint(options.disk, `${options.path}/${highWatermarkFile}`, idOf);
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
      directory.#highWatermarks = await directory.#highWatermarkFile.readUsable(logger);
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
    if (partitions.length > 0 && (owner !== undefined || !(await hasOwnLog(disk, path, partitions)))) {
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

  /** If the manifest is lost, the high watermarks still show which logs had records. */
  get unlistedNames(): string[] {
    if (this.manifest.found !== undefined) return [];
    return [...this.#highWatermarks].flatMap(([name, offset]) => (offset > 0 ? name : []));
  }

  highWatermarkOf(topic: string, partition: number): number {
    return this.#highWatermarks.get(partitionDirectoryName(topic, partition)) ?? 0;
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

  /** Copies the high watermark of a log that has moved to this directory. The next checkpoint stores it. */
  takeHighWatermark({ topic, partition }: PartitionLog, source: LogDirectory): void {
    this.#highWatermarks.set(partitionDirectoryName(topic, partition), source.highWatermarkOf(topic, partition));
  }

  /** Removes the high watermark of a partition. It stays if the write fails, so that the next call tries again. */
  async forget(topic: string, partition: number): Promise<void> {
    const name = partitionDirectoryName(topic, partition);
    const offset = this.#highWatermarks.get(name);
    if (offset === undefined) return;
    this.#highWatermarks.delete(name);
    try {
      await this.#highWatermarkFile.write(() => entriesOf(this.#highWatermarks));
    } catch (error) {
      this.#highWatermarks.set(name, offset);
      throw error;
    }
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
        await writeCleanShutdown(this.#options.disk, this.path, { ...clean, start: this.manifest.start });
    } catch (error) {
      if (!isDiskError(error, 'full')) throw error;
      const text = 'the disk is too full to record a clean shutdown, so the next start recovers the logs';
      this.#options.logger.warn({ directory: this.path }, text);
    } finally {
      await this.#lock.release();
    }
  }
}

function entriesOf(offsets: ReadonlyMap<string, number>): Entry[] {
  return [...offsets].map(([name, offset]) => {
    const kind = classifyName(name);
    assert(kind.kind === 'partition', `${name} names a partition`);
    return [kind.topic, kind.partition, offset];
  });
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

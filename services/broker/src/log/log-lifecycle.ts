import type { Logger } from '@naru/observability';
import type { Disk } from '@naru/runtime';
import { partitionDirectoryName } from './files/partition-directory.ts';
import { correctTopicId, rewriteTopicId, writeNewTopicId } from './files/topic-identity.ts';
import type { LogDirectory } from './log-directory.ts';
import type { NewLog } from './log-manager-options.ts';
import type { LogRegistry } from './log-registry.ts';
import type { PartitionLog } from './partition-log.ts';
import { assertFreeSpace, ignoreShortage, isShortage, repeatableStepFailed } from './shortage.ts';

/**
 * Creates, quarantines and detaches partition directories, and keeps the checkpoints and the manifest consistent with
 * them if the broker crashes between two steps. `LogManager` runs at most one operation per partition at a time.
 */
export class LogLifecycle {
  readonly #registry: LogRegistry;
  readonly #directories: readonly LogDirectory[];
  readonly #disk: Disk;
  readonly #logger: Logger;

  constructor(registry: LogRegistry, directories: readonly LogDirectory[], disk: Disk, logger: Logger) {
    this.#registry = registry;
    this.#directories = directories;
    this.#disk = disk;
    this.#logger = logger;
  }

  /** `sameName` is the log of an earlier topic with the same name, which is quarantined first (row 18). */
  async create(wanted: NewLog, sameName: PartitionLog | undefined): Promise<PartitionLog> {
    const name = partitionDirectoryName(wanted.topic, wanted.partition);
    if (sameName !== undefined) await this.quarantine(sameName);
    const lostIn = this.#directories.find(({ expected }) => expected.missing.has(name));
    const dataDirectory = lostIn ?? this.#directoryForNewLog();
    const path = `${dataDirectory.path}/${name}`;
    const isNew = (await this.#disk.stat(path)) === undefined;
    try {
      return await this.#createIn(dataDirectory, wanted, isNew);
    } catch (error) {
      if (!isNew || !isShortage(error)) throw error;
      // The next attempt must start without a directory, because it may be for another topic with the same name (row
      // 74).
      await this.#disk.remove(path);
      throw repeatableStepFailed(`create ${name}`, error);
    }
  }

  async #createIn(dataDirectory: LogDirectory, wanted: NewLog, isEmpty: boolean): Promise<PartitionLog> {
    const name = partitionDirectoryName(wanted.topic, wanted.partition);
    const missing = dataDirectory.expected.missing.get(name);
    // A log that replaces a lost log is empty. If it became the leader, the other replicas would truncate their logs.
    // Its manifest entry is therefore kept, so that recovery detects the missing segments (row 68).
    const isMissing = missing !== undefined && (missing.topicId ?? wanted.topicId) === wanted.topicId;
    if (!isMissing) {
      await dataDirectory.forget(wanted.topic, wanted.partition);
      if (missing !== undefined) await dataDirectory.expected.remove(name);
    }
    const path = `${dataDirectory.path}/${name}`;
    await this.#disk.makeDirectory(path);
    if (isEmpty && !isMissing) {
      const files = await writeNewTopicId(this.#disk, path, wanted.topicId);
      return this.#registry.open(dataDirectory, wanted, { isNew: true, files });
    }
    await rewriteTopicId(this.#disk, path, wanted.topicId);
    return this.#registry.open(dataDirectory, wanted, { isNew: !isMissing });
  }

  #directoryForNewLog(): LogDirectory {
    return this.#directories.reduce((best, directory) => (directory.logs.size < best.logs.size ? directory : best));
  }

  /**
   * Fixes a corrupt local topic id, which differs in only a few characters from the cluster's id for the same topic
   * name.
   */
  async correctTopicId(log: PartitionLog, wanted: NewLog): Promise<PartitionLog> {
    const dataDirectory = this.#registry.dataDirectoryOf(log) as LogDirectory;
    const { directory, topicId: said } = log;
    this.#logger.warn({ directory, said, used: wanted.topicId }, 'corrected a corrupt topic id');
    await log.close();
    this.#registry.remove(log);
    await dataDirectory.expected.remove(partitionDirectoryName(log.topic, log.partition));
    await correctTopicId(this.#disk, directory, said, wanted.topicId);
    return this.#registry.open(dataDirectory, wanted, { isNew: false });
  }

  async quarantine(log: PartitionLog): Promise<void> {
    await assertFreeSpace(this.#disk, (this.#registry.dataDirectoryOf(log) as LogDirectory).path);
    const path = await this.detach(log, 'stray');
    this.#logger.warn({ path, topicId: log.topicId }, 'quarantined the log of a partition');
  }

  /** Closes the log and renames its directory. Returns the new path. The caller removes a `deleted` directory. */
  async detach(log: PartitionLog, as: 'deleted' | 'stray'): Promise<string> {
    const dataDirectory = this.#registry.dataDirectoryOf(log) as LogDirectory;
    this.#registry.remove(log);
    // A failed log cannot be flushed, but its directory can still be renamed.
    if (as === 'deleted') await log.abandon();
    else await succeeds(() => log.close());
    const name = partitionDirectoryName(log.topic, log.partition);
    // The entries belong to the missing log if this is the directory of an earlier topic with the same name.
    if (dataDirectory.expected.missing.has(name)) return dataDirectory.rename(name, as);
    await dataDirectory.expected.remove(name);
    // A checkpoint must not name a directory that no longer exists, unless `finishDeletion` can recognize it as
    // deleted.
    if (as === 'stray') await dataDirectory.forget(log.topic, log.partition);
    // The directory of a damaged log may have been removed while the broker was running.
    if ((await this.#disk.stat(log.directory)) === undefined) await this.#disk.makeDirectory(log.directory);
    const path = await dataDirectory.rename(name, as);
    await ignoreShortage(dataDirectory.forget(log.topic, log.partition));
    return path;
  }
}

export async function succeeds(work: () => Promise<void>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch {
    return false;
  }
}

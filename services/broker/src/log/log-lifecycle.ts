import type { Logger } from '@naru/observability';
import { type Disk, DiskError } from '@naru/runtime';
import { writeDamageMark } from './files/damage-mark.ts';
import { partitionDirectoryName } from './files/partition-directory.ts';
import { correctTopicId, rewriteTopicId, writeNewTopicId } from './files/topic-identity.ts';
import type { LogDirectory } from './log-directory.ts';
import { StorageError } from './log-errors.ts';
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
  readonly #disk: Disk;
  readonly #logger: Logger;
  readonly #placeholders = new WeakSet<PartitionLog>();

  constructor(registry: LogRegistry, disk: Disk, logger: Logger) {
    this.#registry = registry;
    this.#disk = disk;
    this.#logger = logger;
  }

  /** The logs of earlier topics with the same name are quarantined first (row 18). */
  async create(wanted: NewLog, dataDirectory: LogDirectory): Promise<PartitionLog> {
    const name = partitionDirectoryName(wanted.topic, wanted.partition);
    for (const sameName of this.#registry.findByName(wanted)) await this.quarantine(sameName);
    const path = `${dataDirectory.path}/${name}`;
    const isNew = (await this.#disk.stat(path)) === undefined;
    if (!isNew && !(await this.#disk.list(dataDirectory.path)).includes(name)) {
      const problem = `${path} belongs to a topic whose name differs only in case; delete one of the two topics`;
      throw new StorageError('name-taken', problem);
    }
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
    const log = await this.#registry.open(dataDirectory, wanted, { isNew: !isMissing });
    if (isEmpty) this.#placeholders.add(log);
    return log;
  }

  #directoryOf(log: PartitionLog): LogDirectory {
    const directory = this.#registry.dataDirectoryOf(log);
    if (directory === undefined) throw new DiskError('io', log.directory, `${log.directory} is offline`);
    return directory;
  }

  /**
   * Fixes a corrupt local topic id, which differs in only a few characters from the cluster's id for the same topic
   * name.
   */
  async correctTopicId(log: PartitionLog, wanted: NewLog): Promise<PartitionLog> {
    const dataDirectory = this.#directoryOf(log);
    const { directory, topicId: said } = log;
    this.#logger.warn({ directory, said, used: wanted.topicId }, 'corrected a corrupt topic id');
    await log.close();
    this.#registry.remove(log);
    await dataDirectory.expected.remove(partitionDirectoryName(log.topic, log.partition));
    await correctTopicId(this.#disk, directory, said, wanted.topicId);
    return this.#registry.open(dataDirectory, wanted, { isNew: false });
  }

  /** The damage marker stays until recovery has found the log intact, so a crash at any point leaves it damaged. */
  async reopen(log: PartitionLog, change: (directory: string) => Promise<void>): Promise<PartitionLog> {
    const dataDirectory = this.#directoryOf(log);
    await assertFreeSpace(this.#disk, dataDirectory.path);
    await log.flush();
    // This ends the lease. A replay would otherwise write to the positions of the old files.
    await log.betweenSyncs(async () => log.damage && writeDamageMark(this.#disk, log.directory, log.damage));
    this.#registry.remove(log);
    await log.abandon();
    await change(log.directory);
    // The log is no longer registered, so even a shortage cannot be retried.
    return this.#registry
      .open(dataDirectory, log, { isNew: false })
      .catch((error: Error) => Promise.reject(error.cause ?? error));
  }

  async quarantine(log: PartitionLog): Promise<void> {
    await assertFreeSpace(this.#disk, this.#directoryOf(log).path);
    // The placeholder of a lost log has nothing to analyze, and a lost disk would leave thousands of them.
    if (this.#placeholders.has(log) && log.sizeBytes === 0) return this.#disk.remove(await this.detach(log, 'deleted'));
    const path = await this.detach(log, 'stray');
    this.#logger.warn({ path, topicId: log.topicId }, 'quarantined the log of a partition');
  }

  /** Closes the log and renames its directory. Returns the new path. The caller removes a `deleted` directory. */
  async detach(log: PartitionLog, as: 'deleted' | 'stray'): Promise<string> {
    const dataDirectory = this.#directoryOf(log);
    this.#registry.remove(log);
    // A failed log cannot be flushed, but its directory can still be renamed.
    if (as === 'stray') await succeeds(() => log.flush().then(() => log.close()));
    await log.discard();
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

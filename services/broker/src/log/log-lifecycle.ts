import type { Logger } from '@naru/observability';
import { type Disk, DiskError, type Random, type Runtime } from '@naru/runtime';
import { partitionDirectoryName } from './files/partition-directory.ts';
import { newLeaseId } from './journal/journal-format.ts';
import type { LogDirectory } from './log-directory.ts';
import { StorageError } from './log-errors.ts';
import type { NewLog } from './log-manager-options.ts';
import type { LogRegistry } from './log-registry.ts';
import type { PartitionLog } from './partition-log.ts';
import { assertFreeSpace, ignoreShortage, isShortage, repeatableStepFailed } from './shortage.ts';
import { emptyFacts } from './state/facts.ts';
import { noteIfLost } from './state/lost-state.ts';
import { StateFile } from './state/state-file.ts';

/**
 * Creates, quarantines and detaches partition directories, and keeps the manifest consistent with
 * them if the broker crashes between two steps. `LogManager` runs at most one operation per partition at a time.
 */
export class LogLifecycle {
  readonly #registry: LogRegistry;
  readonly #disk: Disk;
  readonly #random: Random;
  readonly #logger: Logger;
  readonly #placeholders = new WeakSet<PartitionLog>();

  constructor(registry: LogRegistry, { disk, random }: Pick<Runtime, 'disk' | 'random'>, logger: Logger) {
    this.#registry = registry;
    this.#disk = disk;
    this.#random = random;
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
    // Its manifest entry is therefore kept, and the log is damaged (row 68).
    const isMissing = missing !== undefined && (missing.topicId ?? wanted.topicId) === wanted.topicId;
    if (!isMissing) {
      await dataDirectory.forget(wanted.topic, wanted.partition);
      if (missing !== undefined) await dataDirectory.expected.remove(name);
      await dataDirectory.expected.confirmRemoval(name);
    }
    const path = `${dataDirectory.path}/${name}`;
    await this.#disk.makeDirectory(path);
    const files = isEmpty ? [] : await this.#disk.list(path);
    if (isMissing || files.length > 0) {
      const log = await this.#openAgain(dataDirectory, wanted, path);
      if (isEmpty) this.#placeholders.add(log);
      return log;
    }
    const state = StateFile.create(this.#registry.diskOf(path), path, emptyFacts(wanted, newLeaseId(this.#random)));
    return this.#open(dataDirectory, state, wanted, files);
  }

  /** Opens a log that this process has closed, or has found missing. */
  async #openAgain(dataDirectory: LogDirectory, wanted: NewLog, path: string): Promise<PartitionLog> {
    const disk = this.#registry.diskOf(path);
    const [found, files, lease] = [await StateFile.read(disk, path), await disk.list(path), newLeaseId(this.#random)];
    const isOwn = found?.facts.topicId === wanted.topicId && found.facts.partition === wanted.partition;
    const state = isOwn ? found : StateFile.create(disk, path, emptyFacts(wanted, lease));
    await noteIfLost(state, dataDirectory.expected.entryFor(wanted), files);
    // The journal may have revoked the last lease.
    state.note({ lease });
    return this.#open(dataDirectory, state, wanted, files);
  }

  async #open(
    dataDirectory: LogDirectory,
    state: StateFile,
    { config }: NewLog,
    files: string[],
  ): Promise<PartitionLog> {
    try {
      state.write();
    } catch (error) {
      await state.close();
      throw error;
    }
    return this.#registry.open(dataDirectory, state, config, { files });
  }

  #directoryOf(log: PartitionLog): LogDirectory {
    const directory = this.#registry.dataDirectoryOf(log);
    if (directory === undefined) throw new DiskError('io', log.directory, `${log.directory} is offline`);
    return directory;
  }

  /** The state has the damage until recovery has found the log intact, so a crash at any point leaves it damaged. */
  async reopen(log: PartitionLog, change: (directory: string) => Promise<void>): Promise<PartitionLog> {
    const dataDirectory = this.#directoryOf(log);
    await assertFreeSpace(this.#disk, dataDirectory.path);
    await log.flush();
    // This ends the lease. A replay would otherwise write to the positions of the old files.
    await log.betweenSyncs(async () => {});
    this.#registry.remove(log);
    await log.abandon();
    await change(log.directory);
    // The log is no longer registered, so even a shortage cannot be retried.
    return this.#openAgain(dataDirectory, log, log.directory).catch((error: Error) =>
      Promise.reject(error.cause ?? error),
    );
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

import { isDiskError } from '@naru/runtime';
import { LogDirectory } from '../log-directory.ts';
import { StorageError } from '../log-errors.ts';
import { loadLogs } from '../log-loader.ts';
import type { AssignedLog } from '../log-manager-options.ts';
import { ignoreShortage } from '../shortage.ts';
import {
  type DirectorySet,
  mergeDirectorySets,
  readDirectorySet,
  type SetMember,
  writeDirectorySet,
} from './directory-set.ts';
import { assertDistinct, type FoundDirectory, missingMount, surveyDirectory } from './directory-survey.ts';
import { reconcileLogs, type StorageParts } from './reconcile-logs.ts';

/** Opens and recovers the data directories concurrently, and detects directories that were lost, added or returned. */
export class DirectoryStartup {
  readonly #parts: StorageParts;
  #set: DirectorySet | undefined;
  /** The directories that lack the current set, because they were full. */
  #unsaved = new Set<LogDirectory>();

  constructor(parts: StorageParts) {
    this.#parts = parts;
  }

  /** Returns the id with which the broker registers. Throws `StorageError`, `DiskError`. */
  async run(): Promise<string> {
    const { options, directories, registry } = this.#parts;
    const found = options.several === undefined ? await this.#openOnly() : await this.#openAll();
    await this.#each(directories.online, (directory) => loadLogs(directory, registry, options));
    this.#assertUsable();
    const before = mergeDirectorySets(found.flatMap(({ set }) => set ?? []));
    const storageId = await this.#storageId(found, before);
    if (before === undefined && options.several === undefined) return storageId;
    const members = await this.#reconcile(found, before?.members ?? []);
    const mounts = new Map(before?.mounts.filter(([path]) => directories.paths.includes(path)));
    for (const { path, location } of found) if (location && directories.at(path)) mounts.set(path, location.mountPoint);
    this.#set = { version: 1, storageId, sequence: (before?.sequence ?? 0) + 1, members, mounts: [...mounts] };
    this.#unsaved = new Set(directories.online);
    await this.#each(directories.online, (directory) => ignoreShortage(this.saveSet(directory)));
    this.#assertUsable();
    return storageId;
  }

  /** Writes the set unless the directory has it. Throws `DiskError`. */
  async saveSet(directory: LogDirectory): Promise<void> {
    if (this.#set === undefined || !this.#unsaved.has(directory)) return;
    await writeDirectorySet(this.#parts.options.runtime.disk, directory.path, this.#set);
    this.#unsaved.delete(directory);
  }

  async #openOnly(): Promise<FoundDirectory[]> {
    const {
      runtime,
      directories: [path = ''],
    } = this.#parts.options;
    const { directoryId: id } = await this.#open(path);
    const set = await readDirectorySet(runtime.disk, path);
    return [{ path, id, location: undefined, set: set?.members.some((member) => member.id === id) ? set : undefined }];
  }

  async #openAll(): Promise<FoundDirectory[]> {
    const { options, directories } = this.#parts;
    const found = await this.#each(
      directories.paths.map((path) => ({ path })),
      ({ path }) => surveyDirectory(options, path),
    );
    assertDistinct(found);
    const set = mergeDirectorySets(found.flatMap((each) => each.set ?? []));
    await this.#each(
      found.filter(({ id }) => id !== undefined),
      ({ path }) => this.#open(path),
    );
    // With new directories alone, the broker would register as if it had lost all its data.
    if (directories.hasOffline) this.#assertUsable();
    await this.#each(
      found.filter(({ id }) => id === undefined),
      (each) => {
        const mountPoint = missingMount(each, set);
        if (mountPoint !== undefined) throw new StorageError('failed', `no disk is mounted at ${mountPoint}`);
        return this.#open(each.path);
      },
    );
    return found;
  }

  async #open(path: string): Promise<LogDirectory> {
    const { options, directories } = this.#parts;
    const { runtime, logger, brokerId, clusterId, journalBytes } = options;
    const directory = await LogDirectory.open({
      disk: runtime.disk,
      random: runtime.random,
      clock: runtime.clock,
      timers: runtime.timers,
      logger,
      path,
      brokerId,
      clusterId,
      journalBytes,
      isListedElsewhere: (name) => directories.online.some(({ expected }) => expected.entryOf(name) !== undefined),
      onFailure: (error) => directories.at(path) && directories.failed(error),
    });
    directories.add(directory);
    return directory;
  }

  /** Directories that have never been used together propose different ids. The cluster knows the current one. */
  async #storageId(found: readonly FoundDirectory[], before: DirectorySet | undefined): Promise<string> {
    const { options, directories } = this.#parts;
    const proposed = found.flatMap(({ id, set }) => {
      const isMember = before?.members.some((member) => member.id === id);
      return set?.storageId ?? (isMember ? before?.storageId : id) ?? [];
    });
    const registered = new Set(proposed).size > 1 ? await options.cluster?.registeredId() : undefined;
    return (
      proposed.find((id) => id === registered) ?? proposed[0] ?? (directories.online[0] as LogDirectory).directoryId
    );
  }

  async #reconcile(found: readonly FoundDirectory[], before: readonly SetMember[]): Promise<SetMember[]> {
    const { options, directories } = this.#parts;
    const isOnline = ({ id }: SetMember): boolean => directories.online.some(({ directoryId }) => directoryId === id);
    const lost = before.filter((member) => !isOnline(member) && !member.isRemoved);
    const returned = before.filter((member) => isOnline(member) && member.absentAfterEpoch !== undefined);
    // Without a set, an empty directory beside a used one may be new, or may have been emptied.
    const isUncertain = before.length === 0 && found.some(({ id }) => id) && found.some(({ id }) => !id);
    const isIncomplete = lost.length > 0 || directories.hasOffline || isUncertain;
    let assigned: readonly AssignedLog[] = [];
    if (isIncomplete || returned.length > 0) assigned = (await options.cluster?.assignedLogs()) ?? [];
    await reconcileLogs(this.#parts, { assigned, returned, isIncomplete });
    const isRemoved = !directories.hasOffline && directories.online.every(({ expected }) => expected.areMissingSaved);
    for (const { id, path } of isRemoved ? lost : []) {
      options.logger.warn(
        { path, directoryId: id },
        'a data directory was removed or replaced; any replicas that it had are fetched again',
      );
    }
    const lastEpoch = assigned.reduce((last, { memberEpoch }) => Math.max(last, memberEpoch), -1);
    const absent = before
      .filter((member) => !isOnline(member))
      .map((member) => (lost.includes(member) ? { absentAfterEpoch: lastEpoch, ...member, isRemoved } : member));
    return [...directories.online.map(({ directoryId: id, path }) => ({ id, path })), ...absent];
  }

  /** A fault of one of several directories takes it offline. A wrong configuration stops the broker. */
  async #each<Item extends { readonly path: string }, Result>(
    items: readonly Item[],
    work: (item: Item) => Promise<Result>,
  ): Promise<Result[]> {
    const outcomes = await Promise.allSettled(items.map(async (item) => work(item)));
    return outcomes.flatMap((outcome, i) => {
      if (outcome.status === 'fulfilled') return [outcome.value];
      const error: unknown = outcome.reason;
      const guard = this.#parts.directories.guardOf((items[i] as Item).path);
      const isKnown = isDiskError(error) || error instanceof StorageError;
      if (guard === undefined || !isKnown || error.code === 'locked' || error.code === 'foreign-directory') throw error;
      guard.fail(error.message);
      return [];
    });
  }

  #assertUsable(): void {
    if (this.#parts.directories.online.length === 0) throw this.#parts.directories.failure;
  }
}

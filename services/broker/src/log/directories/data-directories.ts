import { isDiskError } from '@naru/runtime';
import { type PartitionName, partitionDirectoryName } from '../files/partition-directory.ts';
import type { LogDirectory } from '../log-directory.ts';
import { StorageError } from '../log-errors.ts';
import type { LogManagerOptions, LogName } from '../log-manager-options.ts';
import { keyOf, type LogRegistry } from '../log-registry.ts';
import { type DirectoryGuard, isWithin } from './directory-guard.ts';

/** Bounds the memory of requests for replicas that never arrive. */
const preferencesMax = 100_000;
/** The sizes of directories are summed at most this often, because thousands of logs can be created at once. */
const sizeAgeMsMax = 1_000;

/** The data directories of a broker: which of them are online, and where new logs are placed. */
export class DataDirectories {
  /** The replicas in offline directories, keyed by `keyOf`. They are not created in another directory. */
  readonly offlineLogs = new Map<string, LogName>();
  readonly #options: LogManagerOptions;
  readonly #registry: LogRegistry;
  readonly #online = new Map<string, LogDirectory>();
  readonly #preferences = new Map<string, string>();
  #sizes = { atMs: Number.NEGATIVE_INFINITY, bytes: new Map<LogDirectory, number>() };

  constructor(options: LogManagerOptions, registry: LogRegistry) {
    this.#options = options;
    this.#registry = registry;
  }

  /** `log.dirs`. */
  get paths(): readonly string[] {
    return this.#options.directories;
  }

  /** In the order of `log.dirs`. */
  get online(): readonly LogDirectory[] {
    return this.paths.flatMap((path) => this.#online.get(path) ?? []);
  }

  get hasOffline(): boolean {
    return this.paths.some((path) => this.failureOf(path) !== undefined);
  }

  /** Undefined if the directory is offline. */
  at(path: string): LogDirectory | undefined {
    return this.#online.get(path);
  }

  failureOf(path: string): string | undefined {
    return this.guardOf(path)?.failure;
  }

  isCordoned(path: string): boolean {
    return this.#options.several?.isCordoned(path) ?? false;
  }

  guardOf(path: string): DirectoryGuard | undefined {
    return this.#options.several?.guards.find((guard) => isWithin(path, guard.path));
  }

  add(directory: LogDirectory): void {
    this.#online.set(directory.path, directory);
    this.guardOf(directory.path)?.opened(directory.directoryId, () => this.#takeOffline(directory));
  }

  /**
   * Handles a permanent error: its directory goes offline, and so does `log`, which may be between two directories.
   * Returns false if the error is not confined to one of several directories, in which case the broker stops.
   */
  failed(error: unknown, log?: LogName): boolean {
    let cause = error;
    while (cause instanceof Error && !isDiskError(cause)) cause = cause.cause;
    const guard = isDiskError(cause) ? this.guardOf(cause.path) : undefined;
    if (guard === undefined) {
      const failure =
        error instanceof StorageError ? error : new StorageError('failed', String(error), { cause: error });
      this.#options.onFailure(log && this.#registry.get(log.topicId, log.partition), failure);
      return false;
    }
    guard.fail((cause as Error).message);
    if (log !== undefined && !this.offlineLogs.has(keyOf(log.topicId, log.partition))) this.setOffline([log]);
    return true;
  }

  setOffline(logs: readonly LogName[]): void {
    for (const { topic, topicId, partition } of logs) {
      this.offlineLogs.set(keyOf(topicId, partition), { topic, topicId, partition });
      const log = this.#registry.get(topicId, partition);
      if (log === undefined) continue;
      this.#registry.remove(log);
      log.abandon().catch(() => {});
    }
    this.#options.several?.onOffline(logs);
  }

  /** The error with which the broker stops when no directory with data is usable. */
  get failure(): StorageError {
    const failed = this.paths.filter((path) => this.failureOf(path) !== undefined);
    const reasons = failed.map((path) => `${path} is offline (${this.failureOf(path)})`).join(', ');
    return new StorageError('failed', `${reasons}; repair the disks or correct 'log.dirs'`);
  }

  /** Chooses the directory of a replica that this broker does not have yet. */
  prefer({ topic, partition }: PartitionName, path: string): void {
    this.#preferences.set(partitionDirectoryName(topic, partition), path);
    if (this.#preferences.size > preferencesMax) this.#preferences.delete(this.#preferences.keys().next().value ?? '');
  }

  /** The working directory with the fewest replicas, and among those the one with the least data. */
  place({ topic, partition }: PartitionName): LogDirectory {
    const { online } = this;
    const { several } = this.#options;
    const name = partitionDirectoryName(topic, partition);
    if (online.length === 0) throw this.failure;
    const lostIn = online.find(({ expected }) => expected.missing.has(name));
    if (lostIn !== undefined || several === undefined) return lostIn ?? (online[0] as LogDirectory);
    const preferred = this.#preferences.get(name);
    this.#preferences.delete(name);
    const criteria: ((directory: LogDirectory) => number | boolean)[] = [
      ({ path }) => several.isImpaired(path),
      ({ path }) => path !== preferred,
      ({ path }) => several.isCordoned(path),
      ({ path }) => several.isNearlyFull(path),
      ({ logs, arriving }) => logs.size + arriving.size,
      (directory) => this.#sizeOf(directory),
    ];
    const compare = (a: LogDirectory, b: LogDirectory): number =>
      criteria.reduce((order, of) => order || Number(of(a)) - Number(of(b)), 0);
    return online.toSorted(compare)[0] as LogDirectory;
  }

  #sizeOf(directory: LogDirectory): number {
    const atMs = this.#options.runtime.clock.monotonicMs();
    if (atMs - this.#sizes.atMs > sizeAgeMsMax) {
      this.#sizes = { atMs, bytes: new Map(this.online.map((each) => [each, each.sizeBytes])) };
    }
    return this.#sizes.bytes.get(directory) ?? 0;
  }

  #takeOffline(directory: LogDirectory): void {
    const { path, logs, expected } = directory;
    const { logger, onFailure } = this.#options;
    this.#online.delete(path);
    logger.error({ path, reason: this.failureOf(path), replicas: logs.size }, 'a data directory is offline');
    if (this.paths.every((each) => this.failureOf(each) !== undefined)) onFailure(undefined, this.failure);
    const missing = [...expected.missing.values()].filter((log): log is LogName => log.topicId !== undefined);
    this.setOffline([...logs, ...missing]);
    void directory.close(undefined);
  }
}

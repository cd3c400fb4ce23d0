import type { Disk } from '@naru/runtime';
import { MovableDirectory } from './directories/movable-directory.ts';
import { type PartitionName, partitionDirectoryName } from './files/partition-directory.ts';
import type { LogConfig } from './log-config.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogManagerOptions } from './log-manager-options.ts';
import { TailBudget } from './log-tail.ts';
import { PartitionLog } from './partition-log.ts';
import { DeferralBudget } from './segment/deferral-budget.ts';
import type { StateFile } from './state/state-file.ts';

type LogRegistryOptions = Pick<
  LogManagerOptions,
  | 'runtime'
  | 'logger'
  | 'tailBytesMax'
  | 'deferredBytesMax'
  | 'memory'
  | 'onFailure'
  | 'onDamage'
  | 'several'
  | 'isStateTopic'
> & { readonly onStateAppended: (log: PartitionLog) => void };

/** The open logs of a broker. A log is in all of `#logs`, `#dataDirectoryOf` and `LogDirectory.logs`, or in none. */
export class LogRegistry {
  readonly #options: LogRegistryOptions;
  readonly #tailBudget: TailBudget;
  readonly #deferrals: DeferralBudget;
  /** Keyed by `keyOf`. */
  readonly #logs = new Map<string, PartitionLog>();
  /** Keyed by the name of the partition directory. Each data directory can have a log with that name. */
  readonly #byName = new Map<string, readonly PartitionLog[]>();
  readonly #dataDirectoryOf = new Map<PartitionLog, LogDirectory>();
  readonly #findDataDirectory = (log: PartitionLog): LogDirectory | undefined => this.dataDirectoryOf(log);

  constructor(options: LogRegistryOptions) {
    this.#options = options;
    this.#tailBudget = new TailBudget(options.tailBytesMax, options.memory);
    this.#deferrals = new DeferralBudget(options.deferredBytesMax ?? options.tailBytesMax);
  }

  get count(): number {
    return this.#logs.size;
  }

  get logs(): Iterable<PartitionLog> {
    return this.#logs.values();
  }

  get(topicId: string, partition: number): PartitionLog | undefined {
    return this.#logs.get(keyOf(topicId, partition));
  }

  findByName({ topic, partition }: PartitionName): readonly PartitionLog[] {
    return this.#byName.get(partitionDirectoryName(topic, partition)) ?? [];
  }

  /** Returns undefined if the log is no longer registered. */
  dataDirectoryOf(log: PartitionLog): LogDirectory | undefined {
    return this.#dataDirectoryOf.get(log);
  }

  /** The disk as the log in this partition directory uses it. */
  diskOf(directory: string): Disk {
    const { runtime, several } = this.#options;
    return several === undefined ? runtime.disk : new MovableDirectory(runtime.disk, directory);
  }

  /** Recovers the log and registers it. See `PartitionLog.open` for `files`. */
  async open(
    dataDirectory: LogDirectory,
    state: StateFile,
    config: LogConfig,
    {
      files,
      wasCleanShutdown = false,
    }: { readonly files?: readonly string[]; readonly wasCleanShutdown?: boolean } = {},
  ): Promise<PartitionLog> {
    const { runtime, logger, onFailure, onDamage, several, isStateTopic, onStateAppended } = this.#options;
    // Until the log is open, the caller finds its damage in `log.damage`, and a failure is thrown.
    let isOpen = false;
    const log: PartitionLog = await PartitionLog.open(
      {
        state,
        config,
        disk: state.disk,
        directory: state.directory,
        clock: runtime.clock,
        timers: runtime.timers,
        random: runtime.random,
        logger: logger.child({ partition: partitionDirectoryName(state.facts.topic, state.facts.partition) }),
        wasCleanShutdown,
        memory: this.#options.memory,
        tailBudget: this.#tailBudget,
        deferrals: this.#deferrals,
        dataDirectoryOf: this.#findDataDirectory,
        onFailure: (error) => isOpen && onFailure(log, error),
        onDamage: (damage) => isOpen && onDamage?.(log, damage),
        onAppended: isStateTopic?.(state.facts.topic) ? onStateAppended : undefined,
      },
      files,
    );
    isOpen = true;
    // The directory may have failed since the last call of the recovery.
    several?.guards.find(({ path }) => path === dataDirectory.path)?.assertOnline();
    this.add(log, dataDirectory);
    return log;
  }

  /** Startup can find several copies of a log. `get` returns the copy that was added last. */
  add(log: PartitionLog, dataDirectory: LogDirectory): void {
    this.#logs.set(keyOf(log.topicId, log.partition), log);
    this.#byName.set(partitionDirectoryName(log.topic, log.partition), this.findByName(log).concat(log));
    this.#dataDirectoryOf.set(log, dataDirectory);
    dataDirectory.logs.add(log);
  }

  /** Unregisters the log without closing it. */
  remove(log: PartitionLog): void {
    if (this.get(log.topicId, log.partition) === log) this.#logs.delete(keyOf(log.topicId, log.partition));
    const name = partitionDirectoryName(log.topic, log.partition);
    const others = this.findByName(log).filter((other) => other !== log);
    if (others.length > 0) this.#byName.set(name, others);
    else this.#byName.delete(name);
    this.#dataDirectoryOf.get(log)?.logs.delete(log);
    this.#dataDirectoryOf.delete(log);
  }
}

export function keyOf(topicId: string, partition: number): string {
  return `${topicId}:${partition}`;
}

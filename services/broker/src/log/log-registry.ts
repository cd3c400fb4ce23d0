import { MovableDirectory } from './directories/movable-directory.ts';
import type { FileProofsOptions } from './files/file-proofs.ts';
import { incomingMarkFile, type PartitionName, partitionDirectoryName } from './files/partition-directory.ts';
import type { Journal } from './journal/journal.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogManagerOptions, NewLog } from './log-manager-options.ts';
import { TailBudget } from './log-tail.ts';
import { type LogCheckpoints, PartitionLog } from './partition-log.ts';
import { DeferralBudget } from './segment/deferral-budget.ts';

type LogRegistryOptions = Pick<
  LogManagerOptions,
  'runtime' | 'logger' | 'tailBytesMax' | 'deferredBytesMax' | 'memory' | 'onFailure' | 'onDamage' | 'several'
>;

/** The open logs of a broker. A log is in all of `#logs`, `#dataDirectoryOf` and `LogDirectory.logs`, or in none. */
export class LogRegistry {
  readonly onCheckpointDue: () => void;
  readonly #options: LogRegistryOptions;
  readonly #tailBudget: TailBudget;
  readonly #deferrals: DeferralBudget;
  /** Keyed by `keyOf`. */
  readonly #logs = new Map<string, PartitionLog>();
  /** Keyed by the name of the partition directory. Each data directory can have a log with that name. */
  readonly #byName = new Map<string, readonly PartitionLog[]>();
  readonly #dataDirectoryOf = new Map<PartitionLog, LogDirectory>();
  /** Follows a log that moves to another data directory. */
  readonly #checkpoints: LogCheckpoints = {
    recoveryPointLowered: async (log, offset) => this.dataDirectoryOf(log)?.recoveryPointLowered(log, offset),
    logStartMoved: async (log, offset) => this.dataDirectoryOf(log)?.logStartMoved(log, offset),
    marksChanged: async (log) => this.dataDirectoryOf(log)?.marksChanged(log),
  };
  readonly #findDataDirectory = (log: PartitionLog): LogDirectory | undefined => this.dataDirectoryOf(log);

  constructor(options: LogRegistryOptions, onCheckpointDue: () => void) {
    this.#options = options;
    this.onCheckpointDue = onCheckpointDue;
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

  /** Recovers the log and registers it. See `PartitionLog.open` for `files` and `journal`. */
  async open(
    dataDirectory: LogDirectory,
    wanted: NewLog,
    options: {
      readonly isNew: boolean;
      readonly files?: readonly string[] | undefined;
      readonly adoptsFiles?: FileProofsOptions['adoptsFiles'];
      readonly journal?: Journal;
    },
  ): Promise<PartitionLog> {
    const { runtime, logger, onFailure, onDamage, several } = this.#options;
    const { topic, partition } = wanted;
    const name = partitionDirectoryName(topic, partition);
    const directory = `${dataDirectory.path}/${name}`;
    const entry = dataDirectory.expected.entryOf(name);
    // Until the log is open, the caller finds its damage in `log.damage`, and a failure is thrown.
    let isOpen = false;
    const log: PartitionLog = await PartitionLog.open(
      {
        topic,
        partition,
        topicId: wanted.topicId,
        config: wanted.config,
        disk: several === undefined ? runtime.disk : new MovableDirectory(runtime.disk, directory),
        clock: runtime.clock,
        timers: runtime.timers,
        logger: logger.child({ partition: name }),
        directory,
        recoveryPoint: options.isNew ? 0 : dataDirectory.recoveryPointOf(topic, partition),
        isRecoveryPointLost: !options.isNew && dataDirectory.areRecoveryPointsLost,
        isRecoveryPointUnchecked: !options.isNew && !dataDirectory.areRecoveryPointsChecked,
        logStartOffset: options.isNew ? 0 : dataDirectory.logStartOf(topic, partition),
        isLogStartChecked: dataDirectory.areLogStartsChecked,
        listed: (entry?.topicId ?? wanted.topicId) === wanted.topicId ? entry : undefined,
        committedOffset: dataDirectory.committedOffsetOf(topic, partition),
        wasCleanShutdown: dataDirectory.cleanShutdown !== undefined && !options.files?.includes(incomingMarkFile),
        adoptsFiles: options.adoptsFiles,
        memory: this.#options.memory,
        tailBudget: this.#tailBudget,
        deferrals: this.#deferrals,
        checkpoints: several === undefined ? dataDirectory : this.#checkpoints,
        dataDirectoryOf: this.#findDataDirectory,
        onCheckpointDue: this.onCheckpointDue,
        onFailure: (error) => isOpen && onFailure(log, error),
        onDamage: (damage) => isOpen && onDamage?.(log, damage),
      },
      options.files,
      options.journal,
    );
    isOpen = true;
    // The directory may have failed since the last call of the recovery.
    several?.guards.find(({ path }) => path === dataDirectory.path)?.assertOnline();
    this.add(log, dataDirectory);
    dataDirectory.compareLogStart(log);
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

import { type PartitionName, partitionDirectoryName } from './files/partition-directory.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogManagerOptions, NewLog } from './log-manager-options.ts';
import { TailBudget } from './log-tail.ts';
import { PartitionLog } from './partition-log.ts';

type LogRegistryOptions = Pick<LogManagerOptions, 'runtime' | 'logger' | 'tailBytesMax' | 'onFailure' | 'onDamage'>;

/** The open logs of a broker. A log is in all of `#logs`, `#dataDirectoryOf` and `LogDirectory.logs`, or in none. */
export class LogRegistry {
  readonly #options: LogRegistryOptions;
  readonly #onCheckpointDue: () => void;
  readonly #tailBudget: TailBudget;
  /** Keyed by `keyOf`. */
  readonly #logs = new Map<string, PartitionLog>();
  /** Keyed by the name of the partition directory. */
  readonly #byName = new Map<string, PartitionLog>();
  readonly #dataDirectoryOf = new Map<PartitionLog, LogDirectory>();

  constructor(options: LogRegistryOptions, onCheckpointDue: () => void) {
    this.#options = options;
    this.#onCheckpointDue = onCheckpointDue;
    this.#tailBudget = new TailBudget(options.tailBytesMax);
  }

  get logs(): Iterable<PartitionLog> {
    return this.#logs.values();
  }

  get(topicId: string, partition: number): PartitionLog | undefined {
    return this.#logs.get(keyOf(topicId, partition));
  }

  findByName({ topic, partition }: PartitionName): PartitionLog | undefined {
    return this.#byName.get(partitionDirectoryName(topic, partition));
  }

  /** Returns undefined if the log is no longer registered. */
  dataDirectoryOf(log: PartitionLog): LogDirectory | undefined {
    return this.#dataDirectoryOf.get(log);
  }

  /** Recovers the log and registers it. `files` are the names in its directory, if the caller knows them. */
  async open(
    dataDirectory: LogDirectory,
    wanted: NewLog,
    options: { readonly isNew: boolean; readonly files?: readonly string[] | undefined },
  ): Promise<PartitionLog> {
    const { runtime, logger, onFailure, onDamage } = this.#options;
    const { topic, partition } = wanted;
    const name = partitionDirectoryName(topic, partition);
    const entry = dataDirectory.expected.entryOf(name);
    // Until the log is open, the caller finds its damage in `log.damage`.
    let isOpen = false;
    const log: PartitionLog = await PartitionLog.open(
      {
        topic,
        partition,
        topicId: wanted.topicId,
        config: wanted.config,
        disk: runtime.disk,
        clock: runtime.clock,
        timers: runtime.timers,
        logger: logger.child({ partition: name }),
        directory: `${dataDirectory.path}/${name}`,
        recoveryPoint: options.isNew ? 0 : dataDirectory.recoveryPointOf(topic, partition),
        isRecoveryPointLost: !options.isNew && dataDirectory.areRecoveryPointsLost,
        isRecoveryPointUnchecked: !options.isNew && !dataDirectory.areRecoveryPointsChecked,
        logStartOffset: options.isNew ? 0 : dataDirectory.logStartOf(topic, partition),
        isLogStartChecked: dataDirectory.areLogStartsChecked,
        listed: (entry?.topicId ?? wanted.topicId) === wanted.topicId ? entry : undefined,
        committedOffset: dataDirectory.committedOffsetOf(topic, partition),
        wasCleanShutdown: dataDirectory.cleanShutdown !== undefined,
        tailBudget: this.#tailBudget,
        checkpoints: dataDirectory,
        onCheckpointDue: this.#onCheckpointDue,
        onFailure: (error) => onFailure(log, error),
        onDamage: (damage) => isOpen && onDamage?.(log, damage),
      },
      options.files,
    );
    isOpen = true;
    this.#logs.set(keyOf(wanted.topicId, partition), log);
    this.#byName.set(name, log);
    this.#dataDirectoryOf.set(log, dataDirectory);
    dataDirectory.logs.add(log);
    dataDirectory.compareLogStart(log);
    return log;
  }

  /** Unregisters the log without closing it. */
  remove(log: PartitionLog): void {
    this.#logs.delete(keyOf(log.topicId, log.partition));
    if (this.findByName(log) === log) this.#byName.delete(partitionDirectoryName(log.topic, log.partition));
    this.#dataDirectoryOf.get(log)?.logs.delete(log);
    this.#dataDirectoryOf.delete(log);
  }
}

export function keyOf(topicId: string, partition: number): string {
  return `${topicId}:${partition}`;
}

import type { shareState } from '@naru/rpc';
import { assert } from '@naru/runtime';
import type { LogName } from '../../log/log-manager-options.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { reasonToRemove } from '../core/removal-rules.ts';
import { EndGate } from './end-gate.ts';
import { GateContext, type GateOptions, type WithheldRemoval } from './gate-context.ts';
import { RepairGate } from './repair-gate.ts';
import { ReplicaComparison } from './replica-comparison.ts';
import { StartGate } from './start-gate.ts';
import { TierGate } from './tier-gate.ts';

/**
 * The only way to destroy records, because only it has a `RemovalPermit`. Each part collects the facts for its rule in
 * `../core`, and then logs and performs the removal, or withholds it. `docs/internals/removal.md` has the argument.
 */
export class RemovalGate {
  readonly start: StartGate;
  readonly tier: TierGate;
  readonly end: EndGate;
  readonly repair: RepairGate;
  readonly comparison: ReplicaComparison;
  readonly #context: GateContext;

  constructor(options: GateOptions) {
    this.#context = new GateContext(options);
    this.start = new StartGate(this.#context);
    this.tier = new TierGate(this.#context);
    this.end = new EndGate(this.#context, this.tier);
    this.comparison = new ReplicaComparison(this.#context);
    this.repair = new RepairGate(this.#context);
  }

  /** The logs that keep records for lack of evidence. */
  get withheld(): ReadonlyMap<LogName, WithheldRemoval> {
    const { withheld } = this.#context;
    for (const log of withheld.keys()) if (log.state.kind === 'closed') withheld.delete(log);
    return withheld;
  }

  /** The jobs for which the partitions that this broker leads keep expired records. */
  get held(): (readonly [LogName, readonly shareState.JobHold[]])[] {
    const { held, options } = this.#context;
    for (const log of held.keys()) if (log.state.kind === 'closed') held.delete(log);
    return [...held].filter(([log]) => this.#context.partitionOf(log)?.state?.leader === options.brokerId);
  }

  metadataChanged(): void {
    this.#context.options.witnesses.metadataChanged();
    this.end.metadataChanged();
    this.start.metadataChanged();
    for (const { retry } of [...this.withheld.values()]) retry?.();
  }

  /** Deletes a log that is not assigned to this broker, if there is a reason. Throws `StorageError`. */
  async removeReplica(name: LogName): Promise<void> {
    const context = this.#context;
    const { logs, image, brokerId, onDamageChanged } = context.options;
    const known = context.partitionOf(name);
    const log = logs.get(name.topicId, name.partition);
    if (log !== undefined) context.withheld.delete(log);
    if (known?.replicas.includes(brokerId)) return;
    if (log !== undefined) {
      const reason = reasonToRemove({
        isTopicDeleted: image().deletedTopicIds.has(name.topicId),
        removedInEpoch: known?.state?.removed?.get(brokerId),
        lastEpoch: log.leaderEpochs.epochOf(log.logEndOffset - 1),
        isEmpty: log.logEndOffset === 0 && log.damage === undefined && known !== undefined,
      });
      if (reason === undefined) {
        context.withheld.set(log, { reason: unassigned, retry: () => this.#removeLater(log) });
        return;
      }
      context.announce(log, log.logStartOffset, log.logEndOffset, reason);
    }
    const wasDamaged = log === undefined || log.damage !== undefined;
    await logs.delete(context.permit, name.topicId, name.partition);
    // If the registration still listed the damage, a later replica on this broker could never join the ISR.
    if (wasDamaged) onDamageChanged();
  }

  /** Removes the logs of other topics that occupy the directory or the id of this replica. Throws `StorageError`. */
  async removePredecessors(name: LogName): Promise<void> {
    const { logs, image } = this.#context.options;
    for (const log of logs.findByName(name)) {
      if (log.topicId !== name.topicId && image().deletedTopicIds.has(log.topicId)) await this.removeReplica(log);
    }
    // The directory of another topic can have this id, if a conversion has believed a foreign file (row 98).
    if ((logs.get(name.topicId, name.partition)?.topic ?? name.topic) !== name.topic) await this.quarantine(name);
  }

  /** Moves the start of a log that a restore is downloading. The backup has its records. Throws `StorageError`. */
  async startDownloadAt(log: PartitionLog, offset: number): Promise<void> {
    assert(this.#context.options.self() === undefined, 'a broker downloads its logs before it registers');
    if (offset > log.logEndOffset) await log.lifecycle.truncateFullyAndStartAt(this.#context.permit, offset);
    else if (offset > log.logStartOffset) await log.lifecycle.deleteRecordsBefore(this.#context.permit, offset);
  }

  /** Sets a log aside that the metadata cannot account for. Its records stay on disk. Throws `StorageError`. */
  quarantine({ topicId, partition }: LogName): Promise<void> {
    return this.#context.options.logs.quarantine(this.#context.permit, topicId, partition);
  }

  /** Handles the topics that were deleted, and the partitions that were reassigned, while this broker was offline. */
  removeUnassigned(): void {
    const { logs, image, brokerId, logger, onDamageChanged } = this.#context.options;
    for (const log of [...logs.logs, ...logs.directories.offlineLogs.values()]) {
      if (!this.#context.partitionOf(log)?.replicas.includes(brokerId)) this.#removeLater(log);
    }
    for (const missing of logs.missing) {
      const { topic, partition } = missing;
      const current = image().topics.get(topic);
      const isAssigned = current?.partitions[partition]?.replicas.includes(brokerId) ?? false;
      if (isAssigned && (missing.topicId ?? current?.id) === current?.id) continue;
      logs.forgetMissing(missing).then(onDamageChanged, (error: unknown) => {
        logger.warn({ err: error, topic, partition }, 'could not remove a missing log from the log manifest');
      });
    }
  }

  #removeLater(log: LogName): void {
    this.removeReplica(log).catch((error: unknown) => {
      const { topic, partition } = log;
      this.#context.options.logger.warn(
        { err: error, topic, partition },
        'could not delete the log of a removed replica',
      );
    });
  }
}

const unassigned =
  'the metadata neither assigns the log to this broker nor records its removal; if the records are not needed, stop the broker and delete the directory';

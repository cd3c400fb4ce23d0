import { isDiskError } from '@naru/runtime';
import { hasRoomFor, quarantineSegments } from '../../log/files/quarantined-segments.ts';
import { StorageError, UnreadableError } from '../../log/log-errors.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import {
  type DamagedRange,
  damagedRangeOf,
  emptyRange,
  installReplacement,
  writeReplacement,
} from '../../log/repair/damaged-range.ts';
import { adoptSalvaged, salvageRange, surveyLoss } from '../../log/repair/salvage.ts';
import { headerAt, logSuffix } from '../../log/segment/segment.ts';
import { repeatableStepFailed } from '../../log/shortage.ts';
import { supports } from '../../metadata/features.ts';
import type { PartitionState } from '../../metadata/partition-state.ts';
import type { FollowedLeader } from '../core/partition-state-machine.ts';
import { fetchRange } from '../range-transfer.ts';
import type { GateContext, GateOptions } from './gate-context.ts';

/** The whole log is verified after each segment, so a log with more damaged segments is cheaper to fetch again. */
const segmentsMax = 8;

/** Removes the damaged parts of a log. `replica-lifecycle.ts` decides when. No replica uses the log meanwhile. */
export class RepairGate {
  readonly #context: GateContext;
  readonly #options: GateOptions;

  constructor(context: GateContext) {
    this.#context = context;
    this.#options = context.options;
  }

  /** Marks a log as damaged if it has batches of a deleted topic with the same name (row 18). */
  inspect(log: PartitionLog): void {
    const { firstEpoch = 0 } = this.#context.partitionOf(log)?.state ?? {};
    const [first] = log.leaderEpochs.entries;
    if (first === undefined || first.epoch >= firstEpoch || first.startOffset >= log.logEndOffset) return;
    const reason = `the log has batches of leader epoch ${first.epoch}, which belong to a deleted topic`;
    log.reportDamage({ offset: log.logStartOffset, file: log.directory, position: 0, reason });
  }

  /**
   * Repairs a follower, whose leader has every acknowledged record. The log stays damaged if `isWanted` becomes false.
   * Throws `StorageError`.
   */
  async refetch(damaged: PartitionLog, followed: FollowedLeader, isWanted: () => boolean): Promise<void> {
    let log = damaged;
    for (let count = 0; log.damage !== undefined && isWanted(); count++) {
      if (log.damage.beyondRecoveryPoint) return this.#truncate(log);
      const repaired =
        count < segmentsMax ? await this.#refetchSegment(log, followed, isWanted).catch(unlessLost) : undefined;
      if (repaired !== undefined) log = repaired;
      else if (isWanted()) return this.#replace(log).catch(unlessLost);
    }
  }

  /** Prepares an elected damaged log. Unless logs were compared, no byte is discarded. Throws `StorageError`. */
  async recover(damaged: PartitionLog, { leaderEpoch, uncleanEpoch, uncomparedEpoch }: PartitionState): Promise<void> {
    if (uncleanEpoch !== leaderEpoch && uncomparedEpoch !== leaderEpoch) return this.#truncate(damaged);
    let log = damaged;
    for (
      let salvagedAt = -1;
      uncleanEpoch === leaderEpoch && log.damage !== undefined && log.damage.offset > salvagedAt;
    ) {
      salvagedAt = log.damage.offset;
      log = (await this.#salvage(log).catch(unlessLost)) ?? log;
    }
    if (log.damage === undefined) return;
    const { topic, partition } = log;
    const path = await quarantineSegments(this.#options.runtime, log, log.damage.offset);
    this.#options.logger.error({ topic, partition, path }, 'quarantined the end of a damaged log before leading');
    await this.#truncate(log);
  }

  /** The most records that `recover` would drop after an unclean election. Reads the log. Throws `DiskError`. */
  async lossOf(log: PartitionLog): Promise<number> {
    const knownEnd = this.#options.logs.knownEndOf(log);
    const range = await damagedRangeOf(log);
    const found = range === undefined ? [] : await surveyLoss(log, range, knownEnd);
    const lostCount = found.reduce((sum, each) => sum + each.lostCount, 0);
    const isSalvaged =
      range !== undefined &&
      lostCount > 0 &&
      (this.#isOnlyReplica(log) || (isLostStart(range) && lostCount === found[0]?.lostCount));
    return isSalvaged ? lostCount : (found.at(-1)?.endOffset ?? knownEnd) - (log.damage?.offset ?? knownEnd);
  }

  /** Returns the reopened log, or undefined if the leader cannot replace just one segment. */
  async #refetchSegment(
    log: PartitionLog,
    { leader, leaderEpoch }: FollowedLeader,
    isWanted: () => boolean,
  ): Promise<PartitionLog | undefined> {
    const { runtime, peers, image } = this.#options;
    const range = await damagedRangeOf(log);
    if (range === undefined || range.segment.mayHaveGaps) return undefined;
    let needsSpace = !(await hasRoomFor(runtime.disk, log.directory, range.sizeBytes));
    const [next] = range.later;
    if (next === undefined || range.later.every(({ isEmpty }) => isEmpty)) {
      if (range.isFirst) return undefined;
      // Replication fetches the end of the log.
      if (needsSpace) await this.#empty(log, range);
      await writeReplacement(log, async () => true);
      const shortened = await this.#install(log, range, range.baseOffset);
      if (shortened.damage?.offset === range.baseOffset) await this.#truncate(shortened);
      return shortened;
    }
    const endEpoch = (await next.use(async () => headerAt(await next.file(), 0)))?.partitionLeaderEpoch;
    if (endEpoch === undefined || !supports(image().brokers.get(leader)?.features, 'peer_assistance')) return undefined;
    const { topicId, partition } = log;
    const offset = Math.max(range.baseOffset, log.logStartOffset);
    const request = { topicId, partition, leaderEpoch, offset, endOffset: next.baseOffset, endEpoch };
    let firstOffset: number | undefined;
    await writeReplacement(log, async (append) => {
      firstOffset = await fetchRange({ peers, timers: runtime.timers, leader, isWanted }, request, async (batches) => {
        if (needsSpace) await this.#empty(log, range);
        needsSpace = false;
        append(batches);
      });
      return firstOffset !== undefined;
    });
    return firstOffset === undefined ? undefined : this.#install(log, range, firstOffset);
  }

  /** A log whose first segments are lost starts after them. Other intact records survive only in a single replica. */
  async #salvage(log: PartitionLog): Promise<PartitionLog | undefined> {
    const { runtime, logs, logger } = this.#options;
    const range = await damagedRangeOf(log);
    if (range === undefined || !(isLostStart(range) || this.#isOnlyReplica(log))) return undefined;
    const { lostCount, endOffset } = await salvageRange(log, range, logs.knownEndOf(log));
    const movesStart = range.isFirst && lostCount === endOffset - range.baseOffset;
    await writeReplacement(log, async (append) => {
      if (!movesStart) await salvageRange(log, range, endOffset, append);
      return true;
    });
    logger.error(
      { topic: log.topic, partition: log.partition, lostCount },
      'dropping the lost records of a damaged log',
    );
    const adopt = (directory: string): Promise<void> =>
      adoptSalvaged(runtime.disk, directory, movesStart ? endOffset : log.logStartOffset);
    return this.#install(log, range, movesStart ? endOffset : range.baseOffset, adopt);
  }

  #empty(log: PartitionLog, range: DamagedRange): Promise<void> {
    const end = range.later[0]?.baseOffset ?? this.#options.logs.knownEndOf(log);
    this.#context.announce(log, range.baseOffset, end, 'the segment is damaged, and its replacement needs the space');
    return emptyRange(range);
  }

  #install(
    log: PartitionLog,
    range: DamagedRange,
    firstOffset: number,
    finish?: (directory: string) => Promise<void>,
  ): Promise<PartitionLog> {
    const { runtime, logs, logger } = this.#options;
    const { topic, partition, damage } = log;
    return logs.reopen(log, async (directory) => {
      const path = await installReplacement(runtime, log, range, firstOffset);
      await finish?.(directory);
      logger.warn({ topic, partition, damage, path }, 'replaced a damaged segment');
    });
  }

  /** The old log is kept for analysis if the disk has room for a second one. */
  async #replace(log: PartitionLog): Promise<undefined> {
    const { runtime, logs, logger } = this.#options;
    const { topic, topicId, partition, damage, directory } = log;
    let bytes = 0;
    for (const segment of log.segments) bytes += (await runtime.disk.stat(segment.path(logSuffix)))?.size ?? 0;
    if (await hasRoomFor(runtime.disk, directory, bytes)) {
      logger.warn({ topic, partition, damage }, 'quarantining a damaged log and fetching it again');
      await logs.quarantine(topicId, partition);
    } else {
      this.#context.announce(
        log,
        log.logStartOffset,
        logs.knownEndOf(log),
        'the log is damaged, and a quarantine would fill the disk',
      );
      await logs.delete(topicId, partition);
    }
  }

  async #truncate(log: PartitionLog): Promise<void> {
    const { topic, partition, damage } = log;
    this.#options.logger.warn({ topic, partition, damage }, 'truncating a damaged log to its intact part');
    await log.lifecycle.truncateTo(damage?.offset ?? log.logEndOffset);
  }

  #isOnlyReplica(log: PartitionLog): boolean {
    return this.#context.partitionOf(log)?.replicas.length === 1;
  }
}

function isLostStart({ isFirst, sizeBytes, later }: DamagedRange): boolean {
  return isFirst && sizeBytes === 0 && later.length > 0;
}

/** Further lost files end the repair of a single segment. */
function unlessLost(error: unknown): undefined {
  const isDamage = error instanceof UnreadableError || (error instanceof StorageError && error.code === 'damaged');
  if (isDamage || isDiskError(error, 'not-found')) return undefined;
  throw repeatableStepFailed('repair a log', error);
}

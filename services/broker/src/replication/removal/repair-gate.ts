import { assert, type Disk, isDiskError } from '@naru/runtime';
import { hasRoomFor, quarantineSegments } from '../../log/files/quarantined-segments.ts';
import { StorageError, UnreadableError } from '../../log/log-errors.ts';
import type { LogDamage } from '../../log/log-types.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import {
  type DamagedRange,
  damagedRangeOf,
  emptyRange,
  installReplacement,
  staleFactsOf,
  writeReplacement,
} from '../../log/repair/damaged-range.ts';
import { salvageRange, surveyLoss } from '../../log/repair/salvage.ts';
import { logSuffix } from '../../log/segment/segment.ts';
import { headerAt } from '../../log/segment/stored-header.ts';
import { repeatableStepFailed } from '../../log/shortage.ts';
import type { LogChange } from '../../log/state/facts.ts';
import { type RebuildRequest, rebuildState, surveySegments } from '../../log/state/rebuild.ts';
import type { PartitionState } from '../../metadata/partition-state.ts';
import type { FollowedLeader } from '../core/partition-state-machine.ts';
import { planRepair, type RepairFacts, type RepairPlan } from '../core/repair-plan.ts';
import { type FetchedRange, fetchRange } from '../range-transfer.ts';
import type { GateContext, GateOptions } from './gate-context.ts';

/** The whole log is verified after each segment, so a log with more damaged segments is cheaper to fetch again. */
const segmentsMax = 8;

/** Removes the damaged parts of a log. `replica-lifecycle.ts` decides when. No replica uses the log meanwhile. */
export class RepairGate {
  readonly #context: GateContext;
  readonly #options: GateOptions;
  /** The damage whose bytes are quarantined already. A new leader epoch starts the repair again. */
  readonly #kept = new WeakSet<LogDamage>();

  constructor(context: GateContext) {
    this.#context = context;
    this.#options = context.options;
  }

  /** Marks a log as damaged if it has batches of a deleted topic with the same name (row 18). */
  inspect(log: PartitionLog): void {
    const { firstEpoch = 0, leaderEpoch } = this.#context.partitionOf(log)?.state ?? {};
    const lastEpoch = log.leaderEpochs.epochOf(log.logEndOffset - 1);
    if (leaderEpoch !== undefined && lastEpoch > leaderEpoch) {
      this.#options.logger.warn(
        { topic: log.topic, partition: log.partition, lastEpoch, leaderEpoch },
        'the log ends in a leader epoch that the partition has not reached; it counts as corrupt unless another replica agrees',
      );
    }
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
    for (let segmentsLeft = segmentsMax; log.damage !== undefined; ) {
      const range = segmentsLeft > 0 ? await damagedRangeOf(log).catch(unlessLost) : undefined;
      if (!isWanted()) return;
      const plan = this.#plan('follower', log, range);
      if (plan === 'truncate') return this.#cutTail(log, isWanted);
      if (plan === 'replace-log') return this.#replace(log).catch(unlessLost);
      assert(range !== undefined, `${plan} has a segment`);
      const step = plan === 'drop-segment' ? this.#drop(log, range) : this.#fetch(log, range, followed, isWanted);
      const repaired = await step.catch(unlessLost);
      segmentsLeft = repaired === undefined ? 0 : segmentsLeft - 1;
      log = repaired ?? log;
    }
  }

  /** Prepares an elected damaged log. Throws `StorageError`. */
  async recover(damaged: PartitionLog, state: PartitionState): Promise<void> {
    assert(state.leader === this.#options.brokerId, 'only the elected replica gives up records without a leader');
    let log = damaged;
    for (let salvagedAt = -1; log.damage !== undefined; ) {
      const { offset } = log.damage;
      const range = offset > salvagedAt ? await damagedRangeOf(log).catch(unlessLost) : undefined;
      const plan = this.#plan(electionOf(state), log, range);
      if (plan === 'truncate') return this.#cutTail(log, () => true);
      if (plan === 'quarantine-end') return this.#quarantineEnd(log, offset);
      if (plan === 'rebuild-state') {
        log = await this.#rebuild(log);
        continue;
      }
      assert(range !== undefined, `${plan} has a segment`);
      salvagedAt = offset;
      log = (await this.#salvage(log, range).catch(unlessLost)) ?? log;
    }
  }

  /** The most records that `recover` would drop after an unclean election. Reads the log. Throws `DiskError`. */
  async lossOf(log: PartitionLog): Promise<number> {
    if (log.damage?.isStateLost) {
      const { facts, endOffset, flaws } = await surveySegments(this.#options.runtime, rebuildRequestOf(log));
      return facts.recoveryPoint - Math.max(facts.startOffset, flaws[0]?.offset ?? endOffset);
    }
    const knownEnd = log.knownEndOffset;
    const first = await damagedRangeOf(log);
    const found = first === undefined ? [] : await surveyLoss(log, first, knownEnd);
    const losses = found.filter(({ lostCount }) => lostCount > 0);
    if (losses.length > 0 && losses.every(({ range }) => this.#plan('unclean', log, range) === 'salvage'))
      return losses.reduce((sum, { lostCount }) => sum + lostCount, 0);
    return (found.at(-1)?.endOffset ?? knownEnd) - (log.damage?.offset ?? knownEnd);
  }

  #plan(role: RepairFacts['role'], log: PartitionLog, range: DamagedRange | undefined): RepairPlan {
    return planRepair({
      role,
      isTorn: log.damage?.beyondRecoveryPoint === true,
      isStateLost: log.damage?.isStateLost === true,
      isOnlyReplica: this.#context.partitionOf(log)?.replicas.length === 1,
      segment: range && {
        isFirst: range.isFirst,
        isLast: range.later.every(({ isEmpty }) => isEmpty),
        isLostStart: range.isFirst && range.sizeBytes === 0 && range.later.length > 0,
        hasRemovalsAhead: log.removedBelow > Math.max(range.baseOffset, log.logStartOffset),
        isForeign: log.damage?.isForeign === true,
      },
    });
  }

  async #drop(log: PartitionLog, range: DamagedRange): Promise<PartitionLog> {
    if (!(await hasRoomFor(this.#options.runtime.disk, log.directory, range.sizeBytes))) await this.#empty(log, range);
    await writeReplacement(log, async () => true);
    const shortened = await this.#install(log, range, range.baseOffset, staleFactsOf(log, range));
    if (shortened.damage?.offset === range.baseOffset) await this.#truncate(shortened);
    return shortened;
  }

  /** Returns the reopened log, or undefined if the leader cannot replace just this segment. */
  async #fetch(
    log: PartitionLog,
    range: DamagedRange,
    { leader, leaderEpoch }: FollowedLeader,
    isWanted: () => boolean,
  ): Promise<PartitionLog | undefined> {
    const { runtime, peers } = this.#options;
    let needsSpace = !(await hasRoomFor(runtime.disk, log.directory, range.sizeBytes));
    const [next] = range.later;
    assert(next !== undefined, 'a fetched segment ends where the next one starts');
    const endEpoch = (await next.use(async () => headerAt(await next.file(), 0)))?.partitionLeaderEpoch;
    if (endEpoch === undefined) return undefined;
    const { topicId, partition } = log;
    const offset = Math.max(range.baseOffset, log.logStartOffset);
    const request = { topicId, partition, leaderEpoch, offset, endOffset: next.baseOffset, endEpoch };
    let fetched: FetchedRange | undefined;
    await writeReplacement(log, async (append) => {
      fetched = await fetchRange({ peers, timers: runtime.timers, leader, isWanted }, request, async (batches) => {
        if (needsSpace) await this.#empty(log, range);
        needsSpace = false;
        append(batches);
      });
      return fetched !== undefined;
    });
    if (fetched === undefined) return undefined;
    const gaps = fetched.hasGaps && { removedBelow: log.removedBelow };
    return this.#install(log, range, fetched.firstOffset, { ...staleFactsOf(log, range), ...gaps });
  }

  /** A log whose first segments are lost starts after them. */
  async #salvage(log: PartitionLog, range: DamagedRange): Promise<PartitionLog> {
    const { logger } = this.#options;
    const { lostCount, endOffset } = await salvageRange(log, range, log.knownEndOffset);
    const movesStart = range.isFirst && lostCount === endOffset - range.baseOffset;
    await writeReplacement(log, async (append) => {
      if (!movesStart) await salvageRange(log, range, endOffset, append);
      return true;
    });
    logger.error(
      { topic: log.topic, partition: log.partition, lostCount },
      'dropping the lost records of a damaged log',
    );
    if (!movesStart) return this.#install(log, range, range.baseOffset);
    return this.#install(log, range, endOffset, { startOffset: Math.max(endOffset, log.facts.startOffset) });
  }

  #rebuild(log: PartitionLog): Promise<PartitionLog> {
    const { runtime, logs, logger } = this.#options;
    const request = rebuildRequestOf(log);
    const { topic, partition } = log;
    logger.error({ topic, partition }, 'accepting the segments of a log that has lost its state');
    return logs.reopen(this.#context.permit, log, () => rebuildState(runtime, request));
  }

  #empty(log: PartitionLog, range: DamagedRange): Promise<void> {
    const end = range.later[0]?.baseOffset ?? log.knownEndOffset;
    const reason = 'the segment is damaged, and its replacement needs the space';
    return emptyRange(this.#context.announce(log, range.baseOffset, end, reason), range);
  }

  #install(log: PartitionLog, range: DamagedRange, firstOffset: number, change: LogChange = {}): Promise<PartitionLog> {
    const { runtime, logs, logger } = this.#options;
    const { topic, partition, damage } = log;
    return logs.reopen(this.#context.permit, log, async (directory) => {
      const path = await installReplacement(this.#context.permit, runtime, directory, range, { firstOffset, change });
      logger.warn({ topic, partition, damage, path }, 'replaced a damaged segment');
    });
  }

  /** The old log is kept for analysis if the disk has room for a second one. */
  async #replace(log: PartitionLog): Promise<undefined> {
    const { runtime, logs, logger } = this.#options;
    const { topic, topicId, partition, damage, directory } = log;
    if (await hasRoomFor(runtime.disk, directory, await bytesFrom(runtime.disk, log, 0))) {
      logger.warn({ topic, partition, damage }, 'quarantining a damaged log and fetching it again');
      await logs.quarantine(this.#context.permit, topicId, partition);
    } else {
      const permit = this.#context.announce(
        log,
        log.logStartOffset,
        log.knownEndOffset,
        'the log is damaged, and a quarantine would fill the disk',
      );
      await logs.delete(permit, topicId, partition);
    }
  }

  /** Another log has all acknowledged records, so the repair does not wait for a quarantine that is impossible. */
  async #cutTail(log: PartitionLog, isWanted: () => boolean): Promise<void> {
    const { runtime, logger } = this.#options;
    const { topic, partition, logEndOffset, damage } = log;
    const keep = async (): Promise<void> => {
      if (damage === undefined || this.#kept.has(damage)) return;
      if (!(await hasRoomFor(runtime.disk, log.directory, await bytesFrom(runtime.disk, log, logEndOffset)))) return;
      const path = await quarantineSegments(runtime, log, logEndOffset);
      this.#kept.add(damage);
      logger.warn({ topic, partition, path }, 'quarantined the uncertain end of a log');
    };
    await keep().catch((err: unknown) => {
      if (!(err instanceof StorageError) && !isDiskError(err)) throw err;
      logger.warn({ topic, partition, err }, 'could not quarantine the uncertain end of a log');
    });
    if (isWanted()) await this.#truncate(log);
  }

  async #quarantineEnd(log: PartitionLog, offset: number): Promise<void> {
    const { topic, partition } = log;
    const path = await quarantineSegments(this.#options.runtime, log, offset);
    this.#options.logger.error({ topic, partition, path }, 'quarantined the end of a damaged log before leading');
    await this.#truncate(log);
  }

  async #truncate(log: PartitionLog): Promise<void> {
    const { topic, partition, damage } = log;
    this.#options.logger.warn({ topic, partition, damage }, 'truncating a damaged log to its intact part');
    await log.lifecycle.truncateTo(this.#context.permit, damage?.offset ?? log.logEndOffset);
  }
}

/** The size of the files from the segment with `offset` on, which includes invalid bytes. */
async function bytesFrom(disk: Disk, { segments }: PartitionLog, offset: number): Promise<number> {
  const first = segments.findLastIndex(({ baseOffset }) => baseOffset <= offset);
  let bytes = 0;
  for (const segment of segments.slice(Math.max(0, first)))
    bytes += (await disk.stat(segment.path(logSuffix)))?.size ?? 0;
  return bytes;
}

function rebuildRequestOf({
  topic,
  topicId,
  partition,
  directory,
  knownEndOffset,
  facts,
}: PartitionLog): RebuildRequest {
  const { startOffset } = facts;
  return { topic, topicId, partition, directory, startOffset, sequence: 0, recoveryPoint: knownEndOffset };
}

function electionOf({ leaderEpoch, uncleanEpoch, uncomparedEpoch }: PartitionState): RepairFacts['role'] {
  if (uncleanEpoch === leaderEpoch) return 'unclean';
  return uncomparedEpoch === leaderEpoch ? 'uncompared' : 'compared';
}

/** Further lost files end the repair of a single segment. */
function unlessLost(error: unknown): undefined {
  const isDamage = error instanceof UnreadableError || (error instanceof StorageError && error.code === 'damaged');
  if (isDamage || isDiskError(error, 'not-found')) return undefined;
  throw repeatableStepFailed('repair a log', error);
}

import type { CoordinatorError, CoordinatorSession, Stat, WriteOperation, Zxid } from '@naru/coordinator-client';
import type { Logger } from '@naru/observability';
import { isCoordinatorError } from '../metadata/coordinator-errors.ts';
import { paths } from '../metadata/znode-paths.ts';
import {
  type ControllerGuard,
  groupWrites,
  type PartitionKey,
  type PartitionWrite,
  type WriteGroup,
} from './core/planner.ts';

/**
 * The maximum number of partitions to reread after a rejected group. The watch delivers the states of the other
 * partitions with the same change or earlier.
 */
const rereadsMax = 8;

/** Another controller was elected or the session has expired, so this broker must stop writing as the controller. */
export class FencedControllerError extends Error {
  override readonly name = 'FencedControllerError';
  readonly code = 'fenced-controller';
}

export interface PlanResult {
  /** The zxid of the last write. An image with this zxid includes all writes. */
  readonly zxid: Zxid;
  /**
   * Partitions whose state has changed since the decision (row 24). The image does not include the new state yet, or
   * did not when the decision was made.
   */
  readonly conflicts: readonly PartitionKey[];
  /** Partitions that had no conflict but were not written. They must be decided again. */
  readonly unwritten: readonly PartitionKey[];
}

/** Writes plans. Throws `FencedControllerError`. */
export class PlanWriter {
  readonly #session: CoordinatorSession;
  readonly #guard: ControllerGuard;
  readonly #logger: Logger;

  constructor(session: CoordinatorSession, guard: ControllerGuard, logger: Logger) {
    this.#session = session;
    this.#guard = guard;
    this.#logger = logger;
  }

  /**
   * Writes one multi whose first operation checks the controller epoch, and retries it after a lost connection. If the
   * first attempt was applied, the retry is rejected because a znode already exists or a version has changed. Otherwise
   * the first attempt will never be applied. `isRepeat` indicates that the first attempt may have caused a rejection.
   */
  async writeMulti(operations: readonly WriteOperation[]): Promise<MultiResult> {
    for (let isRepeat = false; ; isRepeat = true) {
      try {
        return { ok: true, zxid: (await this.#session.write(operations)).zxid };
      } catch (error) {
        if (!isCoordinatorError(error)) throw error;
        if (error.code === 'session-expired')
          throw new FencedControllerError('the session has expired', { cause: error });
        if (error.code === 'connection-loss') continue;
        if (error.failedIndex === 0)
          throw new FencedControllerError('another controller was elected', { cause: error });
        return { ok: false, error, isRepeat };
      }
    }
  }

  /**
   * Writes the decisions in one multi. If it is rejected, removes the partition that caused the rejection and writes
   * the rest, so that one conflict does not delay the other partitions.
   */
  async writePlan(writes: readonly PartitionWrite[]): Promise<PlanResult> {
    const conflicts: PartitionKey[] = [];
    let [current] = groupWrites(writes, this.#guard, Math.max(1, writes.length));
    let zxid = 0;
    while (current !== undefined) {
      const result = await this.writeMulti(current.operations);
      if (result.ok) return { zxid: result.zxid, conflicts, unwritten: [] };
      const failed = new Set(failedWrites(current, result.error));
      conflicts.push(...keysOf(failed));
      zxid = Math.max(zxid, ...(await this.#reread([...failed].slice(0, rereadsMax))));
      const rest: readonly PartitionWrite[] = current.writes.filter((write) => !failed.has(write));
      // A retry is usually rejected because its first attempt succeeded. Deciding again is faster than having each
      // partition rejected in turn.
      if (result.isRepeat) return { zxid, conflicts, unwritten: keysOf(rest) };
      current = groupWrites(rest, this.#guard, Math.max(1, rest.length))[0];
    }
    return { zxid, conflicts, unwritten: [] };
  }

  /** The zxids of the conflicting states. An image with the highest zxid includes all of these states. */
  async #reread(writes: readonly PartitionWrite[]): Promise<readonly Zxid[]> {
    return Promise.all(
      writes.map(async ({ topic, partition, expectedVersion }) => {
        const stat = await this.#exists(paths.partitionState(topic, partition));
        const fields = { topic, partition, expectedVersion, found: stat?.version };
        this.#logger.info(fields, 'partition state changed during the decision');
        return stat?.mzxid ?? 0;
      }),
    );
  }

  async #exists(path: string): Promise<Stat | undefined> {
    try {
      return await this.#session.exists(path);
    } catch (error) {
      if (!isCoordinatorError(error, 'session-expired')) throw error;
      throw new FencedControllerError('the session has expired', { cause: error });
    }
  }
}

function keysOf(writes: Iterable<PartitionWrite>): readonly PartitionKey[] {
  return [...writes].map(({ topic, partition }) => ({ topic, partition }));
}

export type MultiResult =
  | { readonly ok: true; readonly zxid: Zxid }
  | { readonly ok: false; readonly error: CoordinatorError; readonly isRepeat: boolean };

/**
 * The writes that caused the rejection: the write that owns the failed operation, or all writes that elect a leader
 * whose registration has expired.
 */
function failedWrites(group: WriteGroup, error: CoordinatorError): readonly PartitionWrite[] {
  const owner = group.owners[error.failedIndex];
  if (owner !== undefined) return [owner];
  const operation = group.operations[error.failedIndex];
  const ofLeader = group.writes.filter((write) => operation?.path === paths.broker(write.after.leader));
  return ofLeader.length > 0 ? ofLeader : group.writes;
}

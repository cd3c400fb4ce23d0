import type { Clock } from '@naru/runtime';
import { StorageError } from './log-errors.ts';
import type { LogParts } from './log-parts.ts';
import type { Segment, TruncationPlan } from './segment/segment.ts';

export interface LogTruncationParts extends LogParts {
  readonly clock: Clock;
  readonly checkpoints: {
    recoveryPointLowered(offset: number): Promise<void>;
    logStartMoved(offset: number): Promise<void>;
  };
  readonly addSegment: (baseOffset: number) => void;
}

/**
 * Removes the end of a log, or the whole log. The steps are ordered so that a crash between any two of them is safe.
 * Runs only while no append or sync is in progress.
 */
export class LogTruncation {
  readonly #parts: LogTruncationParts;

  constructor(parts: LogTruncationParts) {
    this.#parts = parts;
  }

  /** Removes the records from `offset` onwards. The caller has already removed the leader epochs above `offset`. */
  async truncateData(offset: number): Promise<void> {
    const { bounds, segments, health, producers, checkpoints } = this.#parts;
    const target = Math.min(offset, bounds.logEndOffset, health.damage?.offset ?? offset);
    // Invalid bytes after the last batch of a segment have the offset at which the next segment starts.
    const damaged = segments.sealed().find((each) => each.path('.log') === health.damage?.file);
    const segment = damaged?.nextOffset === target ? damaged : segments.holding(target);
    const plan = await this.#plan(segment, target);
    // The batch at the truncation point starts below the log start offset, so no readable record is left (L3).
    if (plan.offset < bounds.logStartOffset) return this.truncateFully(bounds.logStartOffset);
    await this.#parts.endLease();
    await checkpoints.recoveryPointLowered(plan.offset);
    await producers.removeAbove(plan.offset);
    await this.#parts.aborted.removeFrom(segment);
    this.#lowerEnd(plan.offset);
    await segments.removeAfter(segment);
    segment.truncate(plan);
    await segment.sync();
    await health.repaired();
    await this.#rebuildProducers();
    await this.#parts.aborted.open();
  }

  /**
   * Removes the deferred appends. No segment file changes and no checkpoint is too high, so this needs no disk space,
   * and a crash at any step leaves what a killed process would have left before.
   */
  async discardDeferred(): Promise<void> {
    const { bounds, segments, producers, aborted } = this.#parts;
    const { active } = segments;
    const plan = await this.#plan(active, bounds.writtenOffset);
    // The appends were written in the meantime, so they may already count for the high watermark.
    if (plan.offset !== bounds.writtenOffset) return;
    this.#lowerEnd(plan.offset);
    active.truncate(plan);
    aborted.discardFrom(plan.offset);
    await producers.removeAbove(bounds.logEndOffset);
    await this.#rebuildProducers();
  }

  async #plan(segment: Segment, target: number): Promise<TruncationPlan> {
    const { health } = this.#parts;
    const plan = await segment.planTruncation(target);
    if (plan.bad !== undefined && health.state.kind !== 'damaged') {
      // The damage is in the part that is to be kept. A log that silently became shorter would still count as complete
      // (row 57).
      const { offset: damagedAt, position, reason } = plan.bad;
      health.noteDamage({ offset: damagedAt, file: segment.path('.log'), position, reason });
      throw new StorageError('damaged', `cannot truncate to ${target}: ${reason}`);
    }
    return plan;
  }

  #lowerEnd(offset: number): void {
    const { bounds, tail, leaderEpochs } = this.#parts;
    bounds.truncations++;
    bounds.logEndOffset = offset;
    bounds.flushedOffset = Math.min(bounds.flushedOffset, offset);
    bounds.syncedOffset = Math.min(bounds.syncedOffset, offset);
    tail.truncateTo(offset);
    leaderEpochs.truncateFromEnd(offset);
  }

  async #rebuildProducers(): Promise<void> {
    const { bounds, segments, health, producers, clock } = this.#parts;
    const damage = await producers.rebuild(segments.snapshot(), bounds.logEndOffset, clock);
    if (damage !== undefined) health.noteDamage(damage);
  }

  async truncateFully(offset: number): Promise<void> {
    const { bounds, segments, leaderEpochs, producers, checkpoints, endLease } = this.#parts;
    await endLease();
    await checkpoints.recoveryPointLowered(Math.min(offset, bounds.logStartOffset));
    // The new log start offset is saved before the files are removed. Segments below it that reappear after a crash
    // then count as deleted, and a log without files does not start above it.
    if (offset !== bounds.logStartOffset) await checkpoints.logStartMoved(offset);
    this.#parts.tail.clear();
    bounds.truncations++;
    bounds.logStartOffset = offset;
    bounds.logEndOffset = offset;
    bounds.flushedOffset = offset;
    bounds.syncedOffset = offset;
    leaderEpochs.clear();
    await producers.clear();
    await this.#parts.aborted.removeFrom(segments.snapshot()[0] as Segment);
    await segments.removeFrom(0);
    this.#parts.addSegment(offset);
    await segments.sync();
    await leaderEpochs.persist();
    await this.#parts.health.repaired();
  }
}

import type { Clock } from '@naru/runtime';
import { StorageError } from './log-errors.ts';
import type { LogParts } from './log-parts.ts';
import type { Segment, TruncationPlan } from './segment/segment.ts';
import { fitState } from './segment/segment-list.ts';
import type { LogChange } from './state/facts.ts';

export interface LogTruncationParts extends LogParts {
  readonly clock: Clock;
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

  /** Removes the records from `offset` onwards. */
  async truncateData(offset: number): Promise<void> {
    const { bounds, segments, health, producers, state } = this.#parts;
    const target = Math.min(offset, bounds.logEndOffset, health.damage?.offset ?? offset);
    // Invalid bytes after the last batch of a segment have the offset at which the next segment starts.
    const damaged = segments.sealed().find((each) => each.path('.log') === health.damage?.file);
    const segment = damaged?.nextOffset === target ? damaged : segments.holding(target);
    const plan = await this.#plan(segment, target);
    // The batch at the truncation point starts below the log start offset, so no readable record is left (L3).
    if (plan.offset < bounds.logStartOffset) return this.truncateFully(bounds.logStartOffset);
    await this.#parts.aborted.removeFrom(segment);
    await this.#announce(plan.offset);
    await producers.removeAbove(plan.offset);
    this.#lowerEnd(plan.offset);
    await segments.removeAfter(segment);
    segment.truncate(plan);
    await segment.sync();
    fitState(state, segments.snapshot());
    if (state.facts.startOffset !== bounds.logStartOffset) state.note({ startOffset: bounds.logStartOffset });
    await health.repaired();
    await this.#rebuildProducers();
    await this.#parts.aborted.open();
  }

  /** Records that the log may end anywhere from `offset` on. Its other facts change when the segments have changed. */
  #announce(offset: number, change?: LogChange): Promise<void> {
    const { recoveryPoint, cleanedTo = 0 } = this.#parts.state.facts;
    // New records are not cleaned yet. Otherwise a tombstone could be removed before the records that it deletes.
    const cleaning = cleanedTo > offset && { cleanedTo: offset };
    return this.#parts.endLease({ ...change, ...cleaning, recoveryPoint: Math.min(recoveryPoint, offset) });
  }

  /**
   * Removes the deferred appends. No segment file changes and the recovery point is below them, so this needs no disk
   * space, and a crash at any step leaves what a killed process would have left before.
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
    const { bounds, tail, leaderEpochs, state } = this.#parts;
    if ((state.facts.gapsEnd ?? 0) > offset) state.note({ gapsEnd: offset });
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
    const { bounds, segments, leaderEpochs, producers, state } = this.#parts;
    await this.#parts.aborted.removeFrom(segments.snapshot()[0] as Segment);
    // A later start is saved first, so that segments that remain after a crash count as deleted.
    const startOffset = Math.max(offset, state.facts.startOffset);
    await this.#announce(Math.min(offset, bounds.logStartOffset), { startOffset });
    this.#parts.tail.clear();
    bounds.truncations++;
    bounds.logStartOffset = offset;
    bounds.logEndOffset = offset;
    bounds.flushedOffset = offset;
    bounds.syncedOffset = offset;
    await producers.clear();
    await segments.removeFrom(0);
    leaderEpochs.clear();
    fitState(state, []);
    await state.save({ startOffset: offset, recoveryPoint: offset, gapsEnd: null });
    this.#parts.addSegment(offset);
    await segments.sync();
    await this.#parts.health.repaired();
  }
}

import type { PartitionLog } from '../../log/partition-log.ts';
import { endTiering, recordOffload } from '../../metadata/partition-change.ts';
import { unlessUnreachable } from '../tiering/saved-logs.ts';
import { continues, endOfManifest, lossyEpochOf, replaceableEnd } from '../tiering/tiering-rules.ts';
import type { GateContext, GateOptions } from './gate-context.ts';

/** Replication and elections must not depend on the store (B5), so they wait only this long for its evidence. */
const evidenceTimeoutMs = 2_000;

/**
 * Removes local records that the partition still retains. One faulty replica can write `deleted_below`, so each replica
 * also needs a manifest of the committed point that it has read from the store itself (B1).
 */
export class TierGate {
  readonly #context: GateContext;
  readonly #options: GateOptions;

  constructor(context: GateContext) {
    this.#context = context;
    this.#options = context.options;
  }

  /** Records that replicas may remove the saved records below `wanted`. Throws `StorageError`. */
  async record(log: PartitionLog, wanted: number): Promise<void> {
    const { saved, image } = this.#options;
    const point = image().backup?.point;
    const manifest = await saved.manifestOf(log);
    const { backup } = image();
    const state = saved.stateOf(log);
    if (manifest === undefined || state === undefined || backup?.point !== point) return;
    const end = endOfManifest(manifest);
    if (log.recoveryPoint === undefined || !continues(log, end)) return;
    // After an unclean election, the running round may be about to replace the end of this manifest.
    if (end.epoch < lossyEpochOf(state) && backup?.round !== backup?.endedRound) return;
    const offset = Math.min(wanted, replaceableEnd(manifest, state, log));
    if (offset >= log.logStartOffset && offset > (state.deletedBelow ?? 0))
      await this.#context.changeState(log, (before) => recordOffload(before, offset, end));
  }

  /**
   * Performs the recorded removal. It acts on this broker's own metadata, which therefore tells clients the retained
   * start before the first record is gone. Throws `StorageError`.
   */
  async remove(log: PartitionLog, isDiskShort: boolean): Promise<void> {
    const { retainedFrom, deletedBelow = 0 } = this.#options.saved.stateOf(log) ?? {};
    if (retainedFrom === undefined || deletedBelow <= Math.max(retainedFrom, log.logStartOffset)) return;
    const limit = Math.min(deletedBelow, await this.#replaceableEnd(log), this.#options.highWatermarkOf(log) ?? 0);
    // A start within a segment needs a new file.
    const offset = isDiskShort ? wholeSegmentsEnd(log, limit) : limit;
    if (offset <= log.logStartOffset || log.recoveryPoint === undefined) return;
    const permit = this.#context.announce(log, log.logStartOffset, offset, 'the object store has the records');
    await log.lifecycle.deleteRecordsBefore(permit, offset, 0);
  }

  /** The offset below which a log that restarts needs no quarantine. */
  async dispensableEnd(log: PartitionLog): Promise<number> {
    const end = await this.#options.saved.within(evidenceTimeoutMs, this.#replaceableEnd(log)).catch(unlessUnreachable);
    return Math.max(this.#context.deletedBelow(log) ?? 0, Math.min(end ?? 0, this.#context.localStartMax(log) ?? 0));
  }

  /** Called on the leader of a topic that is no longer tiered. Remote records stay unless its settings discard them. */
  async disable(log: PartitionLog): Promise<void> {
    const { retainedFrom = 0, deletedBelow = 0 } = this.#options.saved.stateOf(log) ?? {};
    const start = Math.max(retainedFrom, deletedBelow, log.logStartOffset);
    if (retainedFrom < start && !log.config['remote.log.delete.on.disable']) return;
    if (await this.#context.changeState(log, (before) => endTiering(before, start)))
      this.#context.announce(log, retainedFrom, start, 'tiered storage was disabled');
  }

  async #replaceableEnd(log: PartitionLog): Promise<number> {
    const { saved } = this.#options;
    return replaceableEnd(await saved.manifestOf(log), saved.stateOf(log), log);
  }
}

/** The end of the last segment that lies below `limit` as a whole, or else the log start. */
export function wholeSegmentsEnd(log: PartitionLog, limit: number): number {
  return Math.max(log.logStartOffset, log.segments.findLast(({ nextOffset }) => nextOffset <= limit)?.nextOffset ?? 0);
}

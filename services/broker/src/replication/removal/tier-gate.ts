import type { Manifest } from '../../backup-core/manifest.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { endTiering, recordOffload } from '../../metadata/partition-change.ts';
import { RemovalCheck } from '../tiering/removal-check.ts';
import { unlessUnreachable } from '../tiering/saved-logs.ts';
import { continues, endOfManifest, lossyEpochOf, replaceableEnd } from '../tiering/tiering-rules.ts';
import type { GateContext, GateOptions } from './gate-context.ts';

/** Replication and elections must not depend on the store (B5), so they wait only this long for its evidence. */
const evidenceTimeoutMs = 2_000;
/** One removal ends with the segment that takes it to this size, so that its check is recent. */
const stepBytes = 64 * 1_048_576;

/**
 * Removes local records that the partition still retains. One faulty replica can write `deleted_below`, so each replica
 * also needs a manifest of the committed point that it has read from the store itself (B1), and intact objects
 * (B8, row 106).
 */
export class TierGate {
  readonly #context: GateContext;
  readonly #options: GateOptions;
  readonly #checks = new WeakMap<PartitionLog, RemovalCheck>();
  /** The checks that outlast a call of `dispensableEnd`. */
  readonly #running = new Map<PartitionLog, Promise<number>>();

  constructor(context: GateContext) {
    this.#context = context;
    this.#options = context.options;
  }

  /** Records that replicas may remove the saved records below `wanted`. Throws `StorageError`. */
  async record(log: PartitionLog, wanted: number, isDiskShort: boolean): Promise<void> {
    const limit = await this.#withRecordable(log, wanted, (offset) => offset);
    if (limit === undefined) return;
    // The point and the partition state may change during the check.
    await this.#withRecordable(log, await this.#intactEnd(log, limit, isDiskShort), (offset, manifest) =>
      this.#context.changeState(log, (before) => recordOffload(before, offset, endOfManifest(manifest))),
    );
  }

  /**
   * Performs the recorded removal. It acts on this broker's own metadata, which therefore tells clients the retained
   * start before the first record is gone. Throws `StorageError`.
   */
  async remove(log: PartitionLog, isDiskShort: boolean): Promise<void> {
    const { isTiered, retained, local } = this.#context.recordedStart(log);
    if (!isTiered || local <= Math.max(retained, log.logStartOffset)) return;
    const limit = Math.min(local, await this.#replaceableEnd(log), this.#options.highWatermarkOf(log) ?? 0);
    // A start within a segment needs a new file.
    const feasible = (end: number): number => (isDiskShort ? wholeSegmentsEnd(log, end) : end);
    const offset = feasible(await this.#intactEnd(log, feasible(limit), isDiskShort));
    if (offset <= log.logStartOffset || log.recoveryPoint === undefined) return;
    const permit = this.#context.announce(log, log.logStartOffset, offset, 'the object store has the records');
    await log.lifecycle.deleteRecordsBefore(permit, offset, 0);
  }

  /**
   * The offset below which a log that restarts needs no quarantine. If `isPending`, the check of its objects is making
   * progress, and a later call may return more.
   */
  async dispensableEnd(log: PartitionLog): Promise<{ readonly offset: number; readonly isPending: boolean }> {
    const check = this.#checkOf(log);
    const { steps } = check;
    const running =
      this.#running.get(log) ??
      this.#replaceableEnd(log)
        .then((end) => check.intactEnd(Math.min(end, log.logEndOffset, this.#context.recordedStart(log).localMax)))
        .finally(() => this.#running.delete(log));
    this.#running.set(log, running);
    const end = await this.#options.saved.within(evidenceTimeoutMs, running).catch(unlessUnreachable);
    const offset = Math.max(this.#context.recordedStart(log).retained, end ?? 0);
    return { offset, isPending: this.#running.has(log) && check.steps > steps };
  }

  /** Called on the leader of a topic that is no longer tiered. Remote records stay unless its settings discard them. */
  async disable(log: PartitionLog): Promise<void> {
    const { retained, local } = this.#context.recordedStart(log);
    const start = Math.max(local, log.logStartOffset);
    if (retained < start && !log.config['remote.log.delete.on.disable']) return;
    if (await this.#context.changeState(log, (before) => endTiering(before, start)))
      this.#context.announce(log, retained, start, 'tiered storage was disabled');
  }

  /** Calls `use` in the turn in which the current state permits a new record of at most `wanted`. */
  async #withRecordable<Result>(
    log: PartitionLog,
    wanted: number,
    use: (offset: number, manifest: Manifest) => Result,
  ): Promise<Result | undefined> {
    const { saved, image } = this.#options;
    const point = image().backup?.point;
    const manifest = await saved.manifestOf(log);
    const { backup } = image();
    const state = saved.stateOf(log);
    if (manifest === undefined || state === undefined || backup?.point !== point) return undefined;
    const end = endOfManifest(manifest);
    if (log.recoveryPoint === undefined || !continues(log, end) || !this.#context.mayChangeState(log)) return undefined;
    // After an unclean election, the running round may be about to replace the end of this manifest.
    if (end.epoch < lossyEpochOf(state) && backup?.round !== backup?.endedRound) return undefined;
    const offset = Math.min(wanted, replaceableEnd(manifest, state, log));
    return offset >= log.logStartOffset && offset > (state.deletedBelow ?? 0) ? use(offset, manifest) : undefined;
  }

  #intactEnd(log: PartitionLog, wanted: number, isDiskShort: boolean): Promise<number> {
    const check = this.#checkOf(log);
    let leftBytes = stepBytes;
    const last = log.segments.find(({ sizeBytes }) => {
      leftBytes -= sizeBytes;
      return leftBytes <= 0;
    });
    return check.intactEnd(Math.min(wanted, last?.nextOffset ?? wanted, check.limit(isDiskShort)), isDiskShort);
  }

  #checkOf(log: PartitionLog): RemovalCheck {
    const check = this.#checks.get(log) ?? new RemovalCheck(this.#options, log);
    this.#checks.set(log, check);
    return check;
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

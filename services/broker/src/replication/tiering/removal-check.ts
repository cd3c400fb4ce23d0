import type { Runtime } from '@naru/runtime';
import type { BackupStore } from '../../backup-core/backup-store.ts';
import { entryKey, isPointLost } from '../../backup-core/keys.ts';
import { type Check, damageOf } from '../../backup-core/object-check.ts';
import { between } from '../../backup-core/pages.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { Damage } from '../../metadata/backup-state.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { SavedLogs } from './saved-logs.ts';

/** A removal that follows its record within this time checks the objects again, but not their content. */
const contentValidMs = 15_000;
const retryMs = 1_000;
/** The pause after an object that the scrubber of the store is watching. It ends early if the list changes. */
const listedRetryMs = 60_000;

interface Options {
  readonly runtime: Pick<Runtime, 'clock'>;
  readonly image: () => MetadataImage;
  readonly saved: SavedLogs;
}

/** Reads from the store, past all caches, what is about to leave the disk of one replica (B8). */
export class RemovalCheck {
  /** Grows while the store responds. */
  steps = 0;
  readonly #options: Options;
  readonly #log: PartitionLog;
  #verified = { end: 0, untilMs: 0 };
  #obstacle: { readonly offset: number; readonly key?: string; readonly sinceMs: number } | undefined;

  constructor(options: Options, log: PartitionLog) {
    this.#options = options;
    this.#log = log;
  }

  /** The offset beyond which a check would only repeat a recent failure. */
  limit(isDiskShort: boolean): number {
    if (this.#obstacle === undefined) return Number.POSITIVE_INFINITY;
    const pauseMs = this.#isListed(this.#obstacle.key) && !isDiskShort ? listedRetryMs : retryMs;
    return this.#nowMs - this.#obstacle.sinceMs < pauseMs ? this.#obstacle.offset : Number.POSITIVE_INFINITY;
  }

  /** The offset up to `wanted` below which the store has the local records, after repairs. Throws `StorageError`. */
  async intactEnd(wanted: number, isDiskShort = false): Promise<number> {
    const { saved, image } = this.#options;
    const [log, from, point] = [this.#log, this.#from, image().backup?.point];
    if (wanted <= from) return wanted;
    const summary = await saved.summaryOf(log);
    const to = Math.min(wanted, summary?.witnessedEnd ?? summary?.endOffset ?? 0);
    if (summary?.manifest === undefined || to <= from || isPointLost(image().backup)) return from;
    const contentFrom = Math.max(from, this.#nowMs < this.#verified.untilMs ? this.#verified.end : 0);
    const check: Omit<Check, 'store'> = {
      isWanted: between(from, to),
      content: [contentFrom, to],
      // These reads follow the rate of the writes. A lower limit on downloads would fill the disk.
      pace: async () => void this.steps++,
      repair: (manifest, object) =>
        saved.upkeep.repair(log, manifest, object, isDiskShort && this.#isListed(entryKey(log, object))),
    };
    const firstDamage = async (store: BackupStore): Promise<Damage | undefined> => {
      await store.checkIsCurrent(point);
      return (await damageOf(summary, { ...check, store }).next()).value;
    };
    this.#obstacle = { offset: from, sinceMs: this.#nowMs };
    const damage = await saved.request(firstDamage);
    const end = damage === undefined ? to : Math.max(from, damage.fromOffset);
    if (end > contentFrom) this.#verified = { end, untilMs: this.#nowMs + contentValidMs };
    this.#obstacle = damage && { offset: end, key: damage.key, sinceMs: this.#nowMs };
    if (damage !== undefined) saved.upkeep.suspect(damage.key);
    return end;
  }

  get #from(): number {
    return Math.max(this.#log.logStartOffset, this.#options.saved.startOf(this.#log).retained);
  }

  get #nowMs(): number {
    return this.#options.runtime.clock.monotonicMs();
  }

  #isListed(key: string | undefined): boolean {
    return this.#options.image().backup?.damage?.some((each) => each.key === key) ?? false;
  }
}

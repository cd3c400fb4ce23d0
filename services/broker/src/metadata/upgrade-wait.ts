import { type Feature, type FeatureLevels, supports } from './features.ts';

/** A broker of an earlier release that stays away for longer is not being restarted. */
const restartMsMax = 3_600_000;

/**
 * Tells whether a rolling upgrade to a feature is in progress. The registrations alone would show its end too early:
 * when the last broker of the earlier release stops, and its partitions lack a replica.
 */
export class UpgradeWait {
  readonly #feature: Feature;
  /** The brokers that last registered without the feature, with the time at which each has left. */
  readonly #earlier = new Map<number, number | undefined>();

  constructor(feature: Feature) {
    this.#feature = feature;
  }

  /** Must be called with the brokers of every image. */
  isInProgress(brokers: ReadonlyMap<number, { readonly features: FeatureLevels }>, nowMs: number): boolean {
    for (const [id, { features }] of brokers) {
      if (supports(features, this.#feature)) this.#earlier.delete(id);
      else this.#earlier.set(id, undefined);
    }
    for (const [id, leftMs = nowMs] of this.#earlier) {
      if (nowMs - leftMs > restartMsMax) this.#earlier.delete(id);
      else if (!brokers.has(id)) this.#earlier.set(id, leftMs);
    }
    return this.#earlier.size > 0;
  }
}

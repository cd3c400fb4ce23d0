/** Buckets are 1/16 of a power of two wide, so percentiles are accurate to within 5 %. */
const stepsPerDoubling = 16;
/** The upper bound of the first bucket, which is reported as 0. The last bucket ends 40 doublings higher. */
const smallest = 2 ** -14;
const bucketsCount = 40 * stepsPerDoubling;
/** Time in which an observation loses half of its weight, as in Kafka's histograms (which weight with e^(-0.015 s)). */
const halfLifeMs = 46_000;
/**
 * Below this weight, old observations are discarded, so that an idle node does not compute with ever smaller numbers.
 */
const weightMin = 0.001;

/**
 * The distribution of recent observations. Older observations decay, so the percentiles reflect the last few minutes.
 * Recording an observation does not allocate, and memory use is fixed (5 kB).
 */
export class Distribution {
  /** The number of observations since startup. */
  count = 0;
  sum = 0;
  readonly #buckets = new Float64Array(bucketsCount);
  #weight = 0;
  #weightedSum = 0;
  #tickedMs: number | undefined;

  observe(value: number): void {
    this.count++;
    this.sum += value;
    this.#weight++;
    this.#weightedSum += value;
    const step = value <= smallest ? 0 : Math.ceil(Math.log2(value / smallest) * stepsPerDoubling);
    const index = step < bucketsCount ? step : bucketsCount - 1;
    this.#buckets[index] = (this.#buckets[index] as number) + 1;
  }

  /** The mean of the recent observations, or 0 if there are none. */
  get mean(): number {
    return this.#weight === 0 ? 0 : this.#weightedSum / this.#weight;
  }

  /** Returns the quantiles `qs` (ascending, in [0, 1]) of the recent observations, or zeros if there are none. */
  quantiles(qs: readonly number[]): readonly number[] {
    const found: number[] = [];
    let below = 0;
    for (let i = 0; i < bucketsCount && found.length < qs.length; i++) {
      const weight = this.#buckets[i] as number;
      if (weight === 0) continue;
      below += weight;
      // The middle of the bucket. Rounding must not push the highest percentile beyond the last observation.
      const value = i === 0 ? 0 : smallest * 2 ** ((i - 0.5) / stepsPerDoubling);
      while (found.length < qs.length && below >= (qs[found.length] as number) * this.#weight * (1 - 1e-9))
        found.push(value);
    }
    while (found.length < qs.length) found.push(found.at(-1) ?? 0);
    return found;
  }

  /** Applies the decay for `intervalMs`. Repeated calls with the same `nowMs` have no further effect. */
  tick(nowMs: number, intervalMs: number): void {
    if (this.#tickedMs === nowMs || this.#weight === 0) return;
    this.#tickedMs = nowMs;
    const kept = 0.5 ** (intervalMs / halfLifeMs);
    const factor = this.#weight * kept < weightMin ? 0 : kept;
    this.#weight *= factor;
    this.#weightedSum *= factor;
    for (let i = 0; i < bucketsCount; i++) {
      if (this.#buckets[i] !== 0) this.#buckets[i] = (this.#buckets[i] as number) * factor;
    }
  }
}

/** As in Kafka, rates, averages and maxima cover the last two windows of 30 seconds. */
const windowMs = 30_000;

interface Sample {
  readonly startMs: number;
  count: number;
  sum: number;
  max: number;
}

/** Counts events and records a value for each, such as its duration. */
export class Sensor {
  total = 0;
  readonly #nowMs: () => number;
  #earlier: Sample;
  #current: Sample;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#earlier = sampleFrom(nowMs());
    this.#current = sampleFrom(nowMs());
  }

  /** Records `count` events that each have this value. */
  record(value: number, count = 1): void {
    this.#roll();
    this.total += count;
    this.#current.count += count;
    this.#current.sum += value * count;
    this.#current.max = Math.max(this.#current.max, value);
  }

  /** Returns the rate per second, and the average and maximum value. All are 0 if there were no events. */
  read(): { readonly rate: number; readonly avg: number; readonly max: number } {
    this.#roll();
    const count = this.#earlier.count + this.#current.count;
    return {
      rate: count / Math.max(1, (this.#nowMs() - this.#earlier.startMs) / 1_000),
      avg: count === 0 ? 0 : (this.#earlier.sum + this.#current.sum) / count,
      max: Math.max(this.#earlier.max, this.#current.max),
    };
  }

  #roll(): void {
    const windows = Math.floor((this.#nowMs() - this.#current.startMs) / windowMs);
    if (windows === 0) return;
    const startMs = this.#current.startMs + windows * windowMs;
    this.#earlier = windows === 1 ? this.#current : sampleFrom(startMs - windowMs);
    this.#current = sampleFrom(startMs);
  }
}

function sampleFrom(startMs: number): Sample {
  return { startMs, count: 0, sum: 0, max: 0 };
}

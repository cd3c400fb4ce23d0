/** The speed is measured over this time. */
const windowMs = 30_000;
/** A shorter measurement is dominated by the start of the moves. */
const measuredMsMin = 3_000;

/** Estimates the time left from the backlog of the broker that has the most to copy. */
export class TimeEstimate {
  #key = '';
  #samples: { readonly atMs: number; readonly bytes: number }[] = [];

  /** `throttle` is 0 without a limit. Returns undefined if no bytes remain, or none were copied recently. */
  remainingMs({ id, throttle }: { id: string; throttle: number }, bytes: number, nowMs: number): number | undefined {
    const key = `${id}/${throttle}`;
    this.#samples = key === this.#key ? this.#samples.filter(({ atMs }) => nowMs - atMs <= windowMs) : [];
    this.#key = key;
    const [first] = this.#samples;
    this.#samples.push({ atMs: nowMs, bytes });
    const isMeasured = first !== undefined && nowMs - first.atMs >= measuredMsMin;
    const speed = isMeasured ? (1_000 * (first.bytes - bytes)) / (nowMs - first.atMs) : throttle;
    return speed > 0 && bytes > 0 ? Math.round((1_000 * bytes) / Math.min(speed, throttle || speed)) : undefined;
  }
}

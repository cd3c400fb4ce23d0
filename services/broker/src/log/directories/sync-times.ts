/** The durations of the syncs of one disk that have ended in the current period. */
export class SyncTimes {
  #count = 0;
  #totalMs = 0;
  #totalSquares = 0;

  add(durationMs: number): void {
    this.#count++;
    this.#totalMs += durationMs;
    this.#totalSquares += durationMs ** 2;
  }

  /**
   * Ends the period, and returns the typical duration, or 0 if no sync has ended. Unlike the longest duration, it does
   * not grow with the number of syncs.
   */
  takeTypicalMs(): number {
    const meanMs = this.#totalMs / this.#count || 0;
    // Many quick syncs would hide a stall in the mean, but not in the time until a sync in progress ends.
    const remainingMs = this.#totalSquares / this.#totalMs / 2 || 0;
    this.#count = 0;
    this.#totalMs = 0;
    this.#totalSquares = 0;
    return Math.max(meanMs, remainingMs);
  }
}

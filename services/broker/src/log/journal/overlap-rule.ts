/** On a faster device, a second sync at a time would save too little for its cost. */
const slowSyncMs = 100;
/** An overlapping sync that takes this many times as long as a single one has waited for the other. */
const queuedFactor = 1.25;
/** No syncs then overlap for the time of this many syncs. */
const suspendedSyncs = 16;

/**
 * Decides whether a round of the journal starts before the previous one has ended. A write waits for the round in
 * progress on each replica before its own round starts, and the longest of these waits is nearly a whole sync. A second
 * round halves it, but only on a device whose syncs do not queue behind each other.
 */
export class OverlapRule {
  /** The duration of the last sync that began while no other was in progress. */
  #singleMs = 0;
  #suspendedUntilMs = 0;

  /** The time after the start of a round at which the next one may start, or undefined if it must wait for the end. */
  delayMs(nowMs: number): number | undefined {
    return this.#singleMs >= slowSyncMs && nowMs >= this.#suspendedUntilMs ? this.#singleMs / 2 : undefined;
  }

  noteSync(startedMs: number, endedMs: number, wasSingle: boolean): void {
    const durationMs = endedMs - startedMs;
    if (wasSingle) this.#singleMs = durationMs;
    else if (durationMs > queuedFactor * this.#singleMs)
      this.#suspendedUntilMs = endedMs + suspendedSyncs * this.#singleMs;
  }
}

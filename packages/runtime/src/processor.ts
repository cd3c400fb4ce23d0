/**
 * Tells the pauses of the event loop that its own work explains from those in which the host withholds the processor.
 * The former would move with the roles of the process, and the latter would not.
 */
export interface Processor {
  /** The share of a core that the process has recently used. */
  readonly usedShare: number;
  /** The share that it can have, by its CPU limit and its waits for a core. Only Linux reports these. */
  readonly availableShare: number | undefined;
  /** The total of the pauses that work explains, including the current one. It grows only after `watch`. */
  readonly workMs: number;
  /** The total of the long pauses, whatever their cause. Time that was not watched may have been one. */
  readonly pausedMs: number;
  /** Called several times a second, with the `availableShare` of the peers. */
  update(peerShares: readonly number[]): void;
  /** Measures pauses for the next ten seconds. That wakes the process 200 times a second, so it needs a reason. */
  watch(): void;
}

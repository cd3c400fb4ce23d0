import type { ReadOutcome, ReplicatedLog } from '../quorum/state-machine.ts';

/**
 * Shares one ReadIndex round among many reads. A read may use only a barrier that started after the read arrived (rows
 * 28, 29), so all reads that arrive during one round wait for the next round.
 */
export class ReadBarrier {
  readonly #log: ReplicatedLog;
  #waiting: ((outcome: ReadOutcome) => void)[] = [];
  #running = false;

  constructor(log: ReplicatedLog) {
    this.#log = log;
  }

  /**
   * Calls back when this node has applied everything that was committed before the call, or when that cannot be
   * confirmed.
   */
  pass(callback: (outcome: ReadOutcome) => void): void {
    this.#waiting.push(callback);
    if (this.#running) return;
    this.#running = true;
    void this.#run();
  }

  async #run(): Promise<void> {
    // Waits one turn of the microtask queue, so that the reads of one network message share a barrier.
    await undefined;
    while (this.#waiting.length > 0) {
      const batch = this.#waiting;
      this.#waiting = [];
      const outcome = await this.#log.read();
      for (const callback of batch) callback(outcome);
    }
    this.#running = false;
  }
}

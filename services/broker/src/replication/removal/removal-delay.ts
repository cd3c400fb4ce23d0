import type { Runtime } from '@naru/runtime';
import { budgetOf } from '../../log/directories/space-budget.ts';
import type { PartitionLog } from '../../log/partition-log.ts';

export interface DelayTerms {
  /** The delay ends after this time without progress. */
  readonly stallMs: number;
  /** The first offset that the round still has to read, or `Infinity` if it does not need the log. */
  readonly neededFrom: (log: PartitionLog) => number;
}

export interface Delay {
  progressed(): void;
  /** False if the delay has ended, or if a lack of disk space has let a removal from this log pass. */
  hasKept(log: PartitionLog): boolean;
  end(): void;
}

interface Round extends DelayTerms {
  progressedMs: number;
  readonly abandoned: WeakSet<PartitionLog>;
}

const recheckMs = 100;

/**
 * Makes deletions and compaction wait while a round of the backup reads the records of its cut. A removal waits for one
 * round at most, so rounds that follow each other closely cannot starve it.
 */
export class RemovalDelay {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** Each function lets one removal continue if it may. */
  readonly #waiting = new Set<() => void>();
  #round: Round | undefined;
  #isRecheckDue = false;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
  }

  /** Replaces the delay of an earlier round. */
  begin(terms: DelayTerms): Delay {
    const { clock } = this.#runtime;
    const round: Round = { ...terms, progressedMs: clock.monotonicMs(), abandoned: new WeakSet() };
    this.#round = round;
    this.#recheck();
    return {
      progressed: () => {
        if (this.#isActive(round)) round.progressedMs = clock.monotonicMs();
      },
      hasKept: (log) => this.#isActive(round) && !round.abandoned.has(log),
      end: () => {
        if (this.#round === round) this.#round = undefined;
        this.#recheck();
      },
    };
  }

  /** Resolves when records below `end` may be removed, or after `signal`. Undefined if there is no need to wait. */
  wait(log: PartitionLog, end: number, signal?: AbortSignal): Promise<void> | undefined {
    const round = this.#round;
    if (round === undefined || !this.#keeps(round, log, end)) return undefined;
    return new Promise((resolve) => {
      const check = (): void => {
        if (!signal?.aborted && this.#keeps(round, log, end)) return;
        this.#waiting.delete(check);
        resolve();
      };
      this.#waiting.add(check);
      this.#recheckLater();
    });
  }

  #isActive(round: Round): boolean {
    return this.#round === round && this.#runtime.clock.monotonicMs() - round.progressedMs < round.stallMs;
  }

  #keeps(round: Round, log: PartitionLog, end: number): boolean {
    if (!this.#isActive(round) || log.state.kind !== 'open') return false;
    if (end <= Math.max(log.logStartOffset, round.neededFrom(log))) return false;
    if (budgetOf(log.disk, log.directory)?.isShort) round.abandoned.add(log);
    return !round.abandoned.has(log);
  }

  #recheck(): void {
    for (const check of this.#waiting) check();
  }

  #recheckLater(): void {
    if (this.#isRecheckDue || this.#waiting.size === 0) return;
    this.#isRecheckDue = true;
    this.#runtime.timers.after(recheckMs, () => {
      this.#isRecheckDue = false;
      this.#recheck();
      this.#recheckLater();
    });
  }
}

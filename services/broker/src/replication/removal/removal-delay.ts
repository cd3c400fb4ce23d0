import type { Runtime } from '@naru/runtime';
import { budgetOf } from '../../log/directories/space-budget.ts';
import type { PartitionLog } from '../../log/partition-log.ts';

/**
 * The first offset that a round still has to read. A round that is `stalled` delays only compaction, because clients
 * wait for deletions.
 */
export type Need = number | 'stalled';
/** The offset below which records are deleted, or compaction, which can remove any record. */
type Removal = number | 'compaction';

export interface DelayTerms {
  readonly isRunning: () => boolean;
  /** Undefined if the round does not need the log. */
  readonly needOf: (log: PartitionLog) => Need | undefined;
}

export interface Delay {
  /** False if the delay has ended, or if a lack of disk space has let a removal from this log pass. */
  hasKept(log: PartitionLog): boolean;
  /** Whether an urgent removal is waiting. */
  isAwaited(): boolean;
  end(): void;
}

interface Waiter {
  readonly signal?: AbortSignal;
  /** A client or the cleaner waits with the removal. */
  readonly isUrgent?: boolean;
}

interface Round extends DelayTerms {
  readonly abandoned: WeakSet<PartitionLog>;
}

const recheckMs = 100;

/**
 * Makes deletions and compaction wait while a round of the backup reads the records of its cut. A removal waits for one
 * round at most, so rounds that follow each other closely cannot starve it.
 */
export class RemovalDelay {
  readonly #runtime: Pick<Runtime, 'timers'>;
  /** Each function lets one removal continue if it may. The value tells whether the removal is urgent. */
  readonly #waiting = new Map<() => void, boolean>();
  #round: Round | undefined;
  #isRecheckDue = false;

  constructor(runtime: Pick<Runtime, 'timers'>) {
    this.#runtime = runtime;
  }

  /** Replaces the delay of an earlier round. */
  begin(terms: DelayTerms): Delay {
    const round: Round = { ...terms, abandoned: new WeakSet() };
    this.#round = round;
    this.#recheck();
    return {
      hasKept: (log) => this.#isActive(round) && !round.abandoned.has(log),
      isAwaited: () => [...this.#waiting.values()].includes(true),
      end: () => {
        if (this.#round === round) this.#round = undefined;
        this.#recheck();
      },
    };
  }

  /** Resolves when the removal may continue, or after `signal`. Undefined if there is no need to wait. */
  wait(log: PartitionLog, removal: Removal, { signal, isUrgent = false }: Waiter = {}): Promise<void> | undefined {
    const round = this.#round;
    if (round === undefined || !this.#keeps(round, log, removal)) return undefined;
    return new Promise((resolve) => {
      const check = (): void => {
        if (!signal?.aborted && this.#keeps(round, log, removal)) return;
        this.#waiting.delete(check);
        resolve();
      };
      this.#waiting.set(check, isUrgent);
      this.#recheckLater();
    });
  }

  #isActive(round: Round): boolean {
    return this.#round === round && round.isRunning();
  }

  #keeps(round: Round, log: PartitionLog, removal: Removal): boolean {
    if (!this.#isActive(round) || log.state.kind !== 'open') return false;
    const need = round.needOf(log);
    if (need === undefined) return false;
    if (removal !== 'compaction' && (need === 'stalled' || removal <= Math.max(log.logStartOffset, need))) return false;
    if (budgetOf(log.disk, log.directory)?.isShort) round.abandoned.add(log);
    return !round.abandoned.has(log);
  }

  #recheck(): void {
    for (const check of this.#waiting.keys()) check();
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

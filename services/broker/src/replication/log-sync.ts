import type { Clock, TurnEnd } from '@naru/runtime';
import type { PartitionLog } from '../log/partition-log.ts';
import type { Pace } from './slow-hosts/pace.ts';

export interface LogSyncOptions {
  readonly log: PartitionLog;
  readonly turnEnd: TurnEnd;
  readonly clock: Clock;
  readonly paceOf: ((log: PartitionLog) => Pace | undefined) | undefined;
  /** Whether there are records that must be synced. */
  readonly isNeeded: () => boolean;
  /** Called when the `flushedOffset` of the log may have increased. */
  readonly onFlushed: () => void;
  /** Called after a sync that lacked disk space. The records before the deferred appends may have become durable. */
  readonly onRefused: () => void;
}

/**
 * Schedules the syncs of one log. All appends in one turn of the event loop share a sync, and only one sync runs at a
 * time. The next sync covers all appends that arrived in the meantime. After a sync that lacked disk space, the next
 * `request` retries. Every other failure is permanent: the log has reported it to its owner, and is never synced again
 * (row 56).
 */
export class LogSync {
  readonly #options: LogSyncOptions;
  #isRunning = false;

  constructor(options: LogSyncOptions) {
    this.#options = options;
  }

  request(): void {
    if (!this.#isRunning && this.#options.isNeeded()) this.#options.turnEnd.schedule(this.#run);
  }

  readonly #run = (): void => {
    const { log, clock, paceOf } = this.#options;
    if (this.#isRunning || log.state.kind !== 'open') return;
    this.#isRunning = true;
    const pace = paceOf?.(log);
    const startedMs = clock.monotonicMs();
    const ended = (): void => pace?.ended(clock.monotonicMs() - startedMs);
    pace?.started();
    const commit = log.commit();
    commit.then(ended, ended);
    commit.then(this.#done, this.#failed);
  };

  readonly #done = (): void => {
    this.#isRunning = false;
    this.#options.onFlushed();
    this.request();
  };

  readonly #failed = (): void => {
    this.#isRunning = false;
    if (this.#options.log.state.kind === 'open') this.#options.onRefused();
  };
}

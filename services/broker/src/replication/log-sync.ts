import type { Clock, TurnEnd } from '@naru/runtime';
import type { LatencyMeter } from '../log/directories/latency-meter.ts';
import type { PartitionLog } from '../log/partition-log.ts';

export interface LogSyncOptions {
  readonly log: PartitionLog;
  readonly turnEnd: TurnEnd;
  readonly clock: Clock;
  readonly meterOf: ((log: PartitionLog) => LatencyMeter | undefined) | undefined;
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
  #meter: LatencyMeter | undefined;
  #startedMs = 0;

  constructor(options: LogSyncOptions) {
    this.#options = options;
  }

  request(): void {
    if (!this.#isRunning && this.#options.isNeeded()) this.#options.turnEnd.schedule(this.#run);
  }

  readonly #run = (): void => {
    const { log, clock, meterOf } = this.#options;
    if (this.#isRunning || log.state.kind !== 'open') return;
    this.#isRunning = true;
    this.#meter = meterOf?.(log);
    this.#meter?.started();
    this.#startedMs = clock.monotonicMs();
    log.commit().then(this.#done, this.#failed);
  };

  #ended(): void {
    this.#isRunning = false;
    this.#meter?.ended(this.#options.clock.monotonicMs() - this.#startedMs);
  }

  readonly #done = (): void => {
    this.#ended();
    this.#options.onFlushed();
    this.request();
  };

  readonly #failed = (): void => {
    this.#ended();
    if (this.#options.log.state.kind === 'open') this.#options.onRefused();
  };
}

import type { Clock, TurnEnd } from '@naru/runtime';
import type { LatencyMeter } from '../log/directories/latency-meter.ts';
import type { PartitionLog } from '../log/partition-log.ts';

/** A replica as `LogSyncs` sees it. */
export interface SyncedReplica {
  readonly log: PartitionLog;
  /** Whether there are records that must be synced. */
  readonly needsSync: boolean;
  /** Only `LogSyncs` changes it. */
  isSyncRequested: boolean;
  /**
   * Called when the `flushedOffset` of the log may have increased. After a sync that lacked disk space (`isRefused`),
   * the records before the deferred appends may have become durable.
   */
  synced(isRefused: boolean): void;
}

export interface LogSyncsOptions {
  readonly turnEnd: TurnEnd;
  readonly clock: Clock;
  /** Measures the syncs in the data directory of a log. */
  readonly meterOf?: (log: PartitionLog) => LatencyMeter | undefined;
}

/**
 * Schedules the syncs of all replicas of a broker. One pass at the end of a turn of the event loop commits all logs
 * that have new records, and the logs that share a round of the journal are advanced together when it ends.
 *
 * A log has one commit at a time, and its next commit covers all appends that arrived in the meantime. After a sync
 * that lacked disk space, the next `request` retries. Every other failure is permanent: the log has reported it to its
 * owner, and is never synced again (row 56).
 */
export class LogSyncs {
  readonly #options: LogSyncsOptions;
  #due: SyncedReplica[] = [];

  constructor(options: LogSyncsOptions) {
    this.#options = options;
  }

  request(replica: SyncedReplica): void {
    if (replica.isSyncRequested || !replica.needsSync) return;
    replica.isSyncRequested = true;
    if (this.#due.push(replica) === 1) this.#options.turnEnd.schedule(this.#commitAll);
  }

  readonly #commitAll = (): void => {
    const due = this.#due;
    this.#due = [];
    const startedMs = this.#options.clock.monotonicMs();
    let group: Group | undefined;
    for (const replica of due) {
      const { log } = replica;
      replica.isSyncRequested = log.state.kind === 'open';
      if (!replica.isSyncRequested) continue;
      const commit = log.commit();
      if (commit !== group?.commit) group = this.#await(commit, startedMs, this.#options.meterOf?.(log));
      group.meter?.started();
      group.replicas.push(replica);
    }
  };

  #await(commit: Promise<void>, startedMs: number, meter: LatencyMeter | undefined): Group {
    const replicas: SyncedReplica[] = [];
    const ended = (isRefused: boolean): void => {
      const durationMs = this.#options.clock.monotonicMs() - startedMs;
      for (const replica of replicas) {
        meter?.ended(durationMs);
        replica.isSyncRequested = false;
        if (!isRefused || replica.log.state.kind === 'open') replica.synced(isRefused);
        if (!isRefused) this.request(replica);
      }
    };
    commit.then(
      () => ended(false),
      () => ended(true),
    );
    return { commit, meter, replicas };
  }
}

/** The replicas that wait for the same commit. Their logs are in one data directory. */
interface Group {
  readonly commit: Promise<void>;
  readonly meter: LatencyMeter | undefined;
  readonly replicas: SyncedReplica[];
}

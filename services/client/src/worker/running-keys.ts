import { ackTypes } from '@naru/rpc';
import { formatMs } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import type { Job } from './job.ts';

interface Key {
  /** The jobs whose handlers have not returned, beginning with the oldest. */
  readonly jobs: Job[];
  /** When one of them first held up another job. */
  blockedSinceMs?: number;
}

/** A job is postponed for this part of the time that it has already waited, within these limits. */
const delay = { part: 1 / 4, minMs: 50, maxMs: 5_000 } as const;

/**
 * Keeps the jobs of a key from overlapping within a worker. The leader cannot, because a handler may outlive its lock
 * or its time limit. Only the handlers that have not returned take memory.
 */
export class RunningKeys {
  readonly #cluster: Cluster;
  readonly #keys = new Map<string, Key>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  add(job: Job): void {
    if (job.turn === undefined) return;
    const key = this.#keys.get(job.turn.name);
    if (key === undefined) this.#keys.set(job.turn.name, { jobs: [job] });
    else key.jobs.push(job);
  }

  delete(job: Job): void {
    const key = job.turn && this.#keys.get(job.turn.name);
    const index = key?.jobs.indexOf(job) ?? -1;
    if (job.turn === undefined || key === undefined || index < 0) return;
    key.jobs.splice(index, 1);
    if (key.jobs.length === 0) this.#keys.delete(job.turn.name);
  }

  /**
   * Gives a job back if its key is busy. It then holds neither a handler nor a lock and uses no attempt, so a handler
   * that never returns holds up only its own key, and only in this worker.
   */
  postpones(job: Job): boolean {
    const key = job.turn && this.#keys.get(job.turn.name);
    if (job.turn === undefined || key === undefined || key.jobs.length < job.turn.limit) return false;
    const nowMs = this.#cluster.nowMs();
    key.blockedSinceMs ??= nowMs;
    const { blockedSinceMs } = key;
    const delayMs = Math.ceil(Math.max(delay.minMs, Math.min(delay.maxMs, delay.part * (nowMs - blockedSinceMs))));
    job.acknowledge(ackTypes.postpone, delayMs);
    const describe = (): string | undefined => {
      const [running] = key.jobs;
      const wait = `has held up the next job of its key for ${formatMs(this.#cluster.nowMs() - blockedSinceMs)}`;
      const fix = 'restart the worker, and let its handlers stop when their signal aborts';
      return running && `the handler of ${running} has not returned, and ${wait}: ${fix}`;
    };
    this.#cluster.problems.report('running key', describe);
    return true;
  }
}

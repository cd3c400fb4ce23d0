import { errorCodes } from '@naru/kafka-protocol';
import { ackTypes, type shares } from '@naru/rpc';
import { assert } from '@naru/runtime';
import { type KafkaError, LockLostError } from '../errors.ts';
import { type AcquiredRecord, Job, type LockHolder } from './job.ts';
import type { JobOutcome } from './worker-options.ts';

/** Acknowledgements of one partition, which the leader applies together or not at all. */
export interface Acknowledgements extends shares.SharePartitionAcknowledgements {
  readonly topic: string;
  readonly recordsCount: number;
  onResult(error: KafkaError | undefined, sentMs: number): void;
}

export interface LockEvents {
  /** Called when there is something to send. */
  wake(): void;
  /** Called once for each job. `error` explains the outcome `unconfirmed`. */
  onEnded(job: Job, outcome: JobOutcome, error?: KafkaError): void;
}

export interface SharedPartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

/** A lock is renewed after this part of its duration, which leaves the rest for a slow leader or event loop. */
const renewedPart = 1 / 3;

/**
 * The locks that one session holds in one partition, and the acknowledgements that it has yet to send (rows 96, 97).
 */
export class PartitionLocks implements LockHolder {
  readonly place: SharedPartition;
  readonly #events: LockEvents;
  readonly #active: Set<PartitionLocks>;
  /** The latest delivery of each record. An earlier one can only be `sent` or `ended`. */
  readonly #byOffset = new Map<number, Job>();
  readonly #renewing = new Set<Job>();
  readonly #acknowledged: Job[] = [];
  /** Renewals, isolations, gaps and repetitions, each of which needs a request of its own. */
  readonly #separate: (() => Acknowledgements)[] = [];

  /** The partition adds itself to `active` whenever it ceases to be empty. */
  constructor(place: SharedPartition, events: LockEvents, active = new Set<PartitionLocks>()) {
    this.place = place;
    this.#active = active;
    this.#events = events;
  }

  get isEmpty(): boolean {
    return this.#byOffset.size + this.#separate.length === 0;
  }

  add(record: AcquiredRecord, nowMs: number, keyConcurrency?: number): Job {
    const job = new Job(record, this, nowMs, keyConcurrency);
    this.#active.add(this);
    const earlier = this.#byOffset.get(job.offset);
    if (earlier !== undefined && earlier.phase !== 'sent') this.#lose(earlier, 'the record was delivered again');
    this.#byOffset.set(job.offset, job);
    return job;
  }

  addGaps(ranges: shares.ShareAcknowledgement[]): void {
    if (ranges.length > 0) this.#queue(() => ({ ...this.#request([], () => {}), ranges }));
  }

  onAcknowledged(job: Job): void {
    this.#acknowledged.push(job);
    this.#events.wake();
  }

  isolate(job: Job): Promise<void> {
    return new Promise((resolve) => {
      const onResult = (error: KafkaError | undefined): void => {
        if (error !== undefined && job.phase !== 'sent') this.#lose(job, error.message, error);
        resolve();
      };
      this.#queue(() => this.#request(job.phase === 'running' ? [job] : [], onResult, ackTypes.isolate));
      this.#events.wake();
    });
  }

  /** Ends the locks that have expired, and renews those that are due. */
  check(nowMs: number, durationMs: number): void {
    for (const job of this.#byOffset.values()) {
      if (job.phase !== 'sent' && nowMs >= job.lockedMs + durationMs) this.#lose(job, 'it was not renewed in time');
    }
    this.renew(nowMs - renewedPart * durationMs);
  }

  /** Renews the locks from before this time. The response also shows whether they still exist. */
  renew(beforeMs = Number.POSITIVE_INFINITY): void {
    const due = [...this.#byOffset.values()].filter((job) => job.lockedMs <= beforeMs && !this.#renewing.has(job));
    for (const job of due) this.#renewing.add(job);
    if (due.length > 0) this.#queue(() => this.#renewals(due));
  }

  /** Returns the acknowledgements for the next request. */
  take(): Acknowledgements | undefined {
    while (this.#separate.length + this.#acknowledged.length > 0) {
      const next = this.#separate.shift()?.() ?? this.#finals(this.#acknowledged.splice(0));
      if (next.ranges.length > 0) return next;
    }
    return undefined;
  }

  loseAll(cause: KafkaError): void {
    for (const job of this.#byOffset.values()) this.#lose(job, cause.message, cause);
  }

  #queue(request: () => Acknowledgements): void {
    this.#separate.push(request);
    this.#active.add(this);
  }

  #renewals(candidates: readonly Job[]): Acknowledgements {
    const jobs = candidates.filter((job) => !job.isEnded && job.acknowledgement === undefined);
    const onResult = (error: KafkaError | undefined, sentMs: number): void => {
      // In a group that forbids renewals, the locks last until they expire. No error code is specific to that.
      if (/renew/i.test(error?.message ?? '')) return;
      for (const job of jobs.filter(({ phase }) => phase !== 'sent')) {
        if (error === undefined) {
          job.lockedMs = sentMs;
          this.#renewing.delete(job);
        } else if (this.#mayStillHold(job, jobs, error)) this.#queue(() => this.#renewals([job]));
        else this.#lose(job, error.message, error);
      }
    };
    return this.#request(jobs, onResult, ackTypes.renew);
  }

  #finals(candidates: readonly Job[]): Acknowledgements {
    const jobs = candidates.filter((job) => !job.isEnded);
    for (const job of jobs) job.moveTo('sent');
    return this.#request(jobs, (error) => {
      for (const job of jobs) {
        if (error === undefined) this.#end(job, outcomeOf(job));
        else if (this.#mayStillHold(job, jobs, error)) {
          job.moveTo('acknowledged');
          this.#queue(() => this.#finals([job]));
        } else this.#lose(job, error.message, error);
      }
    });
  }

  /** `interimType` applies to jobs that have no final acknowledgement. */
  #request(jobs: Job[], onResult: Acknowledgements['onResult'], interimType?: number): Acknowledgements {
    const ranges: shares.ShareAcknowledgement[] = [];
    for (const { offset, acknowledgement } of jobs.sort((a, b) => a.offset - b.offset)) {
      const { type, delayMs } = acknowledgement ?? { type: interimType as number };
      const last = ranges.at(-1);
      if (last?.lastOffset === offset - 1 && last.type === type && last.delayMs === delayMs) last.lastOffset++;
      else ranges.push({ firstOffset: offset, lastOffset: offset, type, delayMs });
    }
    return { ...this.place, ranges, recordsCount: jobs.length, onResult };
  }

  /** One lost lock fails the whole request, and must not make the other jobs run again. */
  #mayStillHold(job: Job, request: readonly Job[], { code }: KafkaError): boolean {
    return code === errorCodes.INVALID_RECORD_STATE && request.length > 1 && this.#byOffset.get(job.offset) === job;
  }

  #lose(job: Job, reason: string, cause?: KafkaError): void {
    this.#end(job, 'unconfirmed', new LockLostError(`${job} lost its lock: ${reason}`, { ...this.place, cause }));
  }

  #end(job: Job, outcome: JobOutcome, error?: KafkaError): void {
    if (job.isEnded) return;
    assert(outcome === 'unconfirmed' || job.phase === 'sent', 'only a response confirms the outcome of a job');
    job.moveTo('ended');
    this.#renewing.delete(job);
    const current = this.#byOffset.get(job.offset);
    const isFinished = outcome === 'accepted' || outcome === 'rejected';
    if (current === job) this.#byOffset.delete(job.offset);
    else if (current !== undefined && isFinished) this.#lose(current, 'an earlier delivery has finished the record');
    this.#events.onEnded(job, outcome, error);
  }
}

function outcomeOf({ acknowledgement }: Job): JobOutcome {
  const type = acknowledgement?.type;
  if (type === ackTypes.accept) return 'accepted';
  return type === ackTypes.reject || type === ackTypes.deadLettered ? 'rejected' : 'released';
}

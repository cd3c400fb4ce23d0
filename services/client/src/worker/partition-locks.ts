import { errorCodes } from '@naru/kafka-protocol';
import { ackTypes, type shares } from '@naru/rpc';
import { type KafkaError, LockLostError } from '../errors.ts';
import { Job } from './job.ts';
import type { JobOutcome } from './worker-options.ts';

interface Lock {
  readonly job: Job;
  /** The monotonic time of the acquisition, or of the request for the last confirmed renewal. */
  sinceMs: number;
  isRenewing: boolean;
  /** The final acknowledgement. */
  type: number | undefined;
  delayMs: number | undefined;
  /** While the final acknowledgement is in flight, only its response determines the outcome. */
  isSent: boolean;
}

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

/** The locks that one session holds in one partition, and the acknowledgements that it has yet to send. */
export class PartitionLocks {
  readonly place: SharedPartition;
  readonly #events: LockEvents;
  readonly #byOffset = new Map<number, Lock>();
  readonly #finished: Lock[] = [];
  /** Renewals, gaps and repetitions, each of which needs a request of its own. */
  readonly #separate: (() => Acknowledgements)[] = [];

  constructor(place: SharedPartition, events: LockEvents) {
    this.place = place;
    this.#events = events;
  }

  get isEmpty(): boolean {
    return this.#byOffset.size + this.#separate.length === 0;
  }

  add(parts: ConstructorParameters<typeof Job>[0], sinceMs: number): Job {
    const job = new Job(parts, (type, delayMs) => {
      if (lock.type !== undefined) return;
      lock.type = type;
      lock.delayMs = delayMs;
      this.#finished.push(lock);
      this.#events.wake();
    });
    const lock: Lock = { job, sinceMs, isRenewing: false, type: undefined, delayMs: undefined, isSent: false };
    const earlier = this.#byOffset.get(job.offset);
    if (earlier?.isSent === false) this.#lose(earlier, 'the record was delivered again');
    this.#byOffset.set(job.offset, lock);
    return job;
  }

  addGaps(ranges: shares.ShareAcknowledgement[]): void {
    if (ranges.length > 0) this.#separate.push(() => ({ ...this.#acknowledgements([], false), ranges }));
  }

  /** Ends the locks that have expired, and renews those that are due. */
  check(nowMs: number, durationMs: number): void {
    for (const lock of this.#byOffset.values()) {
      if (!lock.isSent && nowMs >= lock.sinceMs + durationMs) this.#lose(lock, 'it was not renewed in time');
    }
    this.renew(nowMs - renewedPart * durationMs);
  }

  /** Renews the locks from before this time. The response also shows whether they still exist. */
  renew(beforeMs = Number.POSITIVE_INFINITY): void {
    const due = [...this.#byOffset.values()].filter((lock) => !lock.isRenewing && lock.sinceMs <= beforeMs);
    for (const lock of due) lock.isRenewing = true;
    if (due.length > 0) this.#separate.push(() => this.#acknowledgements(due, true));
  }

  /** Returns the acknowledgements for the next request. */
  take(): Acknowledgements | undefined {
    while (this.#separate.length + this.#finished.length > 0) {
      const next = this.#separate.shift()?.() ?? this.#acknowledgements(this.#finished.splice(0), false);
      if (next.ranges.length > 0) return next;
    }
    return undefined;
  }

  loseAll(cause: KafkaError): void {
    for (const lock of this.#byOffset.values()) this.#lose(lock, cause.message, cause);
  }

  #acknowledgements(candidates: readonly Lock[], isRenewal: boolean): Acknowledgements {
    const locks = candidates.filter(({ job, type }) => !job.isEnded && isRenewal === (type === undefined));
    const ranges: shares.ShareAcknowledgement[] = [];
    for (const lock of locks.sort((a, b) => a.job.offset - b.job.offset)) {
      const { job, type = ackTypes.renew, delayMs } = lock;
      const last = ranges.at(-1);
      if (last?.lastOffset === job.offset - 1 && last.type === type && last.delayMs === delayMs) last.lastOffset++;
      else ranges.push({ firstOffset: job.offset, lastOffset: job.offset, type, delayMs });
      lock.isSent = !isRenewal;
    }
    const onResult = (error: KafkaError | undefined, sentMs: number): void => {
      // In a group that forbids renewals, the locks last until they expire. No error code is specific to that.
      if (isRenewal && /renew/i.test(error?.message ?? '')) return;
      // One lost lock fails the whole request, and must not make the other jobs run again.
      const isRepeated = error?.code === errorCodes.INVALID_RECORD_STATE && locks.length > 1;
      for (const lock of locks) {
        if (isRenewal && lock.isSent) continue;
        lock.isSent = false;
        if (isRepeated && this.#isCurrent(lock)) this.#separate.push(() => this.#acknowledgements([lock], isRenewal));
        else if (error !== undefined) this.#lose(lock, error.message, error);
        else if (isRenewal) Object.assign(lock, { sinceMs: sentMs, isRenewing: false });
        else this.#end(lock, outcomeOf(lock));
      }
    };
    return { ...this.place, ranges, recordsCount: locks.length, onResult };
  }

  #isCurrent(lock: Lock): boolean {
    return this.#byOffset.get(lock.job.offset) === lock;
  }

  #lose(lock: Lock, reason: string, cause?: KafkaError): void {
    this.#end(lock, 'unconfirmed', new LockLostError(`${lock.job} lost its lock: ${reason}`, { ...this.place, cause }));
  }

  #end(lock: Lock, outcome: JobOutcome, error?: KafkaError): void {
    if (lock.job.isEnded) return;
    lock.job.isEnded = true;
    const current = this.#byOffset.get(lock.job.offset);
    const isFinished = outcome === 'accepted' || outcome === 'rejected';
    if (current === lock) this.#byOffset.delete(lock.job.offset);
    else if (current !== undefined && isFinished) this.#lose(current, 'an earlier delivery has finished the record');
    this.#events.onEnded(lock.job, outcome, error);
  }
}

function outcomeOf({ type }: Lock): JobOutcome {
  if (type === ackTypes.accept) return 'accepted';
  return type === ackTypes.release || type === ackTypes.return ? 'released' : 'rejected';
}

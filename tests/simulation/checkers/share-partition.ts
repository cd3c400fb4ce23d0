import { errorCodes } from '@naru/kafka-protocol';
import type { QueueParameters } from '../queues/parameters.ts';
import { type Ack, type Acquired, ackTypes } from '../queues/share-wire.ts';
import { require } from '../swarm/violation.ts';
import { compactedTopics } from './compaction.ts';
import { isFinished, type StoredShare } from './share-log.ts';
import { ShareRecords } from './share-records.ts';

export interface Session {
  readonly broker: number;
  readonly host: string;
  readonly protocol: 'naru' | 'kafka';
  readonly openedMs: number;
  endedMs: number;
}

/** The arrival of a request or the departure of a response, with the broker's clock and leader epoch. */
export interface Moment {
  readonly ms: number;
  readonly wallMs: number;
  readonly epoch: number;
}

/** The record was acquired at some time between `asked` and `answered`. */
export interface Delivery extends Acquired {
  readonly session: Session;
  readonly asked: Moment;
  readonly answered: Moment;
}

export interface SentAck extends Ack {
  readonly session: Session;
  readonly asked: Moment;
  errorCode?: number;
}

/** What was observed about one offset since the last reset or retry. */
interface Facts {
  readonly deliveries: Delivery[];
  readonly acks: SentAck[];
  hasLetter: boolean;
  /** Each committed change. A finished record has an infinite count. */
  readonly stored: { readonly ms: number; readonly epoch: number; readonly count: number }[];
}

export type Ending = 'accepted' | 'rejected' | 'exhausted' | 'skipped';

/**
 * Checks Q1 to Q5, Q8 and Q9 for one share partition. The wire shows only an interval for each acquisition, so a check
 * fails only if no time within that interval explains the observations.
 */
export class SharePartitionChecker {
  readonly topic: string;
  readonly partition: number;
  readonly records = new ShareRecords();
  stored: StoredShare | undefined;
  readonly #parameters: QueueParameters;
  readonly #facts = new Map<number, Facts>();
  /** The offsets whose retry an administrator has requested. */
  readonly requestedRetries = new Set<number>();
  /** The last committed retry of each offset. */
  readonly #retries = new Map<number, Omit<Moment, 'wallMs'>>();
  /** A session from before this time may still use the discarded state, until its leader is fenced. */
  #resetMs = -1;

  constructor(topic: string, partition: number, parameters: QueueParameters) {
    this.topic = topic;
    this.partition = partition;
    this.#parameters = parameters;
  }

  get name(): string {
    return `${this.topic}-${this.partition}`;
  }

  /** The deliverable records that the stored state has not finished. */
  get unfinished(): number[] {
    return [...this.records.byOffset.keys()].filter((at) => !isFinished(this.stored, at) && !this.#maySkip(at));
  }

  lettered(offset: number): void {
    this.#of(offset).hasLetter = true;
  }

  /** A retry that was requested at `askedMs` has succeeded. */
  retried(offset: number, askedMs: number): void {
    const isCommitted = (this.#retries.get(offset)?.ms ?? -1) >= askedMs || !this.stored?.deadOffsets.has(offset);
    this.#require(isCommitted || this.#resetMs >= askedMs, 'Q8', offset, 'has a confirmed retry that is not committed');
  }

  delivered(delivery: Delivery): void {
    const { offset, session, asked, deliveryCount, isExhausted } = delivery;
    const { deliveryLimit, isReadCommitted } = this.#parameters;
    const { deliveries, stored } = this.#of(offset);
    deliveries.push(delivery);
    const outcome = this.records.byOffset.get(offset)?.transaction.outcome;
    this.#require(outcome !== undefined, 'C9', offset, 'is acquired, but is not a committed record');
    this.#require(!isReadCommitted || outcome !== 'open', 'T4', offset, 'is acquired in an open transaction');
    this.#require(!isReadCommitted || outcome !== 'abort', 'T5', offset, 'is acquired although it was aborted');
    this.#require(deliveryCount <= deliveryLimit, 'Q4', offset, `exceeds the limit of ${deliveryLimit} deliveries`);
    if (session.openedMs <= this.#resetMs) return;
    const count = stored.findLast(({ ms, epoch }) => ms < asked.ms && epoch <= asked.epoch)?.count ?? 0;
    this.#require(Number.isFinite(count), 'Q2', offset, 'is acquired after it was finished');
    this.#require(isExhausted || deliveryCount > count, 'Q4', offset, `repeats the stored delivery ${count}`);
    for (const other of deliveries.slice(0, -1)) {
      this.#require(!this.#overlap(other, delivery), 'Q3', offset, 'has two locks');
    }
    if (!isExhausted) this.#checkDue(delivery);
    if (!isExhausted) this.#checkPostponement(delivery);
    if (!isExhausted) this.#checkTurn(offset);
  }

  #checkTurn(offset: number): void {
    const { keyConcurrency } = this.#parameters;
    const key = this.records.byOffset.get(offset)?.key;
    if (!keyConcurrency || !key || this.requestedRetries.has(offset)) return;
    const others = [...this.records.byOffset].flatMap(([at, other]) => (other.key === key ? at : []));
    const earlier = others.filter((at) => at < offset && !isFinished(this.stored, at));
    const open = earlier.filter((at) => !this.requestedRetries.has(at) && !this.#maySkip(at));
    this.#require(open.length < keyConcurrency, 'Q9', offset, `is delivered while ${open} of its key are unfinished`);
    const hasRun = (at: number): boolean => this.#of(at).deliveries.some((one) => one.session.openedMs > this.#resetMs);
    const later = others.filter((at) => at > offset && keyConcurrency === 1 && hasRun(at));
    this.#require(later.length === 0, 'Q9', offset, `is delivered after its successors ${later}`);
  }

  #overlap(a: Delivery, b: Delivery): boolean {
    const isOneEpoch = [a.answered, b.asked, b.answered].every(({ epoch }) => epoch === a.asked.epoch);
    if (!isOneEpoch || a.session.openedMs <= this.#resetMs) return false;
    return this.#heldUntilMs(a) > b.answered.ms && this.#heldUntilMs(b) > a.answered.ms;
  }

  /** The earliest time at which the lock can have ended. */
  #heldUntilMs({ offset, session, asked }: Delivery): number {
    const { lockMs } = this.#parameters;
    let untilMs = asked.ms + lockMs;
    for (const ack of this.#of(offset).acks) {
      if (ack.session !== session || ack.asked.ms < asked.ms || ack.asked.ms >= untilMs) continue;
      if (ack.type === ackTypes.isolate) continue;
      if (ack.type !== ackTypes.renew) untilMs = ack.asked.ms;
      else if (ack.errorCode === errorCodes.NONE) untilMs = ack.asked.ms + lockMs;
    }
    return Math.min(untilMs, session.endedMs);
  }

  #checkDue({ offset, asked, answered, deliveryCount }: Delivery): void {
    for (const ack of this.#of(offset).acks) {
      if (ack.type !== ackTypes.release || ack.errorCode !== errorCodes.NONE || ack.asked.epoch > asked.epoch) continue;
      const delayMs = ack.delayMs ?? this.#parameters.backoffMs;
      const isNext = this.#deliveryOf(ack)?.deliveryCount === deliveryCount - 1;
      const isDue = Math.max(asked.wallMs, answered.wallMs) >= ack.asked.wallMs + delayMs;
      // A clock can jump forward and back again in between.
      const hasElapsed = answered.ms >= ack.asked.ms + delayMs;
      this.#require(!isNext || isDue || hasElapsed, 'Q4', offset, `is acquired within its delay of ${delayMs} ms`);
    }
  }

  /** The delivery that directly follows a postponement waits for it, and has the same counts. */
  #checkPostponement({ offset, asked, answered, deliveryCount, failureCount }: Delivery): void {
    const { acks, deliveries } = this.#of(offset);
    const [ack, previous] = [acks.at(-1), deliveries.at(-2)];
    if (ack?.type !== ackTypes.postpone || ack.errorCode !== errorCodes.NONE || ack.asked.epoch !== asked.epoch) return;
    if (previous?.session !== ack.session || previous.answered.ms >= ack.asked.ms) return;
    const waitedMs = Math.max(answered.ms - ack.asked.ms, Math.max(asked.wallMs, answered.wallMs) - ack.asked.wallMs);
    this.#require(waitedMs >= (ack.delayMs ?? 0), 'Q4', offset, 'is acquired while it is postponed');
    const isFree = deliveryCount === previous.deliveryCount && (failureCount ?? 0) <= (previous.failureCount ?? 0);
    this.#require(isFree, 'Q4', offset, 'has used an attempt for a postponement');
  }

  requested(ack: SentAck): void {
    this.#of(ack.offset).acks.push(ack);
    this.#require(ack.type !== ackTypes.gap || this.#maySkip(ack.offset), 'Q1', ack.offset, 'is reported as a gap');
  }

  confirmed(ack: SentAck): void {
    const { offset, type, session, asked } = ack;
    if (session.openedMs <= this.#resetMs) return;
    if (session.protocol === 'kafka' && this.#mayBeIgnored(ack)) return;
    const own = this.#deliveryOf(ack);
    // A replaced leader can still renew a lock from before the retry.
    if (own === undefined && asked.epoch < (this.#retries.get(offset)?.epoch ?? -1)) return;
    const isTakenOver = this.#of(offset).deliveries.some((other) => {
      if (own === undefined || other.session.broker !== session.broker || other.answered.ms >= asked.ms) return false;
      const isLater = other.asked.epoch === own.answered.epoch && other.deliveryCount > own.deliveryCount;
      return other.asked.ms > own.answered.ms || (isLater && other.answered.ms > own.answered.ms);
    });
    this.#require(own !== undefined && !isTakenOver, 'Q3', offset, `is acknowledged by ${session.host} without a lock`);
    const isDurable = type !== ackTypes.accept || isFinished(this.stored, offset);
    this.#require(isDurable, 'Q2', offset, 'has a confirmed acceptance that is not committed');
  }

  /** Kafka confirms and ignores offsets before the start. A renewal is answered before that start is stored. */
  #mayBeIgnored({ offset, type }: SentAck): boolean {
    // The leader's start does not include requeued jobs, and a retry can lower it before the response is sent.
    if (this.#retries.size > 0 && this.#of(offset).stored.some(({ count }) => !Number.isFinite(count))) return true;
    if (this.#retries.has(offset) && this.#of(offset).deliveries.length === 0) return true;
    return (
      type === ackTypes.renew || offset < Math.min(this.stored?.nextOffset ?? 0, ...(this.stored?.counts.keys() ?? []))
    );
  }

  /** The latest delivery to the session that can have preceded the acknowledgement. */
  #deliveryOf({ offset, session, asked }: SentAck): Delivery | undefined {
    return this.#of(offset).deliveries.findLast((each) => each.session === session && each.asked.ms < asked.ms);
  }

  /** Called for each committed state. Returns the offsets that it has finished. */
  changed(next: StoredShare | undefined, ms: number): Map<number, Ending> {
    const before = this.stored;
    const endings = new Map<number, Ending>();
    this.stored = next;
    if (before === undefined) return endings;
    if (next?.stateEpoch !== before.stateEpoch) {
      for (const offset of before.deadOffsets) {
        const isKept = next === undefined || offset >= next.nextOffset || next.deadOffsets.has(offset);
        this.#require(isKept || this.#maySkip(offset), 'Q8', offset, 'is not among the dead jobs after a reset');
      }
      this.#resetMs = ms;
      this.#facts.clear();
      return endings;
    }
    this.#require(next.nextOffset >= before.nextOffset, 'Q2', next.nextOffset, 'becomes the next offset again');
    for (const offset of before.deadOffsets) if (!next.deadOffsets.has(offset)) this.#revived(offset, next, ms);
    const passed = Array.from({ length: next.nextOffset - before.nextOffset }, (_, i) => before.nextOffset + i);
    for (const offset of new Set([...before.counts.keys(), ...passed, ...next.counts.keys()])) {
      const [earlier = 0, count] = [before.counts.get(offset), next.counts.get(offset)];
      const wasDead = before.deadOffsets.has(offset);
      this.#require(
        wasDead || !isFinished(before, offset),
        'Q2',
        offset,
        'is stored as unfinished after it was finished',
      );
      if (count === earlier) continue;
      this.#of(offset).stored.push({ ms, epoch: next.leaderEpoch, count: count ?? Number.POSITIVE_INFINITY });
      if (count === undefined) endings.set(offset, this.#finished(offset));
      else this.#require(count > earlier && count <= this.#parameters.deliveryLimit, 'Q4', offset, 'has a wrong count');
    }
    for (const offset of next.deadOffsets) {
      this.#require(before.deadOffsets.has(offset) || endings.has(offset), 'Q2', offset, 'dies after it was finished');
    }
    return endings;
  }

  #revived(offset: number, next: StoredShare, ms: number): void {
    if (!next.counts.has(offset) && this.#maySkip(offset)) return;
    this.#require(next.counts.get(offset) === 0, 'Q8', offset, 'is neither dead nor back in the queue');
    this.#require(this.requestedRetries.has(offset), 'Q8', offset, 'is retried without a request');
    this.#retries.set(offset, { ms, epoch: next.leaderEpoch });
    this.#facts.delete(offset);
  }

  /** Q1, Q8, and Q5 (row 90). */
  #finished(offset: number): Ending {
    const { deliveryLimit, brokerWritesLetters, workerWritesLetters, workers } = this.#parameters;
    const { acks, deliveries, hasLetter } = this.#of(offset);
    const has = (type: number): boolean =>
      acks.some((ack) => ack.type === type && ack.errorCode !== errorCodes.INVALID_RECORD_STATE);
    const isDead = this.stored?.deadOffsets.has(offset) === true;
    if (has(ackTypes.accept) && !isDead) return 'accepted';
    if (this.#maySkip(offset)) return 'skipped';
    const isRejected = has(ackTypes.reject) || has(ackTypes.lettered);
    const counts = new Set(deliveries.map(({ deliveryCount }) => deliveryCount));
    this.#require(isRejected || counts.size >= deliveryLimit, 'Q1', offset, 'is finished without a reason');
    const isOverGrpc = workers.every(({ protocol }) => protocol === 'naru');
    const releases = acks.filter(({ type }) => type === ackTypes.release).length;
    const isOwnFault = isRejected || has(ackTypes.isolate) || releases >= deliveryLimit;
    this.#require(!isOverGrpc || isOwnFault, 'Q1', offset, 'is exhausted although it has never run alone');
    this.#require(isDead, 'Q8', offset, 'has failed, but is not among the dead jobs');
    // Kafka's protocol cannot hand an exhausted record to a worker.
    const isWorkersDuty = workerWritesLetters && (isRejected || isOverGrpc);
    const needsLetter = brokerWritesLetters || isWorkersDuty;
    this.#require(!needsLetter || hasLetter, 'Q5', offset, 'is finished before its dead letter is committed');
    return isRejected ? 'rejected' : 'exhausted';
  }

  #maySkip(offset: number): boolean {
    const { records } = this;
    const record = records.byOffset.get(offset);
    if (record === undefined) return offset < records.endOffset;
    if (compactedTopics.has(this.topic)) return records.isObsolete(offset);
    return this.#parameters.isReadCommitted && record.transaction.outcome === 'abort';
  }

  #of(offset: number): Facts {
    const facts = this.#facts.get(offset) ?? { deliveries: [], acks: [], hasLetter: false, stored: [] };
    this.#facts.set(offset, facts);
    return facts;
  }

  #require(condition: boolean, invariant: string, offset: number, text: string): void {
    require(condition, invariant, () => `${this.name}@${offset} ${text}\n${this.describe(offset)}`);
  }

  /** The history of an offset, with one line for each observation. */
  describe(offset: number): string {
    const { deliveries, acks, stored } = this.#of(offset);
    const line = (ms: number, text: string): string => `${ms.toFixed(3).padStart(11)} ${text}`;
    const where = ({ session, asked }: Delivery | SentAck): string =>
      `${session.host} at b${session.broker} in epoch ${asked.epoch}`;
    return [
      ...deliveries.map((each) => {
        const times = `requested at ${each.asked.ms.toFixed(3)}, session until ${each.session.endedMs.toFixed(3)}`;
        return line(each.answered.ms, `delivery ${each.deliveryCount} to ${where(each)}, ${times}`);
      }),
      ...acks.map((ack) => line(ack.asked.ms, `${Object.keys(ackTypes)[ack.type]} by ${where(ack)}: ${ack.errorCode}`)),
      ...stored.map(({ ms, epoch, count }) => line(ms, `stored in epoch ${epoch} with the count ${count}`)),
    ]
      .sort()
      .join('\n');
  }
}

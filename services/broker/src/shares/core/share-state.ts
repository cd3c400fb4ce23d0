import { ackTypes, type shareState, type shares } from '@naru/rpc';
import { backoffMs } from '@naru/runtime';
import { ChangedSlots } from './changed-slots.ts';
import { type Holder, type Lock, type Range, RangeList, rangeStates, type Span, sizeOf } from './ranges.ts';
import {
  delayMsMax,
  invalidRequest,
  notAcquired,
  type ShareCounters,
  type ShareError,
  type ShareRules,
  unfinishedMax,
} from './share-rules.ts';

const { available, abandoned, rejected, exhausted } = rangeStates;

export interface Now {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

export interface StoredState {
  readonly head: shareState.ShareHead;
  readonly slots: shareState.ShareSlot[];
}

/** Offsets of which a member can acquire any prefix. */
export interface Offer extends Span {
  /** A suspect and a last retry are alone in their response. */
  readonly kind: 'new' | 'retry' | 'last-retry' | 'suspect' | 'exhausted';
}

/** Returns the next state of a range, or undefined to finish it. */
type Change = (range: Range) => Range | undefined;

/**
 * The state machine of a share partition: the next undelivered offset and the unfinished ranges below it. Every range
 * is also in one of five lists, so that a fetch never visits the ranges that it cannot acquire.
 */
export class ShareState {
  /** See `ShareHead`. */
  lastBatchEpoch: number;
  #nextOffset: number;
  #deadCount: number;
  #rules: ShareRules;
  readonly #counters: ShareCounters;
  readonly #changed: ChangedSlots;
  readonly #all = new RangeList();
  readonly #locked = new RangeList(({ lock }) => (lock as Lock).untilMs);
  readonly #delayed = new RangeList(({ dueMs }) => dueMs);
  readonly #retries = new RangeList();
  readonly #suspects = new RangeList();
  readonly #dead = new RangeList();

  constructor({ head, slots }: StoredState, rules: ShareRules, counters: ShareCounters, now: Now) {
    this.lastBatchEpoch = head.lastBatchEpoch;
    this.#nextOffset = head.nextOffset;
    this.#deadCount = head.dead;
    this.#rules = rules;
    this.#counters = counters;
    this.#changed = new ChangedSlots(head.nextOffset);
    for (const { firstOffset, lastOffset, deliveryCount, state, dueMs: storedMs } of slots.flatMap((s) => s.ranges)) {
      // A previous leader whose clock was far ahead must not hide a record for longer than any delay.
      const dueMs = Math.min(storedMs, Math.ceil(now.wallMs) + delayMsMax);
      this.#add({ firstOffset, lastOffset, deliveryCount, state, dueMs, lock: undefined });
    }
    this.configure(rules);
  }

  get nextOffset(): number {
    return this.#nextOffset;
  }

  get startOffset(): number {
    return this.#all.first?.firstOffset ?? this.#nextOffset;
  }

  get ranges(): readonly Range[] {
    return this.#all.items;
  }

  /** The ranges that await a dead letter. */
  get dead(): readonly Range[] {
    return this.#dead.items;
  }

  get freeLocks(): number {
    return this.#rules.locksMax - this.#locked.offsetsCount;
  }

  /** The limit that prevents the acquisition of new records. */
  get limit(): 'locked' | 'unfinished' | undefined {
    if (this.#all.offsetsCount >= unfinishedMax) return 'unfinished';
    return this.freeLocks <= 0 ? 'locked' : undefined;
  }

  get hasChanges(): boolean {
    return !this.#changed.isEmpty;
  }

  takeChanges(): StoredState {
    const head = { nextOffset: this.#changed.nextOffset, lastBatchEpoch: this.lastBatchEpoch, dead: this.#deadCount };
    return { head, slots: this.#changed.take(this.#all) };
  }

  progress(endOffset: number): Omit<shares.ShareProgress, 'leaderEpoch'> {
    return {
      startOffset: this.startOffset,
      lag: this.#all.offsetsCount + Math.max(0, endOffset - this.#nextOffset),
      locked: this.#locked.offsetsCount,
      delayed: this.#delayed.offsetsCount,
      awaitingDeadLetter: this.#dead.offsetsCount,
      dead: this.#deadCount,
    };
  }

  configure(rules: ShareRules): void {
    const affected = [...this.#retries.items, ...this.#suspects.items];
    for (const range of affected) this.#delete(range);
    this.#rules = rules;
    for (const range of affected) this.#add(range);
    if (rules.deadLetterTopic !== undefined) return;
    for (const range of this.dead.filter(({ state }) => state === rejected)) this.finishDead(range, 'discarded');
  }

  /** An upper bound of the offsets that members could acquire now. */
  availableCount(endOffset: number): number {
    const undelivered = this.limit === undefined ? Math.max(0, endOffset - this.#nextOffset) : 0;
    const handedOver = this.#rules.deadLetterTopic === undefined ? this.#dead.offsetsCount : 0;
    return this.#retries.offsetsCount + this.#suspects.offsetsCount + handedOver + undelivered;
  }

  /** Returns what the holder receives next. Records that were delivered before come first. */
  offer(holder: Holder, endOffset: number, takesSuspect: boolean): Offer | undefined {
    const { deliveryCountLimit, deadLetterTopic } = this.#rules;
    // Another record could crash the member and use up the last delivery of the suspect.
    if (holder.suspect !== undefined && holder.suspect.deliveryCount + 1 >= deliveryCountLimit) return undefined;
    const offerOf = (kind: Offer['kind'], firstOffset: number, count: number): Offer | undefined =>
      firstOffset < endOffset
        ? { kind, firstOffset, lastOffset: Math.min(firstOffset + count, endOffset) - 1 }
        : undefined;
    const dead = holder.writesDeadLetters && deadLetterTopic === undefined ? this.#dead.first : undefined;
    const suspect = takesSuspect && holder.suspect === undefined ? this.#suspects.first : undefined;
    const retry = this.#retries.first;
    // Applications with Kafka's client often release a whole poll because of one record.
    const isLast = !holder.isWorker && retry !== undefined && retry.deliveryCount + 1 >= deliveryCountLimit;
    return (
      (dead && offerOf('exhausted', dead.firstOffset, sizeOf(dead))) ??
      (suspect && offerOf('suspect', suspect.firstOffset, 1)) ??
      (retry && offerOf(isLast ? 'last-retry' : 'retry', retry.firstOffset, isLast ? 1 : sizeOf(retry))) ??
      (this.limit ? undefined : offerOf('new', this.#nextOffset, unfinishedMax - this.#all.offsetsCount))
    );
  }

  /** Locks a prefix of the last offer. Locks are not stored. */
  acquire(holder: Holder, offer: Offer, now: Now): shares.AcquiredRecords {
    const { kind, firstOffset, lastOffset } = offer;
    const isSuspect = kind === 'suspect';
    const isExhausted = kind === 'exhausted';
    const lock = { holder, untilMs: now.monotonicMs + this.#rules.lockDurationMs, isSuspect };
    let deliveryCount = 1;
    if (kind === 'new') {
      this.#nextOffset = lastOffset + 1;
      this.#add({ firstOffset, lastOffset, deliveryCount: 0, state: available, dueMs: 0, lock });
    } else {
      this.#change(offer, (range) => {
        deliveryCount = range.deliveryCount + (isExhausted ? 0 : 1);
        return { ...range, lock };
      });
    }
    this.#counters.acquired += sizeOf(offer);
    return { firstOffset, lastOffset, deliveryCount, isSuspect, isExhausted };
  }

  /**
   * Finishes offsets that hold no deliverable record, and returns how many were unfinished. A running job can still be
   * acknowledged, and the broker still writes a dead letter with the origin of the record.
   */
  skip(span: Span): number {
    let count = 0;
    this.#change(span, (range) => {
      if (range.lock !== undefined || (range.state >= rejected && this.#rules.deadLetterTopic !== undefined))
        return range;
      count += sizeOf(range);
      return undefined;
    });
    if (span.firstOffset > this.#nextOffset || span.lastOffset < this.#nextOffset) return count;
    const undelivered = { firstOffset: this.#nextOffset, lastOffset: span.lastOffset };
    this.#changed.add(undelivered);
    this.#nextOffset = span.lastOffset + 1;
    return count + sizeOf(undelivered);
  }

  /** Called after loading. Forgets the offsets from `endOffset` on, which now belong to other records. */
  rewind(endOffset: number, lastBatchEpoch: number): void {
    this.#change({ firstOffset: endOffset, lastOffset: this.#nextOffset }, () => undefined);
    this.#changed.rewind(endOffset);
    this.#nextOffset = endOffset;
    this.lastBatchEpoch = lastBatchEpoch;
  }

  /** Applies all acknowledgements or none (Q3). They must have passed `malformedAcknowledgement`. */
  acknowledge(holder: Holder, acks: readonly shares.ShareAcknowledgement[], now: Now): ShareError | undefined {
    for (const ack of acks) {
      if (ack.type === ackTypes.renew && !this.#rules.canRenew) {
        return { ...notAcquired, message: 'The group does not allow renewals (share.renew.acknowledge.enable).' };
      }
      if (!holder.isWorker && ack.lastOffset >= this.#nextOffset && this.ranges.length > 0) {
        return invalidRequest(`Offset ${ack.lastOffset} has not been delivered.`);
      }
      // Kafka ignores offsets before the start, whereas a worker must learn that its job was not the one that counted.
      let offset = holder.isWorker ? ack.firstOffset : Math.max(ack.firstOffset, this.startOffset);
      for (const range of this.#all.overlapping(ack)) {
        if (range.lock?.holder !== holder || range.firstOffset > offset) return notAcquired;
        offset = range.lastOffset + 1;
      }
      if (offset <= ack.lastOffset) return notAcquired;
    }
    for (const ack of acks) this.#change(ack, (range) => this.#acknowledged(range, ack, now));
    return undefined;
  }

  /** Ends the locks of a session that has closed. */
  release(holder: Holder, hasCrashed: boolean): void {
    for (const held of this.#locked.items.filter(({ lock }) => lock?.holder === holder)) {
      // An application with Kafka's client also closes its session after an exception.
      const isHarmless = holder.isWorker && !hasCrashed;
      this.#change(held, (range) =>
        isHarmless ? this.#failed(range, available, 0) : this.#abandoned(range, hasCrashed),
      );
    }
  }

  /** Ends the delays and locks that are due, and drops deleted records. Returns whether a lock has expired. */
  advance(now: Now, logStartOffset: number): boolean {
    const hasExpired = this.#locked.firstTimeMs <= now.monotonicMs;
    while (this.#locked.firstTimeMs <= now.monotonicMs) {
      const expired = this.#locked.first as Range;
      this.#counters.expired += sizeOf(expired);
      this.#change(expired, (range) => this.#abandoned(range, (range.lock as Lock).holder.isWorker));
    }
    while (this.#delayed.firstTimeMs <= now.wallMs) {
      this.#change(this.#delayed.first as Range, (range) => ({ ...range, dueMs: 0 }));
    }
    if (this.startOffset < logStartOffset) {
      this.#counters.lostToRetention += this.skip({ firstOffset: 0, lastOffset: logStartOffset - 1 });
    }
    return hasExpired;
  }

  /** The monotonic time at which `advance` has work. */
  nextDeadlineMs(now: Now): number {
    return Math.min(this.#locked.firstTimeMs, now.monotonicMs + this.#delayed.firstTimeMs - now.wallMs);
  }

  finishDead(span: Span, outcome: 'deadLetters' | 'discarded'): void {
    this.#change(span, (range) => (range.lock === undefined ? this.#died(range, outcome) : range));
  }

  #acknowledged(range: Range, { type, delayMs }: shares.ShareAcknowledgement, now: Now): Range | undefined {
    const { lockDurationMs, retryBackoffMs, retryBackoffMaxMs, deadLetterTopic } = this.#rules;
    switch (type) {
      case ackTypes.renew:
        this.#counters.renewed += sizeOf(range);
        return { ...range, lock: { ...(range.lock as Lock), untilMs: now.monotonicMs + lockDurationMs } };
      case ackTypes.return:
        return { ...range, lock: undefined };
      case ackTypes.release: {
        this.#counters.released += sizeOf(range);
        const maxMs = Math.min(Math.max(retryBackoffMs, retryBackoffMaxMs), delayMsMax);
        const waitMs = delayMs ?? backoffMs(range.deliveryCount, retryBackoffMs, maxMs);
        return this.#failed(range, available, waitMs === 0 ? 0 : Math.ceil(now.wallMs + waitMs));
      }
      case ackTypes.reject:
      case ackTypes.deadLettered:
        this.#counters.rejected += sizeOf(range);
        if (type === ackTypes.deadLettered || range.state === exhausted) return this.#died(range, 'deadLetters');
        if (deadLetterTopic === undefined) return this.#died(range, 'discarded');
        return { ...range, deliveryCount: range.deliveryCount + 1, state: rejected, lock: undefined };
      default:
        if (type === ackTypes.accept) this.#counters.accepted += sizeOf(range);
        return undefined;
    }
  }

  /** A delivery has ended without an acknowledgement. A crash exhausts only a suspect, which had been isolated. */
  #abandoned(range: Range, hasCrashed: boolean): Range | undefined {
    const isLast = range.deliveryCount + 1 >= this.#rules.deliveryCountLimit;
    if (hasCrashed && isLast && range.state === available) return { ...range, state: abandoned, lock: undefined };
    return this.#failed(range, abandoned, 0);
  }

  #failed(range: Range, state: number, dueMs: number): Range | undefined {
    if (range.state === exhausted) return { ...range, dueMs, lock: undefined };
    const deliveryCount = range.deliveryCount + 1;
    if (deliveryCount < this.#rules.deliveryCountLimit)
      return { ...range, deliveryCount, state, dueMs, lock: undefined };
    const getsLetter = this.#rules.deadLetterTopic !== undefined || range.lock?.holder.writesDeadLetters;
    return getsLetter ? { ...range, deliveryCount, state: exhausted, lock: undefined } : this.#died(range, 'discarded');
  }

  #died(range: Range, outcome: 'deadLetters' | 'discarded'): undefined {
    this.#deadCount += sizeOf(range);
    this.#counters[outcome] += sizeOf(range);
  }

  /** Applies a change to the unfinished offsets of a span, and splits the ranges at its ends. */
  #change(span: Span, change: Change): void {
    for (const range of this.#all.overlapping(span)) {
      const firstOffset = Math.max(span.firstOffset, range.firstOffset);
      const lastOffset = Math.min(span.lastOffset, range.lastOffset);
      const before = { ...range, firstOffset, lastOffset };
      const after = change(before);
      if (after === before) continue;
      this.#delete(range);
      if (range.firstOffset < firstOffset) this.#add({ ...range, lastOffset: firstOffset - 1 });
      if (after !== undefined) this.#add(after);
      if (lastOffset < range.lastOffset) this.#add({ ...range, firstOffset: lastOffset + 1 });
      const isSame = after?.state === range.state && after.deliveryCount === range.deliveryCount;
      if (!isSame || after.dueMs > range.dueMs) this.#changed.add(before);
    }
  }

  #add(range: Range): void {
    this.#all.add(range);
    this.#listOf(range).add(range);
    if (range.lock?.isSuspect) range.lock.holder.suspect = range;
  }

  #delete(range: Range): void {
    this.#all.delete(range);
    this.#listOf(range).delete(range);
    if (range.lock?.isSuspect) range.lock.holder.suspect = undefined;
  }

  /** Called when the state is discarded, so that the holders of its suspects can receive other records. */
  close(): void {
    for (const range of this.#locked.items.filter(({ lock }) => lock?.isSuspect)) this.#delete(range);
  }

  #listOf({ lock, dueMs, state, deliveryCount }: Range): RangeList {
    if (lock !== undefined) return this.#locked;
    if (dueMs > 0) return this.#delayed;
    if (state >= rejected) return this.#dead;
    return state === abandoned && deliveryCount + 2 >= this.#rules.deliveryCountLimit ? this.#suspects : this.#retries;
  }
}

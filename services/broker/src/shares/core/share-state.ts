import { ackTypes, type shareState, type shares } from '@naru/rpc';
import { assert } from '@naru/runtime';
import { unfinishedOffsets } from '../../groups/records/range-bitmap.ts';
import { ChangedSlots } from './changed-slots.ts';
import { DeadJobs } from './dead-jobs.ts';
import {
  abandoned,
  type Death,
  deathOf,
  isLastDelivery,
  postponed,
  rejected,
  released,
  retryDelayMs,
  unlocked,
} from './deliveries.ts';
import { assertTransition, type JobEvent } from './job-states.ts';
import { type KeyOrder, noKey, waitingBlocksMax } from './key-order.ts';
import { blockOffsets, OffsetSet } from './offset-set.ts';
import {
  type History,
  type Holder,
  type Lock,
  needsLetter,
  offsetsOf,
  type Range,
  type Span,
  sizeOf,
  spanAt,
} from './ranges.ts';
import {
  type AckName,
  ackNames,
  delayMsMax,
  invalidRequest,
  notAcquired,
  type ShareCounters,
  type ShareError,
  type ShareRules,
  unfinishedMax,
} from './share-rules.ts';
import { decodeRange } from './stored-ranges.ts';
import { UnfinishedJobs } from './unfinished-jobs.ts';

export interface Now {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

export interface StoredState {
  readonly head: shareState.ShareHead;
  readonly slots: shareState.ShareSlot[];
  readonly deadJobs: shareState.ShareDeadJobs;
}

/** Offsets of which a member can acquire any prefix. */
export interface Offer extends Span {
  /** A suspect and a last retry are alone in their response. */
  readonly kind: 'new' | 'retry' | 'last-retry' | 'suspect' | 'exhausted';
}

const finished = { state: 'finished' } as const;
const undelivered = { state: 'undelivered' } as const;
const noHistory: History = { deliveryCount: 0, failureCount: 0, outcome: 'released', dueMs: 0 };

/** Blocked jobs must leave room for the undelivered jobs that they wait for. */
const predecessorsMax = 100;
/** Without room in the memory, a share partition still indexes this many jobs. */
const indexedMin = 8;
const heldUntilMs = Number.POSITIVE_INFINITY;

type Next = Range | Death | typeof finished | typeof undelivered;

/**
 * The state machine of a share partition: the next undelivered offset, and the unfinished ranges and dead jobs below
 * it. `job-states.ts` has the states and their transitions. See rows 93, 94.
 */
export class ShareState {
  /** See `ShareHead`. */
  lastBatchEpoch: number;
  readonly deadJobs: DeadJobs;
  /** While the memory has no room for more unfinished or dead jobs, only the unfinished jobs are delivered. */
  withholdsNew = false;
  /** See `ShareHead`. */
  #isOrdered: boolean;
  #nextOffset: number;
  #rules: ShareRules;
  /** The time of the last `advance`, which dates the deaths of jobs. */
  #wallMs: number;
  readonly #totals: { dead: number; discarded: number; evicted: number; lost: number; deadLetterTopic: string };
  readonly #counters: ShareCounters;
  readonly #changed: ChangedSlots;
  readonly #jobs = new UnfinishedJobs();
  readonly #all = this.#jobs.all;
  readonly #lists = this.#jobs.lists;

  constructor({ head, slots, deadJobs }: StoredState, rules: ShareRules, counters: ShareCounters, now: Now) {
    const { discarded = 0, evicted = 0, lost = 0, deadLetterTopic = '' } = head;
    this.deadJobs = new DeadJobs(deadJobs.pages);
    // Stored pages can disagree with their head and slots: see docs/internals/stored-formats.md.
    this.deadJobs.rewind(head.nextOffset);
    const dead = Math.max(head.dead, this.deadJobs.retryableCount);
    this.lastBatchEpoch = head.lastBatchEpoch;
    this.#nextOffset = head.nextOffset;
    this.#totals = { dead, discarded, evicted, lost, deadLetterTopic };
    this.#rules = rules;
    this.#wallMs = now.wallMs;
    this.#counters = counters;
    this.#changed = new ChangedSlots(head.nextOffset);
    this.#isOrdered = head.isOrdered ?? false;
    const waiting = new OffsetSet();
    for (const stored of slots.flatMap(({ ranges }) => ranges)) {
      // A previous leader whose clock was far ahead must not hide a record for longer than any delay.
      const dueMs = Math.min(stored.dueMs, Math.ceil(now.wallMs) + delayMsMax);
      // After a loss in `__consumer_offsets`, a slot can be newer than the head. Those records are delivered again.
      const lastOffset = Math.min(stored.lastOffset, head.nextOffset - 1);
      if (stored.firstOffset > lastOffset) continue;
      if (stored.unfinished) for (const offset of unfinishedOffsets({ ...stored, lastOffset })) waiting.add(offset);
      else this.#jobs.add(unlocked({ ...decodeRange(stored), lastOffset, dueMs }, rules));
    }
    this.#reorder(waiting);
    this.configure(rules);
  }

  get nextOffset(): number {
    return this.#nextOffset;
  }

  get order(): KeyOrder | undefined {
    return this.#jobs.order;
  }

  get startOffset(): number {
    return Math.min(this.#all.first?.firstOffset ?? this.#nextOffset, this.order?.waiting.first ?? Infinity);
  }

  get ranges(): readonly Range[] {
    return this.#all.items;
  }

  get awaitingLetter(): readonly Range[] {
    return this.#lists['awaiting-letter'].items;
  }

  get freeLocks(): number {
    return this.#rules.locksMax - this.#lists.acquired.offsetsCount;
  }

  /** The limit that prevents the acquisition of new records. */
  get limit(): 'locked' | 'unfinished' | undefined {
    if (this.#room <= 0) return 'unfinished';
    return this.freeLocks <= 0 ? 'locked' : undefined;
  }

  get #room(): number {
    return unfinishedMax + Math.min(this.#lists.blocked.offsetsCount, predecessorsMax) - this.#all.offsetsCount;
  }

  /** The job whose key is needed next, or infinity. */
  get offsetToIndex(): number {
    const { order } = this;
    if (order === undefined || this.#lacksMemory) return Infinity;
    const looksAhead = order.concurrency < Infinity && !order.isFull && this.#offersNew;
    return Math.min(order.unindexed.first, looksAhead ? this.#nextOffset : Infinity);
  }

  get #lacksMemory(): boolean {
    return this.withholdsNew && (this.order?.indexedCount ?? Infinity) >= indexedMin;
  }

  /** Requeued jobs come first, which bounds the number of dead and requeued jobs together. */
  get #offersNew(): boolean {
    if (this.#lacksMemory) return false;
    return this.limit === undefined && this.deadJobs.counts.requeued === 0 && !this.deadJobs.isBehind;
  }

  get hasChanges(): boolean {
    return !this.#changed.isEmpty || this.deadJobs.hasChanges || this.order?.awaitsWrite === true;
  }

  /** A job moves between the slots and the pages of dead jobs within one write (Q8). */
  takeChanges(): StoredState {
    const { pages, evicted } = this.deadJobs.takeChanges();
    this.#totals.evicted += evicted.filter(({ hasLetter }) => !hasLetter).length;
    const head = { nextOffset: this.#changed.nextOffset, lastBatchEpoch: this.lastBatchEpoch, ...this.#totals };
    const slots = this.#changed.take(this.#all, this.order?.waiting);
    this.order?.onWrite();
    return { head: this.#isOrdered ? { ...head, isOrdered: true } : head, slots, deadJobs: { pages } };
  }

  progress(endOffset: number): Omit<shares.ShareProgress, 'leaderEpoch'> {
    const requeued = this.deadJobs.summary('requeued');
    const undeliveredCount = (this.order?.waiting.size ?? 0) + Math.max(0, endOffset - this.#nextOffset);
    return {
      startOffset: Math.min(this.startOffset, requeued.firstOffset),
      lag: this.#all.offsetsCount + requeued.count + undeliveredCount,
      locked: this.#lists.acquired.offsetsCount,
      delayed: this.#lists.delayed.offsetsCount,
      awaitingDeadLetter: this.#lists['awaiting-letter'].offsetsCount,
      retryable: this.deadJobs.retryableCount,
      ...this.#totals,
    };
  }

  /** A member's wish for order lasts until the group has a setting of its own. `isStored`: no write is outstanding. */
  requestOrder(isRequested = true, isStored = false): void {
    const isOrdered = isRequested && this.#rules.keyConcurrency === undefined;
    if (isOrdered !== this.#isOrdered) this.#changed.isEmpty = false;
    this.#isOrdered = isOrdered;
    if (this.#keyConcurrency === (this.order?.concurrency ?? Infinity)) return;
    this.#reorder(this.order?.waiting ?? new OffsetSet());
    // The new index does not know the jobs whose ends are not stored yet.
    if (!isStored) this.order?.pauseUntilStored();
  }

  get #keyConcurrency(): number {
    return (this.#rules.keyConcurrency ?? Number(this.#isOrdered)) || Infinity;
  }

  #reorder(waiting: OffsetSet): void {
    this.#jobs.reorder(this.#keyConcurrency, waiting, this.#rules, (offset) =>
      this.#apply('unblock', spanAt(offset), (job) => (job.state === 'blocked' ? unlocked(job, this.#rules) : job)),
    );
  }

  /** Notes the key of the job at `offsetToIndex`. */
  index(offset: number, hash: number): void {
    if (offset === this.#nextOffset) this.order?.waiting.add(this.#nextOffset++);
    this.order?.index(offset, hash);
  }

  /** The log has no deliverable records in this span, which begins at `offsetToIndex`. */
  indexGap(span: Span): void {
    this.skip(span);
    for (const offset of this.order?.unindexed.runsIn(span).flatMap(offsetsOf) ?? []) this.index(offset, noKey);
  }

  configure(rules: ShareRules): void {
    this.#rules = rules;
    this.requestOrder(this.#isOrdered);
    for (const affected of [...this.#lists.available.items, ...this.#lists.suspect.items]) {
      if (affected.outcome === 'abandoned') this.#apply('configure', affected, (range) => unlocked(range, rules));
    }
    if (rules.deadLetterTopic !== undefined) return;
    for (const range of this.awaitingLetter.filter(({ outcome }) => outcome === 'rejected'))
      this.endLetter(range, false);
  }

  /** An upper bound of the offsets that members could acquire now. */
  availableCount(endOffset: number): number {
    const lists = this.#lists;
    const newOffset = this.order || !this.#offersNew ? this.offsetToIndex : this.#nextOffset;
    const newCount = Math.max(0, endOffset - newOffset) + (this.#ready?.size ?? 0);
    const handedOver = this.#rules.deadLetterTopic === undefined ? lists['awaiting-letter'].offsetsCount : 0;
    return lists.available.offsetsCount + lists.suspect.offsetsCount + handedOver + newCount;
  }

  /** Whether all jobs below the next offset have ended, and nothing is left to store or to admit. */
  get isSettled(): boolean {
    const hasUnfinished = this.startOffset < this.#nextOffset || this.deadJobs.counts.requeued > 0;
    return !hasUnfinished && !this.hasChanges && !this.withholdsNew;
  }

  hasUnfinishedIn(span: Span): boolean {
    const undelivered = Math.min(this.order?.waiting.next(span.firstOffset) ?? Infinity, this.#nextOffset);
    return undelivered <= span.lastOffset || this.#all.overlapping(span).length > 0;
  }

  /** The part of the jobs with a turn that lie in this span. Their keys are likely to have their next jobs there. */
  turnsShareOf(span: Span): number {
    const inSpan = [...(this.order?.ready.runsIn(span) ?? []), ...this.#all.overlapping(span)];
    const count = inSpan.reduce((sum, run) => sum + sizeOf(run), 0);
    return count / Math.max(1, count, (this.order?.turnsCount ?? 0) - this.#lists.delayed.offsetsCount);
  }

  /** The undelivered jobs that have a turn. Unlike new records, they free memory and may precede requeued jobs. */
  get #ready(): OffsetSet | undefined {
    return this.order?.ready.size && this.limit === undefined && !this.deadJobs.isBehind ? this.order.ready : undefined;
  }

  /** Returns what the holder receives next. Records that were delivered before come first, unless `prefersNew`. */
  offer(holder: Holder, endOffset: number, takesSuspect: boolean, prefersNew = false): Offer | undefined {
    const rules = this.#rules;
    // Another record could crash the member and use up the last delivery of the suspect.
    if (holder.suspect !== undefined && isLastDelivery(holder.suspect, rules)) return undefined;
    if (this.order?.isPaused) return undefined;
    const offerOf = (kind: Offer['kind'], firstOffset: number, count: number): Offer | undefined =>
      firstOffset < endOffset
        ? { kind, firstOffset, lastOffset: Math.min(firstOffset + count, endOffset) - 1 }
        : undefined;
    const ready = this.#ready;
    let fresh = ready && offerOf('new', ready.first, ready.runAt(ready.first, Math.min(this.#room, blockOffsets)));
    if (this.order === undefined && this.#offersNew) fresh = offerOf('new', this.#nextOffset, this.#room);
    if (prefersNew && fresh !== undefined) return fresh;
    const exhausted =
      holder.writesDeadLetters && rules.deadLetterTopic === undefined ? this.awaitingLetter[0] : undefined;
    const suspect = takesSuspect && holder.suspect === undefined ? this.#lists.suspect.first : undefined;
    const retry = this.#lists.available.first;
    // Applications with Kafka's client often release a whole poll because of one record.
    const isLast = !holder.isWorker && retry !== undefined && isLastDelivery(retry, rules);
    return (
      (exhausted && offerOf('exhausted', exhausted.firstOffset, sizeOf(exhausted))) ??
      (suspect && offerOf('suspect', suspect.firstOffset, 1)) ??
      (retry && offerOf(isLast ? 'last-retry' : 'retry', retry.firstOffset, isLast ? 1 : sizeOf(retry))) ??
      fresh
    );
  }

  /** Locks a prefix of the last offer. Locks are not stored. */
  acquire(holder: Holder, offer: Offer, now: Now): shares.AcquiredRecords {
    const { kind, firstOffset, lastOffset } = offer;
    const isSuspect = kind === 'suspect';
    const isExhausted = kind === 'exhausted';
    const lock = { holder, untilMs: now.monotonicMs + this.#rules.lockDurationMs, isSuspect, isIsolated: false };
    let history = noHistory;
    if (kind === 'new') {
      const expectedOffset = this.order?.ready.first ?? this.#nextOffset;
      assert(firstOffset === expectedOffset, 'Q1, Q2: new records are acquired in order, and only once');
      if (this.order === undefined) this.#nextOffset = lastOffset + 1;
      else this.order.stopWaiting(offer);
      this.#jobs.add({ firstOffset, lastOffset, ...noHistory, state: 'acquired', lock });
    } else {
      this.#apply('acquire', offer, (range) => {
        assert(sizeOf(range) === sizeOf(offer), 'Q2: a repeated delivery lies within one unfinished range');
        history = range;
        return { ...range, state: 'acquired', lock };
      });
    }
    this.#counters.acquired += sizeOf(offer);
    const deliveryCount = history.deliveryCount + (isExhausted ? 0 : 1);
    const isLast = isSuspect ? isLastDelivery(history, this.#rules) : undefined;
    return {
      firstOffset,
      lastOffset,
      deliveryCount,
      failureCount: history.failureCount,
      isSuspect,
      isLast,
      isExhausted,
    };
  }

  /** The response with these acquired jobs must wait, so their locks neither expire nor allow acknowledgements. */
  hold(spans: readonly Span[]): void {
    for (const span of spans) this.#apply('renew', span, (range) => lockedUntil(range, heldUntilMs));
  }

  /** Starts the locks of held jobs, or makes the jobs available as if they had not been acquired. */
  endHold(spans: readonly Span[], isDelivered: boolean, now: Now): void {
    const untilMs = now.monotonicMs + this.#rules.lockDurationMs;
    for (const span of spans) {
      if (isDelivered) this.#apply('renew', span, (range) => lockedUntil(range, untilMs));
      else this.#apply('return', span, (range) => unlocked(range, this.#rules));
    }
  }

  /**
   * Finishes offsets that hold no deliverable record, and returns those that were unfinished. A running job can still
   * be acknowledged, and the broker still writes a dead letter with the origin of the record.
   */
  skip(span: Span): Span[] {
    if (this.order?.isCompacted) this.order.pauseUntilStored();
    return this.#finish(span);
  }

  #finish(span: Span): Span[] {
    const skipped = this.#dropWaiting(span);
    this.#apply('skip', span, (range) => {
      if (range.state === 'acquired' || (needsLetter(range) && this.#rules.deadLetterTopic !== undefined)) return range;
      skipped.push(range);
      return finished;
    });
    if (span.firstOffset > this.#nextOffset || span.lastOffset < this.#nextOffset) return skipped;
    const passed = { firstOffset: this.#nextOffset, lastOffset: span.lastOffset };
    this.#changed.add(passed);
    this.#nextOffset = span.lastOffset + 1;
    return [...skipped, passed];
  }

  #dropWaiting(span: Span): Span[] {
    const runs = this.order?.waiting.runsIn(span) ?? [];
    for (const run of runs) {
      this.order?.stopWaiting(run);
      this.order?.end(run, false);
      this.#changed.add(run);
    }
    return runs;
  }

  /** Called after loading. Forgets the offsets from `endOffset` on, which now belong to other records. */
  rewind(endOffset: number, lastBatchEpoch: number): void {
    this.#apply('rewind', { firstOffset: endOffset, lastOffset: this.#nextOffset }, () => undelivered);
    this.#dropWaiting({ firstOffset: endOffset, lastOffset: this.#nextOffset });
    this.deadJobs.rewind(endOffset);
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
        if (range.lock.untilMs === heldUntilMs) return notAcquired;
        offset = range.lastOffset + 1;
      }
      if (offset <= ack.lastOffset) return notAcquired;
    }
    // With Kafka's protocol, the group's topic receives a letter in addition to that of the member, as in Kafka.
    const addsLetter = !holder.isWorker && this.#rules.deadLetterTopic !== undefined;
    for (const ack of acks) {
      const name = addsLetter && ack.type === ackTypes.deadLettered ? 'reject' : (ackNames.get(ack.type) as AckName);
      this.#apply(name, ack, (range) => {
        assert(range.lock?.holder === holder, 'Q3: only the holder of a lock acknowledges its records');
        return this.#acknowledged(range, name, ack.delayMs, now);
      });
    }
    return undefined;
  }

  /** Ends the locks of a session that has closed. */
  release(holder: Holder, hasCrashed: boolean): void {
    for (const held of this.#lists.acquired.items.filter(({ lock }) => lock?.holder === holder)) {
      this.#apply('abandon', held, (range) => abandoned(range, hasCrashed, this.#rules));
    }
  }

  /**
   * Ends the delays and locks that are due, and drops deleted records, which `recordsIn` counts. `losesDeadJobs` tells
   * whether the dead jobs among them count as lost too. Returns whether a lock has expired.
   */
  advance(
    now: Now,
    logStartOffset: number,
    recordsIn: (deleted: Span) => number = sizeOf,
    losesDeadJobs = (): boolean => false,
  ): boolean {
    const { acquired, delayed } = this.#lists;
    const hasExpired = acquired.firstTimeMs <= now.monotonicMs;
    this.#wallMs = now.wallMs;
    while (acquired.firstTimeMs <= now.monotonicMs) {
      const expired = acquired.first as Range;
      this.#counters.expired += sizeOf(expired);
      this.#apply('abandon', expired, (range) => abandoned(range, (range.lock as Lock).holder.isWorker, this.#rules));
    }
    while (delayed.firstTimeMs <= now.wallMs) {
      this.#apply('endDelay', delayed.first as Range, (range) => unlocked({ ...range, dueMs: 0 }, this.#rules));
    }
    const { dead } = this.deadJobs.counts;
    let lost = this.deadJobs.expire(logStartOffset);
    if (this.deadJobs.counts.dead < dead && losesDeadJobs()) lost += dead - this.deadJobs.counts.dead;
    if (this.startOffset < logStartOffset) {
      const nextOffset = this.#nextOffset;
      for (const span of this.#finish({ firstOffset: 0, lastOffset: logStartOffset - 1 })) {
        lost += span.firstOffset < nextOffset ? sizeOf(span) : recordsIn(span);
      }
    }
    if (this.order?.concurrency === Infinity && this.order.waiting.size === 0) this.#reorder(this.order.waiting);
    this.#counters.lostToRetention += lost;
    this.#totals.lost += lost;
    return hasExpired;
  }

  /** The monotonic time at which `advance` has work. */
  nextDeadlineMs(now: Now): number {
    return Math.min(this.#lists.acquired.firstTimeMs, now.monotonicMs + this.#lists.delayed.firstTimeMs - now.wallMs);
  }

  /** Ends the wait for the broker's dead letters. */
  endLetter(span: Span, isWritten: boolean): void {
    this.#apply('endLetter', span, (range) => (range.state === 'awaiting-letter' ? deathOf(range, isWritten) : range));
  }

  /** Requeues dead jobs, and removes their offsets from the set. Returns false if the rest must await a write. */
  retry(offsets: Set<number>): boolean {
    const { retried, isComplete } = this.deadJobs.retry(offsets);
    const totals = this.#totals;
    for (const { offset } of retried) offsets.delete(offset);
    // The stored totals can be below those of the pages.
    totals.dead = Math.max(0, totals.dead - retried.length);
    totals.discarded = Math.max(0, totals.discarded - retried.filter(({ hasLetter }) => !hasLetter).length);
    return isComplete;
  }

  /**
   * Makes requeued jobs available, with a new history and within the limits for new records. No write may be in flight,
   * so that a job runs again only after its retry is replicated.
   */
  admitRequeued(): void {
    if (this.deadJobs.counts.requeued === 0 || this.deadJobs.isBehind) return;
    const room = Math.min(this.freeLocks - this.#lists.available.offsetsCount, this.#room);
    const { order } = this;
    const roomToWait = order ? waitingBlocksMax - order.waiting.blocks.length : room;
    for (const { offset, state } of this.deadJobs.takeRequeued(Math.min(room, roomToWait))) {
      const admitted = unlocked({ firstOffset: offset, lastOffset: offset, ...noHistory }, this.#rules);
      assertTransition('admit', state, admitted.state);
      // The stored state can have the job both in a page and in a slot.
      if (this.#all.overlapping(admitted).length > 0 || order?.waiting.has(offset)) continue;
      if (order === undefined) this.#jobs.add(admitted);
      else for (const set of [order.waiting, order.unindexed]) set.add(offset);
      this.#changed.add(admitted);
    }
  }

  /** Called when the state is discarded, so that the holders of its suspects can receive other records. */
  close(): void {
    for (const range of this.#lists.acquired.items.filter(({ lock }) => lock?.isSuspect)) this.#jobs.delete(range);
  }

  #acknowledged(range: Range, name: AckName, delayMs: number | undefined, now: Now): Next {
    const rules = this.#rules;
    const lock = range.lock as Lock;
    switch (name) {
      case 'accept':
        this.#counters.accepted += sizeOf(range);
        return finished;
      case 'gap':
        return finished;
      case 'renew':
        this.#counters.renewed += sizeOf(range);
        return lockedUntil(range, now.monotonicMs + rules.lockDurationMs);
      case 'isolate':
        return { ...range, lock: { ...lock, isIsolated: true } };
      case 'return':
        return unlocked(range, rules);
      case 'postpone':
        return postponed(range, dueTime(now, delayMs ?? 0), rules);
      case 'release':
        this.#counters.released += sizeOf(range);
        return released(range, dueTime(now, delayMs ?? retryDelayMs(range, rules)), rules);
      case 'reject':
      case 'deadLettered':
        this.#counters.rejected += sizeOf(range);
        return rejected(range, name === 'deadLettered', rules);
    }
  }

  /**
   * Applies an event to the unfinished offsets of a span, and splits the ranges at its ends. `nextOf` returns its
   * argument for a range that the event does not concern.
   */
  #apply(event: JobEvent, span: Span, nextOf: (range: Range) => Next): void {
    for (const range of this.#all.overlapping(span)) {
      const firstOffset = Math.max(span.firstOffset, range.firstOffset);
      const lastOffset = Math.min(span.lastOffset, range.lastOffset);
      const before = { ...range, firstOffset, lastOffset };
      const after = nextOf(before);
      if (after === before) continue;
      assertTransition(event, before.state, after.state);
      this.#jobs.delete(range);
      if (range.firstOffset < firstOffset) this.#jobs.add({ ...range, lastOffset: firstOffset - 1 });
      if (lastOffset < range.lastOffset) this.#jobs.add({ ...range, firstOffset: lastOffset + 1 });
      if (after.state === 'dead') this.#recordDeath(before, after);
      else if (after.state === 'finished' || after.state === 'undelivered') this.#changed.add(before);
      else this.#replace(before, after);
      if (this.order && !('firstOffset' in after)) this.order.end(before, event !== 'skip');
    }
  }

  #replace(before: Range, after: Range): void {
    const deliveries = after.deliveryCount - before.deliveryCount;
    const mayCount = before.state === 'acquired' && (needsLetter(after) || !isLastDelivery(before, this.#rules));
    assert(deliveries === 0 || (deliveries === 1 && mayCount), 'Q4: a delivery counts once, and within the limit');
    this.#jobs.add(after);
    const isSame = deliveries === 0 && after.outcome === before.outcome && after.failureCount === before.failureCount;
    if (!isSame || after.dueMs > before.dueMs) this.#changed.add(before);
  }

  #recordDeath(range: Range, { state, cause, hasLetter, deliveryCount }: Death): void {
    assert(hasLetter || this.#rules.deadLetterTopic === undefined, 'Q5: a job has its letter before it is dead');
    const totals = this.#totals;
    const diedAtSeconds = Math.floor(this.#wallMs / 1_000);
    for (let offset = range.firstOffset; offset <= range.lastOffset; offset++) {
      this.deadJobs.add({ offset, state, cause, hasLetter, deliveryCount, diedAtSeconds });
    }
    this.#changed.add(range);
    this.#counters[hasLetter ? 'deadLetters' : 'discarded'] += sizeOf(range);
    totals.dead += sizeOf(range);
    if (hasLetter) totals.deadLetterTopic = range.lock?.holder.deadLetterTopic ?? totals.deadLetterTopic;
    else totals.discarded += sizeOf(range);
  }
}

function lockedUntil(range: Range, untilMs: number): Range {
  return { ...range, lock: { ...(range.lock as Lock), untilMs } };
}

function dueTime({ wallMs }: Now, delayMs: number): number {
  return delayMs === 0 ? 0 : Math.ceil(wallMs + delayMs);
}

import type { shareState } from '@naru/rpc';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Holder, Span } from './ranges.ts';
import { ShareCounters, type ShareRules } from './share-rules.ts';
import { type Offer, ShareState } from './share-state.ts';

const timing = { lockDurationMs: 100, retryBackoffMs: 10, retryBackoffMaxMs: 30, canRenew: true };

interface Job {
  count: number;
  state: 'available' | 'abandoned' | 'rejected' | 'exhausted';
  failures: number;
  isIsolated?: boolean;
  dueMs: number;
  owner?: Holder | undefined;
  untilMs?: number;
}

const offsetsOf = ({ firstOffset, lastOffset }: Span): number[] =>
  Array.from({ length: lastOffset - firstOffset + 1 }, (_, i) => firstOffset + i);

/** Applies each step to the state machine and to a model with one entry for each unfinished offset. */
class World {
  readonly holders: Holder[] = [0, 1, 2, 3].map((i) => ({
    isWorker: i > 0,
    writesDeadLetters: i === 2,
    suspect: undefined,
  }));
  readonly jobs = new Map<number, Job>();
  readonly slots = new Map<number, shareState.ShareSlot>();
  readonly pages = new Map<number, shareState.ShareDeadJobPage>();
  readonly deadJobs = new Map<number, 'dead' | 'requeued'>();
  readonly rules: ShareRules;
  head = { nextOffset: 250, lastBatchEpoch: 0, dead: 0 };
  next = 250;
  dead = 0;
  logStart = 0;
  now = { monotonicMs: 0, wallMs: 5_000 };
  state: ShareState;

  constructor(rules: ShareRules) {
    this.rules = rules;
    this.state = this.load();
  }

  load(): ShareState {
    return new ShareState(
      { head: this.head, slots: [...this.slots.values()], deadJobs: { pages: [...this.pages.values()] } },
      this.rules,
      new ShareCounters(),
      this.now,
    );
  }

  where(matches: (job: Job, offset: number) => boolean): [number, Job][] {
    return [...this.jobs].filter(([offset, job]) => matches(job, offset)).sort(([a], [b]) => a - b);
  }

  die(offset: number): void {
    this.jobs.delete(offset);
    this.deadJobs.set(offset, 'dead');
    this.dead++;
  }

  fail([offset, job]: [number, Job], state: Job['state'], dueMs = 0, hasCrashed = false): void {
    const isLast = job.count + 1 === this.rules.deliveryCountLimit;
    const isolates = job.owner?.isWorker;
    if (state === 'available') job.failures++;
    const isGuilty = hasCrashed ? job.isIsolated : job.failures === this.rules.deliveryCountLimit;
    if (job.state === 'exhausted') job.dueMs = dueMs;
    else if (!isLast) Object.assign(job, { count: job.count + 1, state, dueMs });
    else if (isolates && !isGuilty) Object.assign(job, { state, dueMs });
    else if (!isolates && hasCrashed && job.state === 'available') job.state = 'abandoned';
    else if (!this.rules.deadLetterTopic && !job.owner?.writesDeadLetters) this.die(offset);
    else Object.assign(job, { count: job.count + 1, state: 'exhausted' });
    job.owner = undefined;
  }

  expectedOffer(holder: Holder, takesSuspect: boolean): number | undefined {
    const { deliveryCountLimit: limit, deadLetterTopic, locksMax } = this.rules;
    const isSuspect = (job: Job) => job.state === 'abandoned' && limit - job.count <= 2;
    const first = (matches: (job: Job) => boolean) =>
      this.where((job) => !job.owner && !job.dueMs && matches(job))[0]?.[0];
    const held = this.where((job) => job.owner === holder && isSuspect(job));
    expect(held.length).toBeLessThan(2);
    if (held[0]?.[1].count === limit - 1) return undefined;
    return (
      first((job) => job.state === 'exhausted' && holder.writesDeadLetters && !deadLetterTopic) ??
      first((job) => isSuspect(job) && takesSuspect && held.length === 0) ??
      first((job) => job.state === 'available' || (job.state === 'abandoned' && !isSuspect(job))) ??
      (this.where((job) => job.owner !== undefined).length < locksMax && this.offsetsIn('requeued').length === 0
        ? this.next
        : undefined)
    );
  }

  acquire(holder: Holder, a: number, b: number): void {
    const offer = this.state.offer(holder, 1e9, b > 1);
    expect(offer?.firstOffset).toBe(this.expectedOffer(holder, b > 1));
    if (offer === undefined) return;
    const acquired = this.state.acquire(
      holder,
      { ...offer, lastOffset: Math.min(offer.lastOffset, offer.firstOffset + a) },
      this.now,
    );
    for (const offset of offsetsOf(acquired)) {
      if (offset === this.next) this.jobs.set(this.next++, { count: 0, failures: 0, state: 'available', dueMs: 0 });
      const job = this.jobs.get(offset) as Job;
      expect([job.owner, job.dueMs, Math.min(job.count + 1, this.rules.deliveryCountLimit)]).toEqual([
        undefined,
        0,
        acquired.deliveryCount,
      ]);
      if (!acquired.isExhausted) expect(acquired.failureCount).toBe(job.failures);
      Object.assign(job, { owner: holder, isIsolated: false, untilMs: this.now.monotonicMs + 100 });
    }
  }

  acknowledge(holder: Holder, a: number, b: number): void {
    const own = this.where((job) => job.owner === holder);
    const firstOffset = own[a % own.length]?.[0] ?? this.state.startOffset;
    const ack = {
      firstOffset,
      lastOffset: firstOffset + (a % 3),
      type: b > 8 ? 2 : b,
      delayMs: b === 7 ? 15 : undefined,
    };
    const isValid = offsetsOf(ack).every((offset) => this.jobs.get(offset)?.owner === holder);
    expect(this.state.acknowledge(holder, [ack], this.now) === undefined).toBe(isValid);
    for (const [offset, job] of this.where((_, at) => isValid && offsetsOf(ack).includes(at))) {
      if (ack.type <= 1) this.jobs.delete(offset);
      else if (ack.type === 2) this.fail([offset, job], 'available', this.now.wallMs + ([10, 20][job.count] ?? 30));
      else if (ack.type === 4) job.untilMs = this.now.monotonicMs + 100;
      else if (ack.type === 5) job.owner = undefined;
      else if (ack.type === 7) this.postpone(job);
      else if (ack.type === 8) job.isIsolated = true;
      else if ((ack.type === 6 && holder.isWorker) || !this.rules.deadLetterTopic) this.die(offset);
      else Object.assign(job, { count: job.count + 1, state: 'rejected', owner: undefined });
    }
  }

  postpone(job: Job): void {
    if (job.state === 'abandoned') job.state = 'available';
    Object.assign(job, { owner: undefined, dueMs: this.now.wallMs + 15 });
  }

  offsetsIn(state: 'dead' | 'requeued'): number[] {
    const offsets = [...this.deadJobs.keys()].filter((offset) => this.deadJobs.get(offset) === state);
    return offsets.filter((offset) => offset >= this.logStart).sort((a, b) => a - b);
  }

  /** The request also names offsets that are not dead. */
  retry(holder: Holder, a: number): void {
    this.write();
    this.pass(holder, 0, 1);
    const dead = this.offsetsIn('dead');
    expect(this.state.deadJobs.list(0, 1_000, () => true).map(({ offset }) => offset)).toEqual(dead);
    const chosen = dead.filter((offset) => (offset + a) % 3 > 0);
    expect(this.state.retry(new Set([...chosen, ...this.jobs.keys(), this.next]))).toBe(true);
    for (const offset of chosen) this.deadJobs.set(offset, 'requeued');
    this.dead -= chosen.length;
  }

  admit(): void {
    this.write();
    this.state.admitRequeued();
    const { locksMax, deliveryCountLimit: limit } = this.rules;
    const isAvailable = (job: Job) => job.state === 'available' || (job.state === 'abandoned' && limit - job.count > 2);
    const room = locksMax - this.where((job) => job.owner !== undefined || (!job.dueMs && isAvailable(job))).length;
    for (const offset of this.offsetsIn('requeued').slice(0, Math.max(0, room))) {
      this.deadJobs.delete(offset);
      this.jobs.set(offset, { count: 0, failures: 0, state: 'available', dueMs: 0 });
    }
  }

  close(holder: Holder, a: number): void {
    const hasCrashed = a > 3;
    this.state.release(holder, hasCrashed);
    for (const entry of this.where((job) => job.owner === holder)) {
      if (holder.isWorker && !hasCrashed) entry[1].owner = undefined;
      else this.fail(entry, 'abandoned', 0, hasCrashed);
    }
  }

  pass(_: Holder, a: number, b: number): void {
    this.now = { monotonicMs: this.now.monotonicMs + a * 5, wallMs: this.now.wallMs + a * 5 };
    if (b === 0) this.logStart = Math.max(this.logStart, this.state.startOffset + a);
    this.state.advance(this.now, this.logStart);
    for (const [offset, job] of this.jobs) {
      if (job.owner && (job.untilMs as number) <= this.now.monotonicMs)
        this.fail([offset, job], 'abandoned', 0, job.owner.isWorker);
      if (job.dueMs <= this.now.wallMs) job.dueMs = 0;
      if (offset < this.logStart && !job.owner && !this.awaitsBroker(job)) this.jobs.delete(offset);
    }
    this.next = Math.max(this.next, this.logStart);
  }

  awaitsBroker({ state }: Job): boolean {
    return this.rules.deadLetterTopic !== undefined && (state === 'rejected' || state === 'exhausted');
  }

  /** The larger gaps lead into the next block, and into another block of the same slot. */
  gap(_: Holder, a: number): void {
    const size = [250, 64 * 256][a % 4] ?? 1;
    this.state.skip({ firstOffset: this.next, lastOffset: this.next + size - 1 });
    this.next += size;
  }

  letter(): void {
    for (const [offset] of this.where((job) => this.awaitsBroker(job)).slice(0, 2)) {
      this.state.endLetter({ firstOffset: offset, lastOffset: offset }, true);
      this.die(offset);
    }
  }

  write(): void {
    if (!this.state.hasChanges) return;
    const { head, slots, deadJobs } = this.state.takeChanges();
    for (const page of deadJobs.pages) this.pages.set(page.index, page);
    this.head = head;
    for (const slot of slots) {
      if (slot.ranges.length === 0) expect(this.slots.delete(slot.index)).toBe(true);
      else this.slots.set(slot.index, slot);
      for (const offset of slot.ranges.flatMap(offsetsOf)) expect((offset >> 8) % 64).toBe(slot.index);
    }
  }

  /** A new leader may forget only that records were in their first delivery. */
  elect(holder: Holder, a: number, b: number): void {
    this.write();
    this.state.close();
    this.state = this.load();
    for (; this.next > this.head.nextOffset; this.jobs.delete(this.next))
      expect(this.jobs.get(--this.next)?.count).toBe(0);
    for (const job of this.jobs.values()) job.owner = undefined;
    if (b === 0) {
      this.next -= a;
      this.state.rewind(this.next, 0);
      for (const offset of this.deadJobs.keys()) if (offset >= this.next) this.deadJobs.delete(offset);
      for (const [offset] of this.where((_, at) => at >= this.next)) this.jobs.delete(offset);
    }
    this.pass(holder, 0, 1);
  }

  check(): void {
    const line = (offset: number, { count, state, dueMs, owner }: Omit<Job, 'failures'>) =>
      `${offset} ${count} ${state} ${dueMs} ${this.holders.indexOf(owner as Holder)}`;
    const actual = this.state.ranges.flatMap(({ deliveryCount: count, outcome, dueMs, lock, ...span }) =>
      offsetsOf(span).map((at) =>
        line(at, { count, state: outcome === 'released' ? 'available' : outcome, dueMs, owner: lock?.holder }),
      ),
    );
    expect(actual.join('\n')).toBe(
      this.where(() => true)
        .map((entry) => line(...entry))
        .join('\n'),
    );
    const { lag, dead, locked, delayed } = this.state.progress(this.next + 3);
    const counts = [this.where((job) => job.owner !== undefined).length, this.where((job) => job.dueMs > 0).length];
    expect(`${[lag, dead, locked, delayed]}`).toBe(
      `${[this.jobs.size + this.offsetsIn('requeued').length + 3, this.dead, ...counts]}`,
    );
  }
}

test('Q1, Q3, Q4, Q8: the ranges and their stored form agree with a model that has one entry per offset', () => {
  const action = fc.oneof(
    { weight: 3, arbitrary: fc.constantFrom('acquire', 'acknowledge') },
    { weight: 2, arbitrary: fc.constantFrom('pass', 'close', 'write') },
    { weight: 1, arbitrary: fc.constantFrom('gap', 'letter', 'elect', 'retry', 'admit') },
  );
  const steps = fc.array(fc.tuple(action, fc.nat(3), fc.nat(9), fc.nat(11)), { maxLength: 120, size: 'max' });
  const rules = fc.record({
    deliveryCountLimit: fc.integer({ min: 2, max: 4 }),
    deadLetterTopic: fc.constantFrom('dlq', undefined),
  });
  const property = fc.property(rules, steps, (varied, all) => {
    const world = new World({ ...timing, locksMax: 15, ...varied });
    for (const [name, holder, a, b] of all) {
      world[name](world.holders[holder] as Holder, a, b);
      world.check();
    }
  });
  fc.assert(property, { numRuns: Number(process.env.NARU_SEEDS ?? 150) });
});

test('row 94: 10,000 unfinished records stop new deliveries, but not retries or storage', () => {
  const world = new World({ ...timing, locksMax: 2_000, deliveryCountLimit: 5, deadLetterTopic: undefined });
  const { state, now } = world;
  const holder = world.holders[0] as Holder;
  const acquired = state.acquire(holder, state.offer(holder, 1e9, true) as Offer, now);
  state.acknowledge(holder, [{ ...acquired, type: 2 }], now);
  expect([state.limit, state.offer(holder, 1e9, true)]).toEqual(['unfinished', undefined]);
  expect(state.takeChanges().slots.flatMap(({ ranges }) => ranges.flatMap(offsetsOf))).toHaveLength(10_000);
  state.advance({ monotonicMs: 10, wallMs: now.wallMs + 10 }, 0);
  expect(state.offer(holder, 1e9, true)).toMatchObject({ kind: 'retry', firstOffset: 250 });
});

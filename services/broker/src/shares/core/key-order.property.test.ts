import assert from 'node:assert/strict';
import { ackTypes, type shareState } from '@naru/rpc';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeShareValue } from '../../groups/records/share-group-records.ts';
import { ShareGroupState, type StoredPartition } from '../../groups/share/group-state.ts';
import { describeProgress, loadProgress, startProgress, writeProgress } from '../../groups/share/progress.ts';
import type { ShareDecision } from '../../groups/share/share-group.ts';
import { noKey } from './key-order.ts';
import { type Holder, offsetsOf, spanAt } from './ranges.ts';
import { ShareCounters, type ShareRules } from './share-rules.ts';
import { ShareState, type StoredState } from './share-state.ts';

const key = { groupId: 'g', topicId: 'AAECAwQFBgcICQoLDA0ODw', partition: 0 };
const usual = { lockDurationMs: 100, retryBackoffMs: 10, retryBackoffMaxMs: 10, canRenew: true, locksMax: 20_000 };
const holder = (): Holder => ({ isWorker: true, writesDeadLetters: false, suspect: undefined });

/** Q9 as a model: `unfinished` is what a new leader would deliver. */
function hasTurn(offset: number, unfinished: Iterable<number>, keyOf: (offset: number) => unknown, limit = 0): boolean {
  const earlier = [...unfinished].filter((other) => other < offset && keyOf(other) === keyOf(offset));
  return limit === 0 || keyOf(offset) === noKey || earlier.length < limit;
}

/** A leader's state machine with the coordinator's storage. */
class Queue {
  readonly group = new ShareGroupState();
  readonly now = { monotonicMs: 0, wallMs: 1 };
  rules: ShareRules;
  holder = holder();
  state: ShareState;
  inFlight: StoredState | undefined;
  writtenBytes = 0;

  constructor(keyConcurrency: number, nextOffset = 0) {
    this.rules = { ...usual, deliveryCountLimit: 1_000, deadLetterTopic: undefined, keyConcurrency };
    this.apply(startProgress(this.group, key, { stateEpoch: 0, leaderEpoch: 0, nextOffset, initialPartitions: 1 }));
    this.state = this.load();
  }

  get stored() {
    return this.group.partitions[0] as StoredPartition & { head: object };
  }

  apply(decision: ShareDecision): void {
    const records = decision.ok ? decision.records : expect.unreachable(decision.error);
    for (const record of records) this.group.apply(record);
    this.writtenBytes = records.reduce((sum, record) => sum + (encodeShareValue(record)?.length ?? 0), 0);
  }

  load(): ShareState {
    const loaded = loadProgress(this.stored, this.stored.head, true) as StoredState;
    return new ShareState(loaded, this.rules, new ShareCounters(), this.now);
  }

  commit(changes: StoredState): void {
    const numbers = { leaderEpoch: 0, stateEpoch: 0, sequence: this.stored.head.sequence + 1 };
    this.apply(writeProgress(this.group, { key, ...numbers, ...changes } as shareState.ShareStateWrite));
    this.state.order?.onStored();
  }

  take(endOffset: number, count = Infinity): number[] {
    const offer = this.state.offer(this.holder, endOffset, true);
    if (offer === undefined) return [];
    const lastOffset = Math.min(offer.lastOffset, offer.firstOffset + count - 1);
    return offsetsOf(this.state.acquire(this.holder, { ...offer, lastOffset }, this.now));
  }

  settle(offset: number, type: number): void {
    expect(this.state.acknowledge(this.holder, [{ ...spanAt(offset), type }], this.now)).toBeUndefined();
  }
}

/** Each step also changes plain sets of offsets. The offsets are above 32 bits, and lie in two blocks. */
class World extends Queue {
  readonly log: Map<number, number>;
  readonly end: number;
  /** The unfinished jobs on the leader, in the write in flight, and on the coordinator. */
  unfinished: Set<number>;
  written = new Set<number>();
  durable: Set<number>;
  readonly running = new Set<number>();
  readonly retried = new Set<number>();
  logStart = 2 ** 33 - 11;

  constructor(limit: number, keys: number[]) {
    super(limit, 2 ** 33 - 11);
    this.log = new Map(keys.map((hash, i) => [this.logStart + i, hash]));
    this.end = this.logStart + keys.length;
    this.unfinished = new Set(this.log.keys());
    this.durable = new Set(this.unfinished);
  }

  /** A retried dead job has lost its place, and a deleted job has no key. */
  mayRun(offset: number): boolean {
    const others = [...this.durable].filter((other) => other >= this.logStart && !this.retried.has(other));
    return hasTurn(offset, others, (at) => this.log.get(at), this.rules.keyConcurrency);
  }

  index(count: number): void {
    for (let left = 4 * count; left > 0 && this.state.offsetToIndex < this.end; left--) {
      const offset = this.state.offsetToIndex;
      if (offset < this.logStart) this.state.indexGap(spanAt(offset));
      else this.state.index(offset, this.log.get(offset) as number);
    }
  }

  acquire(count: number): boolean {
    const offsets = this.take(this.end, count + 1);
    for (const offset of offsets) {
      expect(this.unfinished.has(offset) && !this.running.has(offset), 'Q2, Q3').toBe(true);
      expect(this.retried.has(offset) || this.mayRun(offset), 'Q9').toBe(true);
      this.running.add(offset);
    }
    return offsets.length > 0;
  }

  acknowledge(a: number, b: number): void {
    const offset = [...this.running][a % this.running.size];
    const { accept, reject, release, postpone } = ackTypes;
    const type = [accept, reject, release, release, postpone, ackTypes.return][b] ?? accept;
    if (offset === undefined) return;
    this.settle(offset, type);
    this.running.delete(offset);
    if (type === accept || type === reject) this.unfinished.delete(offset);
  }

  crash(): void {
    this.state.release(this.holder, true);
    this.running.clear();
  }

  write(): void {
    if (this.inFlight !== undefined) {
      this.commit(this.inFlight);
      [this.inFlight, this.durable] = [undefined, this.written];
      this.state.admitRequeued();
      const end = { endOffset: this.end, logStartOffset: 0, stateEpoch: -1, errorCode: 0, progress: undefined };
      expect(describeProgress(this.stored, end, 0)?.lag, 'the stored lag').toBe(this.durable.size);
    } else if (this.state.hasChanges)
      [this.inFlight, this.written] = [this.state.takeChanges(), new Set(this.unfinished)];
    else this.state.admitRequeued();
  }

  /** The write in flight is lost. */
  elect(): void {
    [this.state, this.inFlight, this.unfinished] = [this.load(), undefined, new Set(this.durable)];
    this.running.clear();
  }

  configure(limit: number): void {
    this.rules = { ...this.rules, keyConcurrency: limit % 3 };
    this.state.configure(this.rules);
  }

  retry(): void {
    const offsets = this.state.deadJobs.list(this.logStart, 2, () => true).map(({ offset }) => offset);
    this.state.retry(new Set(offsets));
    for (const offset of offsets) for (const set of [this.unfinished, this.retried]) set.add(offset);
  }

  expire(count: number): void {
    this.logStart = Math.min(this.end, this.logStart + (count % 3));
  }

  advance(ms: number): void {
    this.now.wallMs += ms;
    this.state.advance(this.now, this.logStart);
    for (const offset of this.unfinished)
      if (offset < this.logStart && !this.running.has(offset)) this.unfinished.delete(offset);
    expect(this.state.progress(this.end).lag, 'Q1').toBe(this.unfinished.size);
  }

  /** Each indexed job without a turn is counted once, behind the first job of its key that has one. */
  checkLines(): void {
    const { order, nextOffset } = this.state;
    if (order === undefined || this.retried.size > 0) return;
    const jobs = [...this.log.keys()].filter(
      (at) => at >= this.logStart && at < nextOffset && !order.unindexed.has(at),
    );
    const expected = new Map<unknown, number>();
    for (const hash of jobs.filter((at) => this.unfinished.has(at) && !order.hasTurn(at)).map((at) => this.log.get(at)))
      expected.set(hash, (expected.get(hash) ?? 0) + 1);
    for (const { offset, waitingJobs, lastOffset } of order.lines(this.logStart)) {
      const hash = this.log.get(offset);
      assert(waitingJobs === expected.get(hash) && expected.delete(hash) && this.log.get(lastOffset) === hash);
      assert(
        order.hasTurn(offset) && !jobs.some((at) => at < offset && this.log.get(at) === hash && order.hasTurn(at)),
      );
    }
    assert.equal(expected.size, 0);
  }

  /** Q7: once everything is stored, read and due, every job that has a turn is delivered. */
  fill(): void {
    this.advance(10);
    for (let i = 0; i < 6; i++) this.write();
    do {
      this.advance(0);
      this.index(Infinity);
    } while (this.acquire(9));
    // A job that is out of order, or whose record is deleted, also keeps its key busy.
    const odd = [...this.unfinished].filter((offset) => this.retried.has(offset) || offset < this.logStart);
    const idle = [...this.unfinished].filter((offset) => !this.running.has(offset) && this.mayRun(offset));
    expect(idle.filter((offset) => odd.every((other) => this.log.get(other) !== this.log.get(offset)))).toEqual([]);
  }
}

test('Q9: exactly the first unfinished jobs of each key are delivered, and no job is lost', () => {
  const action = fc.oneof(
    { weight: 8, arbitrary: fc.constantFrom('index', 'acquire', 'acknowledge', 'write') },
    { weight: 2, arbitrary: fc.constantFrom('fill', 'elect', 'crash', 'configure', 'retry', 'expire') },
  );
  const steps = fc.array(fc.tuple(action, fc.nat(9), fc.nat(9)), { maxLength: 150, size: 'max' });
  const keys = fc.array(fc.constantFrom(noKey, 0, 0, 0, 1, 1, 2, 3), { maxLength: 40, size: 'max' });
  const property = fc.property(fc.nat(2), keys, steps, (limit, log, all) => {
    const world = new World(limit, log);
    for (const [name, a, b] of all) {
      world[name](a, b);
      world.advance(1);
      world.checkLines();
    }
    for (world.fill(); world.running.size > 0; world.fill()) while (world.running.size > 0) world.acknowledge(0, 0);
    expect([...world.durable]).toEqual([]);
    expect(world.state.order?.indexedCount ?? 0).toBe(0);
  });
  fc.assert(property, { numRuns: Number(process.env.NARU_SEEDS ?? 150) });
});

test('a new leader knows a burst that fills whole blocks, and cuts it back to a shorter log', () => {
  const queue = new Queue(1);
  for (let offset = 0; offset < 2_000; offset++) queue.state.index(offset, Number(offset === 1_000));
  expect([queue.take(1e9), queue.take(1e9)]).toEqual([[0], [1_000]]);
  queue.settle(1_000, ackTypes.accept);
  queue.commit(queue.state.takeChanges());
  const { order, nextOffset } = queue.load();
  const runs = order?.waiting.runsIn({ firstOffset: 0, lastOffset: 1e9 });
  expect([runs, nextOffset]).toEqual([[{ firstOffset: 0, lastOffset: 999 }], 1_001]);
  queue.state = queue.load();
  queue.state.rewind(300, 0);
  queue.commit(queue.state.takeChanges());
  expect(describeProgress(queue.stored, { endOffset: 310 } as never, 0)?.lag).toBe(310);
});

test('the largest state fits into one write, and the look-ahead continues when its key advances', () => {
  const queue = new Queue(1);
  const { state } = queue;
  // Each failed job splits a bitmap, and the gaps keep the bitmaps from becoming plain ranges.
  for (let offset = 0; offset < Infinity; offset = state.offsetToIndex) {
    if (offset % 16 === 15) state.indexGap(spanAt(offset));
    else state.index(offset, offset % 96 === 50 && offset < 959_000 ? offset : 0);
  }
  expect(state.nextOffset).toBeGreaterThan(1_000_000);
  for (let taken = queue.take(1e9); taken.length > 0; taken = queue.take(1e9))
    if (taken[0] !== 0) queue.settle(taken[0] as number, ackTypes.release);
  expect(state.progress(0).delayed).toBeGreaterThan(9_900);
  queue.commit(state.takeChanges());
  // The rest is for counts of failures, pages of dead jobs and keys of records.
  expect(queue.writtenBytes).toBeLessThan(1_048_576 - 60_000 - 60_000);
  expect(queue.load().progress(2e6).lag).toBe(state.progress(2e6).lag);
  state.advance(queue.now, 512);
  expect(state.offsetToIndex).toBe(state.nextOffset);
});

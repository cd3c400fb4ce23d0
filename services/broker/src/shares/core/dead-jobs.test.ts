import { ackTypes, type shareState } from '@naru/rpc';
import { expect, test } from 'vitest';
import { DeadJobs } from './dead-jobs.ts';
import { ShareCounters } from './share-rules.ts';
import { type Offer, ShareState } from './share-state.ts';

const death = { state: 'dead', cause: 'rejected', hasLetter: false, deliveryCount: 5, diedAtSeconds: 2e9 } as const;
const now = { monotonicMs: 0, wallMs: 0 };
const timing = { lockDurationMs: 1, retryBackoffMs: 0, retryBackoffMaxMs: 0, canRenew: true };
const rules = { ...timing, locksMax: 2_000, deliveryCountLimit: 5, deadLetterTopic: undefined };
const offsetsOf = (jobs: readonly { offset: number }[]): number[] => jobs.map(({ offset }) => offset);

test('Q8: jobs that die in any order are listed, retried and expired in writes of bounded size', () => {
  const stored = new Map<number, shareState.ShareDeadJobPage>();
  let jobs = new DeadJobs([]);
  const writeAndReload = (): void => {
    const { pages } = jobs.takeChanges();
    expect(pages.length).toBeLessThanOrEqual(32);
    for (const page of pages) stored.set(page.index, page);
    jobs = new DeadJobs([...stored.values()]);
  };
  const all = Array.from({ length: 20_000 }, (_, i) => i * 1_000_003);
  for (const i of all.keys()) {
    jobs.add({ ...death, offset: all[(i * 7_919) % all.length] as number });
    if (i % 2_000 === 1_999) writeAndReload();
  }
  expect(offsetsOf(jobs.list(1, 700, () => true))).toEqual(all.slice(1, 701));
  const chosen = all.filter((_, i) => i % 11 === 0);
  let writes = 0;
  for (let isComplete = false; !isComplete; writes++) {
    isComplete = jobs.retry(new Set(chosen)).isComplete;
    writeAndReload();
  }
  expect([writes, jobs.counts]).toEqual([3, { dead: all.length - chosen.length, requeued: chosen.length }]);
  let lost = 0;
  for (let i = 0; i < 3; i++, writeAndReload()) lost += jobs.expire(all[11_000] as number);
  const taken: number[] = [];
  for (; jobs.counts.requeued > 0; writeAndReload()) taken.push(...offsetsOf(jobs.takeRequeued(300)));
  expect([lost, taken.sort((a, b) => a - b)]).toEqual([1_000, chosen.slice(1_000)]);
});

test('beyond 100,000 dead jobs the oldest are evicted, and those without a letter are counted as a loss', () => {
  const blank = { head: { nextOffset: 0, lastBatchEpoch: 0, dead: 0 }, slots: [], deadJobs: { pages: [] } };
  const state = new ShareState(blank, rules, new ShareCounters(), now);
  const holder = { isWorker: true, writesDeadLetters: false, suspect: undefined };
  const failUpTo = (endOffset: number, type: number): shareState.ShareHead => {
    while (state.nextOffset < endOffset) {
      if (state.availableCount(endOffset) === 0) state.takeChanges();
      const acquired = state.acquire(holder, state.offer(holder, endOffset, true) as Offer, now);
      state.acknowledge(holder, [{ ...acquired, type }], now);
    }
    return state.takeChanges().head;
  };
  failUpTo(100, ackTypes.deadLettered);
  expect(failUpTo(100_100, ackTypes.reject)).toMatchObject({ dead: 100_100, discarded: 100_000, evicted: 0 });
  expect(failUpTo(100_700, ackTypes.reject)).toMatchObject({ dead: 100_700, discarded: 100_600, evicted: 600 });
  expect([state.deadJobs.counts.dead, offsetsOf(state.deadJobs.list(0, 1, () => true))]).toEqual([100_000, [700]]);
});

test('pages that release 0.4.0 has not updated with their head and slots cause no second job and no negative total', () => {
  const stale = new DeadJobs([]);
  for (const offset of [1, 2, 3, 10]) stale.add({ ...death, offset });
  stale.takeChanges();
  stale.retry(new Set([1]));
  const admitted = { firstOffset: 1, lastOffset: 1, deliveryCount: 0, state: 0, dueMs: 0 };
  const head = { nextOffset: 5, lastBatchEpoch: 0, dead: 0 };
  const stored = { head, slots: [{ index: 0, ranges: [admitted] }], deadJobs: stale.takeChanges() };
  const state = new ShareState(stored, rules, new ShareCounters(), now);
  expect([offsetsOf(state.deadJobs.list(0, 9, () => true)), state.takeChanges().head.dead]).toEqual([[2, 3], 2]);
  state.admitRequeued();
  expect(state.progress(5)).toMatchObject({ lag: 1 });
  state.retry(new Set([2]));
  expect(state.progress(5)).toMatchObject({ dead: 1, discarded: 0 });
});

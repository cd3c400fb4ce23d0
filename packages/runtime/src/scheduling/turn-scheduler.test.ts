import { expect, test } from 'vitest';
import { longWorkOf, TurnScheduler } from './turn-scheduler.ts';

/** A scheduler whose clock and turns the test controls. */
function setUp() {
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs };
  const due: (() => void)[] = [];
  const nextTurn = (callback: () => void) => {
    due.push(callback);
    return { cancel: () => {} };
  };
  const turn = (): void => {
    for (const callback of due.splice(0)) callback();
  };
  return { clock, due, turn, scheduler: new TurnScheduler({ clock, timers: { nextTurn } }) };
}

test('the turn after a long step is left to other work', () => {
  const { scheduler, turn } = setUp();
  let steps = 0;
  scheduler.spend(40);
  scheduler.later(() => steps++);
  turn();
  expect(steps).toBe(0);
  turn();
  expect(steps).toBe(1);
});

test.each([
  { items: 1_000, itemMs: 0, atOnce: 1_000 },
  { items: 1_500, itemMs: 0, atOnce: 1_000 },
  { items: 20, itemMs: 4, atOnce: 3 },
])('of $items items that take $itemMs ms, $atOnce are collected at once', async ({ items, itemMs, atOnce }) => {
  const { scheduler, clock, due, turn } = setUp();
  const list = Array.from({ length: items }, (_, i) => i);
  let count = 0;
  const results = scheduler.collect(list, (item, i) => {
    count++;
    clock.nowMs += itemMs;
    return item + i;
  });
  expect([count, Array.isArray(results)]).toEqual([atOnce, atOnce === items]);
  while (due.length > 0) turn();
  expect(await results).toEqual(list.map((item) => 2 * item));
});

test('slow items start in several turns, and an early failure reaches the caller', async () => {
  const { scheduler, clock, turn } = setUp();
  const results = scheduler.map([0, 1, 2, 3], async (item) => {
    clock.nowMs += 6;
    if (item === 0) throw new Error('failed');
  });
  await new Promise(setImmediate);
  expect(clock.nowMs).toBe(12);
  turn();
  await expect(results).rejects.toThrow('failed');
  expect(clock.nowMs).toBe(24);
});

test('waiting steps progress although every turn contains a long step', () => {
  const { scheduler, turn } = setUp();
  let steps = 0;
  for (let i = 0; i < 10; i++) {
    scheduler.later(() => {
      steps++;
      scheduler.spend(10);
    });
  }
  for (let i = 0; i < 10; i++) {
    scheduler.spend(40);
    turn();
  }
  expect(steps).toBe(5);
});

test('work that follows a waiting step uses up the turn even if nothing reports it', () => {
  const { scheduler, clock, turn } = setUp();
  scheduler.later(() => {});
  turn();
  clock.nowMs += 9;
  expect(scheduler.isSpent).toBe(false);
  clock.nowMs += 1;
  expect(scheduler.isSpent).toBe(true);
});

test('idle time does not count, and an idle scheduler requests no turns', () => {
  const { scheduler, clock, due, turn } = setUp();
  scheduler.later(() => scheduler.spend(40));
  for (let i = 0; i < 3; i++) turn();
  clock.nowMs += 1_000;
  expect(scheduler.isSpent).toBe(false);
  expect(due).toEqual([]);
});

test('walks share the time of a turn, and a short one does not wait for a long one', async () => {
  const { scheduler, clock, turn } = setUp();
  let visited = '';
  const visit = (letter: string) => {
    visited += letter;
    clock.nowMs += 5;
  };
  const walks = [scheduler.each('aaaaaaaa', visit), scheduler.each('bb', visit)];
  expect(visited).toBe('aa');
  turn();
  expect(visited).toBe('aaaa');
  for (let i = 0; i < 6; i++) turn();
  await Promise.all(walks);
  expect(visited).toBe('aaaabbaaaa');
});

test('a walk that fails in a later turn rejects its promise, and the others continue', async () => {
  const { scheduler, turn } = setUp();
  scheduler.spend(10);
  const walks = Promise.allSettled([scheduler.each(['{'], JSON.parse), scheduler.each(['{}'], JSON.parse)]);
  turn();
  expect((await walks).map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
});

test.each([
  [0, 1],
  [19, 5],
  [500, 10],
])('beside %d ms of other work in each turn, long work gets %d ms', (otherMs, ownMs) => {
  let nowMs = 0;
  const due: (() => void)[] = [];
  const nextTurn = (callback: () => void) => {
    due.push(callback);
    return { cancel: () => {} };
  };
  void longWorkOf({ clock: { monotonicMs: () => nowMs }, timers: { nextTurn } }).each(Array(1_000), () => nowMs++);
  const turnsMs = Array.from({ length: 6 }, () => {
    nowMs += otherMs;
    const startMs = nowMs;
    due.shift()?.();
    return nowMs - startMs;
  });
  expect(turnsMs.at(-1)).toBe(ownMs);
});

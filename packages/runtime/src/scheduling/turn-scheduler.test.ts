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

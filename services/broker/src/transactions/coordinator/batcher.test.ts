import { type Timers, TurnEnd } from '@naru/runtime';
import { expect, test } from 'vitest';
import { Batcher } from './batcher.ts';

function make() {
  const due = { turn: new Set<() => void>(), timer: new Set<() => void>() };
  const set = (calls: Set<() => void>, call: () => void) => {
    calls.add(call);
    return { cancel: () => void calls.delete(call) };
  };
  const timers: Timers = { after: (_, call) => set(due.timer, call), nextTurn: (call) => set(due.turn, call) };
  const groups: string[] = [];
  const ends: (() => void)[] = [];
  const batcher = new Batcher<string>({ timers, turnEnd: new TurnEnd(timers) }, (items, done) => {
    groups.push(items.join(''));
    ends.push(done);
  });
  const fire = (kind: keyof typeof due): void => {
    for (const call of [...due[kind]]) if (due[kind].delete(call)) call();
  };
  const turn = (...items: string[]): void => {
    for (const item of items) batcher.add(item);
    fire('turn');
  };
  return { groups, ends, turn, fire };
}

test('items are sent at the end of the turn, or together when the previous batch completes', () => {
  const { groups, ends, turn } = make();
  turn('a', 'b');
  turn('c');
  turn('d');
  expect(groups).toEqual(['ab']);
  ends[0]?.();
  turn();
  ends[1]?.();
  turn('e');
  expect(groups).toEqual(['ab', 'cd', 'e']);
});

test('a group that hangs delays only the next one, for a limited time', () => {
  const { groups, ends, turn, fire } = make();
  turn('a');
  turn('b');
  fire('timer');
  ends[1]?.();
  turn('c');
  expect(groups).toEqual(['a', 'b', 'c']);
});

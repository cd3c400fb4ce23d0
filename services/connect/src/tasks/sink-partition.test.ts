import { expect, it } from 'vitest';
import { SinkPartition } from './sink-partition.ts';

const events: Readonly<Record<string, (one: SinkPartition) => void>> = {
  claim: (one) => one.onClaimed(one.repairId ?? 0, false, false),
  repair: (one) => one.onClaimed((one.repairId ?? 0) + 1, true, false),
  release: (one) => one.release(),
  refuse: (one) => one.onRefused({ offset: 5n, untilMs: 10, trace: undefined }),
  reach: (one) => one.onWritten(5n),
  pass: (one) => one.onWritten(6n),
  finish: (one) => one.onRepaired(),
};

function after(history: string): SinkPartition {
  const one = new SinkPartition({ topic: 't', partition: 0 });
  for (const name of history.split(' ')) events[name]!(one);
  return one;
}

it.for([
  ['claim repair repair finish', 'writing', false],
  ['claim refuse reach release claim', 'writing', true],
  ['claim refuse pass release', 'released', false],
  ['claim refuse repair', 'repairing', false],
] as const)('after %s, a partition is %s', ([history, state, isHeld]) => {
  const one = after(history);
  expect([one.state, one.hold !== undefined]).toEqual([state, isHeld]);
});

it.for(['pass', 'refuse', 'claim claim', 'claim finish', 'claim release pass', 'repair release finish'])(
  'refuses the history %s',
  (history) => expect(() => after(history)).toThrow('cannot occur'),
);

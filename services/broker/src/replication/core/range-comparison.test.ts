import { expect, test } from 'vitest';
import { reconcile } from './log-reconciliation.ts';
import { compareRange, isContinued } from './range-comparison.ts';

/** All logs of four records, as the epochs of their records. */
const logs = [0, 1, 2, 3].reduce<number[][]>(
  (shorter) =>
    shorter.flatMap((log) => [0, 1, 2].filter((epoch) => epoch >= (log.at(-1) ?? 0)).map((epoch) => [...log, epoch])),
  [[]],
);

test('row 99: a log continues another one with other epochs exactly if it would find no divergence as the leader', () => {
  const at = (log: number[], end: number) => ({ epochs: log.slice(end - 1, end), isCompacted: false });
  for (const own of logs) {
    const endOf = (asked: number) => {
      const last = own.findLastIndex((epoch) => epoch <= asked);
      return last < 0 ? undefined : { epoch: own[last] ?? -1, endOffset: last + 1 };
    };
    for (const [other, end] of logs.flatMap((log) => [1, 2, 3, 4].map((end) => [log, end] as const))) {
      const follower = { fetchOffset: end, lastFetchedEpoch: other[end - 1] ?? -1 };
      const isPrefix = reconcile(follower, { logStartOffset: 0, logEndOffset: 4, endOf }).kind === 'consistent';
      const epochs = own.map((epoch) => ({ epoch }));
      expect(isContinued(epochs, at(own, end), at(other, end)), `${own} ${other} ${end}`).toBe(
        isPrefix && own[end - 1] !== other[end - 1],
      );
    }
  }
});

test('row 99: logs that agree on an epoch must agree on all earlier ones, unless one of them is compacted', () => {
  const range = { offset: 8, endOffset: 10, probes: [4, 9] };
  const own = { digest: 7, epochs: [1, 3], isCompacted: false };
  const other = { ...own, epochs: [2, 3] };
  expect(compareRange(range, own, other)).toEqual({ evidence: 'leader epoch 2 at offset 4' });
  expect(compareRange(range, own, { ...other, isCompacted: true })).toBe('same');
  expect(compareRange(range, { ...own, isCompacted: true }, other)).toBe('same');
});

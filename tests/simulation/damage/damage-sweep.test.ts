// A fixed sample of `npm run sim:damage`: one case for each defence of the fault model.
import { expect, test } from 'vitest';
import type { Case } from './cases.ts';
import { DamageCases } from './play.ts';

const cases = new DamageCases();

const sample: readonly (readonly [Case['role'], Case['outage'], Case['order'], Case['damage'], path: string])[] = [
  ['broker', 'stopped', 'first', 'deleted', '/data/events-0'],
  ['broker', 'killed', 'first', 'older', '/data'],
  ['broker', 'killed', 'first', 'cut-cleanly', '*.log'],
  ['broker', 'lagging', 'first', 'flipped-end', '*.log'],
  ['broker', 'lagging', 'first', 'older', '/data'],
  ['broker', 'stopped', 'first', 'cut', '/data'],
  ['broker', 'stopped', 'first', 'emptied', '/data/meta.properties'],
  ['broker', 'lagging', 'last', 'deleted', '/data'],
  ['broker', 'alone', 'first', 'deleted', '*.firstabort,*.txnindex'],
  ['broker', 'alone', 'last', 'oldest', '/data/table-0'],
  ['broker', 'working', 'first', 'older', '/data/__consumer_offsets-0'],
  ['coordinator', 'lagging', 'first', 'deleted', '/coordinator'],
  ['coordinator', 'lagging', 'first', 'older', '/coordinator'],
  ['coordinator', 'alone', 'first', 'flipped-middle', '/coordinator/raft/state'],
];

test.each(sample)(
  'nothing is lost: %s, %s, back %s, %s %s',
  { timeout: 60_000 },
  async (role, outage, order, damage, path) => {
    expect((await cases.play({ role, outage, order, damage, path })).failure).toBeUndefined();
  },
);

test.each([
  ['emptied', '/data'],
  ['older', '/data2'],
  ['oldest', '/data'],
  ['swapped', '/data'],
  ['unmounted', '/data2'],
] as const)('nothing is lost with two directories: %s %s', { timeout: 60_000 }, async (damage, path) => {
  const report = await cases.play({ role: 'broker', directories: 2, outage: 'lagging', order: 'first', damage, path });
  expect(report.failure).toBeUndefined();
});

test('the prepared broker has the files of compaction, transactions, deleted records and groups', {
  timeout: 60_000,
}, async () => {
  const { cases: listed } = await cases.list({ role: 'broker', outage: 'killed' });
  const expected = ['*.txnindex', '*.snapshot', '*.logstart', '/data/table-0/compacted', '/data/__consumer_offsets-0'];
  expect(listed.map(({ path }) => path)).toEqual(expect.arrayContaining(expected));
});

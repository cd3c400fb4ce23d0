// A fixed sample of `npm run sim:damage`: one case for each defence of the fault model.
import { expect, test } from 'vitest';
import { keptCases } from './kept-cases.ts';
import { DamageCases } from './play.ts';

const cases = new DamageCases();

test.each(keptCases)('nothing is lost: $role, $outage, back $order, $damage $path of $directories', async (kept) => {
  expect((await cases.play(kept)).failure).toBeUndefined();
});

test('the prepared broker has the files of compaction, transactions, deleted records and groups', {
  timeout: 60_000,
}, async () => {
  const { cases: listed } = await cases.list({ role: 'broker', outage: 'killed' });
  const expected = ['*.txnindex', '*.snapshot', 'log-state', '/data/log-manifest', '/data/__consumer_offsets-0'];
  expect(listed.map(({ path }) => path)).toEqual(expect.arrayContaining(expected));
});

// The cases of `npm run sim:damage -- --role store` that guard rows 101, 104, 105 and 109.
import { expect, test } from 'vitest';
import { DamageCases } from './play.ts';

const cases = new DamageCases();

test.each([
  { order: 'last', damage: 'disaster', path: 'wrong-log' },
  { order: 'last', damage: 'disaster', path: 'clone-starts-together' },
  { order: 'last', damage: 'disaster', path: 'abandoned-cut' },
  { order: 'last', damage: 'deleted', path: 'point' },
  { order: 'first', damage: 'flipped-start', path: 'archive/first/data' },
  { order: 'last', damage: 'deleted', path: 'events/index' },
  { order: 'last', damage: 'deleted', path: 'all:point,all:manifest' },
  { order: 'last', damage: 'older', path: 'tiered:all:data' },
  { order: 'first', damage: 'cut', path: 'events/page' },
] as const)('the restore has every record after $damage $path', { timeout: 300_000 }, async (chosen) => {
  expect((await cases.play({ role: 'store', outage: 'stopped', ...chosen })).failure).toBeUndefined();
});

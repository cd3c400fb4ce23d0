import { deserialize, serialize } from 'node:v8';
import { expect, test } from 'vitest';
import { advance, explore, startSearch } from './explore.ts';

test('a search that is stored and continued visits the same states', () => {
  const scope = { records: 1, epochs: 1, crashes: 1, hasRetention: false };
  const search = startSearch(scope);
  expect(advance(search, 200)).toBeUndefined();
  expect(advance(deserialize(serialize(search)), Number.POSITIVE_INFINITY)).toEqual(explore(scope));
});

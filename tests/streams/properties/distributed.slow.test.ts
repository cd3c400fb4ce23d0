// `node tests/streams/properties/main.ts --distributed` runs more seeds.
import { expect, test } from 'vitest';
import { checkDistributed } from './distributed.ts';

const seeds = Array.from({ length: Number(process.env.NARU_SEEDS ?? 30) }, (_, i) => i + 1);

test.each(seeds)('partitions, instances and faults change no result of ordered input: seed %i', async (seed) => {
  expect(await checkDistributed(seed)).toBeUndefined();
});

// `node tests/streams/properties/main.ts` runs more seeds.
import { expect, test } from 'vitest';
import { check } from './check.ts';
import { caseOf } from './generate.ts';
import { report } from './shrink.ts';

const batchSize = 200;
const firstSeeds = Array.from({ length: Number(process.env.NARU_SEEDS ?? 3) }, (_, i) => 1 + i * batchSize);

test.each(firstSeeds)('final results depend only on the input, from seed %i', (first) => {
  for (let seed = first; seed < first + batchSize; seed++) {
    const given = caseOf(seed);
    const failure = check(given);
    expect(failure && report(given, failure), `seed ${seed}`).toBeUndefined();
  }
});

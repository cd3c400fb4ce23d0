// `node tests/streams/properties/main.ts` runs more seeds.
import { expect, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { check } from './check.ts';
import { caseOf } from './generate.ts';
import { report } from './shrink.ts';

const batchSize = 200;
const firstSeeds = testSeeds([1]).map((batch) => 1 + (batch - 1) * batchSize);

test.each(firstSeeds)('final results depend only on the input, from seed %i', (first) => {
  for (let seed = first; seed < first + batchSize; seed++) {
    const given = caseOf(seed);
    const failure = check(given);
    expect(failure && report(given, failure), `seed ${seed}`).toBeUndefined();
  }
});

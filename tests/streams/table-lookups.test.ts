import * as current from '@naru/streams';
import { expect, test } from 'vitest';
import { testSeeds } from '../harness/test-seeds.ts';
import { lookupCases, restartWithBacklog } from './table-lookups.ts';

const cases = testSeeds([0], 'NARU_ROUNDS').flatMap(lookupCases);

test.each(cases)('every event of a backlog is counted after $join with $clock: seed $seed', async (given) => {
  const run = await restartWithBacklog(given, current);
  // A crash may repeat records with at-least-once.
  if (given.processingGuarantee === 'exactly_once_v2') {
    await run.world.sim.runFor(1 + (given.seed % 400));
    run.instances.pop()!.node.crash();
    await run.launch(current, 1);
  }
  expect(await run.results()).toEqual(run.expected);
});

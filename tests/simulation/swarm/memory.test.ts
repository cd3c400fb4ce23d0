import { queryObjects } from 'node:v8';
import { expect, test } from 'vitest';
import { drawParameters } from './parameters.ts';
import { runSeed } from './run.ts';
import { World } from './world.ts';

// The worker of a sweep plays hundreds of runs. In these two, group members crash while they wait for the next
// heartbeat.
test('a finished run does not stay in memory', { timeout: 120_000 }, async () => {
  const worlds = () => queryObjects(World, { format: 'count' });
  // Other tests have run in this process, and V8's compiler threads hold objects until their job is done.
  const before = worlds();
  for (const seed of [60_006, 60_009]) await runSeed(drawParameters(seed));
  await expect.poll(worlds, { timeout: 30_000 }).toBeLessThanOrEqual(before);
});

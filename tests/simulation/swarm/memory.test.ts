import { queryObjects } from 'node:v8';
import { expect, test } from 'vitest';
import { drawParameters, type GroupProtocol, type Parameters } from './parameters.ts';
import { runSeed } from './run.ts';
import { World } from './world.ts';

/** A short run in which group members crash while they wait for the next heartbeat. */
function withCrashingMembers(protocol: GroupProtocol): Parameters {
  let seed = 1;
  while (drawParameters(seed).group?.protocol !== protocol) seed++;
  const faults = [2_000, 3_000].map((atMs, id) => ({ id, kind: 'crash-member' as const, atMs, durationMs: 500 }));
  return { ...drawParameters(seed, 'all'), faults, faultsMs: 4_000 };
}

// The worker of a sweep plays hundreds of runs.
test('a finished run does not stay in memory', { timeout: 120_000 }, async () => {
  const worlds = () => queryObjects(World, { format: 'count' });
  // Other tests have run in this process, and V8's compiler threads hold objects until their job is done.
  const before = worlds();
  for (const protocol of ['classic', 'consumer'] as const) {
    const { faults } = await runSeed(withCrashingMembers(protocol));
    expect(faults).toHaveProperty('crash-member');
  }
  await expect.poll(worlds, { timeout: 30_000 }).toBeLessThanOrEqual(before);
});

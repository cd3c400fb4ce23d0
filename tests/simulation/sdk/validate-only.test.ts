// Checks what each admin call declares about `validateOnly` against what it does to a cluster.
import { expect, test } from 'vitest';
import { callerIn, callsOf } from './admin-calls/calls.ts';
import { type Case, callsWithoutOptions, cases, plan } from './admin-calls/cases.ts';
import { first, scenes, startScene } from './admin-calls/scenes.ts';

/** As promised in docs/reference/sdk.md. `updateFeatures` is missing because Naru has no feature to change. */
const validating = /^(createTopics|createPartitions|incrementalAlterConfigs|alterClientQuotas|rebalancer\.\w+)$/;

test('every call of the admin client has a case', async () => {
  const { admin } = await startScene(scenes.topics);
  expect(new Set(callsOf(admin).keys())).toEqual(new Set([...Object.keys(cases), ...callsWithoutOptions]));
});

test.each(Object.keys(scenes) as Case['scene'][])(
  'in the scene %s, validateOnly changes nothing, and only changes refuse it',
  async (scene) => {
    const outcomeOf = callerIn(scene);
    for (const call of Object.entries(cases).flatMap(([name, one]) => (one.scene === scene ? name : []))) {
      const validated = await outcomeOf(call, { validateOnly: true });
      const applied = await outcomeOf(call);
      expect(applied.result, call).not.toBe('TypeError');
      expect(validated.state, call).toBe('unchanged');
      if (applied.state === 'unchanged') expect(validated.result, call).toEqual(applied.result);
      else if (validating.test(call)) expect(validated.result, call).toBeTypeOf('object');
      else expect(validated.result, call).toBe('TypeError');
    }
  },
);

test('validateOnly: false makes the change', async () => {
  const outcomeOf = callerIn('queue');
  const applied = await outcomeOf('retryDeadJobs');
  expect(applied.state).not.toBe('unchanged');
  expect(await outcomeOf('retryDeadJobs', { validateOnly: false })).toEqual(applied);
});

test('the validation of an outdated plan fails', async () => {
  const world = await startScene(scenes.replicas);
  const { admin, cluster } = world;
  const [planned] = await cluster.sim.complete(plan(world));
  const outdated = { ...planned, moves: [{ ...first, from: [2], to: [1], sizeBytes: 0 }] };
  const validation = cluster.sim.complete(admin.rebalancer.start(outdated, { validateOnly: true }));
  await expect(validation).rejects.toMatchObject({ name: 'RebalanceRefusedError' });
  expect(await cluster.sim.complete(admin.listPartitionReassignments())).toEqual([]);
});

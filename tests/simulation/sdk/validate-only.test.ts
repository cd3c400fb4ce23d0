// Checks what each admin call declares about `validateOnly` against what it does to a cluster.
import { expect, test } from 'vitest';
import observe, {
  callsOf,
  choicesOf,
  type Observed,
} from '../../compatibility/comparison/cluster/admin-calls.probe.ts';
import { callsWithoutOptions, cases } from '../../compatibility/comparison/cluster/admin-cases.ts';
import { scenes, startScene } from '../../compatibility/comparison/cluster/admin-scenes.ts';

/** As promised in docs/reference/sdk.md. `updateFeatures` is missing because Naru has no feature to change. */
const validating = /^(createTopics|createPartitions|incrementalAlterConfigs|alterClientQuotas|rebalancer\.\w+)$/;

test('every call of the admin client has a case', async () => {
  const { admin } = await startScene(scenes.topics);
  expect(new Set(callsOf(admin).keys())).toEqual(new Set([...Object.keys(cases), ...callsWithoutOptions]));
});

test.each(Object.keys(scenes))(
  'in the scene %s, validateOnly changes nothing, and only changes refuse it',
  async (scene) => {
    const calls = Object.entries(cases).flatMap(([call, one]) => (one.scene === scene ? call : []));
    const observed = await observe(
      calls.flatMap((call) => [['validateOnly=true'], []].map((choices) => ({ protocol: 'naru', call, choices }))),
    );
    for (const call of calls) {
      const applied: Observed = JSON.parse(observed[`naru ${call}`]!);
      const validated: Observed = JSON.parse(observed[`naru ${call} validateOnly=true`]!);
      expect(applied.result, call).not.toBe('TypeError');
      expect(validated.state, call).toBe('unchanged');
      if (applied.state === 'unchanged') expect(validated.result, call).toEqual(applied.result);
      else if (validating.test(call)) expect(validated.result, call).toBeTypeOf('object');
      else expect(validated.result, call).toBe('TypeError');
    }
  },
);

test('the validation of an outdated plan fails', async () => {
  const call = 'rebalancer.start';
  const choices = [...choicesOf(call).keys()].filter((label) => /^moves=|^validateOnly=true/.test(label));
  const [text] = Object.values(await observe([{ protocol: 'naru', call, choices }]));
  expect(JSON.parse(text!)).toEqual({ state: 'unchanged', result: 'RebalanceRefusedError' });
});

import { expect, test } from 'vitest';
import type { ControllerTerm } from '../../controller/controller-term.ts';
import { type FeatureLevels, supportedFeatures } from '../../metadata/features.ts';
import { unlessPolicyIsUnknown } from './empty-cleanup-policy.ts';

/** Broker 1 runs, and broker 2 is stopped. */
function set(name: string, value: string, running: FeatureLevels, stopped: FeatureLevels): Promise<unknown> {
  const image = { brokers: new Map([[1, { features: running }]]), directories: new Map([[2, { features: stopped }]]) };
  const term = { change: (decide: (view: unknown) => unknown) => decide({ image, away: [2] }) };
  return unlessPolicyIsUnknown(term as unknown as ControllerTerm, new Map([[name, value]]), async () => 'changed');
}

test.each(['cleanup.policy', 'log.cleanup.policy'])('an empty %s needs the upgrade of every broker', async (name) => {
  const refusal = (id: number) => ({ error: 'INVALID_CONFIG', message: expect.stringContaining(`of broker ${id}.`) });
  expect(await set(name, '', {}, supportedFeatures)).toMatchObject(refusal(1));
  expect(await set(name, ' , ', supportedFeatures, {})).toMatchObject(refusal(2));
  expect(await set(name, '', supportedFeatures, supportedFeatures)).toBe('changed');
  expect(await set(name, 'compact', {}, {})).toBe('changed');
});

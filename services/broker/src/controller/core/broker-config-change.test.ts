import { expect, test } from 'vitest';
import { dynamicConfigDefinition as dynamicConfig } from '../../config/dynamic-config.ts';
import { type FeatureLevels, supportedFeatures } from '../../metadata/features.ts';
import { emptyImage, type MetadataImage } from '../../metadata/metadata-image.ts';
import { planAlterBrokerConfig } from './broker-config-change.ts';

function plan(features: FeatureLevels, set: Record<string, string>, remove: readonly string[] = []) {
  const brokers = new Map([supportedFeatures, features].map((levels, i) => [i + 1, { features: levels }]));
  const image = { ...emptyImage, brokers } as unknown as MetadataImage;
  const rules = { guard: { controllerEpochVersion: 1 }, dynamicConfig };
  return planAlterBrokerConfig(image, '<default>', { set: new Map(Object.entries(set)), remove }, rules);
}

test.each([
  ['min.insync.replicas', '2'],
  ['unclean.leader.election.enable', 'true'],
])('a cluster default of %s can be set only when every broker would apply it', (name, value) => {
  const older = { transactions: 1 };
  expect(plan(supportedFeatures, { [name]: value }).ok).toBe(true);
  expect(plan(older, { [name]: value })).toMatchObject({ message: expect.stringContaining('an upgrade of broker 2') });
  expect(plan(older, { 'log.retention.ms': '5' }, [name]).ok).toBe(true);
});

import { expect, test } from 'vitest';
import { internalTopicRequest } from './internal-topic.ts';

test.each([
  [0, 1, 3],
  [0, 7, 7],
  [1, 7, 1],
  [50, 3, 50],
])('%i partitions in the settings and %i brokers give %i partitions', (partitions, brokers, expected) => {
  const topic = { name: 't', partitions, replicationFactor: 3, isFactorGiven: false, segmentBytes: 1 };
  expect(internalTopicRequest(topic, brokers).topics[0]?.numPartitions).toBe(expected);
});

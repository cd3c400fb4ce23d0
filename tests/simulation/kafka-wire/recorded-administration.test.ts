import { expect, test } from 'vitest';
import { compare } from '../../conformance/administration/compare.ts';
import { brokerSettings } from '../../conformance/administration/connection.ts';
import { readRecording, recordedIds } from '../../conformance/administration/recording.ts';
import { runSequences } from '../../conformance/administration/sequences.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const recording = readRecording();

test('admin, group and offset requests have the results of Apache Kafka, except for the listed differences', async () => {
  const brokerConfig = { ...brokerSettings, listeners: 'PLAINTEXT://b1:9092,SASL_PLAINTEXT://b1:9093' };
  const cluster = await SimulatedCluster.start({ seed: 7, brokers: 1, coordinators: 1, brokerConfig });
  const target = { runtime: cluster.client.runtime, brokers: new Map([[1, { host: 'b1', port: 9093 }]]) };
  const { unlisted, requests } = compare(
    await cluster.sim.complete(runSequences(target, recordedIds), 600_000),
    recording,
  );
  expect(unlisted).toEqual([]);
  expect(requests).toBeGreaterThan(700);
  expect(cluster.failures).toEqual([]);
}, 120_000);

test.each([
  ['a missing refusal', '"GROUP_AUTHORIZATION_FAILED"', '"NONE"'],
  ['another source of a setting', '"configSource":3', '"configSource":4'],
  [
    'another synonym',
    '"name":"log.retention.hours","value":"168","source"',
    '"name":"retention.ms","value":"168","source"',
  ],
  ['another offset', '"committedOffset":-1', '"committedOffset":0'],
])('the list does not excuse %s', (_, right, wrong) => {
  const changed = JSON.parse(JSON.stringify(recording).replaceAll(right, wrong));
  expect(compare(changed, recording).unlisted).not.toEqual([]);
});

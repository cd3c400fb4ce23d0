import { expect, test } from 'vitest';
import { brokerSettings } from '../../conformance/administration/connection.ts';
import { unlisted } from '../../conformance/batches/differences.ts';
import { observe } from '../../conformance/batches/observe.ts';
import { readRecording, recordedSeed } from '../../conformance/batches/recording.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const recording = readRecording();

test('batches with wrong headers are refused, stored, served and found as in Apache Kafka', async () => {
  const brokerConfig = { ...brokerSettings, listeners: 'PLAINTEXT://b1:9092,SASL_PLAINTEXT://b1:9093' };
  const cluster = await SimulatedCluster.start({ seed: 7, brokers: 1, coordinators: 1, brokerConfig });
  const { runtime } = cluster.client;
  const target = { runtime, brokers: new Map([[1, { host: 'b1', port: 9093 }]]) };
  const observing = observe(target, recordedSeed, () => runtime.clock.wallMs());
  expect(unlisted(recordedSeed, await cluster.sim.complete(observing, 600_000), recording)).toEqual([]);
  expect(cluster.failures).toEqual([]);
}, 120_000);

test.each([
  ['a missing refusal', '"INVALID_TIMESTAMP"', '"NONE"'],
  ['a further refusal', '"NONE"', '"INVALID_TIMESTAMP"'],
  ['a header that stays unset', 'max 1*now+0', 'max -1'],
  ['a record that is not found', '"found":"0@', '"found":"-1@'],
])('the list does not excuse %s', (_, right, wrong) => {
  const changed = JSON.parse(JSON.stringify(recording).replaceAll(right, wrong));
  expect(unlisted(recordedSeed, changed, recording).length).toBeGreaterThan(20);
});

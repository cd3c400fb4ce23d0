import { expect, test } from 'vitest';
import {
  authorizerSettings,
  brokerSettings,
  expectedOfNaru,
  linesOf,
  observe,
} from '../../conformance/shares/table.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

test('requests of share groups have the results of Apache Kafka, except for the listed differences', async () => {
  const brokerConfig = { ...brokerSettings, ...authorizerSettings };
  const cluster = await SimulatedCluster.start({ seed: 7, brokers: 2, coordinators: 1, brokerConfig });
  const observed = await cluster.sim.complete(
    observe({
      runtime: cluster.client.runtime,
      addressOf: (id) => cluster.addressOf(id),
      kill: (id) => cluster.crashBroker(id),
    }),
    1_000_000,
  );
  expect(linesOf(observed)).toEqual(linesOf(expectedOfNaru('requests')));
  expect(cluster.failures).toEqual([]);
}, 120_000);

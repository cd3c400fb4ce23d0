// The scenarios of final-results.ts as backlogs on a cluster of processes, with the default settings of Streams.
import { join } from 'node:path';
import { Client } from '@naru/client';
import { Streams } from '@naru/streams';
import { afterAll, describe, expect, test } from 'vitest';
import { startLocalCluster } from '../harness/local-cluster.ts';
import { createTopic } from '../harness/topics.ts';
import { recordOf, resultsOf, type Scenario, scenarios, topologyOf } from './final-results.ts';
import { texts } from './topologies-common.ts';

// The timestamps are from 1970, so the topics must not expire.
const brokerSettings = { 'group.initial.rebalance.delay.ms': '0', 'log.retention.check.interval.ms': '3600000' };
const cluster = await startLocalCluster({ brokers: 3, coordinators: 1, brokerSettings });
const { bootstrapServers } = cluster;
afterAll(() => cluster[Symbol.asyncDispose]());

let applications = 0;

describe.each(['at_least_once', 'exactly_once_v2'] as const)('%s', { timeout: 120_000 }, (processingGuarantee) => {
  test.each<[string, Scenario]>(Object.entries(scenarios))('%s', async (_, scenario) => {
    const applicationId = `app${applications++}`;
    await using client = new Client({ bootstrapServers });
    for (const name of ['left', 'right', 'out'])
      await createTopic(client, { name: applicationId + name, partitions: 1 });
    await using producer = client.producer(texts);
    await producer.sendMany(scenario.inputs.map(recordOf).map((one) => ({ ...one, topic: applicationId + one.topic })));
    await using consumer = client.consumer({ ...texts, autoOffsetReset: 'earliest' });
    consumer.assign([{ topic: `${applicationId}out`, partition: 0 }]);
    const records: string[] = [];
    const results = async (): Promise<readonly string[]> => {
      for (const { key, value } of await consumer.poll(300)) records.push(`${key}=${value}`);
      return resultsOf(scenario, records);
    };

    const stateDir = join(cluster.dataDirectory, applicationId);
    const options = { applicationId, bootstrapServers, processingGuarantee, stateDir };
    await using app = new Streams(topologyOf(scenario, applicationId), options);
    await app.start();
    await expect.poll(results, { timeout: 60_000 }).toEqual(scenario.expected);
    await app.close();
    expect(await results()).toEqual(scenario.expected);
  });
});

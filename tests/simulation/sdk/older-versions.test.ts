// Tests the SDK against mocks of services that offer older request versions than Apache Kafka does.
import assert from 'node:assert/strict';
import { type Client, UnsupportedVersionError } from '@naru/client';
import { Streams, StreamsBuilder } from '@naru/streams';
import { describe, expect, test } from 'vitest';
import { administrationScenarios } from '../../conformance/on-kafka/administration.ts';
import { scenarios } from '../../conformance/on-kafka/scenarios.ts';
import { createTopic, eventually, numbers, text, valuesOf } from '../../conformance/on-kafka/stage.ts';
import { type ServiceStage, withService } from './service-stage.ts';
import { eventHubs, eventHubsEarly, redpanda24, redpanda25 } from './service-versions.ts';

const brokerConfig = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': true,
};

const everyday = {
  'topics, records and offsets': async (stage: ServiceStage, topic: string) => {
    const admin = stage.client.admin();
    expect(await admin.createTopics([{ name: topic, partitions: 1, replicationFactor: 1 }]).settled()).toMatchObject([
      { error: undefined, partitions: 1, replicationFactor: 1 },
    ]);
    await admin.createPartitions([{ topic, count: 2 }]).orThrow();
    const place = { topic, partition: 0 };
    await stage.client.producer({ compressionType: 'gzip' }).sendMany(numbers(9).map((value) => ({ ...place, value })));
    await admin.alterGroupOffsets('g', [{ ...place, offset: 6n }]).orThrow();
    expect(await admin.listGroupOffsets('g')).toMatchObject([{ ...place, offset: 6n }]);
    expect(await valuesOf(stage, [place], { groupId: 'g' })).toEqual(['6', '7', '8']);
    expect(await admin.fetchTopicOffsets(topic)).toMatchObject([{ high: 9n }, { high: 0n }]);
    expect((await admin.describeConfigs([{ type: 'topic', name: topic }]).settled())[0]?.entries).not.toEqual([]);
    await admin.deleteTopics([topic]).orThrow();
  },
  'Streams counts through a repartition': async (stage: ServiceStage, topic: string, isExactlyOnce = false) => {
    await createTopic({ ...stage, client: stage.direct }, topic, 1);
    const output = await createTopic({ ...stage, client: stage.direct }, 'out', 1);
    await stage.client.producer().sendMany(numbers(5).map((value) => ({ topic, value })));
    const builder = new StreamsBuilder();
    const counts = builder
      .stream(topic, text)
      .groupBy(() => 'all', { key: text.key })
      .count();
    counts.toStream().mapValues(String).to('out', text);
    const app = new Streams(builder.build(), {
      applicationId: 'count',
      bootstrapServers: 'b1:9092',
      protocol: 'kafka',
      runtime: stage.runtime,
      logger: false,
      replicationFactor: 1,
      commitInterval: 100,
      processingGuarantee: isExactlyOnce ? 'exactly_once_v2' : 'at_least_once',
    });
    await app.start();
    await eventually(stage, async () => assert.equal((await valuesOf(stage, output)).at(-1), '5'));
    await app.close();
  },
};

const all = {
  ...everyday,
  'Streams counts exactly once': (stage: ServiceStage, topic: string) =>
    everyday['Streams counts through a repartition'](stage, topic, true),
  ...scenarios,
  ...administrationScenarios,
};
type Title = keyof typeof all;

const withGroups: Title[] = [...(Object.keys(everyday) as Title[]), 'eager group', 'cooperative group'];
const withTransactions: Title[] = [...withGroups, 'commit and abort with offsets', 'Streams counts exactly once'];
const services: [name: string, versions: Record<string, number>, supported: Title[]][] = [
  [
    'Redpanda 24.3',
    redpanda24,
    [
      ...withTransactions,
      'a replaced producer is fenced',
      'settings of topics and brokers',
      'records in order, with all codecs and acks',
      'list, commit and delete offsets',
      'create, describe and delete ACLs',
      'client quotas',
      'reassignments and log directories',
    ],
  ],
  ['Redpanda 25.2', redpanda25, ['eager group', 'SCRAM users']],
  ['Event Hubs', eventHubs, withTransactions],
  ['Event Hubs of 2019', eventHubsEarly, withGroups],
];

describe.each(services)('%s', (_, versions, supported) => {
  test.each(supported)('%s', (title) =>
    withService({ versions, brokerConfig }, (stage) => all[title](stage, 'orders')),
  );
});

test.each(Object.entries(administrationScenarios))('the newest versions: %s', (_, scenario) =>
  withService({ brokerConfig }, (stage) => scenario(stage, 'orders')),
);

test('without leader epochs, a producer and a group follow new leaders and a new coordinator', () =>
  withService({ versions: eventHubsEarly, brokers: 3 }, async (stage) => {
    const { client, cluster } = stage;
    await createTopic(stage, 'in', 1);
    const producer = client.producer();
    const consumer = client.consumer({ ...text, groupId: 'g', autoOffsetReset: 'earliest' });
    consumer.subscribe(['in']);
    const seen: unknown[] = [];
    for (const [round, topic] of ['in', '__consumer_offsets', undefined].entries()) {
      await producer.send({ topic: 'in', value: String(round) });
      while (seen.length <= round) seen.push(...(await consumer.poll(100)).map(({ value }) => value));
      await consumer.commitSync();
      if (topic === undefined) break;
      await eventually(stage, () => assert.equal(cluster.isrOf(topic, 0).length, 3));
      const leader = cluster.leaderOf(topic, 0) as number;
      cluster.crashBroker(leader);
      await eventually(stage, () => assert.ok(![leader, -1, undefined].includes(cluster.leaderOf(topic, 0))));
      cluster.restartLater(leader);
    }
    expect(seen).toEqual(numbers(3));
    expect(await client.admin().listGroupOffsets('g')).toMatchObject([{ offset: 3n }]);
  }));

test('a feature that needs a newer version fails at once, and the error names the feature', () => {
  const place = { topic: 'orders', partition: 0 };
  const poll = (client: Client, options: object): Promise<unknown> => {
    const consumer = client.consumer({ groupId: 'g', ...options });
    consumer.subscribe(['orders']);
    return consumer.poll(5_000);
  };
  const calls: [feature: string, call: (client: Client) => Promise<unknown>][] = [
    [
      'zstd compression',
      (client) => client.producer({ compressionType: 'zstd' }).send({ ...place, value: 'a'.repeat(999) }),
    ],
    ['transactions', (client) => client.producer({ transactionalId: 't' }).transaction()],
    ['static membership', (client) => poll(client, { groupInstanceId: 'one' })],
    ['server-assigned groups', (client) => poll(client, { groupProtocol: 'consumer' })],
    [
      'default sizes of new topics',
      (client) =>
        client
          .admin()
          .createTopics([{ name: 'new' }])
          .settled(),
    ],
    ["the offset 'max-timestamp'", (client) => client.admin().listOffsets([{ ...place, spec: 'max-timestamp' }])],
    ['listing groups by state', (client) => client.admin().listGroups({ states: ['Stable'] })],
    ['managing ACLs', (client) => client.admin().describeAcls()],
    ['managing SCRAM users', (client) => client.admin().describeUserScramCredentials()],
    ['managing quotas', (client) => client.admin().describeClientQuotas()],
    ['partition reassignments', (client) => client.admin().listPartitionReassignments()],
    [
      'deleting records',
      (client) =>
        client
          .admin()
          .deleteRecords([{ ...place, beforeOffset: 0 }])
          .orThrow(),
    ],
  ];
  return withService({ versions: eventHubsEarly }, async (stage) => {
    await createTopic(stage, 'orders', 1);
    for (const [feature, call] of calls) {
      const startMs = stage.nowMs();
      const error = await call(stage.client).catch((thrown: unknown) => thrown);
      expect.soft(String(error)).toContain(`does not support ${feature}`);
      expect.soft(error, feature).toBeInstanceOf(UnsupportedVersionError);
      expect.soft(stage.nowMs() - startMs, feature).toBeLessThan(1_000);
    }
  });
});

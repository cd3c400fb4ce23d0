import assert from 'node:assert/strict';
import {
  type ConsumerOptions,
  ProducerFencedError,
  type ProducerOptions,
  RecordTooLargeError,
  TopicExistsError,
  UnknownTopicOrPartitionError,
} from '@naru/client';
import { createTopic, eventually, numbers, type Scenario, text, valuesOf } from './stage.ts';

const topics: Scenario = async (stage, name) => {
  await using admin = stage.client.admin();
  const names = ['z', 'a', 'm'].map((suffix) => `${name}-${suffix}`);
  const [topic = ''] = names;
  const created = await admin.createTopics(names.map((one) => ({ name: one, partitions: 2 }))).settled();
  assert.deepEqual(
    created.map((one) => [one.name, one.error, one.partitions]),
    names.map((one) => [one, undefined, 2]),
  );
  assert.ok((await admin.createTopics([{ name: topic }]).settled())[0]?.error instanceof TopicExistsError);
  assert.ifError((await admin.createPartitions([{ topic, count: 3 }]).settled())[0]?.error);
  const [described] = await admin.describeTopics([topic]).settled();
  assert.ok(described !== undefined && 'partitions' in described);
  assert.deepEqual([described.topicId, described.partitions.length], [created[0]?.topicId, 3]);
  for (const { error } of await admin.deleteTopics(names).settled()) assert.ifError(error);
  assert.ok((await admin.deleteTopics([topic]).settled())[0]?.error instanceof UnknownTopicOrPartitionError);
  assert.ok((await admin.listTopics()).every((one) => !names.includes(one.name)));
  const [brokerId = -1] = (await admin.describeCluster()).brokers.map(({ id }) => id);
  const read = admin.readReplica({ topic, partition: 0, brokerId, offset: 0 });
  await assert.rejects(read, { name: 'UnsupportedVersionError', message: /has no ReadReplica/ });
};

const metadataQuorum: Scenario = async (stage) => {
  await using admin = stage.client.admin();
  const { leaderId, highWatermark, voters, nodes } = await admin.describeMetadataQuorum();
  assert.ok(highWatermark > 0n);
  assert.ok(voters.some(({ replicaId }) => replicaId === leaderId));
  assert.ok(nodes.some(({ nodeId, endpoints }) => nodeId === leaderId && endpoints.length > 0));
};

const settings: Scenario = async (stage, name) => {
  await createTopic(stage, name, 1);
  await using admin = stage.client.admin();
  const brokerId = String((await admin.describeCluster()).brokers.at(-1)?.id);
  const changes = [
    [{ type: 'topic', name }, 'retention.ms'],
    [{ type: 'broker', name: brokerId }, 'leader.replication.throttled.rate'],
  ] as const;
  for (const [resource, key] of changes) {
    const source = async (): Promise<string | undefined> =>
      (await admin.describeConfigs([resource]).settled())[0]?.entries.find((entry) => entry.name === key)?.source;
    assert.ifError(
      (await admin.incrementalAlterConfigs([{ resource, set: { [key]: 987_654_321 } }]).settled())[0]?.error,
    );
    await eventually(stage, async () => assert.equal(await source(), `dynamic-${resource.type}`));
    assert.ifError((await admin.incrementalAlterConfigs([{ resource, remove: [key] }]).settled())[0]?.error);
    await eventually(stage, async () => assert.notEqual(await source(), `dynamic-${resource.type}`));
  }
};

const records: Scenario = async (stage, topic) => {
  const partitions = await createTopic(stage, topic, 2);
  const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'].map((compressionType) => ({ compressionType }));
  const variants: ProducerOptions<string, string>[] = [...codecs, { acks: 1 }, { acks: 0 }];
  for (const [i, options] of variants.entries()) {
    await using producer = stage.client.producer({ batchSize: 150, ...options });
    const sent = await producer.sendMany(numbers(100, 100 * i).map((value) => ({ topic, partition: 1, value })));
    if (options.acks !== 0) assert.equal(sent.at(-1)?.offset, BigInt(100 * i + 99));
  }
  // Kafka truncates a response at this size, even within a batch.
  const read = (): Promise<string[]> => valuesOf(stage, partitions, { maxPartitionFetchBytes: 700 });
  await eventually(stage, async () => assert.deepEqual(await read(), numbers(700)));
  await using producer = stage.client.producer({ maxRequestSize: 3_000_000 });
  await assert.rejects(producer.send({ topic, partition: 0, value: Buffer.alloc(2_000_000) }), RecordTooLargeError);
  assert.equal((await producer.send({ topic, partition: 0, value: 'next' })).offset, 0n);
};

const offsets: Scenario = async (stage, topic) => {
  const partitions = await createTopic(stage, topic, 1);
  const place = { topic, partition: 0 };
  await using admin = stage.client.admin();
  await using producer = stage.client.producer();
  await producer.sendMany(numbers(10).map((value) => ({ topic, value })));
  assert.equal((await admin.deleteRecords([{ ...place, beforeOffset: 4 }]).settled())[0]?.lowWatermark, 4n);
  const specs = ['earliest', 'latest', { timestamp: 1 }, { timestamp: 9e12 }] as const;
  const found = await admin.listOffsets(specs.map((spec) => ({ ...place, spec })));
  assert.deepEqual(
    found.map(({ offset }) => offset),
    [4n, 10n, 4n, undefined],
  );
  assert.ifError(
    (await admin.alterGroupOffsets(topic, [{ ...place, offset: 2n, metadata: 'größe' }]).settled())[0]?.error,
  );
  assert.partialDeepStrictEqual(await admin.listGroupOffsets(topic), [{ offset: 2n, metadata: 'größe' }]);
  assert.deepEqual(await valuesOf(stage, partitions, { groupId: topic }), numbers(6, 4));
  assert.ifError((await admin.deleteGroupOffsets(topic, partitions).settled())[0]?.error);
  assert.deepEqual(await admin.listGroupOffsets(topic), []);
};

/** A member reads alone, shares the partitions with a second member, and then leaves the group. */
function group(options: ConsumerOptions<string, string>): Scenario {
  return async (stage, topic) => {
    await createTopic(stage, topic, 4);
    const own = { ...text, groupId: topic, autoOffsetReset: 'earliest', ...options };
    await using admin = stage.client.admin();
    await using producer = stage.client.producer();
    await using first = stage.client.consumer(own);
    await using second = stage.client.consumer(own);
    const seen: number[] = [];
    const readBy = async (members: readonly (typeof first)[]): Promise<void> => {
      const count = seen.length + 20;
      await producer.sendMany(numbers(20, seen.length).map((value, i) => ({ topic, partition: i % 4, value })));
      await eventually(stage, async () => {
        for (const member of members) seen.push(...(await member.poll(50)).map(({ value }) => Number(value)));
        for (const member of members) assert.equal(member.assignment().length, 4 / members.length);
        assert.deepEqual(seen.toSorted((a, b) => a - b).map(String), numbers(count));
      });
      for (const member of members) await member.commitSync();
    };
    first.subscribe([topic]);
    await readBy([first]);
    second.subscribe([topic]);
    await readBy([first, second]);
    const [described, missing] = await admin.describeGroups([topic, `${topic}-none`]).settled();
    assert.deepEqual([described?.members.map(({ assignment }) => assignment.length), missing?.state], [[2, 2], 'Dead']);
    assert.partialDeepStrictEqual(await admin.listGroups(), [{ groupId: topic, type: own.groupProtocol ?? 'classic' }]);
    await first.close();
    await readBy([second]);
    await second.close();
    assert.ifError((await admin.deleteGroups([topic]).settled())[0]?.error);
  };
}

const transactions: Scenario = async (stage, topic) => {
  const partitions = await createTopic(stage, topic, 2);
  await using producer = stage.client.producer({ transactionalId: topic });
  await using consumer = stage.client.consumer({ groupId: topic, enableAutoCommit: false });
  for (const [i, value] of numbers(9).entries()) {
    const transaction = await producer.transaction();
    const sent = transaction.sendMany(partitions.map((place) => ({ ...place, value })));
    const added = transaction.sendOffsets([{ topic, partition: 0, offset: BigInt(i), metadata: value }], {
      groupId: topic,
    });
    // Every third transaction is aborted while its requests are in flight.
    await (i % 3 === 1 ? stage.pause(i) : Promise.all([sent, added]));
    await (i % 3 === 0 ? transaction.commit() : transaction.abort());
  }
  assert.partialDeepStrictEqual(await consumer.committed(partitions), [{ offset: 6n, metadata: '6' }]);
  await eventually(stage, async () => assert.equal((await valuesOf(stage, partitions)).join(''), '036036'));
  assert.ok((await valuesOf(stage, partitions, { isolationLevel: 'read_uncommitted' })).includes('5'));
};

const fencing: Scenario = async (stage, topic) => {
  const partitions = await createTopic(stage, topic, 1);
  await using admin = stage.client.admin();
  await using old = stage.client.producer({ transactionalId: topic });
  await using next = stage.client.producer({ transactionalId: topic });
  await using consumer = stage.client.consumer({ groupId: topic, enableAutoCommit: false });
  const open = await old.transaction();
  await open.send({ topic, value: 'old' });
  assert.partialDeepStrictEqual(await admin.describeTransactions([topic]).settled(), [
    { state: 'Ongoing', partitions },
  ]);
  assert.partialDeepStrictEqual(await admin.listTransactions({ states: ['Ongoing'] }), [{ transactionalId: topic }]);
  await open.sendOffsets([{ topic, partition: 0, offset: 1n }], { groupId: topic });
  // An offset fetch waits while the offset is part of an open transaction.
  const committed = consumer.committed(partitions);
  assert.equal(await Promise.race([committed, stage.pause(1_000)]), undefined);
  await next.transaction((transaction) => transaction.send({ topic, value: 'next' }));
  await assert.rejects(open.commit(), ProducerFencedError);
  assert.equal((await committed)[0]?.offset, undefined);
  await eventually(stage, async () => assert.deepEqual(await valuesOf(stage, partitions), ['next']));
};

export const transactionScenarios = {
  'commit and abort with offsets': transactions,
  'a replaced producer is fenced': fencing,
};

/** For every release since Kafka 3.0. */
export const scenarios = {
  'create, grow and delete topics': topics,
  'settings of topics and brokers': settings,
  'records in order, with all codecs and acks': records,
  'list, commit and delete offsets': offsets,
  'eager group': group({ heartbeatIntervalMs: 300 }),
  'cooperative group': group({ heartbeatIntervalMs: 300, partitionAssignmentStrategy: ['cooperative-sticky'] }),
  ...transactionScenarios,
};

export const scenariosSinceKafka4 = {
  'group.protocol=consumer': group({ groupProtocol: 'consumer' }),
  'metadata quorum': metadataQuorum,
};

/** A commit increments the producer epoch only with `transaction.version=2`. */
export function usesTransactionVersion(level: 1 | 2): Scenario {
  return async (stage, topic) => {
    await createTopic(stage, topic, 1);
    await using producer = stage.client.producer({ transactionalId: topic });
    await producer.transaction((transaction) => transaction.send({ topic, value: 'a' }));
    const [described] = await stage.client.admin().describeTransactions([topic]).settled();
    assert.equal(described?.producerEpoch, level - 1);
  };
}

import assert from 'node:assert/strict';
import { ElectionNotNeededError, UnknownTopicOrPartitionError } from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { createTopic, eventually, type Scenario, valuesOf } from './stage.ts';

const acls: Scenario = async (stage, name) => {
  await using admin = stage.client.admin();
  const entry = { principal: `User:${name}`, host: '*', operation: 'read', permissionType: 'allow' } as const;
  const literal = { pattern: { type: 'topic', name: `${name}-acl`, patternType: 'literal' }, entry } as const;
  const prefixed = {
    pattern: { type: 'group', name: `${name}-acl`, patternType: 'prefixed' },
    entry: { ...entry, host: '10.0.0.1', operation: 'describe', permissionType: 'deny' },
  } as const;
  const misspelled = { ...literal, entry: { ...entry, operation: 'reed' as never } };
  const created = await admin.createAcls([literal, misspelled, prefixed]).settled();
  assert.deepEqual(
    created.map(({ error }) => error && /'reed' is not one of/.test(error.message)),
    [undefined, true, undefined],
  );
  const own = { entry: { principal: entry.principal } };
  await eventually(stage, async () => assert.equal((await admin.describeAcls(own)).length, 2));
  const matching = { type: 'group', name: `${name}-acl-1`, patternType: 'match' } as const;
  assert.deepEqual(await admin.describeAcls({ pattern: matching }), [prefixed]);
  await assert.rejects(admin.describeAcls({ entry: misspelled.entry }), /'reed' is not one of/);
  const deleted = await admin.deleteAcls([{ pattern: prefixed.pattern }, literal]).orThrow();
  assert.deepEqual(
    deleted.map((one) => one.acls),
    [[prefixed], [literal]],
  );
  await eventually(stage, async () => assert.deepEqual(await admin.describeAcls(own), []));
};

const users: Scenario = async (stage, name) => {
  await using admin = stage.client.admin();
  const [last, first, missing] = [`${name}-z`, `${name}-a`, `${name}-m`] as const;
  const mechanism = 'SCRAM-SHA-512';
  const altered = await admin
    .alterUserScramCredentials([
      { user: last, mechanism, password: 'one', iterations: 5_000 },
      { user: missing, mechanism },
      { user: first, mechanism, password: 'two' },
    ])
    .settled();
  assert.deepEqual(
    altered.map(({ user, error }) => [user, error?.code]),
    [
      [last, undefined],
      [missing, errorCodes.RESOURCE_NOT_FOUND],
      [first, undefined],
    ],
  );
  await eventually(stage, async () => {
    const described = await admin.describeUserScramCredentials([last, missing, first]);
    assert.deepEqual(
      described.map(({ credentials }) => credentials),
      [[{ mechanism, iterations: 5_000 }], [], [{ mechanism, iterations: 4_096 }]],
    );
  });
  const listed = async (): Promise<string[]> =>
    (await admin.describeUserScramCredentials()).map(({ user }) => user).filter((user) => user.startsWith(name));
  assert.deepEqual(await listed(), [first, last]);
  await admin.alterUserScramCredentials([first, last].map((user) => ({ user, mechanism }))).orThrow();
  await eventually(stage, async () => assert.deepEqual(await listed(), []));
};

const quotas: Scenario = async (stage, name) => {
  await using admin = stage.client.admin();
  const entity = { user: name, clientId: null };
  const limits = { producer_byte_rate: 1_048_576, request_percentage: 12.5 };
  const altered = await admin
    .alterClientQuotas([
      { entity: { clientId: name }, set: { consumer_byte_rate: -1 } },
      { entity, set: limits },
    ])
    .settled();
  assert.deepEqual(
    altered.map(({ error }) => error?.code),
    [errorCodes.INVALID_REQUEST, undefined],
  );
  for (const filter of [{ user: name }, { user: true, clientId: null }] as const)
    await eventually(stage, async () =>
      assert.deepEqual(await admin.describeClientQuotas(filter), [{ entity, limits }]),
    );
  assert.deepEqual(await admin.describeClientQuotas({ user: name, strict: true }), []);
  await admin.alterClientQuotas([{ entity, remove: ['producer_byte_rate', 'request_percentage'] }]).orThrow();
  await eventually(stage, async () => assert.deepEqual(await admin.describeClientQuotas({ user: name }), []));
};

const replicas: Scenario = async (stage, topic) => {
  const partitions = await createTopic(stage, topic, 2);
  await using admin = stage.client.admin();
  await using producer = stage.client.producer();
  await producer.send({ topic, partition: 1, value: 'a' });
  const id = (await admin.describeCluster()).brokers[0]?.id as number;
  const outcomes = await admin
    .alterPartitionReassignments([
      { topic, partition: 1, replicas: [id] },
      { topic: `${topic}-none`, partition: 0, replicas: [id] },
      { topic, partition: 0, replicas: [id, 99] },
    ])
    .settled();
  assert.deepEqual(
    outcomes.map(({ error }) => error?.code),
    [undefined, errorCodes.UNKNOWN_TOPIC_OR_PARTITION, errorCodes.INVALID_REPLICA_ASSIGNMENT],
  );
  const [cancelled] = await admin.alterPartitionReassignments([{ topic, partition: 0 }]).settled();
  assert.equal(cancelled?.error?.code, errorCodes.NO_REASSIGNMENT_IN_PROGRESS);
  assert.deepEqual(
    [await admin.listPartitionReassignments(), await admin.listPartitionReassignments(partitions)],
    [[], []],
  );
  const held = (await admin.describeLogDirs()).get(id)?.flatMap((directory) => directory.replicas);
  assert.ok(held?.some((one) => one.topic === topic && one.partition === 1 && one.sizeBytes > 0));
};

const elections: Scenario = async (stage, topic) => {
  const partitions = await createTopic(stage, topic, 1);
  await using admin = stage.client.admin();
  const [missing, led] = await admin.electLeaders('preferred', [{ topic, partition: 7 }, ...partitions]).settled();
  assert.ok(missing?.error instanceof UnknownTopicOrPartitionError);
  assert.ok(led?.error instanceof ElectionNotNeededError);
  assert.deepEqual(await admin.electLeaders('unclean').settled(), []);
  await assert.rejects(admin.unregisterBroker(99), { name: 'ApiError' });
};

const abortedByOperator: Scenario = async (stage, topic) => {
  const partitions = await createTopic(stage, topic, 1);
  await using admin = stage.client.admin();
  await using transactional = stage.client.producer({ transactionalId: topic });
  await using plain = stage.client.producer({ enableIdempotence: false });
  const transaction = await transactional.transaction();
  await transaction.send({ topic, value: 'open' });
  await plain.send({ topic, value: 'after' });
  const [open] = (await admin.describeProducers(partitions).orThrow())[0]?.producers ?? [];
  assert.equal(open?.transactionStart, 0n);
  await admin.abortTransaction({ topic, partition: 0, ...open });
  assert.equal((await admin.describeProducers(partitions).orThrow())[0]?.producers[0]?.transactionStart, undefined);
  await eventually(stage, async () => assert.deepEqual(await valuesOf(stage, partitions), ['after']));
  // A producer that is being closed waits for its open transaction.
  await transaction.abort();
};

/** The cluster must have a single broker and an authorizer that allows requests for which no ACL exists. */
export const administrationScenarios = {
  'create, describe and delete ACLs': acls,
  'SCRAM users': users,
  'client quotas': quotas,
  'reassignments and log directories': replicas,
  'elections and unregistration': elections,
  'describe producers and abort a transaction': abortedByOperator,
};

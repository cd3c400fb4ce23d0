import { errorCodes } from '@naru/kafka-protocol';
import { brokerMethods, groupMethods, unary } from '@naru/rpc';
import { expect, test } from 'vitest';
import { InvalidReplicationFactorError, TopicAuthorizationError, TopicExistsError } from '../errors.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';

const codes: Readonly<Record<string, number>> = {
  old: errorCodes.TOPIC_ALREADY_EXISTS,
  wide: errorCodes.INVALID_REPLICATION_FACTOR,
};

async function setUp() {
  const asked: { readonly brokerId: number; readonly groupIds: readonly string[] }[] = [];
  const cluster = await ScriptedCluster.start(2, 1, (brokerId) => [
    unary(brokerMethods.createTopics, ({ topics }) => ({
      topics: topics.map(({ name }) => ({
        ...{ name, topicId: '', numPartitions: 1, replicationFactor: 1, configs: [] },
        ...{ errorCode: codes[name] ?? 0, errorMessage: '' },
      })),
    })),
    unary(brokerMethods.alterConfigs, ({ resources }) => ({
      results: resources.map(({ resource }) => ({
        resource,
        errorCode: errorCodes.INVALID_CONFIG,
        errorMessage: 'not a number',
        entries: [],
      })),
    })),
    unary(brokerMethods.describeConfigs, ({ resources }) => ({
      results: resources.map((resource) => ({
        resource,
        errorCode: errorCodes.TOPIC_AUTHORIZATION_FAILED,
        errorMessage: '',
        entries: [],
      })),
    })),
    unary(groupMethods.findCoordinator, ({ keys }) => ({
      coordinators: keys.map((key) => {
        const nodeId = key.endsWith('1') ? 1 : 2;
        return { key, errorCode: 0, errorMessage: '', nodeId, host: `b${nodeId}`, port: 9092 };
      }),
    })),
    unary(groupMethods.deleteGroups, ({ groupIds }) => {
      asked.push({ brokerId, groupIds });
      return { groups: groupIds.map((groupId) => ({ groupId, errorCode: 0, errorMessage: '' })) };
    }),
  ]);
  return { cluster, admin: cluster.client().admin(), asked };
}

test('a failed change rejects with the class of its error, and with all outcomes', async () => {
  const { cluster, admin } = await setUp();
  const error = await cluster.run(
    admin.createTopics([{ name: 'old' }, { name: 'wide' }, { name: 'fine' }]).catch((e) => e),
  );
  expect(error).toBeInstanceOf(InvalidReplicationFactorError);
  expect(error.message).toMatch(/^createTopics failed for wide: .*Replication/i);
  expect(JSON.parse(JSON.stringify(error)).outcomes).toMatchObject([
    { name: 'old', error: { name: 'TopicExistsError' } },
    { name: 'wide', error: { code: errorCodes.INVALID_REPLICATION_FACTOR } },
    { name: 'fine' },
  ]);
});

test('a setting that the broker refuses rejects, and so does a failed description', async () => {
  const { cluster, admin } = await setUp();
  const resource = { type: 'topic', name: 'orders' } as const;
  await expect(
    cluster.run(admin.incrementalAlterConfigs([{ resource, set: { 'retention.ms': '30d' } }])),
  ).rejects.toThrow("incrementalAlterConfigs failed for the topic 'orders': not a number");
  await expect(cluster.run(admin.describeConfigs([resource]))).rejects.toThrow(TopicAuthorizationError);
});

test('a topic that exists already, or a described one that does not exist, is no failure', async () => {
  const { cluster, admin } = await setUp();
  const [old] = await cluster.run(admin.createTopics([{ name: 'old' }]));
  expect(old?.error).toBeInstanceOf(TopicExistsError);
  expect(await cluster.run(admin.describeTopics(['none']))).toMatchObject([{ error: { topic: 'none' } }]);
});

test('settled returns each outcome, and leaves no rejection unhandled', async () => {
  const { cluster, admin } = await setUp();
  const outcomes = await cluster.run(admin.createTopics([{ name: 'wide' }, { name: 'fine' }]).settled());
  expect(outcomes.map(({ error }) => error?.name)).toEqual(['InvalidReplicationFactorError', undefined]);
  await expect(admin.createTopics('wide' as never).settled()).rejects.toThrow(TypeError);
  // Vitest fails the run for a rejection that is still unhandled after this turn of the event loop.
  await new Promise(setImmediate);
});

test('orThrow throws the first error; ifNotExists accepts topics that exist already', async () => {
  const { cluster, admin } = await setUp();
  await expect(cluster.run(admin.createTopics([{ name: 'fine' }, { name: 'old' }]).orThrow())).rejects.toThrow(
    TopicExistsError,
  );
  const created = await cluster.run(admin.createTopics([{ name: 'old' }], { ifNotExists: true }).orThrow());
  expect(created).toMatchObject([{ name: 'old', error: undefined }]);
});

test('thousands of groups are requested in lists from their coordinators, and returned in the order of the request', async () => {
  const { cluster, admin, asked } = await setUp();
  const groupIds = Array.from({ length: 2_500 }, (_, i) => `g${i}`);
  const outcomes = await cluster.run(admin.deleteGroups(groupIds));
  expect(outcomes.map(({ groupId }) => groupId)).toEqual(groupIds);
  expect(asked).toHaveLength(6);
  for (const { brokerId, groupIds: ids } of asked)
    expect(ids.every((id) => id.endsWith('1') === (brokerId === 1))).toBe(true);
});

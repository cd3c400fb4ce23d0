import { apis, errorCodes } from '@naru/kafka-protocol';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { call, cluster, start, topic } from './wire-world.ts';

beforeEach(() => start());
afterEach(() => expect(cluster.failures).toEqual([]));

describe('requests of tools for features that Naru does not have', () => {
  test('ACLs: as in a Kafka without an authorizer, which MirrorMaker and user interfaces accept', async () => {
    const all = { resourceNameFilter: null, principalFilter: null, hostFilter: null };
    const filter = { ...all, resourceTypeFilter: 1, operation: 1, permissionType: 1 };
    const creation = { resourceType: 2, resourceName: topic, principal: 'User:a', host: '*' };
    for (const version of [0, 3]) {
      const described = await call(apis.describeAcls, version, filter);
      const created = await call(apis.createAcls, version, {
        creations: [{ ...creation, operation: 3, permissionType: 3 }],
      });
      const deleted = await call(apis.deleteAcls, version, { filters: [filter, filter] });
      const codes = [described, ...created.results, ...deleted.filterResults].map(({ errorCode }) => errorCode);
      expect(codes).toEqual(Array(4).fill(errorCodes.SECURITY_DISABLED));
    }
  });

  test('ACLs: created, described and deleted with the codes of Kafka', async () => {
    const authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';
    await start({ 'authorizer.class.name': authorizer, 'super.users': 'User:ANONYMOUS' });
    const pattern = { resourceType: 3, resourceName: 'bill' };
    const entry = { principal: 'User:a', host: '10.0.0.1', operation: 10, permissionType: 2 };
    const creations = [{ ...pattern, resourcePatternType: 4, ...entry }];
    const filter = { resourceTypeFilter: 3, resourceNameFilter: 'billing', patternTypeFilter: 2 };
    const all = { ...filter, principalFilter: null, hostFilter: null, operation: 1, permissionType: 1 };
    for (const version of [1, 2, 3]) {
      const created = await call(apis.createAcls, version, { creations });
      expect(created.results).toEqual([{ errorCode: 0, errorMessage: null }]);
      const { resources } = await call(apis.describeAcls, version, all);
      expect(resources).toEqual([{ ...pattern, patternType: 4, acls: [entry] }]);
      const { filterResults } = await call(apis.deleteAcls, version, { filters: [all] });
      const matchingAcls = [{ errorCode: 0, errorMessage: null, ...pattern, patternType: 4, ...entry }];
      expect(filterResults).toEqual([{ errorCode: 0, errorMessage: null, matchingAcls }]);
    }
    const unknown = await call(apis.describeAcls, 3, { ...all, operation: 0 });
    expect(unknown.errorCode).toBe(errorCodes.INVALID_REQUEST);
    // Version 0 supports only literal names.
    const { results } = await call(apis.createAcls, 0, { creations: [{ ...pattern, ...entry }] });
    expect(results).toMatchObject([{ errorCode: 0 }]);
    expect((await call(apis.describeAcls, 3, { ...all, patternTypeFilter: 3 })).resources).toEqual([]);
    expect(
      (await call(apis.describeAcls, 3, { ...all, resourceNameFilter: null, patternTypeFilter: 3 })).resources,
    ).toHaveLength(1);
  });

  test('SASL: mechanisms are rejected with a message, users have no credentials', async () => {
    expect(await call(apis.saslHandshake, 1, { mechanism: 'PLAIN' })).toEqual({
      errorCode: errorCodes.UNSUPPORTED_SASL_MECHANISM,
      mechanisms: [],
    });
    expect((await call(apis.describeUserScramCredentials, 0, { users: null })).results).toEqual([]);
    const { results } = await call(apis.describeUserScramCredentials, 0, { users: [{ name: 'a' }] });
    expect(results).toMatchObject([{ user: 'a', errorCode: errorCodes.RESOURCE_NOT_FOUND }]);
  });

  test('transactions: unknown ids, and unknown states in the filter, are named', async () => {
    await call(apis.findCoordinator, 4, { keyType: 1, coordinatorKeys: ['t'] });
    await cluster.sim.runFor(1_000);
    const requested = { stateFilters: ['Ongoing', 'ongoing'], producerIdFilters: [] };
    expect(await call(apis.listTransactions, 2, requested)).toMatchObject({
      errorCode: 0,
      unknownStateFilters: ['ongoing'],
      transactionStates: [],
    });
    const { transactionStates } = await call(apis.describeTransactions, 0, { transactionalIds: ['t'] });
    expect(transactionStates).toMatchObject([{ errorCode: errorCodes.TRANSACTIONAL_ID_NOT_FOUND }]);
  });
});

test('features: the supported ones are listed and cannot be changed', async () => {
  const client = { clientSoftwareName: 'a', clientSoftwareVersion: '1' };
  const { finalizedFeatures } = await call(apis.apiVersions, 3, client);
  const levels = new Map(finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]));
  expect(levels.get('group.version')).toBe(1);
  expect(levels.get('transaction.version')).toBe(2);
  const update = async (feature: string, maxVersionLevel: number) =>
    (await call(apis.updateFeatures, 2, { featureUpdates: [{ feature, maxVersionLevel }] })).errorCode;
  expect(await update('group.version', 1)).toBe(0);
  expect(await update('group.version', 0)).toBe(errorCodes.INVALID_UPDATE_VERSION);
  expect([await update('metadata.version', 33), await update('kraft.version', 0)]).toEqual([0, 0]);
  expect(await update('kraft.version', 1)).toBe(errorCodes.INVALID_UPDATE_VERSION);
  expect(await update('transaction.version', 1)).toBe(errorCodes.INVALID_UPDATE_VERSION);
});

test("DescribeQuorum: returns the coordinators as the replicas of Kafka's metadata topic", async () => {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
  const answer = await call(apis.describeQuorum, 2, { topics });
  const found = answer.topics[0]?.partitions[0];
  expect(found).toMatchObject({ errorCode: 0, currentVoters: [{ replicaId: found?.leaderId }] });
  expect(found?.observers).toMatchObject([{ replicaId: 1, logEndOffset: found?.highWatermark }]);
  expect(found?.highWatermark).toBeGreaterThan(1);
  expect(answer.nodes).toMatchObject([{ nodeId: found?.leaderId, listeners: [{ name: 'COORDINATOR' }] }]);
});

test('KIP-1242: a client that expects another broker or cluster receives REBOOTSTRAP_REQUIRED', async () => {
  const client = { clientSoftwareName: 'a', clientSoftwareVersion: '1' };
  const { clusterId } = await call(apis.describeCluster, 0, {});
  const requested = async (meant: { clusterId?: string; nodeId?: number }) =>
    (await call(apis.apiVersions, 5, { ...client, ...meant })).errorCode;
  expect(await requested({})).toBe(0);
  expect(await requested({ clusterId, nodeId: 1 })).toBe(0);
  expect(await requested({ clusterId, nodeId: 2 })).toBe(errorCodes.REBOOTSTRAP_REQUIRED);
  expect(await requested({ clusterId: 'another', nodeId: 1 })).toBe(errorCodes.REBOOTSTRAP_REQUIRED);
  expect(await requested({ clusterId })).toBe(errorCodes.INVALID_REQUEST);
});

test('ListConfigResources: topics and brokers', async () => {
  const list = async (version: number, resourceTypes: number[]) =>
    (await call(apis.listConfigResources, version, { resourceTypes })).configResources;
  expect(await list(1, [2])).toEqual([{ resourceType: 2, resourceName: topic }]);
  expect(await list(1, [])).toContainEqual({ resourceType: 4, resourceName: '1' });
  expect(await list(0, [])).toEqual([]);
  expect((await call(apis.listConfigResources, 1, { resourceTypes: [99] })).errorCode).toBe(
    errorCodes.UNSUPPORTED_VERSION,
  );
});

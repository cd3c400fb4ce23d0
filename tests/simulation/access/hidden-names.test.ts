import { type Api, apis, type Encodable, type Fields } from '@naru/kafka-protocol';
import { brokerMethods, RpcError, type StreamMethod, shareMethods } from '@naru/rpc';
import { beforeAll, expect, test } from 'vitest';
import { topologyOf } from '../../../services/broker/src/groups/streams/testing/topologies.ts';
import { clientApis } from '../../../services/broker/src/requests/client-apis.ts';
import { aclOperations, aclTypes, allow } from '../../conformance/administration/security-actions.ts';
import { AccessWorld, batchOf, registry } from './access-world.ts';
import { everything } from './acls.ts';
import { grpcSamples } from './grpc-samples.ts';
import { kafkaSamples } from './kafka-samples.ts';
import { names, type Samples } from './samples.ts';

/** The resources of the other samples use these, so that their responses have something to reveal. */
const secret = { topic: 'classified.topic', group: 'classified-group', transaction: 'classified-transaction' };
const [application, transfer] = ['application', 'transfer'];

/** As in Kafka, these list what their permission on the cluster covers. The manual names them too. */
const clusterListings = ['DescribeAcls', 'DescribeLogDirs', 'ListConfigResources'];

const batch = batchOf('value');
const streams = [brokerMethods, shareMethods]
  .flatMap((methods) => Object.values(methods))
  .filter(({ kind }) => kind !== 'unary');
let world: AccessWorld;
let secretId: string;
/** The APIs that name a secret resource to a user who may describe it. */
let revealing: string[];

async function untilDone<Request extends Fields>(
  api: Api<Request, Fields>,
  request: Encodable<Request>,
  version?: number,
): Promise<object> {
  for (let attempt = 0; attempt < 50; attempt++) {
    const response = await world.ask(api, request, version);
    if (response && !/"errorCode":[^0]/.test(JSON.stringify(response))) return response;
    await world.cluster.sim.runFor(100);
  }
  throw new Error(`${api.name} does not succeed`);
}

beforeAll(async () => {
  world = await AccessWorld.start();
  await world.cluster.createTopic(secret.topic, 2, 1);
  secretId = world.cluster.broker(1).publisher.image.topics.get(secret.topic)?.id ?? '';
  for (const keyType of [0, 1]) await untilDone(apis.findCoordinator, { keyType, coordinatorKeys: ['any'] });
  const both = [names.topic, secret.topic];
  for (const topic of both) await world.schedule(topic);
  const topics = both.map((name) => ({
    name,
    partitions: [{ partitionIndex: 0, startOffset: 0, committedOffset: 0, committedMetadata: '' }],
  }));
  for (const groupId of [names.offsets, secret.group]) await untilDone(apis.offsetCommit, { groupId, topics }, 9);
  await untilDone(apis.alterShareGroupOffsets, { groupId: names.queue, topics });
  const settings = [
    [names.queue, 'errors.deadletterqueue.topic.name', secret.topic],
    [application, 'streams.initial.rebalance.delay.ms', '0'],
  ] as const;
  const resources = settings.map(([resourceName, name, value]) => ({
    resourceType: 32,
    resourceName,
    configs: [{ name, value }],
  }));
  await untilDone(apis.alterConfigs, { resources, validateOnly: false });
  const member = { memberId: 'member', memberEpoch: 0, rebalanceTimeoutMs: 60_000, subscribedTopicNames: both };
  await untilDone(apis.consumerGroupHeartbeat, { ...member, groupId: names.group, topicPartitions: [] });
  await untilDone(apis.shareGroupHeartbeat, { ...member, groupId: names.queue });
  // The second member changes the assignment, which the first one has not received yet.
  await untilDone(apis.shareGroupHeartbeat, { ...member, groupId: names.queue, memberId: 'second' });
  const instance = {
    ...member,
    processId: 'p',
    userEndpoint: { host: 'h', port: 1 },
    activeTasks: [],
    standbyTasks: [],
    warmupTasks: [],
  };
  await untilDone(apis.streamsGroupHeartbeat, {
    ...instance,
    groupId: application,
    topology: topologyOf({ sourceTopics: both }),
  });
  await untilDone(apis.streamsGroupHeartbeat, {
    ...instance,
    groupId: 'waiting',
    topology: topologyOf({ sourceTopics: ['classified.absent'] }),
  });
  for (const transactionalId of [transfer, secret.transaction]) {
    const producer = await untilDone(apis.initProducerId, { transactionalId, transactionTimeoutMs: 900_000 });
    await untilDone(
      apis.addPartitionsToTxn,
      { ...producer, transactionalId, topics: both.map((name) => ({ name, partitions: [0] })) },
      3,
    );
  }
  revealing = [...(await leaks(false)).keys()];
  const denied = { resourcePatternType: 4, permissionType: 2 };
  const creations = [aclTypes.topic, aclTypes.group, aclTypes.transactionalId].map((type) => ({
    ...allow('*', aclOperations.all, type, 'classified'),
    ...denied,
  }));
  await untilDone(apis.createAcls, { creations });
});

/** Requests that reach a secret resource without naming it. Each has the fields of both protocols. */
function indirectSamples(): Samples {
  const heartbeat = (groupId: string, memberEpoch: number) => ({
    request: { groupId, memberId: 'member', memberEpoch, rebalanceTimeoutMs: 60_000 },
  });
  return {
    CreateTopics: [
      {
        request: {
          topics: [
            {
              name: 'classified_topic',
              numPartitions: 1,
              replicationFactor: 1,
              assignments: [],
              configs: [],
              topicId: '',
            },
          ],
        },
      },
    ],
    DescribeTransactions: [{ request: { transactionalIds: [transfer] } }],
    StreamsGroupDescribe: [{ request: { groupIds: [application, 'waiting'], includeAuthorizedOperations: false } }],
    StreamsGroupHeartbeat: [heartbeat(application, 2), heartbeat('waiting', 2)],
    ShareGroupHeartbeat: [heartbeat(names.queue, 1)],
  };
}

function streamSamples(): Samples {
  const partition = { topic: '', topicId: secretId, partition: 0 };
  const position = { fetchOffset: 0, currentLeaderEpoch: -1, lastFetchedEpoch: -1, maxBytes: 1_000 };
  const start = { groupId: names.queue, memberId: 'worker', clientId: '', writesDeadLetters: false, revision: 1 };
  const demand = { maxRecords: 1, maxBytes: 1_000, maxWaitMs: 0, held: [], refusesSuspect: false };
  return {
    Produce: [{ request: { acks: 1, timeoutMs: 1_000, partitions: [{ ...partition, records: batch }] } }],
    Fetch: [{ request: { wantData: true, maxBytes: 1_000, partitions: [{ ...partition, ...position }] } }],
    ShareFetch: [{ request: { start, demand, requestId: 1, added: [{ ...partition, partitions: [0] }] } }],
  };
}

function samplesOf(name: string, ...tables: readonly Samples[]): Samples[string] {
  const samples = tables.flatMap((table) => table[name] ?? []);
  expect(samples, `add a sample for ${name}`).not.toEqual([]);
  return samples;
}

/** Sends all samples of all APIs, and returns a response of each API that has named a secret resource. */
async function leaks(isDenied = true): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  const inspect = (name: string, response: unknown): void => {
    expect(response, name).toBeDefined();
    const text = JSON.stringify(response, (_, value) =>
      value instanceof Uint8Array || value?.type === 'Buffer' ? Buffer.from(value).toString() : value,
    );
    if (/classified(?!_topic)/.test(text)) found.set(name, text);
  };
  const copying = [{ name: 'errors.deadletterqueue.copy.record.enable', configOperation: 0, value: 'true' }];
  const ofKafka: Samples = {
    // Without the Deny, this request would delete the topic.
    DeleteTopics: isDenied
      ? [{ request: { topics: [{ topicId: secretId }, { topicId: secretId }], timeoutMs: 100 } }]
      : [],
    IncrementalAlterConfigs: [
      {
        request: { resources: [{ resourceType: 32, resourceName: names.queue, configs: copying }], validateOnly: true },
      },
    ],
  };
  for (const { api } of registry.values()) {
    for (const { request, version, opener } of samplesOf(
      api.name,
      kafkaSamples(secretId, batch),
      indirectSamples(),
      ofKafka,
    )) {
      if (opener !== undefined) await world.ask(opener.api as Api, opener.request as Encodable<Fields>);
      inspect(api.name, await world.ask(api, request as Encodable<Fields>, version));
    }
  }
  for (const method of [...clientApis.map((api) => api.method), ...(streams as StreamMethod<unknown, unknown>[])]) {
    const name = method.path.slice(method.path.lastIndexOf('/') + 1);
    for (const sample of samplesOf(name, grpcSamples, indirectSamples(), streamSamples())) {
      const request = { ...(method.request.decode(new Uint8Array()) as object), ...sample.request };
      const response =
        method.kind === 'unary'
          ? world.cluster.sim.complete(world.channel.call(method, request))
          : world.askStream(method, request);
      inspect(
        name,
        await response.catch((error) => (error instanceof RpcError ? error.message : Promise.reject(error))),
      );
    }
  }
  return found;
}

test('the samples reach the secret resources', () => {
  const listing = ['Metadata', 'OffsetFetch', 'ListGroups', 'ListTransactions', 'DescribeShareGroupOffsets'];
  const described = [
    'ConsumerGroupDescribe',
    'ShareGroupDescribe',
    'DescribeSchedules',
    ...Object.keys(indirectSamples()),
  ];
  expect([...listing, ...described].filter((name) => !revealing.includes(name))).toEqual([]);
});

test('no response or message names a resource that the user may not describe', async () => {
  await world.acls.set(everything.filter(({ type }) => type !== 'cluster'));
  expect(Object.fromEntries(await leaks())).toEqual({});
  const refused = await world.ask(apis.deleteTopics, { topics: [{ topicId: secretId }], timeoutMs: 100 });
  expect(refused?.topics).toMatchObject([{ name: null, errorMessage: null }]);
});

test("permissions on the cluster reveal names only in the cluster's listings", async () => {
  await world.acls.set(everything);
  expect([...(await leaks()).keys()].sort()).toEqual(clusterListings);
});

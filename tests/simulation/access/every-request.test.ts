import { type Api, apis, type Encodable, errorCodes, type Fields } from '@naru/kafka-protocol';
import { brokerMethods, RpcError, shareMethods } from '@naru/rpc';
import { beforeAll, describe, expect, test } from 'vitest';
import type { Needs, Permission } from '../../../services/broker/src/requests/authorization/required-acls.ts';
import { clientApis } from '../../../services/broker/src/requests/client-apis.ts';
import { fetchNeeds } from '../../../services/broker/src/requests/fetch/fetch-stream-session.ts';
import { produceNeeds } from '../../../services/broker/src/requests/produce/produce-authorization.ts';
import { groupNeeds, topicNeeds } from '../../../services/broker/src/requests/shares/share-session.ts';
import { AccessWorld, batchOf, registry } from './access-world.ts';
import { everything, everythingBut, type Rule } from './acls.ts';
import { grpcSamples } from './grpc-samples.ts';
import { kafkaSamples } from './kafka-samples.ts';
import { names, type Sample } from './samples.ts';

const methodOf = new Map(clientApis.map(({ method }) => [method.path, method]));

const refusals: ReadonlySet<unknown> = new Set([
  errorCodes.TOPIC_AUTHORIZATION_FAILED,
  errorCodes.GROUP_AUTHORIZATION_FAILED,
  errorCodes.CLUSTER_AUTHORIZATION_FAILED,
  errorCodes.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
]);

const batch = batchOf('value');
let world: AccessWorld;

beforeAll(async () => {
  world = await AccessWorld.start();
  await world.schedule(names.topic);
  const [commit] = kafkaSamples(world.topicId, batch).OffsetCommit ?? [];
  await untilDone(apis.offsetCommit, commit?.request);
  const member = { groupId: names.group, memberId: 'member', subscribedTopicNames: [names.topic], topicPartitions: [] };
  await untilDone(apis.consumerGroupHeartbeat, { ...member, memberEpoch: 0, rebalanceTimeoutMs: 1_000 });
  const [reset] = kafkaSamples(world.topicId, batch).AlterShareGroupOffsets ?? [];
  await untilDone(apis.alterShareGroupOffsets, reset?.request);
  await untilDone(apis.shareGroupHeartbeat, { ...member, groupId: names.queue, memberEpoch: 0 });
  await askKafka(apis.findCoordinator, { keyType: 1, coordinatorKeys: [names.transaction] });
  await untilDone(apis.initProducerId, { transactionalId: names.transaction, transactionTimeoutMs: 1_000 });
});

/** Repeats the request while the coordinator of the group starts. */
async function untilDone(api: unknown, request: unknown): Promise<void> {
  await askKafka(apis.findCoordinator, { keyType: 0, coordinatorKeys: [names.group] });
  while (/"errorCode":[^0]/.test(JSON.stringify(await askKafka(api, request)))) await world.cluster.sim.runFor(100);
}

function askKafka(api: unknown, request: unknown, version?: number): Promise<unknown> {
  return world.ask(api as Api, request as Encodable<Fields>, version);
}

async function askGrpc(path: string, request: object): Promise<unknown> {
  const method = methodOf.get(path) as typeof brokerMethods.metadata;
  const complete = { ...method.request.decode(new Uint8Array()), ...request };
  try {
    return await world.cluster.sim.complete(world.channel.call(method, complete));
  } catch (error) {
    if (error instanceof RpcError && error.code === 'permission-denied') return { errorCode: 31 };
    throw error;
  }
}

function isRefused(response: unknown, { shows }: Sample): boolean {
  expect(response).toBeDefined();
  let hasRefusal = false;
  const text = JSON.stringify(response, (key, value) => {
    hasRefusal ||= /errorCode$/i.test(key) && refusals.has(value);
    return value;
  });
  return hasRefusal || (shows !== undefined && !text.includes(shows));
}

function neededBy(sample: Sample, all: Needs): Needs {
  return all
    .filter(({ when }) => when === undefined || sample.when?.includes(when))
    .map((need) => (need.isByType ? { oneOf: need.oneOf.filter(({ type }) => type === sample.type) } : need));
}

/** Returns each alternative set of permissions that is sufficient. */
function sufficient(needs: Needs): readonly (readonly Permission[])[] {
  const first = needs.flatMap(({ oneOf }) => oneOf.slice(0, 1));
  const others = needs.flatMap(({ oneOf }, i) => oneOf.slice(1).map((right) => first.with(i, right)));
  return [first, ...others];
}

const allow = ({ operation, type }: Permission): Rule => ({ permission: 'allow', operation, type });
const deny = ({ operation, type }: Permission): Rule => ({ permission: 'deny', operation, type });

/** Runs the cases of one request and reports those with a wrong response. */
async function mistakes(all: Needs, sample: Sample, ask: () => Promise<unknown>): Promise<readonly string[]> {
  const needs = neededBy(sample, all);
  const found: string[] = [];
  const check = async (name: string, rules: readonly Rule[], expected: boolean): Promise<void> => {
    await world.acls.set(rules);
    const response = await ask();
    if (sample.isClosing) await world.cluster.sim.runUntil(() => world.peer.isClosed);
    if (isRefused(response, sample) !== expected) found.push(`${name}: ${JSON.stringify(response)}`);
  };
  await check('no right', [], needs.length > 0);
  for (const { oneOf } of needs) {
    await check(`all rights but ${JSON.stringify(oneOf)}`, everythingBut(oneOf), true);
    await check(`denied ${JSON.stringify(oneOf)}`, [...everything, ...oneOf.map(deny)], true);
    const onResource = oneOf.filter(({ type, isAny }) => type !== 'cluster' && !isAny);
    if (onResource.length > 0 && onResource.length < oneOf.length)
      await check('denied only on the resource', [...everything, ...onResource.map(deny)], true);
  }
  for (const rights of sufficient(needs)) await check(`only ${JSON.stringify(rights)}`, rights.map(allow), false);
  return found;
}

describe("Kafka's protocol", () => {
  test.each([...registry.values()].map((api) => [api.api.name, api] as const))('%s', async (name, { api, needs }) => {
    const samples = kafkaSamples(world.topicId, batch)[name];
    expect(samples, `add a request for ${name} to kafka-samples.ts`).toBeDefined();
    for (const sample of samples ?? []) {
      const ask = async (): Promise<unknown> => {
        if (sample.opener !== undefined) await askKafka(sample.opener.api, sample.opener.request);
        return askKafka(api, sample.request, sample.version);
      };
      expect(await mistakes(needs, sample, ask)).toEqual([]);
    }
  });
});

describe('our own protocol', () => {
  const rows = clientApis.map(({ name, method, rule }) => [name, method.path, rule.needs] as const);
  test.each(rows)('%s', async (name, path, needs) => {
    const samples = grpcSamples[name];
    expect(samples, `add a request for ${name} to grpc-samples.ts`).toBeDefined();
    for (const sample of samples ?? []) {
      expect(await mistakes(needs, sample, () => askGrpc(path, sample.request))).toEqual([]);
    }
  });

  test.each([
    ['', []],
    [names.transaction, ['with a transactional id']],
  ])("Produce with the transactional id '%s'", async (transactionalId, when) => {
    const records = { topic: names.topic, topicId: '', partition: 0, records: batch };
    const request = { correlationId: 1, acks: 1, timeoutMs: 1_000, transactionalId, partitions: [records] };
    const ask = () => world.askStream(brokerMethods.produce, request);
    expect(await mistakes(produceNeeds, { request, when }, ask)).toEqual([]);
  });

  test.each(['a demand', 'an acknowledgement'])('ShareFetch with %s', async (content) => {
    const { topicId } = world;
    const isDemand = content === 'a demand';
    const limits = { maxRecords: 1, maxBytes: 1_000, maxWaitMs: 0, held: [], refusesSuspect: false };
    const request = {
      start: { groupId: names.queue, memberId: 'worker', clientId: '', writesDeadLetters: false, revision: 1 },
      requestId: 1,
      added: isDemand ? [{ topic: '', topicId, partitions: [0] }] : [],
      forgotten: [],
      acknowledgements: isDemand
        ? []
        : [{ topicId, partition: 0, ranges: [{ firstOffset: 0, lastOffset: 0, type: 1 }] }],
      demand: isDemand ? limits : undefined,
    };
    const ask = () => world.askStream(shareMethods.shareFetch, request);
    expect(await mistakes([...groupNeeds, ...topicNeeds], { request }, ask)).toEqual([]);
  });

  test('Fetch', async () => {
    const position = { fetchOffset: 0, currentLeaderEpoch: -1, lastFetchedEpoch: -1, maxBytes: 1_000 };
    const partitions = [{ topic: names.topic, topicId: '', partition: 0, ...position }];
    const limits = { maxWaitMs: 0, minBytes: 0, maxBytes: 1_000, isolationLevel: 0 };
    const request = { wantData: true, ...limits, forgotten: [], partitions };
    expect(await mistakes(fetchNeeds, { request }, () => world.askStream(brokerMethods.fetch, request))).toEqual([]);
  });
});

// Row 65: every API of the broker's own tables is sent to an isolated broker that still takes itself for the leader.
import { type Api, apis, type Encodable, errorCodes, type Fields } from '@naru/kafka-protocol';
import { type brokerMethods, RpcError } from '@naru/rpc';
import { beforeAll, expect, test } from 'vitest';
import { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import { clientApis } from '../../../services/broker/src/requests/client-apis.ts';
import { rejectedRequests } from '../../harness/rejected-requests.ts';
import { batchOf, registry } from '../access/access-world.ts';
import { grpcSamples } from '../access/grpc-samples.ts';
import { kafkaSamples } from '../access/kafka-samples.ts';
import { names, type Sample } from '../access/samples.ts';
import { IsolationStage } from './isolation-stage.ts';

/** The APIs that an isolated broker serves, with the reason why their responses cannot be outdated. */
const served: Readonly<Record<string, string>> = {
  AlterReplicaLogDirs: 'concerns its own disks',
  ApiVersions: 'concerns the connection',
  Authenticate: 'concerns the connection',
  DescribeConditions: 'shows why it is isolated',
  DescribeLogDirs: 'concerns its own disks',
  DescribeQuorum: 'asks the coordinators',
  Fetch: 'returns committed records',
  Produce: 'with acks=1, the producer accepts the loss',
  ReadReplica: 'concerns its own disks',
  SaslAuthenticate: 'concerns the connection',
  SaslHandshake: 'concerns the connection',
  ShareAcknowledge: 'succeeds only when it is replicated',
  ShareFetch: 'delivers at least once',
  UpdateFeatures: 'changes nothing',
  ...Object.fromEntries(Object.keys(rejectedRequests).map((name) => [name, 'is always rejected'])),
};

/** The errors after which a client asks another broker. */
const redirecting: ReadonlySet<unknown> = new Set([
  errorCodes.NOT_COORDINATOR,
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.LEADER_NOT_AVAILABLE,
]);

let stage: IsolationStage;

beforeAll(async () => {
  stage = await IsolationStage.start(names.topic, 2);
  await stage.isolate();
  expect(stage.cluster.broker(1).replicas.leaderOf('__consumer_offsets', 0).leaderId, 'in its own view').toBe(1);
});

/** A response that also has another error, or none at all, is returned for the report. */
function unlessRedirecting(response: unknown): unknown {
  const codes: unknown[] = [];
  const text = JSON.stringify(response, (key, value) => {
    if (/errorCode$/i.test(key) && value !== errorCodes.NONE) codes.push(value);
    return value;
  });
  return codes.length > 0 && codes.every((code) => redirecting.has(code)) ? 'refused' : text;
}

async function askGrpc(method: typeof brokerMethods.metadata, { request }: Sample): Promise<unknown> {
  const channel = await stage.run(stage.cluster.rpc.connect(stage.cluster.addressOf(1)));
  try {
    const complete = { ...method.request.decode(new Uint8Array()), ...request };
    return unlessRedirecting(await stage.run(channel.call(method, complete)));
  } catch (error) {
    if (error instanceof RpcError && /may have missed changes/.test(error.message)) return 'refused';
    throw error;
  } finally {
    void channel.close();
  }
}

async function askKafka(
  api: Api,
  { request, version = registry.get(api.key)?.versions.max ?? 0 }: Sample,
): Promise<unknown> {
  const { sim, client, addressOf } = stage.cluster;
  const peer = await sim.complete(KafkaPeer.connect(client.runtime.network, addressOf(1)));
  const id = peer.send(api, version, request as Encodable<Fields>);
  await sim.runUntil(() => peer.isClosed || peer.answered.includes(id));
  return peer.answered.includes(id) ? unlessRedirecting(peer.response(api, version, id)) : 'refused';
}

async function check(name: string, samples: readonly Sample[] = [], ask: (sample: Sample) => Promise<unknown>) {
  expect(samples.length, `add a request for ${name} to the samples in access/`).toBeGreaterThan(0);
  for (const sample of samples) {
    if (name in served) expect(await ask(sample)).not.toBe('refused');
    else expect(await ask(sample)).toBe('refused');
  }
}

test.each(clientApis.map(({ name, method }) => [name, method] as const))('gRPC: %s', (name, method) =>
  check(name, grpcSamples[name], (sample) => askGrpc(method as typeof brokerMethods.metadata, sample)),
);

test.each([...registry.values()].map(({ api }) => [api.name, api] as const))('Kafka: %s', (name, api) => {
  const topicId = stage.cluster.broker(1).publisher.image.topics.get(names.topic)?.id ?? '';
  return check(name, kafkaSamples(topicId, batchOf('value'))[name], (sample) => askKafka(api, sample));
});

test("an empty response to Kafka's Fetch ends the connection, so that the client looks for a successor", async () => {
  const { sim, client, addressOf } = stage.cluster;
  const peer = await sim.complete(KafkaPeer.connect(client.runtime.network, addressOf(1)));
  const partitions = [{ partition: 1, fetchOffset: 0, partitionMaxBytes: 1_000 }];
  const id = peer.send(apis.fetch, 12, { maxWaitMs: 100, minBytes: 1, topics: [{ topic: names.topic, partitions }] });
  await sim.runUntil(() => peer.isClosed, 5_000);
  expect(peer.answered).toEqual([id]);
});

test('the first Metadata response to KafkaJS names the other brokers without an error', async () => {
  const { sim, client, addressOf } = stage.cluster;
  const peer = await sim.complete(KafkaPeer.connect(client.runtime.network, addressOf(1)));
  peer.send(apis.apiVersions, 2, {});
  const id = peer.send(apis.metadata, 6, { topics: null });
  await sim.runUntil(() => peer.isClosed, 5_000);
  const { brokers = [], topics } = peer.response(apis.metadata, 6, id) ?? {};
  expect([brokers.map(({ nodeId }) => nodeId).sort(), topics]).toEqual([[2, 3], []]);
});

test('the handshake of librdkafka is slow enough for another bootstrap server to win', async () => {
  const { sim, client, addressOf } = stage.cluster;
  const peer = await sim.complete(KafkaPeer.connect(client.runtime.network, addressOf(1)));
  const id = peer.send(apis.apiVersions, 3, { clientSoftwareName: 'librdkafka', clientSoftwareVersion: '2' });
  await sim.runFor(2_000);
  expect(peer.answered).toEqual([]);
  await sim.runUntil(() => peer.answered.includes(id), 3_000);
});

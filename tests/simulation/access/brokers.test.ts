import { errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import {
  brokerMethods,
  controllerMethods,
  peerMethods,
  RpcError,
  replicationMethods,
  type StreamMethod,
} from '@naru/rpc';
import { beforeAll, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { Acls, everything, everythingBut, type Rule } from './acls.ts';

const action = { operation: 'cluster-action', type: 'cluster' } as const;
const anAction: Rule = { permission: 'allow', ...action };
const topic = 'events';

let cluster: SimulatedCluster;
let acls: Acls;

/** Brokers and clients have the same principal here, so its permissions apply to both. */
beforeAll(async () => {
  const brokerConfig = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'min.insync.replicas': 3,
  };
  cluster = await SimulatedCluster.start({ seed: 2, coordinators: 1, brokerConfig });
  acls = await Acls.create(cluster);
  await acls.set(everything);
  await cluster.createTopic(topic, 1, 3);
  await cluster.untilLed(topic, 0);
});

/** The error code of a record that needs the acknowledgement of all three brokers. */
async function produced(): Promise<number | undefined> {
  const leader = await cluster.untilLed(topic, 0);
  const channel = await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(leader)));
  const stream = channel.open(brokerMethods.produce);
  let errorCode: number | undefined;
  stream.handle({
    onMessage: ({ partitions }) => {
      errorCode = partitions[0]?.errorCode;
    },
    onClose: () => {},
  });
  const builder = new BatchBuilder();
  builder.append(null, Buffer.from('x'), 1_000);
  const records = { topic, topicId: '', partition: 0, records: builder.close() };
  stream.send({ correlationId: 1, acks: -1, timeoutMs: 5_000, transactionalId: '', partitions: [records] });
  await cluster.sim.runUntil(() => errorCode !== undefined);
  await cluster.sim.complete(channel.close());
  return errorCode;
}

test('brokers replicate with ClusterAction alone', async () => {
  await acls.set([anAction, { permission: 'allow', operation: 'write', type: 'topic' }]);
  expect(await produced()).toBe(0);
});

test('without ClusterAction, a client can neither act as a broker nor send requests to the controller', async () => {
  await acls.set(everythingBut([action]));
  const channel = await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(1)));
  const denied = { code: 'permission-denied', message: 'User:ANONYMOUS needs ClusterAction on Cluster.' };
  const request = { names: [topic], timeoutMs: 1_000 };
  await expect(cluster.sim.complete(channel.call(controllerMethods.deleteTopics, request))).rejects.toMatchObject(
    denied,
  );
  const { deliverScheduled } = peerMethods;
  const delivery = channel.call(deliverScheduled, deliverScheduled.request.decode(new Uint8Array()));
  await expect(cluster.sim.complete(delivery)).rejects.toMatchObject(denied);
  const follower = channel.open(replicationMethods.fetch as StreamMethod<unknown, unknown>);
  let error: RpcError | undefined;
  const fetch = replicationMethods.fetch.request.decode(new Uint8Array());
  follower.handle({
    onMessage: () => {},
    onClose: (reason) => {
      error = reason;
    },
  });
  follower.send(fetch);
  await cluster.sim.runUntil(() => error !== undefined);
  expect(error).toBeInstanceOf(RpcError);
  expect(error).toMatchObject(denied);
  expect(cluster.broker(1).publisher.image.topics.has(topic)).toBe(true);
  // The followers' streams were open already.
  expect(await produced()).toBe(errorCodes.REQUEST_TIMED_OUT);
});

import { type CoordinatorSession, openSession } from '@naru/coordinator-client';
import { errorCodes } from '@naru/kafka-protocol';
import { brokerMethods, groupMethods } from '@naru/rpc';
import { beforeEach, describe, expect, test } from 'vitest';
import { paths } from '../../../services/broker/src/metadata/znode-paths.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

let cluster: SimulatedCluster;
let session: CoordinatorSession;

beforeEach(async () => {
  cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1 });
  session = await cluster.sim.complete(openSession(cluster.client.runtime, { servers: ['c1:2181'] }));
});

/** Writes a znode as a release without transactions does. */
async function writeAsOlder(path: string): Promise<void> {
  const node = await cluster.sim.complete(session.getData(path));
  const { transactions, features: _, ...fields } = JSON.parse(Buffer.from(node?.data ?? []).toString());
  expect(transactions).toBe(true);
  const write = { kind: 'set-data', path, data: Buffer.from(JSON.stringify(fields)), version: -1 } as const;
  await cluster.sim.complete(session.write([write]));
  await cluster.sim.runFor(500);
}

async function findCoordinator(): Promise<{ readonly errorCode: number; readonly errorMessage: string }> {
  const channel = await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(1)));
  const found = channel.call(groupMethods.findCoordinator, { keyType: 1, keys: ['shop'] });
  return (await cluster.sim.complete(found)).coordinators[0] ?? { errorCode: -1, errorMessage: '' };
}

describe('while the cluster is being upgraded from a release without transactions', () => {
  test('the first transaction waits until all running brokers support transactions', async () => {
    await writeAsOlder(paths.broker(2));
    const errorMessage = 'Transactions need an upgrade of broker 2.';
    expect(await findCoordinator()).toMatchObject({ errorCode: errorCodes.COORDINATOR_NOT_AVAILABLE, errorMessage });
    expect(cluster.broker(1).publisher.image.topics.has('__transaction_state')).toBe(false);
    cluster.crashBroker(2);
    await cluster.restartBroker(2);
    expect(await findCoordinator()).toMatchObject({ errorCode: 0 });
  });

  test('the first transaction waits for a stopped broker that may be an older one', async () => {
    await writeAsOlder(paths.brokerDirectory(3));
    cluster.crashBroker(3);
    await cluster.sim.runUntil(() => !cluster.broker(1).publisher.image.brokers.has(3));
    const { errorCode, errorMessage } = await findCoordinator();
    expect(errorCode).toBe(errorCodes.COORDINATOR_NOT_AVAILABLE);
    expect(errorMessage).toContain('start broker 3 with this release, or unregister it');
    await cluster.restartBroker(3);
    expect(await findCoordinator()).toMatchObject({ errorCode: 0 });
  });

  test('a stopped broker of this release does not matter', async () => {
    cluster.crashBroker(3);
    await cluster.sim.runUntil(() => !cluster.broker(1).publisher.image.brokers.has(3));
    expect(await findCoordinator()).toMatchObject({ errorCode: 0 });
  });

  test('no producer begins after a broker was downgraded to the previous release', async () => {
    const { nodeId } = (await findCoordinator()) as { nodeId?: number };
    await writeAsOlder(paths.broker(2));
    const channel = await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(nodeId ?? 0)));
    const request = { transactionalId: 'shop', transactionTimeoutMs: 10_000, current: undefined };
    const begin = () => cluster.sim.complete(channel.call(brokerMethods.initProducerId, request));
    const errorMessage = 'Transactions need an upgrade of broker 2.';
    expect(await begin()).toMatchObject({ errorCode: errorCodes.COORDINATOR_NOT_AVAILABLE, errorMessage });
  });
});

import { peerMethods, type Rpc, RpcError } from '@naru/rpc';
import type { Address } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { supportedFeatures } from '../metadata/features.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { PeerChannels } from './peer-channels.ts';

/** Broker 1 of three. No call receives a response, and a call without time fails at once. */
function channels({ connects = true } = {}) {
  const sim = createSimulation({ seed: 1 });
  const never = new Promise(() => {});
  const listeners = new Set<() => void>();
  const called: string[] = [];
  const brokerOf = (id: number, slowId: number) => ({
    id,
    epoch: 1,
    endpoints: [{ listener: 'INTERNAL', address: { host: `b${id}`, port: 1 } }],
    features: supportedFeatures,
    slowReports: id === slowId ? [{ brokerId: id, brokerEpoch: 1, operation: 'syncs', stage: 'slow' }] : [],
  });
  const publisher = {
    image: {},
    subscribe: (listener: () => void) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  const publish = async (slowId = 0): Promise<void> => {
    publisher.image = { brokers: new Map([1, 2, 3].map((id) => [id, brokerOf(id, slowId)])) };
    for (const listener of listeners) listener();
    await sim.runFor(1);
  };
  const channelTo = ({ host }: Address) => ({
    shareCalls: () => {},
    onClose: () => {},
    call: (_: unknown, __: unknown, { timeoutMs }: { timeoutMs: number }) => {
      called.push(host);
      return timeoutMs > 0 ? never : Promise.reject(new RpcError('deadline-exceeded', 'no response'));
    },
  });
  const peers = new PeerChannels({
    brokerId: 1,
    clock: sim.addNode('b1').runtime.clock,
    rpc: { connect: async (address: Address) => (connects ? channelTo(address) : never) } as unknown as Rpc,
    interBrokerListener: 'INTERNAL',
    publisher: publisher as unknown as MetadataPublisher,
  });
  const errors: string[] = [];
  const call = (timeoutMs: number, hasRole = () => true): Promise<void> => {
    peers
      .call(2, peerMethods.awaitMetadata, { zxid: 0, timeoutMs: 0 }, timeoutMs, hasRole)
      .catch(({ code }) => errors.push(code));
    return sim.runFor(1);
  };
  return { publish, call, called, errors, listeners };
}

test.each([true, false])('a call ends when the broker loses its role (connected: %s)', async (connects) => {
  const { publish, call, errors } = channels({ connects });
  let hasRole = true;
  await publish();
  await call(10_000, () => hasRole);
  await publish();
  expect(errors).toEqual([]);
  hasRole = false;
  await publish();
  expect(errors).toEqual(['cancelled']);
});

test('a broker that is set aside stops relaying between brokers whose link is not reported', async () => {
  const { publish, call, called, errors, listeners } = channels();
  await publish();
  await call(0);
  expect(listeners.size).toBe(0);
  await call(10_000);
  await publish(3);
  await call(10_000);
  expect(called).toEqual(['b2', 'b3', 'b2']);
  expect(errors).toEqual(['deadline-exceeded', 'cancelled']);
});

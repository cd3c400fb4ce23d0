import { apis, decodeResponse } from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import { brokerMethods, createRpc, type RpcHost } from '@naru/rpc';
import type { Address, Connection } from '@naru/runtime';
import { createSimulation, type SimulatedNode, type Simulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { type QuotaEntity, quotaKey } from '../../metadata/client-quota.ts';
import { nothing } from '../../requests/authorization/required-acls.ts';
import { simpleApi } from '../../requests/kafka/kafka-api.ts';
import { entry } from '../../requests/unary-entry.ts';
import { ClientSession } from '../../security/caller.ts';
import { anonymous } from '../../security/principal.ts';
import { ClientQuotas } from '../../security/quotas/client-quotas.ts';
import { RequestMetrics } from '../../traffic/request-metrics.ts';
import { unaryServices } from '../grpc/grpc-services.ts';
import { KafkaListener } from '../kafka/kafka-listener.ts';
import { KafkaPeer } from '../testing/kafka-peer.ts';
import { QuotaEnforcer } from './quota-enforcer.ts';
import { RequestBudget } from './request-budget.ts';

const kafkaAddress = { host: 'b1', port: 9092 };
const grpcAddress = { host: 'b1', port: 9093 };
const percent = 10;
const metadata = { clusterId: 'c', controllerId: 1, brokers: [], topics: [] };

/** A broker whose handlers advance the clock, so that requests take time. */
class BusyBroker {
  readonly sim: Simulation = createSimulation({ seed: 3 });
  readonly client: SimulatedNode = this.sim.addNode('c1');
  readonly requests: RequestMetrics;
  busyMs = 0;
  served = 0;
  readonly #server = this.sim.addNode('b1').runtime;

  constructor() {
    const { timers } = this.#server;
    const clock = { ...this.#server.clock, monotonicMs: () => this.#server.clock.monotonicMs() + this.busyMs };
    this.requests = new RequestMetrics(clock);
    const entity: QuotaEntity = { 'client-id': null };
    const quotas = new Map([[quotaKey(entity), { entity, limits: new Map([['request_percentage', percent]]) }]]);
    const windows = { samples: 2, sampleSeconds: 1, mutationSamples: 2, mutationSampleSeconds: 1 };
    const accounts = new ClientQuotas({ quotas: () => quotas, nowMs: clock.monotonicMs, ...windows });
    const shared = {
      budget: new RequestBudget(1e9),
      requests: this.requests,
      quotas: new QuotaEnforcer(accounts, { clock, timers }),
    };
    const logger = { info: () => {}, warn: () => {}, error: () => {}, child: () => logger } as unknown as Logger;
    const work = (): typeof metadata => {
      this.busyMs += 1 + (this.served++ % 7);
      return metadata;
    };
    const options = { versions: [0, 9], needs: nothing, onError: () => undefined } as const;
    const kafka = new KafkaListener({
      registry: new Map([[apis.metadata.key, simpleApi(apis.metadata, options, work)]]),
      ...shared,
      limits: { idleMsMax: 1e9, frameBytesMax: 1e5, receivedBytesMax: 1e6 },
      clock,
      timers,
      logger,
    });
    const call = entry(brokerMethods.metadata, work, 1);
    const grpc = createRpc(this.#server).host(unaryServices([call], shared));
    this.#listen(kafkaAddress, kafka);
    this.#listen(grpcAddress, grpc);
  }

  #listen(address: Address, shared: Pick<KafkaListener | RpcHost, 'accept'>): void {
    const accept = (connection: Connection): void => {
      const session = new ClientSession(connection.remote.host, 'PLAINTEXT', anonymous);
      shared.accept(connection, [], { session, onClose: () => {} });
    };
    void this.#server.network.listen(address, accept);
  }

  /** Percent of the time in which the broker was busy. */
  async measure(load: () => Promise<void>): Promise<{ readonly share: number; readonly elapsedMs: number }> {
    const [fromMs, before] = [this.sim.nowMs, this.busyMs];
    await load();
    const busyMs = this.busyMs - before;
    const elapsedMs = this.sim.nowMs - fromMs + busyMs;
    return { share: (100 * busyMs) / elapsedMs, elapsedMs };
  }
}

/** Each peer sends its next request when it has received the response to the previous one. */
async function ask({ sim }: BusyBroker, peers: readonly KafkaPeer[], seconds: number): Promise<void> {
  const sent = peers.map(({ frames }) => frames.length);
  const endMs = sim.nowMs + seconds * 1_000;
  const isOver = (): boolean => {
    for (const [i, peer] of peers.entries()) {
      if (peer.frames.length < (sent[i] as number)) continue;
      peer.send(apis.metadata, 9, { topics: [] });
      sent[i] = peer.frames.length + 1;
    }
    return sim.nowMs >= endMs;
  };
  await sim.runUntil(isOver, 2_000 * seconds);
}

const toldMs = ({ frames }: KafkaPeer): number =>
  frames.reduce((sum, frame) => sum + decodeResponse(apis.metadata, 9, frame).response.throttleTimeMs, 0);

test.each([1, 5])(
  'Kafka: a client with %i connections settles at request_percentage, and receives its throttle time',
  async (count) => {
    const broker = new BusyBroker();
    const peers: KafkaPeer[] = [];
    for (let i = 0; i < count; i++) {
      peers.push(await broker.sim.complete(KafkaPeer.connect(broker.client.runtime.network, kafkaAddress)));
    }
    await ask(broker, peers, 5);
    const before = peers.map(toldMs);
    const { share, elapsedMs } = await broker.measure(() => ask(broker, peers, 60));
    expect(share).toBeGreaterThan(0.95 * percent);
    expect(share).toBeLessThan(1.05 * percent);
    for (const [i, peer] of peers.entries()) {
      const waitedMs = toldMs(peer) - (before[i] as number);
      expect(waitedMs / elapsedMs).toBeGreaterThan(0.85);
      expect(waitedMs / elapsedMs).toBeLessThan(1.05);
    }
  },
);

test.each([1, 40])('gRPC: a client with %i concurrent calls settles at request_percentage', async (count) => {
  const broker = new BusyBroker();
  const channel = await broker.sim.complete(createRpc(broker.client.runtime).connect(grpcAddress));
  let isOver = false;
  const repeat = async (): Promise<void> => {
    while (!isOver) await channel.call(brokerMethods.metadata, { topics: [], allTopics: true }, { timeoutMs: 100_000 });
  };
  const callers = Array.from({ length: count }, repeat);
  await broker.sim.runFor(5_000);
  const { share } = await broker.measure(() => broker.sim.runFor(60_000));
  isOver = true;
  await broker.sim.complete(Promise.all(callers));
  const [stats] = broker.requests.all;
  expect(stats?.local.sum, 'local time, also of calls that waited').toBeCloseTo(broker.busyMs);
  expect(share).toBeGreaterThan(0.95 * percent);
  expect(share).toBeLessThan(1.05 * percent);
});

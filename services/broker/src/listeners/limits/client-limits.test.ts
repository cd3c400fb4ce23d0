import { apis, encodeResponse, encodeResponseInSteps } from '@naru/kafka-protocol';
import { silentLogger } from '@naru/observability';
import { brokerMethods, createRpc, encodeInSteps, groupMethods, type RpcHost, shareMethods } from '@naru/rpc';
import type { Address, Connection } from '@naru/runtime';
import { TurnScheduler } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { nothing } from '../../requests/authorization/required-acls.ts';
import { simpleApi } from '../../requests/kafka/kafka-api.ts';
import { ResponseMemory } from '../../requests/limits/response-memory.ts';
import { entry } from '../../requests/unary-entry.ts';
import { ClientSession } from '../../security/caller.ts';
import { anonymous } from '../../security/principal.ts';
import { RequestMetrics } from '../../traffic/request-metrics.ts';
import { unaryServices } from '../grpc/grpc-services.ts';
import { KafkaListener } from '../kafka/kafka-listener.ts';
import { KafkaPeer } from '../testing/kafka-peer.ts';
import { ClientLimits } from './client-limits.ts';
import { RequestBudget } from './request-budget.ts';

const kafkaAddress = { host: 'b1', port: 9092 };
const grpcAddress = { host: 'b1', port: 9093 };
const metadata = { clusterId: 'c', controllerId: 1, brokers: [], topics: [] };

/** Both protocols, with a Metadata handler that takes 6 ms. The test decides when the next turn begins. */
class World {
  readonly sim = createSimulation({ seed: 1 });
  readonly client = this.sim.addNode('client').runtime;
  readonly served: string[] = [];
  readonly #server = this.sim.addNode('b1').runtime;
  readonly #nextTurn: (() => void)[] = [];
  #busyMs = 0;

  constructor(entriesMax = 100) {
    const { timers } = this.#server;
    const clock = { ...this.#server.clock, monotonicMs: () => this.#server.clock.monotonicMs() + this.#busyMs };
    const nextTurn = (callback: () => void) => {
      this.#nextTurn.push(callback);
      return { cancel: () => {} };
    };
    const clientLimits = new ClientLimits({
      scheduler: new TurnScheduler({ clock, timers: { nextTurn } }),
      responses: new ResponseMemory({ bytesMax: 1e9, readTimeoutMs: 1e9, idleMsMax: 1e9 }, { clock, timers }),
      entriesMax,
      clusterEntries: () => 0,
      onClosed: () => {},
    });
    const shared = {
      budget: new RequestBudget(1e9),
      requests: new RequestMetrics(clock),
      quotas: undefined,
      clientLimits,
    };
    const handler = <Response>(name: string, ms: number, response: Response) => {
      return (): Response => {
        this.served.push(name);
        this.#busyMs += ms;
        return response;
      };
    };
    const describe = handler('metadata', 6, metadata);
    const beat = handler('heartbeat', 0, { errorCode: 0, errorMessage: '' });
    const joined = handler('consumer', 0, { errorCode: 0, errorMessage: '', memberEpoch: 1, heartbeatIntervalMs: 1 });
    const options = { versions: [0, 4], needs: nothing, onError: () => undefined } as const;
    const served = [
      simpleApi(apis.metadata, options, describe),
      simpleApi(apis.heartbeat, options, beat),
      simpleApi(apis.consumerGroupHeartbeat, { ...options, versions: [0, 1] }, joined),
    ];
    const registry = new Map(served.map((one) => [one.api.key, one]));
    const limits = { idleMsMax: 1e9, frameBytesMax: 1e5, receivedBytesMax: 1e6 };
    this.#listen(kafkaAddress, new KafkaListener({ registry, ...shared, limits, clock, timers, logger: silentLogger }));
    const entries = [
      entry(brokerMethods.metadata, describe, 1),
      entry(groupMethods.heartbeat, beat, 1),
      entry(
        shareMethods.shareGroupHeartbeat,
        () => ({ ...shareMethods.shareGroupHeartbeat.response.decode(new Uint8Array()), ...joined() }),
        1,
      ),
    ];
    this.#listen(grpcAddress, createRpc(this.#server).host(unaryServices(entries, shared)));
  }

  async turn(): Promise<void> {
    for (const callback of this.#nextTurn.splice(0)) callback();
    await this.sim.runFor(50);
  }

  #listen(address: Address, shared: Pick<KafkaListener | RpcHost, 'accept'>): void {
    void this.#server.network.listen(address, (connection: Connection) => {
      const session = new ClientSession(connection.remote.host, 'PLAINTEXT', anonymous);
      shared.accept(connection, [], { session, onClose: () => {} });
    });
  }
}

const member = { groupId: 'g', generationId: 1, memberId: 'm', groupInstanceId: '' };

/** Each function connects, and returns functions that send the two requests and count the responses to the first. */
const protocols = {
  Kafka: async ({ sim, client }: World) => {
    const [busy, other] = [
      await sim.complete(KafkaPeer.connect(client.network, kafkaAddress)),
      await sim.complete(KafkaPeer.connect(client.network, kafkaAddress)),
    ];
    return {
      describe: () => void busy.send(apis.metadata, 4, { topics: null }),
      beat: () => void other.send(apis.heartbeat, 0, member),
      beatAt: (memberEpoch: number) =>
        void other.send(apis.consumerGroupHeartbeat, 0, { groupId: 'g', memberId: 'm', memberEpoch }),
      responses: () => busy.frames.length,
    };
  },
  gRPC: async ({ sim, client }: World) => {
    const channel = await sim.complete(createRpc(client).connect(grpcAddress));
    let responses = 0;
    return {
      describe: () =>
        void channel.call(brokerMethods.metadata, { topics: [], allTopics: true }).then(() => responses++),
      beat: () => void channel.call(groupMethods.heartbeat, { ...member, maxWaitMs: 0 }),
      beatAt: (memberEpoch: number) =>
        void channel.call(shareMethods.shareGroupHeartbeat, {
          ...shareMethods.shareGroupHeartbeat.request.decode(new Uint8Array()),
          memberEpoch,
        }),
      responses: () => responses,
    };
  },
};

test.each(['Kafka', 'gRPC'] as const)(
  'row 75, %s: requests wait when a turn is used up; heartbeats do not',
  async (name) => {
    const world = new World();
    await world.sim.runFor(50);
    const client = await protocols[name](world);
    for (let i = 0; i < 10; i++) client.describe();
    await world.sim.runFor(50);
    client.beat();
    await world.sim.runFor(50);
    expect(world.served).toEqual(['metadata', 'metadata', 'heartbeat']);
    for (let turn = 0; turn < 10; turn++) {
      const before = world.served.length;
      await world.turn();
      expect(world.served.length - before).toBeLessThanOrEqual(2);
    }
    expect(client.responses()).toBe(10);
  },
);

test.each(['Kafka', 'gRPC'] as const)('%s: a heartbeat waits for its turn only if it joins', async (name) => {
  const world = new World();
  await world.sim.runFor(50);
  const client = await protocols[name](world);
  for (const send of [client.describe, client.describe, () => client.beatAt(1), () => client.beatAt(0)]) {
    send();
    await world.sim.runFor(50);
  }
  expect(world.served).toEqual(['metadata', 'metadata', 'consumer']);
  await world.turn();
  expect(world.served.slice(3)).toEqual(['consumer']);
});

function completed<Result>(work: Iterator<void, Result>): { readonly result: Result; readonly steps: number } {
  for (let steps = 1; ; steps++) {
    const step = work.next();
    if (step.done) return { result: step.value, steps };
  }
}

const names = Array.from({ length: 3_000 }, (_, i) => `${i}`.padEnd(100, 'x'));

test.each([0, 9])('a large Kafka response is encoded in steps, to the same bytes (version %i)', (version) => {
  const response = { ...metadata, topics: names.map((name) => ({ errorCode: 3, name, partitions: [] })) };
  const { result, steps } = completed(encodeResponseInSteps(apis.metadata, version, 7, response));
  expect(steps).toBeGreaterThanOrEqual(5);
  expect(Buffer.concat(result).equals(Buffer.concat(encodeResponse(apis.metadata, version, 7, response)))).toBe(true);
});

test('a large gRPC response is encoded in steps, to the same message', () => {
  const codec = brokerMethods.metadata.response;
  const brokers = [1, 2].map((id) => ({ id, host: 'h', port: 1, rack: '', brokerEpoch: 1 }));
  const topics = names.map((name) => ({ errorCode: 3, name, topicId: '', internal: false, partitions: [] }));
  const response = { ...metadata, brokers, topics };
  const { result, steps } = completed(encodeInSteps(codec, response));
  expect(steps).toBeGreaterThanOrEqual(5);
  expect(codec.decode(Buffer.concat(result.chunks))).toEqual(response);
});

test('row 75: a request with a long list is decoded in one turn and handled in another, in order', async () => {
  const world = new World(10_000);
  await world.sim.runFor(50);
  const peer = await world.sim.complete(KafkaPeer.connect(world.client.network, kafkaAddress));
  peer.send(apis.metadata, 4, { topics: Array.from({ length: 6_000 }, () => ({ name: 't' })) });
  peer.send(apis.heartbeat, 0, member);
  await world.sim.runFor(50);
  expect(world.served).toEqual([]);
  await world.turn();
  expect(world.served).toEqual(['metadata', 'heartbeat']);
  expect(peer.frames).toHaveLength(2);
});

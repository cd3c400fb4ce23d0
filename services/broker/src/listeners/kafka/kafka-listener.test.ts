import { apis, encodeRequest, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import type { Connection } from '@naru/runtime';
import { createSimulation, type Simulation } from '@naru/runtime/simulated';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { emptyImage } from '../../metadata/metadata-image.ts';
import { nothing } from '../../requests/authorization/required-acls.ts';
import { apiVersionsApi } from '../../requests/kafka/api-versions.ts';
import { type KafkaApi, type KafkaCall, kafkaApi, simpleApi } from '../../requests/kafka/kafka-api.ts';
import type { KafkaDependencies } from '../../requests/kafka/kafka-dependencies.ts';
import { ClientSession } from '../../security/caller.ts';
import { anonymous } from '../../security/principal.ts';
import { RequestMetrics } from '../../traffic/request-metrics.ts';
import { RequestBudget } from '../limits/request-budget.ts';
import { KafkaPeer } from '../testing/kafka-peer.ts';
import { type KafkaLimits, KafkaListener } from './kafka-listener.ts';

const address = { host: 'b1', port: 9092 };

type ProduceCall = KafkaCall<RequestOf<typeof apis.produce>, ResponseOf<typeof apis.produce>>;

/** A listener whose handlers respond when the test instructs them to. */
class World {
  readonly sim: Simulation = createSimulation({ seed: 1 });
  readonly log: Record<string, unknown>[] = [];
  readonly produces: ProduceCall[] = [];
  readonly metadatas: (() => void)[] = [];
  readonly fetches: (() => void)[] = [];
  readonly cancelled: number[] = [];
  /** The number of writes on all connections. */
  writes = 0;
  readonly shared: KafkaListener;
  readonly budget: RequestBudget;
  readonly #client = this.sim.addNode('client').runtime;
  readonly #server = this.sim.addNode('b1').runtime;

  constructor(limits: Partial<KafkaLimits> = {}, budgetBytes = 1_000_000) {
    const warn = (fields: Readonly<Record<string, unknown>>): void => void this.log.push({ ...fields });
    const logger = { debug: () => {}, info: () => {}, warn, error: warn, child: () => logger } as Logger;
    const registry = new Map<number, KafkaApi>();
    for (const one of this.#apis(logger, registry)) registry.set(one.api.key, one);
    this.budget = new RequestBudget(budgetBytes);
    const { clock, timers } = this.#server;
    const standard = {
      idleMsMax: 60_000,
      frameBytesMax: 100_000,
      receivedBytesMax: 1_000_000,
    };
    this.shared = new KafkaListener({
      registry,
      budget: this.budget,
      requests: new RequestMetrics(clock),
      quotas: undefined,
      limits: { ...standard, ...limits },
      clock,
      timers,
      logger,
    });
  }

  #apis(logger: Logger, registry: Map<number, KafkaApi>): readonly KafkaApi[] {
    const options = { needs: nothing, onError: () => undefined };
    return [
      kafkaApi(apis.produce, { versions: [3, 9], needs: nothing, overlappingMax: 1_000 }, (call) => {
        const index = this.produces.push(call) - 1;
        return () => void this.cancelled.push(index);
      }),
      kafkaApi(apis.fetch, { versions: [4, 11], needs: nothing, overlappingMax: 2 }, ({ respond }) => {
        this.fetches.push(() => respond({ kind: 'response', response: { topics: [] } }));
        return undefined;
      }),
      simpleApi(apis.metadata, { ...options, versions: [0, 9] }, async () => {
        await new Promise<void>((resolve) => this.metadatas.push(resolve));
        return { brokers: [], topics: [] };
      }),
      apiVersionsApi({ logger, admin: { publisher: { image: emptyImage } } } as KafkaDependencies, () =>
        registry.values(),
      ),
    ];
  }

  async listen(): Promise<void> {
    const accepted = (connection: Connection): void => {
      const session = new ClientSession(connection.remote.host, 'PLAINTEXT', anonymous);
      const write = connection.write.bind(connection);
      connection.write = (chunks) => {
        this.writes++;
        return write(chunks);
      };
      this.shared.accept(connection, [], { session, onClose: () => {} });
    };
    await this.sim.complete(this.#server.network.listen(address, accepted));
  }

  connect(): Promise<KafkaPeer> {
    return this.sim.complete(KafkaPeer.connect(this.#client.network, address));
  }

  settle(): Promise<void> {
    return this.sim.runFor(50);
  }

  get closings(): readonly unknown[] {
    return this.log.map(({ reason }) => reason);
  }
}

const produced = { kind: 'response', response: { topics: [] } } as const;
const produceRequest = (acks = -1) => ({ acks, timeoutMs: 1_000, topics: [] });

let world: World;
let peer: KafkaPeer;

async function start(limits: Partial<KafkaLimits> = {}, budgetBytes?: number): Promise<void> {
  world = new World(limits, budgetBytes);
  await world.listen();
  peer = await world.connect();
}

afterEach(async () => {
  await world.sim.complete(world.shared.close());
  expect(world.budget.bytes).toBe(0);
});

describe('order of requests and responses on one connection', () => {
  beforeEach(() => start());

  test('responses are sent in the order of the requests, regardless of which completes first', async () => {
    for (let i = 0; i < 3; i++) peer.send(apis.produce, 8, produceRequest());
    await world.settle();
    expect(world.produces).toHaveLength(3);
    world.produces[2]?.respond(produced);
    world.produces[1]?.respond(produced);
    await world.settle();
    expect(peer.answered).toEqual([]);
    world.produces[0]?.respond(produced);
    await world.settle();
    expect(peer.answered).toEqual([1, 2, 3]);
  });

  test('responses to the same event are sent in one write', async () => {
    for (let i = 0; i < 5; i++) peer.send(apis.produce, 8, produceRequest());
    await world.settle();
    for (const { respond } of world.produces) respond(produced);
    await world.settle();
    expect([peer.answered.length, world.writes]).toEqual([5, 1]);
  });

  test('acks=0 has no response and does not block the next request', async () => {
    peer.send(apis.produce, 8, produceRequest(0));
    peer.send(apis.produce, 8, produceRequest());
    await world.settle();
    world.produces[0]?.respond({ kind: 'none' });
    world.produces[1]?.respond(produced);
    await world.settle();
    expect(peer.answered).toEqual([2]);
    expect(peer.isClosed).toBe(false);
  });

  test('acks=0 and an error: the connection is closed, as in Kafka', async () => {
    peer.send(apis.produce, 8, produceRequest(0));
    await world.settle();
    world.produces[0]?.respond({ kind: 'close', reason: 'acks=0 and NOT_LEADER_OR_FOLLOWER' });
    await world.settle();
    expect(peer.isClosed).toBe(true);
    expect(world.closings).toEqual(['acks=0 and NOT_LEADER_OR_FOLLOWER']);
  });

  test('fetches overlap with produce requests, and with as many fetches as the registry allows', async () => {
    for (let i = 0; i < 2; i++) peer.send(apis.fetch, 11, { maxWaitMs: 1_000, minBytes: 1, topics: [] });
    peer.send(apis.produce, 8, produceRequest());
    peer.send(apis.fetch, 11, { maxWaitMs: 1_000, minBytes: 1, topics: [] });
    await world.settle();
    expect([world.fetches.length, world.produces.length]).toEqual([2, 1]);
    for (const respond of world.fetches.splice(0)) respond();
    world.produces[0]?.respond(produced);
    await world.settle();
    expect(peer.answered).toEqual([1, 2, 3]);
    world.fetches[0]?.();
    await world.settle();
    expect(peer.answered).toEqual([1, 2, 3, 4]);
  });

  test('other requests run alone: they see the effects of earlier requests, and later ones see theirs', async () => {
    peer.send(apis.produce, 8, produceRequest());
    peer.send(apis.metadata, 1, { topics: null });
    peer.send(apis.produce, 8, produceRequest());
    await world.settle();
    expect([world.produces.length, world.metadatas.length]).toEqual([1, 0]);
    world.produces[0]?.respond(produced);
    await world.settle();
    expect([world.produces.length, world.metadatas.length]).toEqual([1, 1]);
    world.metadatas[0]?.();
    await world.settle();
    expect(world.produces).toHaveLength(2);
    world.produces[1]?.respond(produced);
    await world.settle();
    expect(peer.answered).toEqual([1, 2, 3]);
  });

  test('thousands of requests in one buffer are served one by one', async () => {
    const count = 20_000;
    const frame = (id: number): Buffer => {
      const bytes = Buffer.from('0000000a001200000000000000ff', 'hex');
      bytes.writeInt32BE(id, 8);
      bytes.writeInt16BE(-1, 12);
      return bytes;
    };
    peer.sendRaw(Buffer.concat(Array.from({ length: count }, (_, i) => frame(i))));
    await world.sim.runUntil(() => peer.isClosed || peer.frames.length === count);
    expect(peer.answered).toEqual(Array.from({ length: count }, (_, i) => i));
  });

  test('a request can arrive byte by byte', async () => {
    const frame = Buffer.from('0000000a00120000000000070000', 'hex');
    for (const byte of frame) {
      peer.sendRaw(Uint8Array.of(byte));
      await world.sim.runFor(1);
    }
    await world.settle();
    expect(peer.answered).toEqual([7]);
  });

  test('when a client disconnects, its waiting requests are cancelled', async () => {
    peer.send(apis.produce, 8, produceRequest());
    await world.settle();
    peer.connection.destroy();
    await world.settle();
    expect(world.cancelled).toEqual([0]);
    expect(world.shared.connectionsCount).toBe(0);
    expect(world.log).toEqual([]);
  });

  test('a closing listener responds to the requests that it has read', async () => {
    peer.send(apis.produce, 8, produceRequest());
    await world.settle();
    const closing = world.shared.close();
    world.produces[0]?.respond(produced);
    await world.sim.complete(closing);
    await world.settle();
    expect(peer.answered).toEqual([1]);
    expect(peer.isClosed).toBe(true);
  });
});

test('while producers are paused, requests that run alone are served: a delayed heartbeat would cost a member its group', async () => {
  await start({}, 1_000);
  const producer = await world.connect();
  for (let i = 0; i < 2; i++) producer.send(apis.produce, 8, produceRequest());
  await world.settle();
  expect(world.produces).toHaveLength(1);
  for (let i = 0; i < 3; i++) peer.send(apis.apiVersions, 0, {});
  await world.settle();
  expect(peer.answered).toHaveLength(3);
  world.produces[0]?.respond(produced);
  await world.settle();
  world.produces[1]?.respond(produced);
});

describe('ApiVersions', () => {
  beforeEach(() => start());

  test('KIP-511: an unknown version receives error 35 in the body of version 0, and the connection stays open', async () => {
    peer.sendRaw(Buffer.from('0000000d' + '00120063' + '00000009' + 'ffff' + 'deadbe', 'hex'));
    await world.settle();
    const respond = peer.response(apis.apiVersions, 0, 9);
    expect(respond?.errorCode).toBe(35);
    expect(respond?.apiKeys).toContainEqual({ apiKey: 18, minVersion: 0, maxVersion: 5 });
    const next = peer.send(apis.apiVersions, 0, {});
    await world.settle();
    expect(peer.answered).toContain(next);
  });

  test('lists the registered APIs; a client with an invalid name gets INVALID_REQUEST', async () => {
    const named = peer.send(apis.apiVersions, 3, { clientSoftwareName: 'kcat', clientSoftwareVersion: '1.7.1' });
    const nameless = peer.send(apis.apiVersions, 3, { clientSoftwareName: 'k t', clientSoftwareVersion: '1' });
    await world.settle();
    expect(peer.response(apis.apiVersions, 3, named)?.apiKeys.map(({ apiKey }) => apiKey)).toEqual([0, 1, 3, 18]);
    expect(peer.response(apis.apiVersions, 3, nameless)?.errorCode).toBe(42);
  });
});

describe('input that violates the protocol closes the connection, with one log message that gives the reason', () => {
  beforeEach(() => start());

  test.each([
    ['an HTTP request', 'GET / HTTP/1.1\r\nHost: b1\r\n\r\n', /an HTTP request/],
    ['TLS on a plain port', '\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03', /a TLS handshake/],
    ['an oversized frame', '\x00\x01\x86\xa1', /a frame of 100001 bytes; at most 100000/],
    ['a negative length', '\xff\xff\xff\xff', /negative length -1/],
    ['an empty frame', '\x00\x00\x00\x00', /announced/],
    ['an unknown API', '\x00\x00\x00\x0a\x00\x63\x00\x00\x00\x00\x00\x01\xff\xff', /API key 99 is not served/],
    ['an unknown version', '\x00\x00\x00\x0a\x00\x00\x00\x63\x00\x00\x00\x01\xff\xff', /Produce version 99/],
    [
      'a huge count',
      '\x00\x00\x00\x0e\x00\x03\x00\x01\x00\x00\x00\x01\xff\xff\x7f\xff\xff\xff',
      /elements do not fit into 0 bytes/,
    ],
  ])('%s', async (_, bytes, reason) => {
    peer.sendRaw(bytes);
    await world.settle();
    expect(peer.isClosed).toBe(true);
    expect(world.log).toHaveLength(1);
    expect(world.closings[0]).toMatch(reason);
    expect(world.log[0]?.peer).toMatch(/^client:\d+$/);
    const other = await world.connect();
    const id = other.send(apis.apiVersions, 0, {});
    await world.settle();
    expect(other.answered).toEqual([id]);
  });

  test('bytes after a request are ignored, as in Kafka: librdkafka sends three after Metadata 9 and later for all topics', async () => {
    const allTopics = '\x00\x03\x00\x09\x00\x00\x00\x07\xff\xff\x00\x00\x00\x00\x00\x00\x00\x00\x00';
    peer.sendRaw(`\x00\x00\x00\x13${allTopics}`);
    await world.settle();
    world.metadatas[0]?.();
    await world.settle();
    expect(peer.answered).toEqual([7]);
    expect(peer.isClosed).toBe(false);
  });

  test('the listener survives arbitrary input', async () => {
    const inputs = fc.array(fc.uint8Array({ minLength: 1, maxLength: 60 }), { minLength: 1, maxLength: 4 });
    await fc.assert(
      fc.asyncProperty(inputs, async (pieces) => {
        const hostile = await world.connect();
        for (const bytes of pieces) hostile.sendRaw(bytes);
        await world.settle();
        hostile.connection.destroy();
        await world.settle();
      }),
      { numRuns: 200 },
    );
    const id = peer.send(apis.apiVersions, 0, {});
    await world.settle();
    expect(peer.answered).toEqual([id]);
    expect(world.shared.connectionsCount).toBe(1);
  });

  test('a connection that ends within a request is closed', async () => {
    peer.sendRaw('\x00\x00\x00\x20\x00\x12');
    await world.settle();
    peer.connection.end();
    await world.settle();
    expect(world.shared.connectionsCount).toBe(0);
  });
});

describe('limits', () => {
  test('connections.max.idle.ms: an idle connection is closed, one that waits for a response is not', async () => {
    await start({ idleMsMax: 1_000 });
    const busy = await world.connect();
    busy.send(apis.produce, 8, produceRequest());
    await world.sim.runFor(2_000);
    expect([peer.isClosed, busy.isClosed]).toEqual([true, false]);
    expect(world.closings).toEqual(['idle']);
  });

  test('a connection whose request never completes is idle, too', async () => {
    await start({ idleMsMax: 1_000 });
    for (let i = 0; i < 20; i++) {
      peer.sendRaw(i === 0 ? '\x00\x00\x01\x00' : '\x00');
      await world.sim.runFor(100);
    }
    expect(peer.isClosed).toBe(true);
  });

  describe('memory for large requests that are being received', () => {
    const records = Buffer.alloc(90_000);
    const request = { ...produceRequest(), topics: [{ name: 't', partitions: [{ index: 0, records }] }] };
    const whole = Buffer.concat(encodeRequest(apis.produce, 8, 1, 'test', request));

    test('connections without room are not read until there is some, in the order of arrival; none is closed', async () => {
      await start({ receivedBytesMax: 100_000 });
      const second = await world.connect();
      const third = await world.connect();
      for (const one of [peer, second, third]) {
        one.sendRaw(whole.subarray(0, 80_000));
        await world.settle();
      }
      third.sendRaw(whole.subarray(80_000));
      second.sendRaw(whole.subarray(80_000));
      await world.settle();
      expect(world.produces).toHaveLength(0);
      peer.sendRaw(whole.subarray(80_000));
      await world.settle();
      expect(world.produces).toHaveLength(3);
      for (const { respond } of world.produces) respond(produced);
      await world.settle();
      expect([peer, second, third].map((one) => one.answered)).toEqual([[1], [1], [1]]);
    });

    test('a request larger than the limit is received alone', async () => {
      await start({ receivedBytesMax: 50_000 });
      peer.sendRaw(whole.subarray(0, 80_000));
      await world.settle();
      peer.sendRaw(whole.subarray(80_000));
      await world.settle();
      expect(world.produces).toHaveLength(1);
      world.produces[0]?.respond(produced);
    });

    test('a slow sender is disconnected when others wait, and they get its memory', async () => {
      await start({ receivedBytesMax: 100_000, idleMsMax: 1_000_000 });
      peer.sendRaw(whole.subarray(0, 80_000));
      await world.sim.runFor(100_000);
      expect(peer.isClosed).toBe(false);
      const other = await world.connect();
      other.sendRaw(whole.subarray(0, 80_000));
      await world.sim.runFor(20_000);
      other.sendRaw(whole.subarray(80_000));
      await world.settle();
      expect([peer.isClosed, world.produces.length]).toEqual([true, 1]);
      expect(world.closings).toEqual([expect.stringContaining('other requests are waiting for memory')]);
      world.produces[0]?.respond(produced);
    });

    test('a connection that waits for memory is not idle, nor just after the memory was granted', async () => {
      await start({ receivedBytesMax: 100_000, idleMsMax: 20_000 });
      peer.sendRaw(whole.subarray(0, 80_000));
      await world.settle();
      const other = await world.connect();
      other.sendRaw(whole.subarray(0, 80_000));
      await world.sim.runFor(26_000);
      expect([peer.isClosed, other.isClosed]).toEqual([true, false]);
      await world.sim.runFor(10_000);
      expect(other.isClosed).toBe(false);
    });
  });

  test('queued.max.request.bytes: clients that send more are not read until there is room', async () => {
    await start({}, 20_000);
    const records = Buffer.alloc(9_000);
    const request = { ...produceRequest(), topics: [{ name: 't', partitions: [{ index: 0, records }] }] };
    for (let i = 0; i < 6; i++) {
      peer.send(apis.produce, 8, request);
      await world.settle();
    }
    const before = world.produces.length;
    expect(before).toBeLessThan(6);
    for (let i = 0; i < 6; i++) {
      world.produces[i]?.respond(produced);
      await world.settle();
    }
    expect(peer.answered).toEqual([1, 2, 3, 4, 5, 6]);
  });

  test('a client that does not read its responses is not served further', async () => {
    await start();
    peer.connection.pause();
    const name = 'x'.repeat(10_000);
    const large = {
      kind: 'response',
      response: { topics: Array.from({ length: 40 }, () => ({ name, partitions: [] })) },
    } as const;
    for (let i = 0; i < 20; i++) {
      peer.send(apis.produce, 8, produceRequest());
      await world.settle();
      world.produces[i]?.respond(large);
      await world.settle();
    }
    expect(world.produces.length).toBeLessThan(10);
    peer.connection.resume();
    await world.settle();
    expect(world.produces.length).toBeGreaterThan(10);
  });
});

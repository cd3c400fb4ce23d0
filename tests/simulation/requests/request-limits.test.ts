import { apis, errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder, batchLayout, type Compression, computeBatchCrc } from '@naru/record';
import { brokerMethods, type RpcChannel, type RpcError, shareMethods, type broker as wire } from '@naru/rpc';
import { describe, expect, test } from 'vitest';
import { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const mebibyte = 1_048_576;
const topic = 'events';

let cluster: SimulatedCluster;

async function start(brokerConfig: Record<string, unknown>, configs: Record<string, string> = {}): Promise<void> {
  cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, brokers: 1, brokerConfig });
  await cluster.createTopic(topic, 2, 1, configs);
}

function connect(): Promise<RpcChannel> {
  return cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(1)));
}

function range(length: number): number[] {
  return Array.from({ length }, (_, i) => i);
}

function batch(valueBytes: number, compression: Compression = 'zstd', timestampMs = 1_000): Uint8Array {
  const builder = new BatchBuilder({ compression });
  builder.append(Buffer.from('k'), Buffer.alloc(valueBytes), timestampMs);
  return builder.close();
}

/** Sends one request for each `[partition, ...batches]` concurrently. Returns the responses as they arrive. */
async function produce(...requests: readonly (readonly [number, ...Uint8Array[]])[]) {
  const stream = (await connect()).open(brokerMethods.produce);
  const results: (wire.PartitionAppended & { readonly id: number })[] = [];
  stream.handle({
    onMessage: ({ correlationId: id, partitions }) => results.push(...partitions.map((result) => ({ ...result, id }))),
    onClose: () => {},
  });
  for (const [correlationId, [partition, ...batches]] of requests.entries()) {
    const partitions = [{ topic, topicId: '', partition, records: Buffer.concat(batches) }];
    stream.send({ correlationId, acks: 1, timeoutMs: 1_000, transactionalId: '', partitions });
  }
  await cluster.sim.runUntil(() => results.length === requests.length);
  return results;
}

describe('row 75: decompression', () => {
  const compacted = { 'cleanup.policy': 'compact' };

  test('a batch and a request have limits, and nothing of a rejected partition is appended', async () => {
    await start({ 'batch.max.decoded.bytes': mebibyte, 'request.max.decoded.bytes': 2 * mebibyte }, compacted);
    const allowed = batch(900_000);
    const results = await produce([0, batch(mebibyte)], [0, allowed, allowed, allowed, allowed], [0, allowed, allowed]);
    expect(results).toMatchObject([
      { errorCode: errorCodes.MESSAGE_TOO_LARGE, errorMessage: expect.stringContaining('batch.max.decoded.bytes') },
      { errorCode: errorCodes.MESSAGE_TOO_LARGE, errorMessage: expect.stringContaining('request.max.decoded.bytes') },
      { errorCode: errorCodes.NONE, baseOffset: 0 },
    ]);
  });

  test('a check that takes several turns is completed', async () => {
    await start({}, compacted);
    const large = batch(3 * mebibyte);
    const results = await produce([0, ...range(12).map(() => large)], [0, batch(1)]);
    expect(results.map(({ baseOffset }) => baseOffset)).toEqual([0, 12]);
  });

  test('a search by timestamp stops decoding when batch headers announce records that are not there', async () => {
    await start({});
    const builder = new BatchBuilder({ compression: 'zstd' });
    // The leader corrects a header unless it is close to the clock.
    const nowMs = Math.floor(cluster.client.runtime.clock.wallMs());
    builder.append(null, Buffer.alloc(3 * mebibyte), nowMs);
    const misleading = Buffer.from(builder.close());
    misleading.writeBigInt64BE(BigInt(nowMs + 9_000), batchLayout.maxTimestamp);
    misleading.writeUInt32BE(computeBatchCrc(misleading, 0, misleading.length) >>> 0, batchLayout.crc);
    await produce([0, ...range(10).map(() => misleading), batch(1, 'zstd', nowMs + 9_000)]);
    const partitions = [{ topic, partition: 0, currentLeaderEpoch: -1, timestamp: nowMs + 5_000 }];
    const found = await cluster.sim.complete(
      (await connect()).call(brokerMethods.listOffsets, { isolationLevel: 0, partitions }),
    );
    expect(found.partitions).toMatchObject([{ errorCode: errorCodes.NONE, offset: 2 }]);
  });
});

describe('row 75: lists', () => {
  test('new partitions count over all topics of a request, with the default for topics that state none', async () => {
    await start({ 'request.max.new.partitions': 10, 'num.partitions': 4 });
    const channel = await connect();
    const create = async (...counts: number[]) => {
      const topics = counts.map((numPartitions, i) => {
        return { name: `t${i}`, topicId: '', numPartitions, replicationFactor: 1, assignments: [], configs: {} };
      });
      const request = { topics, timeoutMs: 5_000, validateOnly: true };
      return (await cluster.sim.complete(channel.call(brokerMethods.createTopics, request))).topics;
    };
    const refused = {
      errorCode: errorCodes.POLICY_VIOLATION,
      errorMessage: expect.stringContaining('request.max.new.partitions'),
    };
    expect(await create(7, -1)).toMatchObject([refused, refused]);
    expect(await create(6, -1, 1_000_000)).toMatchObject([
      { numPartitions: 6 },
      { numPartitions: 4 },
      { errorCode: errorCodes.INVALID_PARTITIONS },
    ]);
    const grow = async (count: number) => {
      const request = { topics: [{ name: topic, count, assignments: [] }], timeoutMs: 5_000, validateOnly: true };
      return (await cluster.sim.complete(channel.call(brokerMethods.createPartitions, request))).topics;
    };
    expect(await grow(13)).toMatchObject([refused]);
    expect(await grow(12)).toMatchObject([{ numPartitions: 12 }]);
  });

  test('long lists are served over several turns, in their order', async () => {
    await start({});
    const channel = await connect();
    const stream = channel.open(brokerMethods.produce);
    const offsets: number[] = [];
    stream.handle({
      onMessage: ({ partitions }) => offsets.push(...partitions.map(({ baseOffset }) => baseOffset)),
      onClose: () => {},
    });
    const entry = { topic, topicId: '', partition: 0, records: batch(1, 'none') };
    for (const partitions of [range(2_000).map(() => entry), [entry]]) {
      stream.send({ correlationId: partitions.length, acks: -1, timeoutMs: 1_000, transactionalId: '', partitions });
    }
    await cluster.sim.runUntil(() => offsets.length > 2_000);
    expect(offsets).toEqual(range(2_001));
    const partitions = range(2_500).map((i) => ({
      topic,
      partition: 0,
      currentLeaderEpoch: -1,
      timestamp: i % 3 === 0 ? -1 : -2,
    }));
    const found = await cluster.sim.complete(
      channel.call(brokerMethods.listOffsets, { isolationLevel: 0, partitions }),
    );
    expect(found.partitions.map(({ offset }) => offset)).toEqual(range(2_500).map((i) => (i % 3 === 0 ? 2_001 : 0)));
  });

  test('the limit of entries grows with the cluster', async () => {
    await start({ 'request.max.entries': 100 });
    const channel = await connect();
    const request = { topics: range(101).map((i) => `t${i}`), allTopics: false };
    const ask = () => cluster.sim.complete(channel.call(brokerMethods.metadata, request));
    await expect(ask()).rejects.toThrow('request.max.entries');
    await cluster.createTopic('wide', 50, 1);
    expect((await ask()).topics).toHaveLength(101);
  });

  test('a Kafka fetch that repeats a partition does not get its records each time', async () => {
    await start({});
    await produce([0, batch(1_000, 'none')]);
    const peer = await cluster.sim.complete(KafkaPeer.connect(cluster.client.runtime.network, cluster.addressOf(1)));
    const partitions = range(1_000).map(() => ({ partition: 0, fetchOffset: 0, partitionMaxBytes: mebibyte }));
    const id = peer.send(apis.fetch, 11, {
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: mebibyte,
      topics: [{ topic, partitions }],
    });
    await cluster.sim.runUntil(() => peer.frames.length > 0);
    expect(peer.response(apis.fetch, 11, id)?.topics[0]?.partitions).toHaveLength(3);
  });

  test('a fetch stream that collects rejections without asking for them is ended', async () => {
    await start({ 'request.max.entries': 100 });
    const stream = (await connect()).open(brokerMethods.fetch);
    const errors: (RpcError | undefined)[] = [];
    stream.handle({ onMessage: () => {}, onClose: (error) => errors.push(error) });
    for (let i = 0; i < 101; i++) {
      stream.send({ ...fetchFrom(1_000_000), wantData: false });
      await cluster.sim.runFor(100);
    }
    expect(errors.map((error) => error?.message)).toEqual([expect.stringContaining('request.max.entries')]);
  });

  test('streams do not keep topic names or ids of any length', async () => {
    await start({});
    const [channel, long] = [await connect(), 'x'.repeat(250)];
    const [fetch, share] = [channel.open(brokerMethods.fetch), channel.open(shareMethods.shareFetch)];
    const received: unknown[] = [];
    const onMessage = (message: unknown) => received.push(message);
    for (const stream of [fetch, share]) stream.handle({ onMessage, onClose: (error) => onMessage(error?.message) });
    const partitions = fetchFrom(0).partitions.map((one) => ({ ...one, topic: long }));
    fetch.send({ ...fetchFrom(0), partitions, wantData: false });
    share.send({
      ...shareMethods.shareFetch.request.decode(new Uint8Array()),
      start: { groupId: 'g', memberId: 'm', clientId: '', writesDeadLetters: false, revision: 1 },
      added: [{ topic: '', topicId: long, partitions: [0] }],
    });
    await cluster.sim.runFor(100);
    for (const text of ['at most 249 characters', 'not a UUID']) expect(JSON.stringify(received)).toContain(text);
  });
});

function fetchFrom(fetchOffset: number): wire.FetchRequest {
  const limits = { maxWaitMs: 60_000, minBytes: 1, maxBytes: 2 * mebibyte };
  const position = { topic, topicId: '', partition: 0, fetchOffset, currentLeaderEpoch: -1, lastFetchedEpoch: -1 };
  return {
    ...limits,
    wantData: true,
    isolationLevel: 0,
    forgotten: [],
    partitions: [{ ...position, maxBytes: 2 * mebibyte }],
  };
}

describe('row 75: unread responses', () => {
  /** Sends `count` fetches on a new connection. Returns the number of responses so far. */
  async function fetcher(count: number, reads: boolean) {
    const channel = await connect();
    const stream = channel.open(brokerMethods.fetch);
    let responses = 0;
    stream.handle({ onMessage: () => responses++, onClose: () => {} });
    if (!reads) stream.pause();
    for (let i = 0; i < count; i++) {
      stream.send(fetchFrom(0));
      await cluster.sim.runFor(20);
    }
    return { channel, stream, responses: () => responses };
  }

  async function fill(): Promise<void> {
    await start({ 'queued.max.response.bytes': 8 * mebibyte, 'connections.max.idle.ms': 60_000 });
    await produce(...range(4).map(() => [0, batch(550_000, 'none')] as const));
  }

  test('below the limit, a client may read late; it is closed only as an idle client would be', async () => {
    await fill();
    const late = await fetcher(2, false);
    await cluster.sim.runFor(50_000);
    expect(late.channel.closed).toBe(false);
    await cluster.sim.runFor(11_000);
    expect(late.channel.closed).toBe(true);
  });

  test('clients that do not read are not served further and are closed; others are served meanwhile', async () => {
    await fill();
    const stalled = [await fetcher(3, false), await fetcher(3, false), await fetcher(4, false)];
    const calls = [];
    for (const { channel } of stalled) {
      let isAnswered = false;
      channel.call(brokerMethods.metadata, { topics: [], allTopics: true }).then(
        () => {
          isAnswered = true;
        },
        () => {},
      );
      calls.push(() => isAnswered);
    }
    expect((await fetcher(5, true)).responses()).toBe(5);
    expect(calls[0]?.()).toBe(false);
    expect(stalled.some(({ channel }) => channel.closed)).toBe(false);
    await cluster.sim.runFor(10_000);
    expect(stalled.some(({ channel }) => channel.closed)).toBe(true);
  });

  test('at the limit a fetch waits, and completes when connections that do not read have been closed', async () => {
    await fill();
    for (let i = 0; i < 14; i++) await fetcher(3, false);
    const waiting = await fetcher(1, true);
    expect(waiting.responses()).toBe(0);
    await cluster.sim.runFor(6_000);
    expect(waiting.responses()).toBe(1);
  });
});

import { errorCodes } from '@naru/kafka-protocol';
import { RecordReader } from '@naru/record';
import { describe, expect, test } from 'vitest';
import type { ProducerOptions } from '../client.ts';
import {
  BufferExhaustedError,
  IllegalStateError,
  KafkaError,
  NetworkError,
  RecordTooLargeError,
  SendManyError,
  UnknownTopicOrPartitionError,
} from '../errors.ts';
import type { RecordMetadata } from '../producer-record.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';
import type { ScriptedLog } from '../testing/scripted-log.ts';
import type { Producer } from './producer.ts';

async function setUp(options: ProducerOptions<never, never> = {}, partitions = 1, brokers = 1) {
  const cluster = await ScriptedCluster.start(brokers);
  cluster.addTopic('t', partitions);
  const producer = cluster.client().producer(options as ProducerOptions<string, string>);
  return { cluster, producer, log: cluster.log('t', 0) };
}

function sendAll(
  producer: Producer<string, string>,
  values: readonly string[],
): Promise<PromiseSettledResult<RecordMetadata>[]> {
  return Promise.allSettled(values.map((value) => producer.send({ topic: 't', partition: 0, value })));
}

const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => `v${i}`);

async function failureOf(promise: Promise<unknown>): Promise<KafkaError> {
  const error = await promise.then(
    () => undefined,
    (reason) => reason,
  );
  expect(error).toBeInstanceOf(KafkaError);
  return error;
}

describe('acknowledgements', () => {
  test('each record gets its own offset and timestamp', async () => {
    const { cluster, producer, log } = await setUp();
    const sent = [1, 2, 3].map((n) => producer.send({ topic: 't', partition: 0, value: `v${n}`, timestamp: 1000 + n }));
    const metadata = await cluster.run(Promise.all(sent));
    expect(metadata).toEqual([
      { topic: 't', partition: 0, offset: 0n, timestamp: 1001 },
      { topic: 't', partition: 0, offset: 1n, timestamp: 1002 },
      { topic: 't', partition: 0, offset: 2n, timestamp: 1003 },
    ]);
    expect(log.values).toEqual(['v1', 'v2', 'v3']);
    expect(cluster.produced).toHaveLength(1);
  });

  test('keys, repeated headers and tombstones arrive unchanged', async () => {
    const { cluster, producer } = await setUp();
    const headers = [
      ['h', 'one'],
      ['h', null],
    ] as const;
    await cluster.run(producer.send({ topic: 't', key: 'k', value: null, headers }));
    const reader = new RecordReader(cluster.log('t', 0).read(0, 1));
    reader.next();
    expect([Buffer.from(reader.key as Uint8Array).toString(), reader.value]).toEqual(['k', null]);
    expect(reader.headers.map(([name, value]) => [name, value && Buffer.from(value).toString()])).toEqual(headers);
  });
});

describe('batches', () => {
  test('linger.ms collects records, and batch.size sends them immediately', async () => {
    const { cluster, producer } = await setUp({ lingerMs: 50, batchSize: 500 });
    const small = producer.send({ topic: 't', value: 'small' });
    const startMs = cluster.simulation.nowMs;
    await cluster.run(small);
    expect(cluster.simulation.nowMs - startMs).toBeGreaterThanOrEqual(50);
    const large = [1, 2].map(() => producer.send({ topic: 't', value: 'x'.repeat(400) }));
    const secondStartMs = cluster.simulation.nowMs;
    await cluster.run(Promise.all(large));
    expect(cluster.simulation.nowMs - secondStartMs).toBeLessThan(10);
    expect(cluster.produced, 'the open batch goes with the full one').toHaveLength(2);
  });

  test('one request contains all ready batches of a partition, up to max.request.size', async () => {
    const { cluster, producer, log } = await setUp({ batchSize: 300, maxRequestSize: 1000, lingerMs: 0 });
    await cluster.run(Promise.all(numbers(40).map((v) => producer.send({ topic: 't', value: v.padEnd(90, '.') }))));
    expect(log.batchesCount).toBeGreaterThan(15);
    expect(cluster.produced.length).toBeLessThanOrEqual(Math.ceil(log.batchesCount / 3));
    for (const { request } of cluster.produced) expect(request.partitions[0]?.records.length).toBeLessThanOrEqual(1000);
  });

  test.each(['gzip', 'zstd'] as const)('compression.type %s', async (compressionType) => {
    const { cluster, producer, log } = await setUp({ compressionType });
    await cluster.run(sendAll(producer, numbers(100)));
    expect(log.values).toEqual(numbers(100));
    expect(log.read(0, 1).length).toBeLessThan(1000);
  });
});

/** Sends one record after the other in virtual time, so that requests, faults and new records overlap. */
function trickle(
  cluster: ScriptedCluster,
  producer: Producer<string, string>,
  values: readonly string[],
  partitionsCount = 1,
): Promise<PromiseSettledResult<RecordMetadata>[]> {
  const { timers } = cluster.clientNode.runtime;
  const results: Promise<PromiseSettledResult<RecordMetadata>[]>[] = [];
  return new Promise((resolve) => {
    const sendNext = (i: number): void => {
      if (i === values.length) {
        resolve(Promise.all(results).then((all) => all.flat()));
        return;
      }
      results.push(
        Promise.allSettled([producer.send({ topic: 't', partition: i % partitionsCount, value: values[i] as string })]),
      );
      timers.after(0.2, () => sendNext(i + 1));
    };
    sendNext(0);
  });
}

/**
 * Checks the guarantees that hold after any faults: every record was acknowledged and is at the returned offset, and
 * the last copies are in the order of sending.
 */
function expectDelivered(
  { values }: ScriptedLog,
  sent: readonly string[],
  results: readonly PromiseSettledResult<RecordMetadata>[],
): void {
  for (const [i, result] of results.entries()) {
    if (result.status === 'rejected') throw result.reason;
    expect(values[Number(result.value.offset)], `C1: the record at the offset of ${sent[i]}`).toBe(sent[i]);
  }
  const lastCopies = sent.map((value) => values.lastIndexOf(value));
  expect(lastCopies, 'C5').toEqual([...lastCopies].sort((a, b) => a - b));
}

describe('the order is kept despite retries (C5)', () => {
  const codes = ['NOT_LEADER_OR_FOLLOWER', 'NOT_ENOUGH_REPLICAS', 'LEADER_NOT_AVAILABLE', 'UNKNOWN_TOPIC_ID'] as const;
  test.each(codes)('%s for every third request: each record is written once, in order', async (name) => {
    const { cluster, producer, log } = await setUp({
      batchSize: 200,
      maxRequestSize: 400,
      lingerMs: 0,
      retryBackoffMs: 5,
    });
    cluster.onProduce = () =>
      cluster.produced.length % 3 === 1
        ? { kind: 'refuse', code: errorCodes[name] }
        : { kind: 'append', delayMs: cluster.produced.length % 2 };
    const results = await cluster.run(trickle(cluster, producer, numbers(200)));
    expectDelivered(log, numbers(200), results);
    expect(log.values).toEqual(numbers(200));
  });

  const mixtures = [true, false].flatMap((enableIdempotence) =>
    [1, 2, 3, 4, 5, 6, 7, 8].map((seed) => ({ enableIdempotence, seed })),
  );
  test.each(mixtures)('any mixture of faults, idempotence $enableIdempotence, seed $seed', async (mixture) => {
    const { seed, enableIdempotence } = mixture;
    const cluster = await ScriptedCluster.start(2, seed);
    const logs = cluster.addTopic('t', 3);
    const producer = cluster.client().producer<string, string>({
      batchSize: 150,
      lingerMs: 1,
      enableIdempotence,
      bufferMemory: 2_000,
      requestTimeoutMs: 300,
      retryBackoffMs: 10,
      deliveryTimeoutMs: 60_000,
    });
    const { random } = cluster.simulation;
    cluster.onProduce = () => {
      if (cluster.produced.length > 400) return { kind: 'append' };
      const dice = random.nextFloat();
      if (dice < 0.05) return { kind: 'disconnect', append: random.nextFloat() < 0.5 };
      if (dice < 0.08) return { kind: 'silence', append: random.nextFloat() < 0.5 };
      if (dice < 0.15) return { kind: 'refuse', code: errorCodes.NOT_ENOUGH_REPLICAS };
      if (dice < 0.2) return { kind: 'append-then-refuse', code: errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND };
      if (dice < 0.25) logs[random.nextInt(3)]?.moveTo(1 + random.nextInt(2));
      return { kind: 'append', delayMs: random.nextInt(8) };
    };
    const results = await cluster.run(trickle(cluster, producer, numbers(600), 3), 120_000);
    for (const [partition, log] of logs.entries()) {
      const isHere = (_: unknown, i: number): boolean => i % 3 === partition;
      expectDelivered(log, numbers(600).filter(isHere), results.filter(isHere));
      if (enableIdempotence) expect(log.values, 'C4').toEqual(numbers(600).filter(isHere));
    }
    expect(producer.bufferAvailableBytes).toBe(2_000);
  });

  test('without idempotence, a connection that breaks after the append causes duplicates, but no loss and no reordering', async () => {
    const { cluster, producer, log } = await setUp({ batchSize: 200, lingerMs: 0, enableIdempotence: false });
    let breaks = 3;
    cluster.onProduce = () => (breaks-- > 0 ? { kind: 'disconnect', append: true } : { kind: 'append' });
    expectDelivered(log, numbers(100), await cluster.run(trickle(cluster, producer, numbers(100))));
    expect(log.values.length).toBeGreaterThan(100);
  });

  test('a partition has at most one request in flight, and a broker several', async () => {
    const { cluster, producer } = await setUp({ lingerMs: 0, batchSize: 100 }, 4);
    cluster.onProduce = () => ({ kind: 'append', delayMs: 20 });
    await cluster.run(producer.send({ topic: 't', partition: 0, value: 'first' }));
    await cluster.run(trickle(cluster, producer, numbers(400), 4));
    const lastMs = new Map<number, number>();
    let overlaps = 0;
    for (const { request, atMs } of cluster.produced) {
      for (const { partition } of request.partitions) {
        const last = lastMs.get(partition);
        if (last !== undefined) expect(atMs - last).toBeGreaterThanOrEqual(20);
        lastMs.set(partition, atMs);
      }
      overlaps += cluster.produced.filter((other) => other.atMs < atMs && atMs < other.atMs + 20).length;
    }
    expect(overlaps).toBeGreaterThan(0);
  });

  test.each([2, 5])('a stalled partition leaves one of %i requests to the others', async (requestsMax) => {
    const { cluster, producer } = await setUp(
      { enableIdempotence: true, maxInFlightRequestsPerConnection: requestsMax },
      2,
    );
    await cluster.run(producer.send({ topic: 't', partition: 0, value: 'first' }));
    cluster.onProduce = () => ({ kind: 'append', delayMs: 1_000 });
    for (const partition of [0, 0, 0, 0, 0, 0, 1]) {
      void producer.send({ topic: 't', partition, value: 'next' });
      await cluster.simulation.runFor(30);
    }
    const sent = cluster.produced.slice(1).flatMap(({ request }) => request.partitions.map((each) => each.partition));
    expect(sent).toEqual(requestsMax === 2 ? [0, 1] : [0, 0, 0, 1]);
  });

  test('when a leader dies, the next one gets the records that were not acknowledged, after those that were', async () => {
    const { cluster, producer, log } = await setUp({ batchSize: 200, lingerMs: 1 }, 1, 2);
    const results = Promise.all(numbers(300).map((value) => producer.send({ topic: 't', value })));
    cluster.onProduce = (brokerId) => {
      if (brokerId === 1 && cluster.produced.length === 2) {
        cluster.kill(1);
        cluster.simulation.at(700, () => log.moveTo(2));
        return { kind: 'silence', append: false };
      }
      return { kind: 'append' };
    };
    const startMs = cluster.simulation.nowMs;
    await cluster.run(results);
    expect(log.values).toEqual(numbers(300));
    // The election takes 700 ms; noticing it must take less than a second.
    expect(cluster.simulation.nowMs - startMs).toBeLessThan(1_200);
  });

  test('when a broker names the new leader, the request is retried there immediately (KIP-951)', async () => {
    const { cluster, producer, log } = await setUp({ lingerMs: 0, retryBackoffMs: 1000 }, 1, 2);
    await cluster.run(producer.send({ topic: 't', value: 'first' }));
    log.moveTo(2);
    cluster.onProduce = (brokerId) =>
      brokerId === 1
        ? { kind: 'refuse', code: errorCodes.NOT_LEADER_OR_FOLLOWER, leaderHint: true }
        : { kind: 'append' };
    const startMs = cluster.simulation.nowMs;
    await cluster.run(producer.send({ topic: 't', value: 'second' }));
    expect(cluster.simulation.nowMs - startMs).toBeLessThan(50);
  });
});

describe('the outcome of a failure is known (row 55)', () => {
  test('NOT_ENOUGH_REPLICAS for all attempts: nothing was written', async () => {
    const { cluster, producer } = await setUp({ retries: 2, lingerMs: 0 });
    cluster.onProduce = () => ({ kind: 'refuse', code: errorCodes.NOT_ENOUGH_REPLICAS });
    const error = await cluster.run(failureOf(producer.send({ topic: 't', value: 'v' })));
    expect(error).toMatchObject({ name: 'NotEnoughReplicasError', code: 19, outcome: 'definite', topic: 't' });
    expect(cluster.produced).toHaveLength(3);
  });

  test('a definite error after an indefinite one leaves the outcome indefinite', async () => {
    const { cluster, producer } = await setUp({ retries: 1, lingerMs: 0 });
    cluster.onProduce = () =>
      cluster.produced.length === 1
        ? { kind: 'disconnect', append: true }
        : { kind: 'refuse', code: errorCodes.NOT_ENOUGH_REPLICAS };
    const error = await cluster.run(failureOf(producer.send({ topic: 't', value: 'v' })));
    expect(error).toMatchObject({ name: 'NotEnoughReplicasError', outcome: 'indefinite' });
  });

  test('delivery.timeout.ms ends records whose request is open: indefinite, and in time', async () => {
    const { cluster, producer } = await setUp({ deliveryTimeoutMs: 3_000, lingerMs: 0, requestTimeoutMs: 10_000 });
    cluster.onProduce = () => ({ kind: 'silence', append: true });
    const startMs = cluster.simulation.nowMs;
    const error = await cluster.run(failureOf(producer.send({ topic: 't', value: 'v' })));
    expect(error).toMatchObject({ name: 'TimeoutError', outcome: 'indefinite' });
    expect(cluster.simulation.nowMs - startMs).toBeGreaterThanOrEqual(3_000);
    expect(cluster.simulation.nowMs - startMs).toBeLessThan(3_100);
  });

  test('a partition without a leader: definite after delivery.timeout.ms', async () => {
    const { cluster, producer, log } = await setUp({ deliveryTimeoutMs: 2_000 });
    log.leaderId = -1;
    const error = await cluster.run(failureOf(producer.send({ topic: 't', value: 'v' })));
    expect(error).toMatchObject({ name: 'TimeoutError', outcome: 'definite' });
  });

  test('sendMany reports both the written and the failed records', async () => {
    const { cluster, producer } = await setUp({ lingerMs: 0 }, 2);
    cluster.log('t', 1).maxBatchBytes = 0;
    const records = [0, 1, 0].map((partition, i) => ({ topic: 't', partition, value: `v${i}` }));
    const error = (await cluster.run(failureOf(producer.sendMany(records)))) as SendManyError;
    expect(error).toBeInstanceOf(SendManyError);
    expect(error.produced.map((metadata) => metadata?.offset)).toEqual([0n, undefined, 1n]);
    expect(error.failures).toMatchObject([{ index: 1, error: { code: 10 } }]);
  });

  test('sendMany waits once for all missing topics; their records fail, and the others are written', async () => {
    const { cluster, producer, log } = await setUp({ maxBlockMs: 2_000 });
    const topics = ['t', 'nope', 'gone'];
    const records = Array.from({ length: 300 }, (_, i) => ({ topic: topics[i % 3] as string, value: `${i}` }));
    const beganMs = cluster.simulation.nowMs;
    const error = (await cluster.run(failureOf(producer.sendMany(records)))) as SendManyError;
    expect(cluster.simulation.nowMs - beganMs).toBeLessThan(3_000);
    expect(error.failures).toHaveLength(200);
    expect(new Set(error.failures.map((failure) => failure.error.message))).toEqual(
      new Set(['topic nope does not exist', 'topic gone does not exist']),
    );
    expect(log.values).toHaveLength(100);
    const sends = records.map(({ value }) => failureOf(producer.send({ topic: 'nope', value })));
    const againMs = cluster.simulation.nowMs;
    await cluster.run(Promise.all(sends));
    expect(cluster.simulation.nowMs - againMs, 'the same for many concurrent sends').toBeLessThan(3_000);
  });

  test('a request that never receives a response is sent again over a new connection', async () => {
    const { cluster, producer, log } = await setUp({ lingerMs: 0, requestTimeoutMs: 1_000 });
    cluster.onProduce = () => (cluster.produced.length === 1 ? { kind: 'silence', append: false } : { kind: 'append' });
    await cluster.run(producer.send({ topic: 't', value: 'v' }));
    expect(log.values).toEqual(['v']);
  });

  test('when a leader stops responding and is replaced, the client does not wait for request.timeout.ms', async () => {
    const { cluster, producer, log } = await setUp({ lingerMs: 0 }, 1, 2);
    cluster.onProduce = (brokerId) => (brokerId === 1 ? { kind: 'silence', append: false } : { kind: 'append' });
    cluster.simulation.at(1_000, () => log.moveTo(2));
    const startMs = cluster.simulation.nowMs;
    await cluster.run(producer.send({ topic: 't', value: 'v' }));
    expect(cluster.simulation.nowMs - startMs).toBeLessThan(3_500);
    expect(log.values).toEqual(['v']);
  });

  test.each([0, 1, 2])('metadata is not requested from a frozen leader (%i refreshes before)', async (refreshes) => {
    const { cluster, producer, log } = await setUp({ lingerMs: 0 }, 1, 3);
    for (let i = 0; i < refreshes; i++) {
      cluster.addTopic(`other-${i}`, 1);
      await cluster.run(producer.partitionsFor(`other-${i}`));
    }
    await cluster.run(producer.send({ topic: 't', value: 'a' }));
    cluster.node(1).pause();
    cluster.simulation.at(1_000, () => log.moveTo(2));
    const startMs = cluster.simulation.nowMs;
    await cluster.run(producer.send({ topic: 't', value: 'b' }));
    expect(cluster.simulation.nowMs - startMs).toBeLessThan(3_000);
    expect(log.values).toEqual(['a', 'b']);
  });

  test('the client waits for a slow leader that is still the leader', async () => {
    const { cluster, producer, log } = await setUp({ lingerMs: 0 }, 1, 2);
    cluster.onProduce = () => ({ kind: 'append', delayMs: 10_000 });
    await cluster.run(producer.send({ topic: 't', value: 'v' }));
    expect(log.values).toEqual(['v']);
  });

  test('when no bootstrap server can be reached, the error names every address', async () => {
    const cluster = await ScriptedCluster.start(2);
    cluster.kill(1);
    cluster.kill(2);
    const producer = cluster.client().producer({ maxBlockMs: 2_000 });
    const error = await cluster.run(failureOf(producer.send({ topic: 't', value: 'v' })));
    expect(error).toBeInstanceOf(NetworkError);
    expect(error.message).toMatch(/b1:9092.*b2:9092/);
    expect(error.outcome).toBe('definite');
  });

  test('a topic that does not exist is an error after max.block.ms; one that is created meanwhile is used', async () => {
    const { cluster, producer } = await setUp({ maxBlockMs: 1_000 });
    const error = await cluster.run(failureOf(producer.send({ topic: 'missing', value: 'v' })));
    expect(error).toBeInstanceOf(UnknownTopicOrPartitionError);
    const late = producer.send({ topic: 'late', value: 'v' });
    cluster.simulation.at(300, () => cluster.addTopic('late', 1));
    expect((await cluster.run(late)).offset).toBe(0n);
  });
});

describe('sizes', () => {
  test('a record above max.request.size is rejected before anything is sent', async () => {
    const { cluster, producer } = await setUp({ maxRequestSize: 1_000 });
    const error = await cluster.run(failureOf(producer.send({ topic: 't', value: 'x'.repeat(1_000) })));
    expect(error).toBeInstanceOf(RecordTooLargeError);
    expect(error.outcome).toBe('definite');
    expect(cluster.produced).toEqual([]);
  });

  test('a batch that is too large for the topic is divided until it fits, in order; a single record fails', async () => {
    const { cluster, producer, log } = await setUp({ lingerMs: 5 });
    log.maxBatchBytes = 300;
    const results = await cluster.run(sendAll(producer, [...numbers(50), 'x'.repeat(500), ...numbers(10)]));
    expect(results.filter((result) => result.status === 'rejected')).toHaveLength(1);
    expect(results[50]).toMatchObject({ reason: { name: 'RecordTooLargeError', outcome: 'definite' } });
    expect(log.values).toEqual([...numbers(50), ...numbers(10)]);
    for (const [i, result] of results.entries()) {
      if (result.status !== 'fulfilled' || i === 50) continue;
      expect(log.values[Number(result.value.offset)]).toBe(i < 50 ? `v${i}` : `v${i - 51}`);
    }
    expect(producer.bufferAvailableBytes).toBe(33_554_432);
  });
});

describe('buffer.memory', () => {
  test('sends wait for memory in order, and all arrive', async () => {
    const { cluster, producer, log } = await setUp({ bufferMemory: 4_000, batchSize: 1_000, lingerMs: 1_000 });
    cluster.onProduce = () => ({ kind: 'append', delayMs: 5 });
    let isShort = false;
    const results: Promise<void>[] = [];
    for (const value of numbers(500)) {
      results.push(
        new Promise((resolve, reject) => {
          const goesOn = producer.send({ topic: 't', partition: 0, value: value.padEnd(50, '.') }, (error) =>
            error === null ? resolve() : reject(error),
          );
          isShort ||= !goesOn;
        }),
      );
      expect(producer.bufferAvailableBytes).toBeGreaterThanOrEqual(0);
    }
    expect(isShort).toBe(true);
    await cluster.run(producer.ready());
    await cluster.run(Promise.all(results));
    expect(log.values.map((value) => value?.replaceAll('.', ''))).toEqual(numbers(500));
    expect(producer.bufferAvailableBytes).toBe(4_000);
  });

  test('full for max.block.ms: BufferExhaustedError, and the record was not sent', async () => {
    const options = { bufferMemory: 1_000, batchSize: 1_000, maxBlockMs: 500, lingerMs: 0, deliveryTimeoutMs: 5_000 };
    const { cluster, producer } = await setUp(options);
    cluster.onProduce = () => ({ kind: 'silence', append: false });
    const first = failureOf(producer.send({ topic: 't', value: 'x'.repeat(900) }));
    const error = await cluster.run(failureOf(producer.send({ topic: 't', value: 'y'.repeat(900) })));
    expect(error).toBeInstanceOf(BufferExhaustedError);
    expect(error.outcome).toBe('definite');
    expect((await cluster.run(first)).outcome).toBe('indefinite');
  });

  test('the memory of a batch that expires during its request is not released before the request ends (row 53, CVE-2026-35554)', async () => {
    const { cluster, producer } = await setUp({
      bufferMemory: 10_000,
      batchSize: 1_000,
      lingerMs: 0,
      deliveryTimeoutMs: 1_000,
      requestTimeoutMs: 3_000,
    });
    let bytesOnTheWire: Uint8Array | undefined;
    cluster.onProduce = (_, request) => {
      bytesOnTheWire ??= Buffer.from(request.partitions[0]?.records as Uint8Array);
      return { kind: 'silence', append: false };
    };
    const error = await cluster.run(failureOf(producer.send({ topic: 't', value: 'expires' })));
    expect(error.outcome).toBe('indefinite');
    expect(producer.bufferAvailableBytes).toBe(9_000);
    // Later records use other memory, and are not sent before the first request has ended.
    const second = failureOf(producer.send({ topic: 't', value: 'later' }));
    expect(cluster.produced).toHaveLength(1);
    expect(cluster.produced[0]?.request.partitions[0]?.records).toEqual(bytesOnTheWire);
    await cluster.simulation.runFor(10_000);
    await second;
    expect(producer.bufferAvailableBytes).toBe(10_000);
  });

  test('a topic that does not exist does not delay other topics', async () => {
    const { cluster, producer, log } = await setUp({ lingerMs: 0 });
    await cluster.run(producer.partitionsFor('t'));
    const missing = failureOf(producer.send({ topic: 'missing', value: 'v' }));
    const ignore = (): void => {};
    expect(producer.send({ topic: 't', value: 'v' }, ignore)).toBe(true);
    await producer.ready('t');
    await cluster.simulation.runFor(10);
    expect(log.values).toEqual(['v']);
    expect(await cluster.run(missing, 70_000)).toBeInstanceOf(UnknownTopicOrPartitionError);
  });

  test('a stream has back-pressure and throws the first error', async () => {
    const { cluster, producer, log } = await setUp({ bufferMemory: 2_000, batchSize: 500 });
    const writer = producer.stream().getWriter();
    const write = async (): Promise<void> => {
      for (const value of numbers(200)) {
        await writer.ready;
        await writer.write({ topic: 't', value });
      }
      await writer.close();
    };
    await cluster.run(write());
    expect(log.values).toEqual(numbers(200));
    const failing = producer.stream().getWriter();
    await cluster.run(failing.write({ topic: 't', value: 'x'.repeat(5_000) }));
    await expect(cluster.run(failing.close())).rejects.toBeInstanceOf(RecordTooLargeError);
  });

  test('an aborted send that waits for memory is never sent', async () => {
    const { cluster, producer, log } = await setUp({ bufferMemory: 1_000, batchSize: 1_000, lingerMs: 0 });
    cluster.onProduce = () => ({ kind: 'append', delayMs: 100 });
    await cluster.run(producer.partitionsFor('t'));
    const first = producer.send({ topic: 't', value: 'x'.repeat(900) });
    const abort = new AbortController();
    const second = producer.send({ topic: 't', value: 'never' }, { signal: abort.signal });
    abort.abort(new Error('changed my mind'));
    await expect(second).rejects.toThrow('changed my mind');
    const third = producer.send({ topic: 't', value: 'third' });
    await cluster.run(Promise.all([first, third]));
    expect(log.values).toEqual(['x'.repeat(900), 'third']);
  });
});

describe('flush and close', () => {
  test('flush sends without lingering and resolves when all earlier records have ended, regardless of later ones', async () => {
    const { cluster, producer, log } = await setUp({ lingerMs: 60_000 });
    const sent = sendAll(producer, numbers(10));
    const startMs = cluster.simulation.nowMs;
    await cluster.run(producer.flush());
    expect(cluster.simulation.nowMs - startMs).toBeLessThan(100);
    expect(log.values).toEqual(numbers(10));
    expect((await sent).every((result) => result.status === 'fulfilled')).toBe(true);
    const later = producer.send({ topic: 't', value: 'later' });
    await cluster.simulation.runFor(1_000);
    expect(log.values).toHaveLength(10);
    await cluster.run(producer.flush());
    await later;
  });

  test('a flush can be aborted', async () => {
    const { cluster, producer } = await setUp();
    cluster.onProduce = () => ({ kind: 'silence', append: false });
    const failure = failureOf(producer.send({ topic: 't', value: 'v' }));
    const abort = new AbortController();
    const flushing = producer.flush({ signal: abort.signal });
    abort.abort(new Error('enough'));
    await expect(flushing).rejects.toThrow('enough');
    await cluster.run(producer.close({ timeoutMs: 10 }));
    await failure;
  });

  test('flush resolves when records have failed', async () => {
    const { cluster, producer } = await setUp({ retries: 0 });
    cluster.onProduce = () => ({ kind: 'refuse', code: errorCodes.INVALID_RECORD });
    const failure = failureOf(producer.send({ topic: 't', value: 'v' }));
    await cluster.run(producer.flush());
    expect((await failure).name).toBe('InvalidRecordError');
  });

  test('close sends the buffered records; later sends are rejected', async () => {
    const { cluster, producer, log } = await setUp({ lingerMs: 60_000 });
    const sent = sendAll(producer, numbers(10));
    await cluster.run(producer.close());
    expect((await sent).every((result) => result.status === 'fulfilled')).toBe(true);
    expect(log.values).toEqual(numbers(10));
    expect(await failureOf(producer.send({ topic: 't', value: 'v' }))).toBeInstanceOf(IllegalStateError);
  });

  test('close with a time limit fails the remaining records and reports their outcome', async () => {
    const { cluster, producer } = await setUp({ lingerMs: 0 });
    cluster.onProduce = () => ({ kind: 'silence', append: true });
    const onTheWire = failureOf(producer.send({ topic: 't', value: 'a' }));
    await cluster.simulation.runFor(50);
    const waiting = failureOf(producer.send({ topic: 't', value: 'b' }));
    const startMs = cluster.simulation.nowMs;
    await cluster.run(producer.close({ timeoutMs: 500 }));
    expect(cluster.simulation.nowMs - startMs).toBeLessThan(600);
    expect((await onTheWire).outcome).toBe('indefinite');
    expect((await waiting).outcome).toBe('definite');
  });
});

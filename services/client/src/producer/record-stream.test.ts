// A record of a stream is sent unless its write rejects.
import { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { describe, expect, test } from 'vitest';
import type { ProducerOptions } from '../client.ts';
import { UnknownTopicOrPartitionError } from '../errors.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';
import { ScriptedTransactions } from '../testing/scripted-transactions.ts';
import type { Producer } from './producer.ts';

const states = ['unknown topic', 'known topic', 'full buffer'] as const;
const values = Array.from({ length: 20 }, (_, i) => `${i}`.padEnd(200, '.'));
const records = values.map((value) => ({ topic: 't', value }));
const reason = new Error('aborted');

async function setUp(state: (typeof states)[number], options: ProducerOptions<string, string> = {}) {
  const transactions = new ScriptedTransactions();
  const cluster = await ScriptedCluster.start(1, 1, () => transactions.services());
  cluster.transactions = transactions;
  cluster.addTopic('t', 1);
  const memory = state === 'full buffer' && { bufferMemory: 1_024 };
  const producer: Producer<string, string> = cluster.client().producer({ ...memory, ...options });
  if (state !== 'unknown topic') await cluster.run(producer.partitionsFor('t'));
  const stored = async (): Promise<unknown[]> => {
    await cluster.run(producer.flush());
    return cluster.log('t', 0).values;
  };
  const resolved = async (writes: readonly Promise<void>[]): Promise<string[]> => {
    const results = await cluster.run(Promise.allSettled(writes), 200_000);
    return values.filter((_, i) => results[i]?.status === 'fulfilled');
  };
  return { cluster, producer, stored, resolved };
}

describe.each(states)('%s', (state) => {
  test.each([0, 1, 2, 9])('an abort after %i microtasks discards the writes that it rejects', async (ticks) => {
    const { producer, stored, resolved } = await setUp(state);
    const writer = producer.stream().getWriter();
    const writes = records.map((record) => writer.write(record));
    for (let i = 0; i < ticks; i++) await undefined;
    void writer.abort(reason);
    const accepted = await resolved([...writes, writer.write({ topic: 't', value: 'late' })]);
    expect(await stored()).toEqual(accepted);
    expect(accepted.length).toBeLessThanOrEqual(ticks);
    await expect(writes.at(-1)).rejects.toBe(reason);
  });

  test.each(['send', 'flush', 'close'] as const)('writes that a later %s has sent do not reject', async (call) => {
    const { producer, stored, resolved } = await setUp(state);
    const writer = producer.stream().getWriter();
    const writes = records.slice(0, 10).map((record) => writer.write(record));
    const later = call === 'send' ? producer.send({ topic: 't', value: 'later' }) : producer[call]();
    if (call === 'close') await undefined;
    writes.push(...records.slice(10).map((record) => writer.write(record)));
    void writer.abort(reason);
    expect(await resolved(writes)).toEqual(values.slice(0, 10));
    expect(await stored()).toEqual([...values.slice(0, 10), ...(call === 'send' ? ['later'] : [])]);
    await later;
  });

  test.each(['close', 'releaseLock'] as const)('a write after %s is not sent', async (end) => {
    const { producer, stored, resolved } = await setUp(state);
    const writer = producer.stream().getWriter();
    const writes = records.slice(0, 10).map((record) => writer.write(record));
    void writer[end]();
    writes.push(...records.slice(10).map((record) => writer.write(record)));
    void producer.flush();
    expect(await resolved(writes)).toEqual(values.slice(0, 10));
    expect(await stored()).toEqual(values.slice(0, 10));
  });

  test('the abort of one stream leaves the records of another one, and their transaction', async () => {
    const { cluster, producer, stored } = await setUp(state, { transactionalId: 'shop' });
    await cluster.run(producer.beginTransaction());
    const [kept, aborted] = [producer.stream().getWriter(), producer.stream().getWriter()];
    for (const record of records) {
      aborted.write({ topic: 't', value: 'discarded' }).catch(() => {});
      void kept.write(record);
    }
    void aborted.abort(reason);
    await cluster.run(producer.commitTransaction());
    expect(await stored()).toEqual(values);
  });

  test('the writes of an aborted transaction do not enter the next one', async () => {
    const { cluster, producer, stored } = await setUp(state, { transactionalId: 'shop' });
    await cluster.run(producer.beginTransaction());
    const writer = producer.stream().getWriter();
    for (const record of records) void writer.write(record);
    await cluster.run(producer.abortTransaction());
    await cluster.run(producer.transaction((transaction) => transaction.send({ topic: 't', value: 'next' })));
    expect(await stored()).toEqual(['next']);
  });

  test.each(['pipeTo', 'pipeline'])('%s stops at the error of its source, and stores a prefix', async (how) => {
    const { cluster, producer, stored } = await setUp(state);
    const source = Readable.from(
      (async function* () {
        yield* records;
        throw reason;
      })(),
    );
    const piped =
      how === 'pipeTo'
        ? Readable.toWeb(source).pipeTo(producer.stream())
        : pipeline(source, Writable.fromWeb(producer.stream(), { objectMode: true }));
    await expect(cluster.run(piped)).rejects.toBe(reason);
    const found = await stored();
    expect(found).toEqual(values.slice(0, found.length));
  });
});

test('queued writes time out together, and only if they do not advance', async () => {
  const { cluster, producer, stored, resolved } = await setUp('full buffer', { maxBlockMs: 1_000 });
  cluster.onProduce = () => ({ kind: 'append', delayMs: 600 });
  const writer = producer.stream().getWriter();
  expect(await resolved(records.map((record) => writer.write(record)))).toEqual(values);
  expect(await stored()).toEqual(values);
  const startMs = cluster.simulation.nowMs;
  for (const record of records) void writer.write({ ...record, topic: 'missing' });
  await expect(cluster.run(writer.close())).rejects.toBeInstanceOf(UnknownTopicOrPartitionError);
  expect(cluster.simulation.nowMs - startMs).toBeLessThan(1_500);
});

test('queued writes keep their order if the partitioner calls the producer', async () => {
  const partitioner = (): number => {
    void producer.flush();
    return 0;
  };
  const { producer, stored } = await setUp('known topic', { partitioner });
  const writer = producer.stream().getWriter();
  for (const record of records) void writer.write(record);
  expect(await stored()).toEqual(values);
});

test('closing the producer throws the failure of a stream that was left open, unless the stream has thrown it', async () => {
  for (const isClosed of [false, true]) {
    const { cluster, producer } = await setUp('known topic');
    const writer = producer.stream().getWriter();
    await cluster.run(writer.write({ topic: 'missing', value: 'v' }), 200_000);
    const ending = isClosed ? writer.close() : producer.close();
    await expect(cluster.run(ending)).rejects.toThrow(UnknownTopicOrPartitionError);
    await cluster.run(producer.close());
  }
});

// On Kafka's protocol, a request has one batch per partition, so the requests show the size of the batches.
import type { Producer } from '@naru/client';
import { expect, test } from 'vitest';
import { createTopic, numbers, type Stage, valuesOf } from '../../conformance/on-kafka/stage.ts';
import { withSdk } from './sdk-stage.ts';

/** About 220 KB, or 14 batches of the default size. */
const values = numbers(2_000).map((number) => number.padEnd(100, '.'));
const records = values.map((value) => ({ topic: 't', value }));
const partitions = [{ topic: 't', partition: 0 }];

async function requestsFor(producer: Producer): Promise<number> {
  await producer.partitionsFor('t');
  const before = producer.counters.requests;
  await producer.sendMany(records);
  return producer.counters.requests - before;
}

function createStrictTopic({ client }: Stage): Promise<unknown> {
  const configs = { 'max.message.bytes': '40000' };
  return client
    .admin()
    .createTopics([{ name: 't', partitions: 1, configs }])
    .orThrow();
}

test.each([
  ['the defaults', {}, 1],
  ['a batch.size', { batchSize: 16_384 }, 14],
  ['a small max.request.size', { maxRequestSize: 60_000 }, 4],
  ['acks=0', { acks: 0 }, 14],
] as const)('batches with %s', (_, settings, requests) =>
  withSdk('kafka', async (stage) => {
    await createTopic(stage, 't', 1);
    await stage.pause(1_000);
    const producer = stage.client.producer(settings);
    expect(await requestsFor(producer)).toBe(requests);
    await producer.close();
    expect(producer.bufferAvailableBytes).toBe(33_554_432);
    expect(await valuesOf(stage, partitions)).toEqual(values);
  }),
);

test('batches grow within buffer.memory', () =>
  withSdk('kafka', async (stage) => {
    await createTopic(stage, 't', 1);
    const producer = stage.client.producer({ bufferMemory: 50_000 });
    expect(await requestsFor(producer)).toBeGreaterThan(4);
    expect(producer.bufferAvailableBytes).toBe(50_000);
    expect(await valuesOf(stage, partitions)).toEqual(values);
  }));

test('a grown batch that exceeds max.message.bytes is split, and later batches stay smaller', () =>
  withSdk('kafka', async (stage) => {
    await createStrictTopic(stage);
    const producer = stage.client.producer();
    await requestsFor(producer);
    const { bytes } = producer.counters;
    await requestsFor(producer);
    expect(producer.counters.bytes - bytes).toBeLessThan(230_000);
    expect(producer.bufferAvailableBytes).toBe(33_554_432);
    expect(await valuesOf(stage, partitions)).toEqual([...values, ...values]);
  }));

test('a transaction commits although its grown batch was split', () =>
  withSdk('kafka', async (stage) => {
    await createStrictTopic(stage);
    const producer = stage.client.producer({ transactionalId: 'shop' });
    await producer.transaction((transaction) => transaction.sendMany(records));
    await stage.pause(1_000);
    expect(await valuesOf(stage, partitions, { isolationLevel: 'read_committed' })).toEqual(values);
  }));

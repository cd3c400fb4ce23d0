import { encodeBatch } from '@naru/record';
import { sleep } from '@naru/runtime';
import { expect, test } from 'vitest';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';
import type { DeserializationPolicy } from './deserialization.ts';

const place = { topic: 't', partition: 0 };

/** Each partition has the numbers 0 to 5 as keys and values. In partition 0, the deserializer takes `delayMs`. */
async function setUp(policy: DeserializationPolicy, bad: number, delayMs = (number: number) => 60 - 10 * number) {
  const cluster = await ScriptedCluster.start(1);
  for (const log of cluster.addTopic('t', 2)) {
    const records = [0, 1, 2, 3, 4, 5].map((number) => {
      return { key: Buffer.from(`${number}`), value: Buffer.from(`${log.partition}${number}`), timestampMs: 1 };
    });
    log.append(encodeBatch({ records }));
  }
  const calls: number[] = [];
  const deserialize = async (bytes: Buffer): Promise<number> => {
    const number = Number(bytes.toString());
    calls.push(number);
    if (number < 10) await sleep(cluster.clientNode.runtime.timers, delayMs(number));
    if (number === bad) throw new Error('unknown schema');
    return number;
  };
  const consumer = cluster.client({ logger: false }).consumer({
    autoOffsetReset: 'earliest',
    key: { deserialize: async (bytes) => `k${bytes}` },
    value: { deserialize },
    onDeserializationError: () => policy,
  });
  consumer.assign([place]);
  const values: unknown[] = [];
  const readAll = async (): Promise<void> => {
    for (let records = await consumer.poll(500); records.length > 0; records = await consumer.poll(500)) {
      values.push(...records.map(({ key, value, error }) => (error ? `raw ${value}` : `${key}=${value}`)));
    }
  };
  return { cluster, consumer, calls, values, readAll };
}

test.each([
  ['skip', ['k0=0', 'k1=1', 'k2=2', 'k4=4', 'k5=5']],
  ['raw', ['k0=0', 'k1=1', 'k2=2', 'raw 03', 'k4=4', 'k5=5']],
] as const)('keys and values are awaited once and in order, and a rejection obeys %s', async (policy, expected) => {
  const { cluster, calls, values, readAll } = await setUp(policy, 3);
  await cluster.run(readAll());
  expect([values, calls]).toEqual([expected, [0, 1, 2, 3, 4, 5]]);
});

test('with fail, the preceding records are returned, and the position stays at the record until a seek', async () => {
  const { cluster, consumer, values, readAll } = await setUp('fail', 3, () => 0);
  for (let i = 0; i < 2; i++) await expect(cluster.run(readAll())).rejects.toMatchObject({ offset: 3n });
  expect([values.length, await consumer.position(place)]).toEqual([3, 3n]);
  consumer.seek(place, 4);
  await cluster.run(readAll());
  expect(values).toEqual(['k0=0', 'k1=1', 'k2=2', 'k4=4', 'k5=5']);
});

test('run handles the records that precede the failure before it throws', async () => {
  const { cluster, consumer } = await setUp('fail', 3, () => 0);
  const handled: unknown[] = [];
  const run = consumer.run({}, async ({ value }) => {
    await sleep(cluster.clientNode.runtime.timers, 100);
    handled.push(value);
  });
  await expect(cluster.run(run)).rejects.toMatchObject({ offset: 3n });
  expect(handled).toEqual([0, 1, 2]);
});

test('a slow deserializer delays only its own partition, and a seek discards its result', async () => {
  const { cluster, consumer, values, readAll } = await setUp('fail', -1, (number) => (number === 0 ? 5_000 : 0));
  consumer.assign([place, { topic: 't', partition: 1 }]);
  await cluster.run(readAll());
  expect([values.splice(0).length, await consumer.position(place)]).toEqual([6, 0n]);
  consumer.seek(place, 5);
  await cluster.simulation.runFor(10_000);
  await cluster.run(readAll());
  expect(values).toEqual(['k5=5']);
});

// Row 120: what the application does after or during a send affects neither the record's content nor its place.
import { batchesOf, decodeRecords } from '@naru/record';
import { SeededRandom } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import type { ProducerOptions } from '../client.ts';
import { ConfigError } from '../errors.ts';
import { silentLogger } from '../logger.ts';
import type { ProducerRecord } from '../producer-record.ts';
import { clientHost, ScriptedCluster } from '../testing/scripted-cluster.ts';
import { ScriptedTransactions } from '../testing/scripted-transactions.ts';
import { onUncaught } from '../testing/uncaught-errors.ts';
import type { Producer } from './producer.ts';

type Options = ProducerOptions<Uint8Array | string, Uint8Array | string>;
const states = ['unknown topic', 'known topic', 'full buffer'] as const;

async function setUp(state: (typeof states)[number], options: Options = {}) {
  const transactions = new ScriptedTransactions();
  const cluster = await ScriptedCluster.start(1, 1, () => transactions.services());
  cluster.transactions = transactions;
  for (const topic of ['t', 'other']) cluster.addTopic(topic, 1);
  const lines: string[] = [];
  const write = (_: object, line: string): void => void lines.push(line);
  // The application's computations take time, which the simulation's clock does not show.
  const blocked = { ms: 0 };
  const { runtime } = cluster.clientNode;
  const clock = { wallMs: () => runtime.clock.wallMs(), monotonicMs: () => runtime.clock.monotonicMs() + blocked.ms };
  const producer: Producer = cluster
    .client({ logger: { ...silentLogger, warn: write, error: write }, runtime: { ...runtime, clock } })
    .producer({ ...(state === 'full buffer' && { bufferMemory: 1_024 }), ...options });
  if (state !== 'unknown topic') await cluster.run(producer.partitionsFor('t'));
  const stored = (): string[] =>
    [...batchesOf(cluster.log('t', 0).read(0, 1e9))]
      .flatMap(({ bytes }) => [...decodeRecords(bytes)])
      .map(({ key, value, headers }) => `${key} ${value} ${headers}`);
  return { cluster, producer, lines, stored, blocked, log: cluster.log('t', 0) };
}

const numbers = (length: number): string[] => Array.from({ length }, (_, i) => `${i}`);
const records = (count: number): ProducerRecord[] => numbers(count).map((value) => ({ topic: 't', value }));
const scratch = Buffer.alloc(1_000);
const withScratch = { serialize: (value: unknown): Buffer => scratch.subarray(0, scratch.write(`${value}`)) };
const faults: Record<string, () => unknown> = {
  throws: () => JSON.parse('{'),
  'throws an object without text': () => {
    throw Object.create(null);
  },
  rejects: () => Promise.reject(new Error('rejected')),
};

describe.each(states)('%s', (state) => {
  test.each([
    ['flush', {}],
    ['close', { key: withScratch, value: withScratch }],
    ['commitTransaction', { transactionalId: 'shop' }],
  ] as const)('%s waits for what all calls were given, in their order', async (end, options) => {
    const { cluster, producer, stored } = await setUp(state, options);
    if (end === 'commitTransaction') await cluster.run(producer.beginTransaction());
    const random = new SeededRandom(state + end);
    const writer = producer.stream().getWriter();
    const ways: ((list: ProducerRecord[]) => unknown)[] = [
      (list) => producer.sendMany(list),
      (list) => producer.sendMany(new Set(list)),
      (list) => list.map((record) => producer.send(record)),
      (list) => list.map((record) => producer.send(record, () => {})),
      (list) => list.map((record) => writer.write(record)),
    ];
    const bytes = (sizes: number[]): Buffer | null =>
      random.nextInt(5) === 0 ? null : Buffer.alloc(sizes[random.nextInt(sizes.length)]!, `${random.nextInt(3)}`);
    const expected: string[] = [];
    const calls = numbers(100).flatMap((name) => {
      const list = numbers(random.nextInt(6)).map(() => ({
        topic: 't',
        key: bytes([0, 9]),
        value: bytes([0, 255, 256, 600]),
        headers: numbers(random.nextInt(3)).map(() => [`ä${name}`, bytes([0, 9])] as const),
      }));
      expected.push(...list.map(({ key, value, headers }) => `${key} ${value} ${headers}`));
      const call = ways[random.nextInt(ways.length)]!(list);
      for (const record of list.splice(0)) {
        for (const part of [record.key, record.value, ...record.headers.splice(0).map(([, one]) => one)])
          part?.fill('x');
        record.topic = 'other';
      }
      return call;
    });
    await cluster.run(producer[end]());
    expect(stored()).toEqual(expected);
    await cluster.run(Promise.all(calls));
  });

  test.each(Object.entries(faults))('code that %s affects only its own record', async (_, fault) => {
    const { cluster, producer, log, lines } = await setUp(state, {
      partitioner: ({ value }) => (`${value}`.endsWith('1') ? (fault() as number) : 0),
      value: { serialize: (value) => (`${value}`.endsWith('2') ? (fault() as Buffer) : Buffer.from(value)) },
    });
    const results: boolean[] = [];
    let uncaught = 0;
    using _listener = onUncaught(() => uncaught++);
    for (const [i, record] of records(300).entries()) {
      producer.send(record, (error) => {
        results[i] = error === null;
        return fault();
      });
    }
    await cluster.run(producer.flush());
    expect(results).toEqual(numbers(300).map((value) => !/[12]$/.test(value)));
    expect(log.values).toEqual(numbers(300).filter((_, i) => results[i]));
    expect(lines).toEqual([expect.stringContaining('the callback of a send failed')]);
    expect(uncaught).toBe(60);
  });

  test('a partitioner may send', async () => {
    const partitioner = (): number => {
      producer.send({ topic: 'other', partition: 0, value: 'audit' }, () => {});
      return 0;
    };
    const { cluster, producer, log } = await setUp(state, { partitioner, value: withScratch });
    await cluster.run(producer.sendMany(records(300)));
    expect(log.values).toEqual(numbers(300));
  });

  test('a list with an invalid record ends its transaction at once', async () => {
    const { cluster, producer } = await setUp(state, { transactionalId: 'shop' });
    const sent = producer.transaction((t) => t.sendMany([...records(300), { topic: 't', value: 5 as never }]));
    await expect(cluster.run(sent, 1_000)).rejects.toThrow('must be text or bytes');
  });

  test.each([{}, { transactionalId: 'shop' }, { acks: '0' }])(
    'close ends in time in an outage: %j',
    async (options) => {
      const { cluster, producer } = await setUp(state, options);
      const isPlain = options.transactionalId === undefined;
      const sender = isPlain ? producer : await cluster.run(producer.transaction());
      cluster.simulation.network.isolate(clientHost);
      const scheduled = isPlain && producer.schedule({ topic: 't', value: 'later' }, { delayMs: 1 });
      const calls = Promise.allSettled([sender.sendMany(records(300)), scheduled, producer.close()]);
      await cluster.run(Promise.all([calls, producer.close({ timeoutMs: 500 })]), 510);
    },
  );
});

test('a long array neither times out nor delays other topics, and neither does a send behind it time out', async () => {
  const { cluster, producer, log } = await setUp('full buffer', { maxBlockMs: 500 });
  cluster.onProduce = () => ({ kind: 'append', delayMs: 100 });
  const sent = Promise.all([producer.sendMany(records(3_000)), producer.send({ topic: 't', value: '3000' })]);
  await cluster.run(producer.send({ topic: 'other', value: 'urgent' }), 600);
  await cluster.run(sent);
  expect(log.values).toEqual(numbers(3_001));
});

test('an array that stops advancing fails after max.block.ms', async () => {
  const { cluster, producer } = await setUp('full buffer', { maxBlockMs: 500 });
  cluster.onProduce = () => ({ kind: 'append', delayMs: 600 });
  await expect(cluster.run(producer.sendMany(records(3_000)), 700)).rejects.toThrow('buffer.memory was full');
});

test('the time to serialize an array does not count towards the timeouts', async () => {
  const serialize = (): null => {
    blocked.ms += 10;
    return null;
  };
  const { cluster, producer, blocked } = await setUp('full buffer', {
    maxBlockMs: 500,
    deliveryTimeoutMs: 1_000,
    value: { serialize },
  });
  cluster.onProduce = () => ({ kind: 'append', delayMs: 100 });
  expect(await cluster.run(producer.sendMany(records(300)))).toHaveLength(300);
});

test('an iterator is read lazily, and shares the event loop', async () => {
  const { cluster, producer, blocked } = await setUp('unknown topic');
  const delays: number[] = [];
  function* slowly(): Generator<ProducerRecord> {
    for (const record of records(100)) {
      const sinceMs = blocked.ms;
      cluster.clientNode.runtime.timers.nextTurn(() => delays.push(blocked.ms - sinceMs));
      blocked.ms += 2;
      yield record;
    }
  }
  const sent = producer.sendMany(slowly());
  expect(blocked.ms).toBe(2);
  await cluster.run(sent);
  expect([delays.length, Math.max(...delays) < 10]).toEqual([100, true]);
});

test('close ends the search for the transaction coordinator', async () => {
  const { cluster, producer } = await setUp('unknown topic', { transactionalId: 'shop' });
  cluster.simulation.network.isolate(clientHost);
  const initialized = producer.initTransactions().catch(String);
  await cluster.simulation.runFor(100);
  await cluster.run(producer.close({ timeoutMs: 0 }), 10);
  expect(await cluster.run(initialized, 10)).toContain('the producer is closed');
});

test('a transaction succeeds only when it is committed', async () => {
  const { cluster, producer, log } = await setUp('known topic', { transactionalId: 'shop' });
  await cluster.run(producer.transaction((t) => void [t.sendMany(records(3)), t.commit()]));
  expect(log.values).toEqual(numbers(3));
  const closed = producer.transaction((t) => t.sendMany(records(3)).then(() => producer.close({ timeoutMs: 0 })));
  await expect(cluster.run(closed)).rejects.toThrow(/ended|closed/);
});

test.each(['before', 'after'])('a signal that aborts %s a send fails its transaction', async (when) => {
  const { cluster, producer } = await setUp('unknown topic', { transactionalId: 'shop' });
  await cluster.run(producer.beginTransaction());
  const stop = new AbortController();
  if (when === 'before') stop.abort('stop');
  const sent = producer.send({ topic: 't', value: 'v' }, { signal: stop.signal });
  stop.abort('stop');
  await expect(sent).rejects.toBe('stop');
  await expect(cluster.run(producer.commitTransaction())).rejects.toThrow('cancelled by its signal');
});

test('headers can be a Map or Headers', async () => {
  const { cluster, producer, stored } = await setUp('known topic');
  const forms = [new Map([['a', ['1', '2']]]), new Headers({ b: '3' })];
  await cluster.run(producer.sendMany(forms.map((headers) => ({ topic: 't', key: 'k', value: 'v', headers }))));
  expect(stored()).toEqual(['k v a,1,a,2', 'k v b,3']);
  await expect(producer.send({ topic: 't', value: 'v', headers: new Set(['a']) as never })).rejects.toThrow('pairs');
});

test('a partitioner that is no function is rejected', async () => {
  await expect(setUp('known topic', { partitioner: {} as never })).rejects.toThrow(ConfigError);
});

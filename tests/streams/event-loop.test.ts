import { Client } from '@naru/client';
import { type KStream, type KTable, StreamsBuilder, windows } from '@naru/streams';
import { expect, test } from 'vitest';
import { taskClock } from '../../services/connect/src/tasks/task-clock.ts';
import { slowFunction } from '../harness/slow-function.ts';
import { text, World } from './simulated-world.ts';

type Slow = <Value>(value: Value) => Value;
const length = 300;
const slowText = (slow: Slow) => ({ ...text.value, deserialize: (bytes: Uint8Array | null) => slow(String(bytes)) });
const byMinute = (stream: KStream<string, string>) =>
  stream
    .groupByKey(text)
    .windowedBy(windows.tumbling({ size: '1m', grace: 0 }))
    .count();
const keysOf = <Key>(table: KTable<Key, bigint>, keyOf: (key: Key) => string) =>
  table.toStream().map(({ key }) => ({ key: keyOf(key), value: '' }));

const places = {
  'an operator': (builder, slow) => builder.stream('a', text).mapValues(slow),
  'each of many tasks': (builder, slow) => builder.stream('wide', text).mapValues(slow),
  'the flush of a cache': (builder, slow) => keysOf(builder.stream('a', text).groupByKey().count(), slow),
  'the flush of expired windows': (builder, slow) =>
    keysOf(byMinute(builder.stream('a', text)), ({ key }) => slow(key)),
  'the results of concurrent calls': (builder, slow) =>
    builder
      .stream('a', text)
      .mapValues(async (value) => value, { concurrency: 32 })
      .mapValues(slow),
  'the flush of a cache to an asynchronous serializer': (builder, slow) => {
    const keys = keysOf(builder.stream('a', text).groupByKey().count(), slow);
    keys.to('b', { ...text, value: { ...text.value, serialize: async () => Buffer.of() } });
    return keys;
  },
  'the search for outliers': (builder, slow) => {
    const stream = builder.stream(['a', 'b'], { ...text, timestamp: ({ timestamp }) => slow(timestamp) });
    return keysOf(byMinute(stream.filter(({ key }) => key !== 'early')), ({ key }) => key);
  },
  'a global table': (builder, slow) => {
    builder.globalTable('wide', { ...text, value: slowText(slow) });
    return builder.stream('a', text);
  },
} satisfies Record<string, (builder: StreamsBuilder, slow: Slow) => KStream<string, string>>;

test.each(Object.entries(places))('a backlog does not block the event loop: 2 ms in %s', async (_, build) => {
  const world = await World.start(['a', 'b', 'out']);
  await world.cluster.createTopic('wide', 20, 1);
  const records = Array.from({ length }, (_, i) => ({ key: `${i}`, value: '', timestamp: 1e7 * Math.ceil(i / 100) }));
  for (const topic of ['a', 'wide']) await world.write(topic, ...records);
  await world.write('b', { key: 'early', value: '', timestamp: 1 });
  const { runtime, slow, calls } = slowFunction(world.sim.addNode('slow').runtime, 2);
  const builder = new StreamsBuilder();
  build(builder, slow).to('out', text);
  const { warnings } = await world.run(() => builder.build(), { runtime });
  await world.sim.runFor(3_000);
  expect((await world.records('out')).map(({ key }) => key).sort()).toEqual(records.map(({ key }) => key).sort());
  expect(calls.count).toBeGreaterThanOrEqual(length);
  expect(calls.blockedMsMax).toBeLessThanOrEqual(20);
  expect(warnings).toEqual([]);
});

test('the slices of consumers, Streams applications and Connect tasks in one process do not add up', async () => {
  const world = await World.start(['a']);
  await world.write('a', ...Array.from({ length }, (_, i) => ({ key: `${i}`, value: '' })));
  const { runtime, slow, calls } = slowFunction(world.sim.addNode('slow').runtime, 2);
  const client = new Client({ bootstrapServers: 'b1:9092', runtime, logger: false, autoOffsetReset: 'earliest' });
  const builder = new StreamsBuilder();
  builder.stream('a', text).mapValues(slow);
  const applications = ['one', 'two', 'three'].map((applicationId) =>
    world.launch(() => builder.build(), { runtime, applicationId, processingGuarantee: 'at_least_once', consumer: {} }),
  );
  const task = taskClock(runtime, new AbortController().signal);
  let hasBegun = false;
  const compute = async () => {
    while (calls.count === 0) await task.sleep(1);
    hasBegun = true;
    for (let i = 0; i < length; i++) slow(await task.yield());
  };
  const consume = async () => {
    const consumer = client.consumer();
    consumer.assign([0, 1].map((partition) => ({ topic: 'a', partition })));
    while (!hasBegun) await task.sleep(1);
    await consumer.run({}, () => void slow(0));
  };
  for (let i = 0; i < 10; i++) void Promise.all([compute(), consume()]);
  await world.sim.runFor(15_000);
  expect(calls.count).toBe((applications.length + 20) * length);
  expect(calls.blockedMsMax).toBeLessThanOrEqual(20);
  await world.sim.complete(client.close());
});

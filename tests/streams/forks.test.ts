// A function may change the object that it receives, without an effect on other branches, results or stores.
import { type KStream, type StreamsBuilder, serdes, Topology, TopologyTestDriver, windows } from '@naru/streams';
import { expect, test } from 'vitest';
import { text, topologyOf } from './simulated-world.ts';

interface Order {
  payment: { card?: string };
}
type Stream = KStream<string, Order>;

const json = { key: text.key, value: serdes.json<Order>() };
const whole: Order = { payment: { card: '4111' } };
const redact = (order: Order): Order => {
  delete order.payment.card;
  return order;
};

/** Writes one order to each of the topics, and returns the values of `archive`. */
async function archived(topology: Topology, topics = ['in']): Promise<unknown[]> {
  using driver = new TopologyTestDriver(topology);
  for (const topic of topics) driver.createInputTopic(topic, json).pipeInput({ key: 'k', value: whole, timestamp: 15 });
  await driver.settled();
  return Array.from(driver.createOutputTopic('archive', { value: json.value }).readRecords(), ({ value }) => value);
}

const ofStream = (declare: (stream: Stream, builder: StreamsBuilder) => unknown) =>
  topologyOf((builder) => declare(builder.stream('in', json), builder));
const lateSerde = {
  ...json.value,
  serialize: async (...argv: Parameters<typeof json.value.serialize>) => json.value.serialize(...(await argv)),
};

const changes: [string, (stream: Stream) => unknown][] = [
  ['mapValues', (stream) => stream.mapValues(redact)],
  ['a function after other operators', (stream) => stream.merge(stream.filter(() => false)).mapValues(redact)],
  ['a concurrent function', (stream) => stream.mapValues(async (one) => redact(one), { concurrency: 4 })],
  ['the choice of a topic', (stream) => stream.to(({ value }) => redact(value) && 'other')],
];
const readers: [string, (stream: Stream) => unknown][] = [
  ['a sink', (stream) => stream.to('archive')],
  ['an asynchronous serializer', (stream) => stream.to('archive', { value: lateSerde })],
  ['an asynchronous function', (stream) => stream.peek(async () => {}).to('archive')],
];

for (const [changer, change] of changes)
  test.each(readers)(`${changer} does not change what %s receives, in either order`, async (_, read) => {
    expect(await archived(ofStream((stream) => [change(stream), read(stream)]))).toEqual([whole]);
    expect(await archived(ofStream((stream) => [read(stream), change(stream)]))).toEqual([whole]);
  });

test('the last function receives the original, also after a sink', async () => {
  const [original, seen] = [{ ...whole }, [] as boolean[]];
  const note = ({ value }: { value: Order }) => seen.push(value === original);
  const declare = (stream: Stream) => {
    const forked = stream.mapValues(() => original);
    return [forked.forEach(note), forked.to('archive', json), forked.forEach(note)];
  };
  await archived(ofStream(declare));
  expect(seen).toEqual([false, true]);
});

test('the views of a table are independent, also if they are joined', async () => {
  const declare = (builder: StreamsBuilder) => {
    const table = builder.table('in', json);
    const [before, kept, after] = [table.mapValues(redact), table.filter(() => true), table.mapValues(redact)];
    table.toStream().to('archive');
    for (const view of [before, after])
      view
        .join(kept, (_, order) => order)
        .toStream()
        .to('archive', json);
  };
  expect(await archived(topologyOf(declare))).toEqual([whole, whole, whole]);
});

test('the children that a processor names are independent', async () => {
  const topology = new Topology()
    .addSource('in', { topics: ['in'], ...json })
    .addProcessor('both', { parents: ['in'] }, ({ forward }) => ({
      process: (record) => ['redact', 'archive'].map((child) => forward(record, child)),
    }))
    .addSink('archive', { parents: ['both'], topic: 'archive', ...json })
    .addProcessor('redact', { parents: ['both'] }, () => ({ process: ({ value }) => redact(value as Order) }));
  expect(await archived(topology)).toEqual([whole]);
});

/** Archives each result before a function changes it. */
const archiveAndRedact = <K, V>(results: KStream<K, V>) => {
  results.map(({ value }) => ({ key: 'k', value: value as Order })).to('archive', json);
  results.peek(({ value }) => redact(value as Order));
};

test('the results of a join of streams share no object with each other or with its store', async () => {
  const within = { windows: windows.join({ difference: 10, grace: 0 }) };
  const declare = (stream: Stream, builder: StreamsBuilder) =>
    archiveAndRedact(stream.join(builder.stream('other', json), (left) => left, within));
  expect(await archived(ofStream(declare), ['other', 'other', 'in', 'other'])).toEqual([whole, whole, whole]);
});

test('the windows of a record share no object', async () => {
  const declare = (stream: Stream) => {
    const hopping = stream.groupByKey().windowedBy(windows.hopping({ size: 10, advance: 5, grace: 0 }));
    archiveAndRedact(hopping.reduce((first) => first).toStream());
  };
  expect(await archived(ofStream(declare))).toEqual([whole, whole]);
});

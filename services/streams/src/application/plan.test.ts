import { expect, test } from 'vitest';
import { StreamsBuilder, serdes, windows } from '../index.ts';
import { internalTopics, taskGroups } from './plan.ts';

const text = { key: serdes.string(), value: serdes.string() };
const partitions = (topics: ReturnType<typeof internalTopics>): Record<string, number | undefined> =>
  Object.fromEntries(topics.map(({ name, partitions: count }) => [name, count]));

test('a repartition topic gets as many partitions as the topics that it is joined with', () => {
  const builder = new StreamsBuilder();
  const customers = builder.table('customers', text);
  const orders = builder.stream('orders', text).selectKey(({ value }) => value);
  orders
    .join(customers, (order, name) => order + name, { ...text, name: 'with-name' })
    .groupBy(({ value }) => value, { ...text, name: 'by-name' })
    .count({ store: 'orders-by-name' });
  const topology = builder.build();
  const needed = internalTopics(topology, 'shop', new Map(Object.entries({ customers: 3, orders: 4 })));
  expect(partitions(needed)).toEqual({
    'shop-with-name-repartition': 3,
    'shop-by-name-repartition': 3,
    'shop-customers-STATE-STORE-0000000000-changelog': 3,
    'shop-orders-by-name-changelog': 3,
  });
  expect(taskGroups(topology, 'shop').map(({ topics }) => topics)).toEqual([
    ['customers', 'shop-with-name-repartition'],
    ['orders'],
    ['shop-by-name-repartition'],
  ]);
});

test('topics that are joined must have the same number of partitions', () => {
  const builder = new StreamsBuilder();
  builder.stream('orders', text).join(builder.table('customers', text), () => '');
  const counts = new Map(Object.entries({ customers: 3, orders: 4 }));
  expect(() => internalTopics(builder.build(), 'shop', counts)).toThrow(
    'Invalid topology: Topics not co-partitioned: [{customers=3, orders=4}]',
  );
});

test("changelog topics have Java's settings, except for the retention time", () => {
  const builder = new StreamsBuilder();
  const grouped = builder.stream('in', text).groupByKey();
  grouped.count({ store: 'all' });
  grouped.windowedBy(windows.tumbling({ size: '5m', grace: '1m' })).count({ store: 'windows' });
  const [all, timed] = internalTopics(builder.build(), 'app', new Map([['in', 1]]));
  expect(all?.configs).toEqual({ 'message.timestamp.type': 'CreateTime', 'cleanup.policy': 'compact' });
  expect(timed?.configs).toMatchObject({ 'cleanup.policy': 'compact,delete', 'retention.ms': -1 });
});

function planned(builder: StreamsBuilder, existing: Record<string, number>): ReturnType<typeof partitions> {
  return partitions(internalTopics(builder.build(), 'app', new Map(Object.entries(existing)), 'client'));
}

test('a fixed number of partitions must be that of the joined topic', () => {
  const builder = new StreamsBuilder();
  builder
    .stream('in', text)
    .repartition({ name: 'four', partitions: 4 })
    .join(builder.table('rows', text), () => '');
  expect(planned(builder, { in: 9, rows: 4 })).toMatchObject({ 'app-four-repartition': 4 });
  expect(() => planned(builder, { in: 9, rows: 3 })).toThrow(
    'Invalid topology: stream-thread [client] Number of partitions [4] of repartition topic [app-four-repartition] ' +
      "doesn't match number of partitions [3] of the source topic.\nRemove the option",
  );
});

test('joined repartition topics get the fixed number, or else the highest', () => {
  const joined = (ofLeft?: number, ofRight?: number): StreamsBuilder => {
    const builder = new StreamsBuilder();
    const right = builder.stream('b', text).repartition({ name: 'b', partitions: ofRight }).toTable();
    builder
      .stream('a', text)
      .repartition({ name: 'a', partitions: ofLeft })
      .join(right, () => '');
    return builder;
  };
  expect(Object.values(planned(joined(), { a: 5, b: 3 }))).toEqual([5, 5, 5]);
  expect(Object.values(planned(joined(2), { a: 5, b: 3 }))).toEqual([2, 2, 2]);
  expect(() => joined(2, 4).build()).toThrow(
    'Following topics do not have the same number of partitions: [{a-repartition=2, b-repartition=4}]',
  );
});

test('a repartition topic that exists keeps its partitions when the input grows', () => {
  const builder = new StreamsBuilder();
  builder
    .stream('in', text)
    .groupBy(({ value }) => value, text)
    .count({ store: 's' });
  expect(planned(builder, { in: 8, 'app-s-repartition': 2 })).toEqual({ 'app-s-repartition': 2, 'app-s-changelog': 2 });
});

test('each topic of a foreign-key join has the partitions of the table that reads it', () => {
  const builder = new StreamsBuilder();
  const rows = (topic: string) => builder.stream(topic, text).repartition({ name: topic }).toTable({ logging: false });
  rows('a').join(builder.table('b', { ...text, logging: false }), () => '', {
    foreignKey: ({ value }) => value,
    name: 'j',
  });
  expect(planned(builder, { a: 5, b: 3 })).toEqual({
    'app-a-repartition': 5,
    'app-j-subscription-response-topic': 5,
    'app-j-subscription-registration-topic': 3,
    'app-j-subscription-store-changelog': 3,
  });
});

test("a pattern matches whole names, but not the application's own topics or those of another pattern", () => {
  const builder = new StreamsBuilder();
  builder
    .stream(/app-.*/, text)
    .groupBy(({ value }) => value, text)
    .count({ store: 's' });
  const existing = { 'app-a': 2, 'app-b': 3, 'my-app-c': 9, 'app-s-changelog': 3 };
  expect(taskGroups(builder.build(), 'app', Object.keys(existing))[0]?.topics).toEqual(['app-a', 'app-b']);
  expect(planned(builder, existing)).toEqual({ 'app-s-repartition': 3, 'app-s-changelog': 3 });
  expect(planned(builder, {})).toEqual({});
  builder.stream(/.*-b/);
  expect(() => planned(builder, existing)).toThrow('Topic app-b matches the patterns of both');
});

test('global and optimised tables need no changelog topic, unless their input topic cannot restore them', () => {
  const builder = new StreamsBuilder();
  builder.globalTable('a');
  builder.table('b', { store: 'plain' });
  builder.table('c', { store: 'versions', historyRetention: 5 });
  builder.table('d', { store: 'set', logging: { 'segment.ms': 7 } });
  const existing = new Map(Array.from('abcd', (topic) => [topic, 1]));
  expect(internalTopics(builder.build({ optimize: true }), 'app', existing)).toMatchObject([
    { name: 'app-versions-changelog', configs: { 'min.compaction.lag.ms': 86_400_005 } },
    { name: 'app-set-changelog', configs: { 'cleanup.policy': 'compact', 'segment.ms': 7 } },
  ]);
});

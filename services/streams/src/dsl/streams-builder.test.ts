import { describe, expect, expectTypeOf, test } from 'vitest';
import { type KStream, type KTable, StreamsBuilder, serdes, TopologyTestDriver } from '../index.ts';

interface Order {
  readonly customer: string;
  readonly total: number;
}

const key = serdes.string();
const value = serdes.json<Order>();

test('types flow from operator to operator (checked by the compiler)', () => {
  const builder = new StreamsBuilder();
  const orders = builder.stream('orders', { key, value });
  expectTypeOf(orders).toEqualTypeOf<KStream<string, Order>>();
  expectTypeOf(builder.stream('bytes')).toEqualTypeOf<KStream<Buffer, Buffer>>();
  expectTypeOf(orders.mapValues(({ total }) => total)).toEqualTypeOf<KStream<string, number>>();
  expectTypeOf(orders.groupBy(({ value: { customer } }) => customer, { key }).count()).toEqualTypeOf<
    KTable<string, bigint>
  >();
  expectTypeOf(orders.toTable().toStream()).toEqualTypeOf<KStream<string, Order | null>>();
  const { large, rest } = orders.branch({ large: ({ value: { total } }) => total > 9, rest: 'otherwise' });
  expectTypeOf(large).toEqualTypeOf(rest);
  const maybe = builder.stream('maybe', { key, value: serdes.nullable(value) });
  expectTypeOf(
    maybe.filter((record): record is typeof record & { value: Order } => record.value !== null),
  ).toEqualTypeOf<KStream<string, Order>>();
  const customers = builder.table('customers', { key, value: serdes.string() });
  expectTypeOf(orders.leftJoin(customers, (order, name) => ({ order, name }))).toEqualTypeOf<
    KStream<string, { order: Order; name: string | null }>
  >();
  // @ts-expect-error a stream of orders cannot be joined with a table that has other keys
  const wrongKey = () => orders.join(builder.table('numbers', { key: serdes.long() }), () => 1);
  const addLater = async (sum: number) => sum + 1;
  // @ts-expect-error an aggregator must be synchronous
  const asynchronous = () => orders.groupByKey().aggregate(() => 0, addLater);
  expect([wrongKey, asynchronous]).toHaveLength(2);
});

describe('build() names the operator that lacks a serde', () => {
  test.each<[string, (orders: KStream<string, Order>) => unknown]>([
    [
      'KSTREAM-SINK-0000000002 has no serde for its values',
      (orders) => orders.mapValues(({ total }) => total).to('totals'),
    ],
    ['totals has no serde for its keys', (orders) => orders.selectKey(() => 1).to('totals', { name: 'totals' })],
    [
      'Store sums has no serde for its values',
      (orders) =>
        orders.groupByKey().aggregate(
          () => 0,
          () => 1,
          { store: 'sums' },
        ),
    ],
    [
      'Topic KSTREAM-AGGREGATE-STATE-STORE-0000000002-repartition has no serde for its keys',
      (orders) => orders.groupBy(({ value: { total } }) => total).count(),
    ],
  ])('%s', (message, declare) => {
    const builder = new StreamsBuilder();
    declare(builder.stream('orders', { key, value }));
    expect(() => builder.build()).toThrow(message);
  });
});

describe('an error in an application function names the operator', () => {
  const failing: [string, (orders: KStream<string, Order>) => KStream<string, unknown>][] = [
    [
      'KTABLE-FILTER-0000000003: the function returned a promise',
      (orders) =>
        orders
          .toTable()
          .filterNot((async () => true) as never)
          .toStream(),
    ],
    ['KSTREAM-MAPVALUES-0000000001: the function returned undefined', (orders) => orders.mapValues(() => undefined)],
    [
      'KSTREAM-FILTER-0000000001: out of order',
      (orders) =>
        orders.filter(() => {
          throw new Error('out of order');
        }),
    ],
  ];

  test.each(failing)('%s', (message, declare) => {
    const builder = new StreamsBuilder();
    declare(builder.stream('orders', { key, value })).to('out', { value: serdes.json() as never });
    using driver = new TopologyTestDriver(builder.build());
    const input = driver.createInputTopic('orders', { key, value });
    expect(() => input.pipeInput({ key: 'a', value: { customer: 'c', total: 1 } })).toThrow(message);
  });
});

test('branches', () => {
  const branch = (branches: Record<string, 'otherwise'>) => () => new StreamsBuilder().stream('in').branch(branches);
  expect(branch({ 1: 'otherwise' })).toThrow("branch '1' needs a name with letters");
  expect(branch({ a: 'otherwise', b: 'otherwise' })).toThrow("only one branch can be 'otherwise', not a and b");
});

test('a topology can be built again, also after more was declared', () => {
  const builder = new StreamsBuilder();
  const orders = builder.stream('orders', { key, value });
  orders.to('first');
  const first = builder.build().describe();
  expect(builder.build().describe()).toBe(first);
  orders.to('second');
  expect(builder.build().describe()).toContain('(topic: second)');
});

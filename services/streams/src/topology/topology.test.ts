import { describe, expect, test } from 'vitest';
import { serdes, stores, TopologyError, TopologyTestDriver } from '../index.ts';
import { Topology } from './topology.ts';

const key = serdes.string();
const value = serdes.string();
const source = { topics: ['in'], key, value };
const seen = stores.keyValue('seen', { key, value: serdes.long() });

/** Passes on the first record of each key. */
function withoutRepetitions(): Topology {
  return new Topology()
    .addSource('orders', source)
    .addProcessor('once', { parents: ['orders'], stores: [seen] }, (context) => {
      const times = context.store('seen');
      return {
        process: (record: { key: string; value: string; timestamp: number; headers: [] }) => {
          if (times.putIfAbsent(record.key, BigInt(record.timestamp)) === undefined) context.forward(record);
          else context.drop();
        },
      };
    })
    .addSink('unique', { topic: 'out', parents: ['once'], key, value });
}

test('processors have stores, whose changes are written to a changelog topic', () => {
  using driver = new TopologyTestDriver(withoutRepetitions(), { applicationId: 'app' });
  const input = driver.createInputTopic('in', source);
  input.pipeInput({ key: 'a', value: '1', timestamp: 5 }, { key: 'a', value: '2', timestamp: 6 }, { key: 'b' });
  const out = driver.createOutputTopic('out', { key, value }).readRecords();
  expect(out.map((record) => [record.key, record.value, record.timestamp])).toEqual([
    ['a', '1', 5],
    ['b', null, 0],
  ]);
  expect(driver.getStore(seen).get('a')).toBe(5n);
  expect(driver.droppedRecords).toBe(1);
  expect(driver.createOutputTopic('app-seen-changelog', { key }).readRecord()).toMatchObject({
    key: 'a',
    timestamp: 5,
  });
});

test('describe() has the text of Java', () => {
  expect(withoutRepetitions().describe()).toBe(`Topologies:
   Sub-topology: 0
    Source: orders (topics: [in])
      --> once
    Processor: once (stores: [seen])
      --> unique
      <-- orders
    Sink: unique (topic: out)
      <-- once

`);
});

test('a pattern reads the topics whose whole names match it', () => {
  const topology = new Topology()
    .addSource('all', { topics: /orders-\w+/, key, value })
    .addSink('copy', { topic: ({ key: name }) => `copy-of-${name}`, parents: ['all'], key, value });
  using driver = new TopologyTestDriver(topology);
  driver.createInputTopic('orders-eu', source).pipeInput({ key: 'a', value: '1' });
  expect(driver.createOutputTopic('copy-of-a', source).readRecord().value).toBe('1');
  expect(() => driver.createInputTopic('old-orders-eu')).toThrow('does not read the topic old-orders-eu');
});

describe('a topology that cannot work is rejected', () => {
  const topology = (): Topology => new Topology().addSource('s', source);
  const pass = () => ({ process: () => {} });

  test.each<[string, () => unknown]>([
    ['Processor s is already added', () => topology().addSource('s', { ...source, topics: ['other'] })],
    ['Topic in has already been registered', () => topology().addSource('t', source)],
    ['Topic in has already been registered', () => topology().addSource('t', { ...source, topics: /i./ })],
    ['p must have at least one parent', () => topology().addProcessor('p', { parents: [] }, pass)],
    ['p follows q, which is not added yet', () => topology().addProcessor('p', { parents: ['q'] }, pass)],
    [
      'a sink has no children',
      () =>
        topology()
          .addSink('out', { topic: 'out', parents: ['s'], key, value })
          .addProcessor('p', { parents: ['out'] }, pass),
    ],
    [
      'A different StateStore has already been added with the name seen',
      () =>
        topology()
          .addProcessor('p', { parents: ['s'], stores: [seen] }, pass)
          .addProcessor('q', { parents: ['s'], stores: [stores.keyValue('seen', { key, value })] }, pass),
    ],
  ])('%s', (message, declare) => {
    expect(declare).toThrow(TopologyError);
    expect(declare).toThrow(message);
  });
});

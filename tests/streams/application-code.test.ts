// The cases of docs/concepts/application-code.md that the generated applications do not reach.
import { type KStream, StreamsBuilder, type TestDriverOptions, TopologyTestDriver, windows } from '@naru/streams';
import { expect, test, vi } from 'vitest';
import { BlockingProcess } from '../simulation/applications/blocking-process.ts';
import { text, World } from './simulated-world.ts';

type Stream = KStream<string, string>;
const guarantees = ['at_least_once', 'exactly_once_v2'] as const;

function topologyOf(declare: (stream: Stream, builder: StreamsBuilder) => unknown, offsetReset?: 'latest') {
  const builder = new StreamsBuilder();
  declare(builder.stream('in', { ...text, offsetReset }), builder);
  return builder.build();
}

/** Pipes `value@timestamp` records with one key, and returns the records of `out`. */
async function drive(declare: Parameters<typeof topologyOf>[0], input: string, options: TestDriverOptions = {}) {
  using driver = new TopologyTestDriver(topologyOf(declare), options);
  for (const [value, time = 0] of input.split(' ').map((one) => one.split('@')))
    driver.createInputTopic('in', text).pipeInput({ key: 'k', value, timestamp: Number(time) });
  await driver.settled();
  return driver.createOutputTopic('out', { value: text.value }).readRecords();
}

const unlessBad = (value: string): string => (value === 'bad' ? expect.unreachable() : value);

test.each<[string, Parameters<typeof topologyOf>[0]]>([
  [
    'an unmatched record of a join',
    (stream, builder) =>
      stream
        .leftJoin(builder.stream('other', text), unlessBad, { windows: windows.join({ difference: 1, grace: 0 }) })
        .to('out', text),
  ],
  [
    'a record in the grace period of a join',
    (stream, builder) =>
      stream
        .leftJoin(builder.table('other', { ...text, store: 'rows', historyRetention: 1_000 }), unlessBad, { grace: 5 })
        .to('out', text),
  ],
])('the failure of %s does not skip the record that releases it', async (_, declare) => {
  const onProcessingError = vi.fn(() => 'skip' as const);
  const results = await drive(declare, 'bad@1 a@2 b@100 c@200', { onProcessingError });
  expect(results.map(({ value }) => value)).toEqual(['a', 'b']);
  expect(onProcessingError.mock.calls).toMatchObject([[{ source: undefined, record: { value: 'bad' } }]]);
});

test.each([
  ['the aggregator', (all: string, value: string) => all + unlessBad(value)],
  ['the serializer', (all: string, value: string) => (value === 'bad' ? (1 as never) : all + value)],
])('a record that fails in %s does not delete its session', async (_, reducer) => {
  const sessions = (stream: Stream) => stream.groupByKey().windowedBy(windows.session({ gap: 10, grace: 0 }));
  const results = await drive((stream) => sessions(stream).reduce(reducer).toStream().to('out'), 'a@1 bad@2 b@3', {
    onProcessingError: 'skip',
  });
  expect(results.map(({ value }) => value)).toEqual(['a', null, 'ab']);
});

test('an asynchronous serializer that returns cached bytes adds its header once', async () => {
  const bytes = Buffer.from('cached');
  const serialize = async (_: unknown, { headers }: { headers: unknown[] }) => {
    headers.push(['format', 'text']);
    return bytes;
  };
  const results = await drive((stream) => stream.to('out', { value: { ...text.value, serialize } }), 'a b c');
  expect(results).toMatchObject(Array(3).fill({ value: 'cached', headers: [['format', Buffer.from('text')]] }));
});

test('a processor that fails to close does not keep the others open', () => {
  const close = vi.fn(() => expect.unreachable());
  const supplier = () => ({ process: () => {}, close });
  const driver = new TopologyTestDriver(topologyOf((stream) => stream.process(supplier).process(supplier)));
  expect(() => driver.close()).toThrow();
  expect(close).toHaveBeenCalledTimes(2);
});

test('a partitioner sees the value that a reused object had', async () => {
  const world = await World.start(['in', 'out']);
  await world.write('in', ...['0', '1', '0'].map((value) => ({ key: 'k', value })));
  const reused = { text: '' };
  const value = { serialize: (one: typeof reused) => Buffer.from(one.text), deserialize: () => reused };
  const declare = (stream: Stream) =>
    stream
      .mapValues((given) => Object.assign(reused, { text: given }))
      .to('out', { value, partitioner: (record) => Number(record.value.text) });
  await world.run(() => topologyOf(declare));
  await world.sim.runFor(1_000);
  expect((await world.records('out')).map((one) => `${one.partition}:${one.value}`)).toEqual(['0:0', '0:0', '1:1']);
});

test.each(guarantees)("with 'latest' and %s, a first record that fails is read again", async (processingGuarantee) => {
  const world = await World.start(['in', 'out']);
  const copying = (mapper: typeof unlessBad) => () =>
    topologyOf((stream) => stream.mapValues(mapper).to('out', text), 'latest');
  const options = { processingGuarantee, commitInterval: 30_000 };
  await world.write('in', { key: 'k', value: 'old' });
  const { app } = await world.run(copying(unlessBad), options);
  await world.write('in', { key: 'k', value: 'bad' });
  expect(app.state).toBe('failed');
  const next = await world.run(copying(String), options);
  await world.sim.runFor(1_000);
  await world.sim.complete(next.app.close());
  expect(await world.read('out')).toEqual(['k=bad']);
});

test("with 'latest', a partition without a leader delays the start by seconds, and gets its position later", async () => {
  const world = await World.start(['out'], 1, 3);
  const { cluster, sim } = world;
  await cluster.createTopic('in', 3, 1);
  const offline = [0, 1, 2].find((partition) => cluster.leaderOf('in', partition) === 3);
  cluster.crashBroker(3);
  await sim.runFor(20_000);
  const copying = () => topologyOf((stream) => stream.to('out', text), 'latest');
  const first = world.launch(copying);
  await sim.runFor(15_000);
  expect(first.app.state).toBe('running');
  await cluster.restartBroker(3);
  await sim.runFor(15_000);
  await sim.complete(first.app.close());
  await world.write('in', { partition: offline, key: 'k', value: 'later' });
  const { app } = await world.run(copying);
  await sim.runFor(2_000);
  await sim.complete(app.close());
  expect(await world.read('out')).toEqual(['k=later']);
});

test.each(guarantees)('a flush may outlast the poll interval and a transaction, with %s', async (guarantee) => {
  const world = await World.start(['in', 'copy', 'out']);
  await world.write('in', ...Array.from({ length: 250 }, (_, i) => ({ partition: 0, key: `${i}`, value: '' })));
  const process = new BlockingProcess(world.sim, 'slow');
  const declare = (stream: Stream): void => {
    const counts = stream.groupByKey().count().toStream();
    stream.to('copy', text);
    counts.mapValues((count) => `${process.block(50) ?? count}`).to('out', text);
  };
  const options = { runtime: process.runtime, processingGuarantee: guarantee, consumer: { maxPollIntervalMs: 2_000 } };
  const { warnings } = await world.run(() => topologyOf(declare), options);
  await world.sim.runFor(30_000);
  expect(warnings.filter((line) => line.includes('no longer a member'))).toEqual([]);
  expect(await world.read('out')).toHaveLength(250);
});

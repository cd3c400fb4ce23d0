import { type KStream, TopologyTestDriver } from '@naru/streams';
import { defer, EMPTY, finalize, NEVER, of, throwError } from 'rxjs';
import { expect, test, vi } from 'vitest';
import { defaults, text, topologyOf, World } from './simulated-world.ts';

type Stream = KStream<string, string>;
type Use = (stream: Stream, call: () => never) => unknown;

const effects: [string, Use][] = [
  ['forEach', (stream, call) => stream.forEach(call)],
  ['peek', (stream, call) => stream.peek(call)],
  ['a concurrent function', (stream, call) => stream.peek(async () => call(), { concurrency: 4 })],
  ['a processor', (stream, call) => stream.process(() => ({ process: call }))],
  ['processValues', (stream, call) => stream.processValues(() => ({ process: async () => call() }))],
  [
    'a scheduled function',
    (stream, call) => stream.process(({ schedule }) => ({ ...schedule(1, 'stream-time', call), process: () => {} })),
  ],
];
const values: [string, Use][] = [
  ['filter', (stream, call) => stream.filter(call)],
  ['mapValues', (stream, call) => stream.mapValues(async () => call())],
  ['map', (stream, call) => stream.map(({ key }) => ({ key, value: call() }))],
  ['flatMapValues', (stream, call) => stream.flatMapValues(call)],
  ['selectKey', (stream, call) => stream.selectKey(call)],
  ['branch', (stream, call) => stream.branch({ one: call })],
  ['an aggregator', (stream, call) => stream.groupByKey().aggregate(() => '', call, text)],
  ['the filter of a table', (stream, call) => stream.toTable().filter(call)],
];
const build = (use: Use, call: () => unknown) =>
  topologyOf((builder) => use(builder.stream('in', text), call as never));

async function drive(use: Use, call: () => unknown, onProcessingError?: 'skip'): Promise<TopologyTestDriver> {
  const driver = new TopologyTestDriver(build(use, call), { onProcessingError });
  driver.createInputTopic('in', text).pipeInput({ key: 'k', value: 'v' });
  await driver.settled();
  return driver;
}

test.each(effects)('the record is committed only after the end of an Observable that %s returns', async (_, use) => {
  const world = await World.start(['in']);
  const [started, ended] = [vi.fn(() => NEVER), vi.fn()];
  const first = await world.run(() => build(use, () => defer(started).pipe(finalize(ended))), defaults);
  await world.write('in', { key: 'k', value: 'v' });
  await world.sim.complete(first.app.close());
  expect([started, ended].map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
  const again = vi.fn(() => EMPTY);
  await world.run(() => build(use, () => defer(again)), defaults);
  await world.settle();
  expect(again).toHaveBeenCalledOnce();
});

test.each(effects)('the error of an Observable that %s returns fails the record', async (_, use) => {
  await expect(drive(use, () => throwError(() => new Error('down')))).rejects.toThrow('down');
});

test.each([...effects, ...values])('no handler can skip a generator that %s returns', async (_, use) => {
  const error = await drive(use, async function* () {}, 'skip').catch((thrown) => thrown);
  expect(error).toBeInstanceOf(TypeError);
  expect(error.message).toMatch(/^K[\w-]+: [\w ]+ returned an? (asynchronous )?generator/);
});

test.each(values)('no handler can skip an Observable that %s returns as a value', async (_, use) => {
  await expect(drive(use, () => of(false), 'skip')).rejects.toThrow(/^K[\w-]+: the function returned an Observable/);
});

test('no handler can skip an Observable that a deserializer returns', () => {
  const value = { ...text.value, deserialize: () => of('v') as never };
  const topology = topologyOf((builder) => builder.stream('in', { ...text, value }).to('out'));
  using driver = new TopologyTestDriver(topology, { onDeserializationError: 'skip' });
  const input = driver.createInputTopic('in', text);
  expect(() => input.pipeInput({ key: 'k', value: 'v' })).toThrow('the deserializer returned an Observable');
});

test('flatMapValues iterates a generator, and a value may have a method subscribe', async () => {
  const subscribe = vi.fn();
  const use: Use = (stream, call) =>
    stream
      .flatMapValues(call)
      .peek(({ value }) => value)
      .mapValues(() => 'v')
      .to('out', text);
  using driver = await drive(use, function* () {
    yield* [{ subscribe }, { subscribe }];
  });
  expect(driver.createOutputTopic('out').readRecords()).toHaveLength(2);
  expect(subscribe).not.toHaveBeenCalled();
});

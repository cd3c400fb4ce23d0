import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { type KStream, StreamsBuilder, serdes, type TestDriverOptions, TopologyTestDriver, windows } from '../index.ts';

const text = { key: serdes.string(), value: serdes.string() };

/** Shorter texts take longer, so the promises settle out of order. */
async function later<T>(given: string, result: () => T): Promise<T> {
  for (let turn = given.length * 3; turn < 20; turn++) await undefined;
  if (given === 'bad') throw new RangeError('unknown schema');
  return result();
}
const slow = {
  serialize: (value: string) => later(value, () => Buffer.from(value)),
  deserialize: (bytes: Buffer) => later(`${bytes}`, () => `${bytes}`),
};
const slowText = { key: slow, value: slow };
const values = ['a', 'bb', 'cccc', 'd', 'eeeeee'];

async function run(declare: (builder: StreamsBuilder) => void, input = values, options: TestDriverOptions = {}) {
  const builder = new StreamsBuilder();
  declare(builder);
  const driver = new TopologyTestDriver(builder.build(), options);
  driver.createInputTopic('in').pipeInput(...input.map((value) => ({ key: 'k', value })));
  await driver.settled();
  return (topic = 'out') =>
    driver
      .createOutputTopic(topic, text)
      .readRecords()
      .map(({ value }) => value);
}

describe('asynchronous serdes are awaited, and records keep their order', () => {
  test.each<[string, (builder: StreamsBuilder) => void]>([
    [
      'in a source',
      (builder) =>
        builder
          .stream('in', slowText)
          .filter(({ value }) => value.length > 0)
          .to('out', text),
    ],
    ['in a sink', (builder) => builder.stream('in', text).to('out', slowText)],
    ['in a repartition', (builder) => builder.stream('in', text).repartition(slowText).to('out', text)],
    ['in a table without a store', (builder) => builder.table('in', slowText).toStream().to('out')],
    [
      'in the groups of a table',
      (builder) =>
        builder
          .table('in', text)
          .groupBy((row) => row, slowText)
          .reduce({ add: (_, value) => value, subtract: (value) => value }, text)
          .toStream()
          .to('out'),
    ],
    [
      'in windowed keys',
      (builder) =>
        builder
          .stream('in', text)
          .groupByKey()
          .windowedBy(windows.tumbling({ size: 10, grace: 0 }))
          .reduce((_, value) => value)
          .toStream()
          .repartition({ key: serdes.timeWindowed(slow, 10) })
          .selectKey(({ key }) => key.key)
          .to('out', text),
    ],
  ])('%s', async (_, declare) => {
    expect((await run(declare))()).toEqual(values);
  });

  test('in the topics of a test', async () => {
    const builder = new StreamsBuilder();
    builder.stream('in', text).to('out');
    const driver = new TopologyTestDriver(builder.build());
    driver.createInputTopic('in', slowText).pipeInput(...values.map((value) => ({ value })));
    await driver.settled();
    const output = driver.createOutputTopic('out', slowText);
    expect(() => output.readRecord()).toThrow('readRecordsAsync');
    expect((await output.readRecordsAsync()).map(({ value }) => value)).toEqual(values.slice(1));
  });
});

test.each([
  ['deserializer', slowText, text, 'cannot read in-0@1: unknown schema'],
  ['serializer', text, slowText, 'KSTREAM-SINK-0000000001: unknown schema'],
])('a rejection of a %s reaches the error handlers', async (_, read, written, message) => {
  const declare = (builder: StreamsBuilder) => builder.stream<string, string>('in', read).to('out', written);
  await expect(run(declare, ['a', 'bad', 'c'])).rejects.toThrow(message);
  const results = await run(declare, ['a', 'bad', 'c'], { deadLetter: 'dead' });
  expect([results(), results('dead')]).toEqual([['a', 'c'], ['bad']]);
});

test('a store rejects an asynchronous serde by name', async () => {
  const stored = (value: typeof slow) => (builder: StreamsBuilder) => builder.table('in', { value, store: 'rows' });
  await expect(run(stored(slow))).rejects.toThrow(/value serde of test-rows-changelog returned a promise.*toTable/);
  const declared = { ...slow, deserialize: async () => '' };
  await expect(run(stored(declared))).rejects.toThrow('The value serde of the store rows is asynchronous');
});

test.each<[string, (stream: KStream<string, string>) => unknown, TestDriverOptions?]>([
  ['the function that chooses a topic', (stream) => stream.to((async () => 'out') as never)],
  ['the function that creates the processor', (stream) => stream.process((async () => ({ process() {} })) as never)],
  ['a promise of another realm', (stream) => stream.selectKey(() => runInNewContext('Promise.resolve()'))],
  [
    'an error handler',
    (stream) => stream.mapValues(() => undefined),
    { onProcessingError: (async () => 'skip') as never },
  ],
  [
    'the merger of sessions',
    (stream) =>
      stream
        .groupByKey()
        .windowedBy(windows.session({ gap: 5, grace: 0 }))
        .aggregate(() => '', { add: (all) => `${all}x`, merge: (async () => '') as never }, text),
  ],
])('a promise is rejected where it cannot be awaited: %s', async (_, declare, options) => {
  await expect(run((builder) => declare(builder.stream('in', text)), values, options)).rejects.toThrow(
    'returned a promise',
  );
});

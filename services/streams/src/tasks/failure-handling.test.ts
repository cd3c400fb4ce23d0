import { expect, test } from 'vitest';
import { type ErrorHandlers, type Failure, StreamsBuilder, serdes, TopologyTestDriver } from '../index.ts';

const text = { key: serdes.string(), value: serdes.string() };

function run(handlers: ErrorHandlers, ...values: readonly string[]) {
  const builder = new StreamsBuilder();
  builder
    .stream('in', { name: 'read', value: serdes.json<{ order: { id: string } }>() })
    .mapValues(({ order }) => order.id, { name: 'take-id' })
    .to('out', { name: 'write', value: serdes.string() });
  using driver = new TopologyTestDriver(builder.build(), handlers);
  driver.createInputTopic('in').pipeInput(...values.map((value) => ({ key: 'k', value })));
  const read = (topic: string) => driver.createOutputTopic(topic, text).readRecords();
  return { results: read('out').map(({ value }) => value), letters: read('dead'), dropped: driver.droppedRecords };
}

const good = '{"order":{"id":"o1"}}';
const cases = [
  ['onDeserializationError', 'read', '{'],
  ['onProcessingError', 'take-id', '{}'],
  ['onProductionError', 'write', '{"order":{"id":{}}}'],
] as const;

test.each(cases)('%s decides at the operator %s, and no other handler does', (handler, operator, bad) => {
  const others = Object.fromEntries(cases.filter(([name]) => name !== handler).map(([name]) => [name, 'skip']));
  expect(() => run(others, bad)).toThrow(`${operator}: `);
  const failures: Failure[] = [];
  const skip = (failure: Failure) => {
    failures.push(failure);
    return 'skip';
  };
  expect(run({ [handler]: skip }, good, bad, good)).toEqual({ results: ['o1', 'o1'], letters: [], dropped: 1 });
  expect(failures).toMatchObject([{ operator, taskId: '0_0', source: { offset: 1n, value: Buffer.from(bad) } }]);
});

test("dead letters are the records as they were read, with Java's headers", () => {
  const bad = cases.map(([, , value]) => value);
  const { results, letters } = run({ deadLetter: 'dead' }, ...bad, good);
  expect(results).toEqual(['o1']);
  expect(letters.map(({ value }) => value)).toEqual(bad);
  expect(Object.fromEntries(letters[1]?.headers.map(([name, value]) => [name, `${value}`]) ?? [])).toEqual({
    '__streams.errors.exception': 'TypeError',
    '__streams.errors.message': expect.stringContaining("'id'"),
    '__streams.errors.stacktrace': expect.stringContaining('failure-handling.test.ts'),
    '__streams.errors.topic': 'in',
    '__streams.errors.partition': '0',
    '__streams.errors.offset': '1',
  });
});

test('a processor that cannot be created is named', () => {
  const builder = new StreamsBuilder();
  builder.stream('in').process(() => JSON.parse('{'), { name: 'mine' });
  expect(() => new TopologyTestDriver(builder.build(), { deadLetter: 'dead' })).toThrow('mine: ');
});

test.each(['timestamp', 'filter'])('a thrown value without a text is handled like an error: %s', (place) => {
  const fail = (): never => {
    throw Object.create(null);
  };
  const builder = new StreamsBuilder();
  builder.stream('in', { ...text, ...(place === 'timestamp' && { timestamp: fail }) }).filter(fail);
  using driver = new TopologyTestDriver(builder.build(), { deadLetter: 'dead' });
  driver.createInputTopic('in').pipeInput({ key: 'k', value: 'v' });
  expect(driver.createOutputTopic('dead', text).readRecords()).toMatchObject([{ value: 'v' }]);
});

import { describe, expect, test } from 'vitest';
import { type KGroupedStream, type KTable, StreamsBuilder, serdes, TopologyTestDriver, windows } from '../index.ts';

const text = { key: serdes.string(), value: serdes.string() };
const list = { value: serdes.json<string[]>() };

type Add = (all: string[], ...values: string[]) => string[];
type Aggregate = (grouped: KGroupedStream<string, string>, add: Add) => object;

function resultsOf(aggregate: Aggregate, add: Add): unknown[] {
  const builder = new StreamsBuilder();
  (aggregate(builder.stream('in', text).groupByKey(), add) as KTable<unknown, string[]>)
    .groupBy(({ value }) => ({ key: value.join(''), value: '' }), text)
    .count()
    .toStream()
    .to('out');
  const driver = new TopologyTestDriver(builder.build());
  driver
    .createInputTopic('in')
    .pipeInput(...[20, 26, 23, 22].map((timestamp, i) => ({ key: 'k', value: `${i}`, timestamp })));
  return driver.createOutputTopic('out', { key: text.key, value: serdes.long() }).readRecords();
}

describe('an aggregator that modifies its argument has the results of one that copies it', () => {
  const inWindows =
    (spec: ReturnType<typeof windows.tumbling | typeof windows.sliding>): Aggregate =>
    (grouped, add) =>
      grouped.windowedBy(spec).aggregate(
        (): string[] => [],
        (all, { value }) => add(all, value),
        list,
      );
  test.each<[string, Aggregate]>([
    [
      'by key',
      (grouped, add) =>
        grouped.aggregate(
          (): string[] => [],
          (all, { value }) => add(all, value),
          list,
        ),
    ],
    ['tumbling', inWindows(windows.tumbling({ size: 10, grace: 10 }))],
    ['sliding', inWindows(windows.sliding({ difference: 5, grace: 10 }))],
    [
      'sessions',
      (grouped, add) =>
        grouped
          .windowedBy(windows.session({ gap: 3, grace: 10 }))
          .aggregate(
            (): string[] => [],
            { add: (all, { value }) => add(all, value), merge: (a, b) => add(b, ...a) },
            list,
          ),
    ],
    [
      'rows',
      (grouped, add) =>
        grouped
          .reduce((_, value) => value)
          .groupBy((row) => row, text)
          .aggregate(
            (): string[] => [],
            { add: (all, value) => add(all, value), subtract: (all) => add(all, '-') },
            list,
          ),
    ],
  ])('%s', (_, aggregate) => {
    const modifying: Add = (all, ...values) => {
      all.push(...values);
      return all;
    };
    expect(resultsOf(aggregate, modifying)).toEqual(resultsOf(aggregate, (all, ...values) => [...all, ...values]));
  });
});

test('a JSON aggregate keeps its dates and bigints', () => {
  const builder = new StreamsBuilder();
  builder
    .stream('in', text)
    .groupByKey()
    .aggregate(
      () => ({ latest: new Date(0), count: 0n }),
      ({ latest, count }, { timestamp }) => ({
        latest: new Date(Math.max(latest.getTime(), timestamp)),
        count: count + 1n,
      }),
      { value: serdes.json<{ latest: Date; count: bigint }>() },
    )
    .toStream()
    .to('out');
  const driver = new TopologyTestDriver(builder.build());
  driver.createInputTopic('in').pipeInput(...[1, 3, 2].map((timestamp) => ({ key: 'k', value: '', timestamp })));
  const last = driver.createOutputTopic('out', text).readRecords().at(-1);
  expect(last?.value).toBe('{"latest":"1970-01-01T00:00:00.003Z","count":3}');
});

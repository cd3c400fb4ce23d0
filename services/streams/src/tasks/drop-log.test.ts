import { describe, expect, test } from 'vitest';
import {
  type KStream,
  StreamsBuilder,
  serdes,
  stores,
  type TestRecord,
  TopologyTestDriver,
  windows,
} from '../index.ts';

const text = { key: serdes.string(), value: serdes.string() };
const tumbling = windows.tumbling({ size: 10, grace: 0 });
const joinWindows = { windows: windows.join({ difference: 5, grace: 0 }) };
const late = [1_000, 1].map((timestamp) => ({ key: 'a', value: 'x', timestamp }));
const keyless = [{ value: 'x' }];

type Declare = (stream: KStream<string, string>, builder: StreamsBuilder) => unknown;

function warningsOf(declare: Declare, records: readonly TestRecord<string, string>[]) {
  const builder = new StreamsBuilder();
  declare(
    builder.stream('in', { ...text, timestamp: ({ value, timestamp }) => (value === 'timeless' ? -1 : timestamp) }),
    builder,
  );
  const warnings: Record<string, unknown>[] = [];
  const driver = new TopologyTestDriver(builder.build(), {
    logger: { warn: (fields) => warnings.push({ ...fields }) },
  });
  driver.createInputTopic('in', text).pipeInput(...records);
  return { warnings, driver };
}

describe('a dropped record is counted and logged', () => {
  const recent = stores.window('recent', text, { size: 10, retention: 10 });
  test.each<[operator: string, reason: string, Declare, readonly TestRecord<string, string>[]]>([
    ['AGGREGATE', 'key is null', (stream) => stream.groupByKey().count(), keyless],
    ['AGGREGATE', 'value is null', (stream) => stream.groupByKey().count(), [{ key: 'a' }]],
    ['FILTER', 'key is null', (stream) => stream.groupBy((): string | null => null, text).count(), keyless],
    ['TOTABLE', 'key is null', (stream) => stream.toTable(), keyless],
    ['SELECT', 'null key', (stream) => stream.toTable().groupBy(({ value }) => ({ key: null, value })), late.slice(1)],
    ['BRANCH', 'no branch', (stream) => stream.branch({ none: () => false }), keyless],
    ['SOURCE', 'negative', () => {}, [{ value: 'timeless' }]],
    ['AGGREGATE', 'closed', (stream) => stream.groupByKey().windowedBy(tumbling).count(), late],
    [
      'AGGREGATE',
      'closed',
      (stream) =>
        stream
          .groupByKey()
          .windowedBy(windows.session({ gap: 5, grace: 0 }))
          .count(),
      late,
    ],
    [
      'AGGREGATE',
      'closed',
      (stream) =>
        stream
          .groupByKey()
          .windowedBy(windows.sliding({ difference: 5, grace: 0 }))
          .count(),
      late,
    ],
    ['WINDOWED', 'expired', (stream, builder) => stream.join(builder.stream('b', text), (a) => a, joinWindows), late],
    ['JOIN', 'key is null', (stream, builder) => stream.join(builder.table('b', text), (a) => a), keyless],
    ['TOTABLE', 'historyRetention', (stream) => stream.toTable({ store: 's', historyRetention: 10 }), late],
    [
      'PROCESSOR',
      'it is spam',
      (stream) => stream.process(({ drop }) => ({ process: () => drop('it is spam') })),
      keyless,
    ],
    [
      'PROCESSOR',
      'expired from the store recent',
      (stream) =>
        stream.process(
          ({ store }) => ({
            process: ({ key, value, timestamp: start }) =>
              store(recent).put({ key, window: { start, end: start + 10 } }, value),
          }),
          { stores: [recent] },
        ),
      late,
    ],
  ])('%s: %s', (operator, reason, declare, records) => {
    const { warnings, driver } = warningsOf(declare, records);
    const place = { topic: 'in', partition: 0, offset: String(records.length - 1) };
    expect(warnings).toMatchObject([
      { operator: expect.stringContaining(operator), reason: expect.stringContaining(reason), ...place },
    ]);
    if (records === late) expect(warnings[0]?.latenessMs).toBe(999);
    expect(driver.droppedRecords).toBe(1);
  });
});

test('the log is thinned for each reason, and resumes after a quiet minute', () => {
  const { warnings, driver } = warningsOf(
    (stream) => stream.groupByKey().count(),
    [...Array(9).fill(keyless[0]), { key: 'a' }],
  );
  driver.advanceWallClockTime('1m');
  driver.createInputTopic('in').pipeInput(...keyless, ...keyless);
  expect(warnings.map(({ dropped }) => dropped)).toEqual([1, 2, 4, 8, 1, 10]);
});

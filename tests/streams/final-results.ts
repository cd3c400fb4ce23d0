// Small applications whose results once depended on the cache, or on a millisecond at the end of a window.
import {
  type KGroupedStream,
  type KStream,
  type KTable,
  StreamsBuilder,
  type Topology,
  type Windowed,
  windows,
} from '@naru/streams';
import { texts } from './topologies-common.ts';

export interface Scenario {
  readonly declare: (left: KStream<string, string>, right: KStream<string, string>) => KStream<string, unknown>;
  /** Such as `left a@100`. */
  readonly inputs: readonly string[];
  /** Such as `a=1`. For a table, only the last record of each key counts. */
  readonly expected: readonly string[];
  readonly isTable?: boolean;
}

const slash = (left: unknown, right: unknown): string => `${left}/${right}`;
const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const byStart = <V>(table: KTable<Windowed<string>, V>): KStream<string, unknown> =>
  table.toStream().selectKey(({ key }) => `${key.key}@${key.window.start}`);
const minutes = (stream: KStream<string, string>, store: string): KTable<Windowed<string>, bigint> =>
  stream
    .groupByKey()
    .windowedBy(windows.tumbling({ size: '1m', grace: '10s' }))
    .count({ store });
const sessions = (stream: KStream<string, string>, gap: number, grace: number): KStream<string, unknown> =>
  byStart(stream.groupByKey().windowedBy(windows.session({ gap, grace }), { emit: 'window-closes' }).count());
const rekeyed = (stream: KStream<string, string>): KGroupedStream<string, string> => stream.groupBy(() => 'all', texts);
const final = { until: 'window-closes' } as const;

export const scenarios = {
  'a join of two windowed counts has every window': {
    declare: (left, right) => byStart(minutes(left, 'lefts').join(minutes(right, 'rights'), slash)),
    inputs: times(360, (i) => [`left a@${i * 10_000}`, `right a@${i * 10_000}`]).flat(),
    expected: times(60, (i) => `a@${i * 60_000}=6/6`),
    isTable: true,
  },
  'a join of final results waits for a side that is idle for hours': {
    declare: (left, right) =>
      byStart(minutes(left, 'lefts').suppress(final).join(minutes(right, 'rights').suppress(final), slash)),
    inputs: ['right a@0', ...times(30, (i) => `left a@${i * 600_000}`), 'right b@18000000'],
    expected: ['a@0=1/1'],
  },
  'a session is emitted after a record at its last millisecond': {
    declare: (left) => sessions(left, 5, 0),
    inputs: ['left a@100', 'left b@105', 'left c@106'],
    expected: ['a@100=1'],
  },
  'the sessions of one new user per second are emitted': {
    declare: (left) => sessions(left, 30_000, 1_000),
    inputs: times(300, (i) => `left u${i}@${i * 1_000}`),
    expected: times(268, (i) => `u${i}@${i * 1_000}=1`),
  },
  'the initial value of an aggregate is not subtracted': {
    declare: (left) =>
      left
        .groupByKey()
        .count({ caching: false })
        .groupBy(({ key }) => ({ key: 'all', value: key }), texts)
        .count()
        .toStream(),
    inputs: ['left a@1', 'left b@2', 'left c@3'],
    expected: ['all=3'],
    isTable: true,
  },
  'a left join waits for the grace period': {
    declare: (left, right) => left.leftJoin(right, slash, { windows: windows.join({ difference: 5, grace: 60 }) }),
    inputs: ['left b@110', 'left a@100', 'right a@101'],
    expected: ['a=left/right'],
  },
  'a sliding window has one final result': {
    declare: (left) =>
      byStart(
        left
          .groupByKey()
          .windowedBy(windows.sliding({ difference: 5, grace: 0 }))
          .count()
          .suppress(final),
      ),
    inputs: ['left a@100', 'left a@100', 'left b@101'],
    expected: ['a@95=2'],
  },
  'a record is joined at the last millisecond of its window': {
    declare: (left, right) => left.join(right, slash, { windows: windows.join({ difference: 0, after: 3, grace: 0 }) }),
    inputs: ['left a@100', 'left b@103', 'right a@103'],
    expected: ['a=left/right'],
  },
  'a cogroup repartitions two unnamed streams': {
    declare: (left, right) =>
      rekeyed(left)
        .cogroup((all: string) => `l${all}`)
        .cogroup(rekeyed(right), (all) => `${all}r`)
        .aggregate(() => '', texts)
        .toStream(),
    inputs: ['left a@1', 'right b@2'],
    expected: ['all=lr'],
    isTable: true,
  },
} satisfies Record<string, Scenario>;

/** The topics are `left`, `right` and `out`, after the prefix. */
export function topologyOf({ declare }: Pick<Scenario, 'declare'>, prefix = ''): Topology {
  const builder = new StreamsBuilder();
  declare(builder.stream(`${prefix}left`, texts), builder.stream(`${prefix}right`, texts))
    .mapValues((value) => String(value))
    .to(`${prefix}out`, texts);
  return builder.build();
}

export function recordOf(input: string): { topic: string; key: string; value: string; timestamp: number } {
  const [topic = '', key = '', time] = input.split(/[ @]/);
  return { topic, key, value: topic, timestamp: Number(time) };
}

export function resultsOf({ isTable }: Scenario, records: readonly string[]): readonly string[] {
  return isTable ? [...new Map(records.map((record) => [record.split('=')[0], record])).values()] : records;
}

import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { StreamsBuilder, serdes, setStrictOptions, stores, Topology, TopologyTestDriver, windows } from './index.ts';

const text = { key: serdes.string(), value: serdes.string() };
const tumbling = windows.tumbling({ size: 10, grace: 0 });
const f = (() => '') as never;
const pair = { add: f, subtract: f, merge: f };

beforeEach(() => setStrictOptions(true));
afterEach(() => setStrictOptions(false));

/** Each call passes the options to one function of the API. */
function calls(options: never): Record<string, () => unknown> {
  const more = (others: object): never => ({ ...others, ...(options as object) }) as never;
  const builder = new StreamsBuilder();
  const [stream, table] = [builder.stream('s', text), builder.table('t', text)];
  const [grouped, rows] = [stream.groupByKey(), table.groupBy(f, text)];
  const sessions = grouped.windowedBy(windows.session({ gap: 1, grace: 0 }));
  const each = (owner: object, argv: readonly unknown[], names: string) =>
    names.split(' ').map((name) => [`${owner.constructor.name}.${name}`, () => Object(owner)[name](...argv)]);
  const source = new Topology().addSource('a', { topics: ['a'], ...text });
  return Object.fromEntries([
    ...each(builder, ['x', options], 'stream table globalTable'),
    ...each(builder, [options], 'build'),
    ...each(builder, [stores.keyValue('g', text), more({ topic: 'g' }), f], 'addGlobalStore'),
    ...each(
      stream,
      [f, options],
      'filter filterNot map flatMap mapValues flatMapValues selectKey peek forEach groupBy',
    ),
    ...each(stream, [f, options], 'process processValues'),
    ...each(stream, [options], 'print repartition toTable groupByKey'),
    ...each(stream, ['x', options], 'to through'),
    ...each(stream, [{ a: f }, options], 'branch'),
    ...each(stream, [stream, options], 'merge'),
    ...each(stream, [stream, f, more({ windows: windows.join({ difference: 1, grace: 0 }) })], 'outerJoin'),
    ...each(stream, [table, f, options], 'join'),
    ...each(stream, [builder.globalTable('g', text), f, more({ foreignKey: f })], 'leftJoin'),
    ...each(table, [f, options], 'filter filterNot mapValues groupBy'),
    ...each(table, [table, f, options], 'leftJoin outerJoin'),
    ...each(table, [table, f, more({ foreignKey: f })], 'join'),
    ...each(table, [options], 'toStream'),
    ...each(table, [more({ until: { after: 1 } })], 'suppress'),
    ...[grouped, grouped.windowedBy(tumbling), sessions, rows].flatMap((group) => [
      ...each(group, [options], 'count'),
      ...each(group, [pair, options], 'reduce'),
      ...each(group, [f, pair, options], 'aggregate'),
    ]),
    ...[grouped, grouped.cogroup(f)].flatMap((group) => each(group, [tumbling, options], 'windowedBy')),
    ...[grouped.cogroup(f), grouped.cogroup(f).windowedBy(tumbling)].flatMap((group) =>
      each(group, [f, options], 'aggregate'),
    ),
    ...Object.entries(windows).map(([name, make]) => [`windows.${name}`, () => make(options)]),
    ...Object.entries(stores).map(([name, make]) => [
      `stores.${name}`,
      () => Reflect.apply(make, undefined, ['x', name === 'keyValue' ? more(text) : text, options]),
    ]),
    ...each(source, ['x', options, f], 'addSource addProcessor addSink'),
    ['TopologyTestDriver', () => new TopologyTestDriver(source, options)],
  ]);
}

test.each(Object.keys(calls({} as never)))('%s names an unknown option', (name) => {
  expect(calls({ colour: 'red' } as never)[name]).toThrow("has no option 'colour'");
});

describe('without the strict mode', () => {
  beforeEach(() => setStrictOptions(false));

  test.each(Object.keys(calls({} as never)))('%s only warns of a field that resembles no option, once', (name) => {
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    // Some of these calls lack a required option.
    const errorOf = (options: object): string | undefined => {
      try {
        return void calls(options as never)[name]?.();
      } catch (error) {
        return String(error);
      }
    };
    const extra = `extra${Object.keys(calls({} as never)).indexOf(name)}`;
    for (const value of [1, 2]) expect(errorOf({ [extra]: value })).toBe(errorOf({}));
    expect(warn.mock.calls).toMatchObject([[expect.stringContaining(`'${extra}'`), { code: 'NARU_STREAMS_OPTION' }]]);
  });

  test('an object of options may have fields for other purposes', () => {
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const builder = new StreamsBuilder();
    const shared = { ...text, topic: 'in' };
    builder.stream('in', shared).to('out', text);
    using driver = new TopologyTestDriver(builder.build());
    for (const value of ['one', 'two']) driver.createInputTopic('in').pipeInput({ key: 'k', value });
    expect([...driver.createOutputTopic('out', text).readRecords()]).toMatchObject([
      { value: 'one' },
      { value: 'two' },
    ]);
    expect(warn).toHaveBeenCalledTimes(1);
  });
});

describe('without the strict mode, the error names the option and the fix', () => {
  beforeEach(() => setStrictOptions(false));
  const stream = new StreamsBuilder().stream('in', text);
  test.each<[string, () => unknown]>([
    ["did you mean 'timestamp'?", () => new StreamsBuilder().stream('a', { timestampExtractor: f } as never)],
    ["did you mean 'store'?", () => stream.groupByKey().count({ storeName: 's' } as never)],
    ["did you mean 'concurrency'?", () => stream.peek(f, { concurency: 2 } as never)],
    ["did you mean 'grace'?", () => windows.tumbling({ size: 1, gracePeriod: 1 } as never)],
    ["windows.tumbling needs the option 'grace'", () => windows.tumbling({ size: 1 } as never)],
    ["windows.join needs the option 'difference'", () => windows.join({ before: 1, grace: 0 } as never)],
    ["The option 'gap' of windows.session is invalid", () => windows.session({ gap: '5 min' as never, grace: 0 })],
    ["suppress needs the option 'until'", () => stream.toTable().suppress({} as never)],
    [
      "'emit' of windowedBy must be 'changes' or 'window-closes'",
      () => stream.groupByKey().windowedBy(tumbling, { emit: 'final' as never }),
    ],
    ["'key' of to must be a serde", () => stream.to('out', { key: serdes.string as never })],
    ['The options of count must be an object', () => stream.groupByKey().count('counts' as never)],
    [
      "needs an object with the function 'subtract'",
      () =>
        stream
          .toTable()
          .groupBy(f)
          .reduce({ add: f } as never),
    ],
    ["use 'isCached'", () => new Topology().addStateStore({ ...stores.keyValue('s', text), caching: true } as never)],
  ])('%s', (message, call) => {
    expect(call).toThrow(message);
  });
});

test('a record that is forwarded without a timestamp or headers inherits them', () => {
  const builder = new StreamsBuilder();
  builder
    .stream('in', text)
    .process(({ forward }) => ({ process: () => forward({ key: 'k', value: 'v' } as never) }), text)
    .to('out');
  const driver = new TopologyTestDriver(builder.build());
  driver.createInputTopic('in').pipeInput({ value: 'x', timestamp: 7, headers: [['h', null]] });
  expect(driver.createOutputTopic('out', text).readRecord()).toEqual({
    key: 'k',
    value: 'v',
    timestamp: 7,
    headers: [['h', null]],
  });
});

// The topologies of the golden files. oracle/Topologies.java has the same by the same names.
import { StreamsBuilder, serdes, type Topology, windows } from '../../services/streams/src/index.ts';
import { both, type Declarations, stream, table, ten, text, texts } from './topologies-common.ts';
import { lookupDeclarations } from './topologies-lookups.ts';
import { optionDeclarations } from './topologies-options.ts';

const declarations: Declarations = {
  ...lookupDeclarations,
  ...optionDeclarations,
  'map-values': (builder) =>
    stream(builder, 'in')
      .mapValues((value) => value ?? 'none')
      .to('out', texts),
  words: (builder) =>
    stream(builder, 'in')
      .flatMapValues((value) => (value as string).split('_'))
      .to('out', texts),
  stateless: (builder) =>
    stream(builder, 'in')
      .filter(({ value }) => value !== null)
      .filterNot(({ value }) => value === 'drop')
      .map(({ key, value }) => ({ key: value, value: key }))
      .flatMap(({ key, value }) => [
        { key, value },
        { key: value, value: key },
      ])
      .peek(() => {})
      .selectKey(({ key, value }) => `${key}${value}`)
      .to('out', texts),
  branch: (builder) => {
    const branches = stream(builder, 'in').branch({
      big: ({ value }) => Number(value) > 5,
      middle: ({ value }) => Number(value) > 3,
      rest: 'otherwise',
    });
    branches.big.to('big', texts);
    branches.middle.merge(branches.rest).to('small', texts);
  },
  count: (builder) => stream(builder, 'in').groupByKey().count().toStream().to('out'),
  'word-count': (builder) =>
    stream(builder, 'in')
      .flatMapValues((value) => (value as string).split('_'))
      .groupBy(({ value }) => value, texts)
      .count({ store: 'words' })
      .toStream()
      .to('out'),
  reduce: (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .reduce((all, value) => all + value)
      .toStream()
      .to('out'),
  aggregate: (builder) =>
    stream(builder, 'in')
      .selectKey(({ key }) => key)
      .groupByKey(texts)
      .aggregate(
        () => '',
        (all, { value }) => (value === 'clear' ? null : all + value),
        texts,
      )
      .toStream()
      .to('out'),
  'count-regroup': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .count()
      .groupBy(({ key, value }) => ({ key: String(value), value: key }), texts)
      .count()
      .toStream()
      .to('out'),
  table: (builder) => table(builder, 'in').toStream().to('out'),
  'table-filter': (builder) =>
    table(builder, 'in')
      .filter(({ value }) => Number(value) > 5)
      .toStream()
      .to('out'),
  'table-stored-filter': (builder) =>
    builder
      .table('in', { ...texts, store: 'rows' })
      .filter(({ value }) => Number(value) > 5, { store: 'large' })
      .mapValues((value) => `${value}!`, texts)
      .filterNot(({ value }) => value === '7!')
      .toStream()
      .to('out'),
  'table-regroup': (builder) =>
    table(builder, 'in')
      .groupBy(({ value }) => ({ key: value, value }), texts)
      .count()
      .toStream()
      .to('out'),
  'table-reduce': (builder) =>
    table(builder, 'in')
      .groupBy(({ key, value }) => ({ key: key.charAt(0), value }), { ...texts, name: 'first' })
      .reduce({ add: (all, value) => all + value, subtract: (all, value) => all.replace(value, '') })
      .toStream()
      .to('out'),
  'table-aggregate': (builder) =>
    table(builder, 'in')
      .groupBy(({ key, value }) => ({ key: key.charAt(0), value }), texts)
      .aggregate(
        () => '',
        { add: (all, value) => all + value, subtract: (all, value) => all.replace(value, '') },
        texts,
      )
      .toStream()
      .to('out'),
  'to-table': (builder) =>
    stream(builder, 'in')
      .selectKey(({ key, value }) => (value === null ? key : value.charAt(0)))
      .toTable(texts)
      .toStream()
      .to('out'),
  'stream-table-join': (builder) => {
    const right = table(builder, 'right');
    stream(builder, 'left').join(right, both).to('out', texts);
  },
  'stream-table-left-join': (builder) => {
    const right = table(builder, 'right');
    stream(builder, 'left').leftJoin(right, both).to('out', texts);
  },
  'rekeyed-join': (builder) => {
    const right = table(builder, 'right').mapValues((value) => `${value}!`);
    stream(builder, 'left')
      .selectKey(({ value }) => (value === 'none' ? null : value))
      .join(right, both, texts)
      .to('out', texts);
  },
  'rekeyed-left-join': (builder) => {
    const right = table(builder, 'right').filter(({ value }) => value !== 'hidden');
    stream(builder, 'left')
      .selectKey(({ value }) => (value === 'none' ? null : value))
      .leftJoin(right, both, { ...texts, name: 'joined' })
      .to('out', texts);
  },
  'table-join': (builder) => table(builder, 'left').join(table(builder, 'right'), both).toStream().to('out', texts),
  'table-left-join': (builder) =>
    table(builder, 'left').leftJoin(table(builder, 'right'), both).toStream().to('out', texts),
  'table-outer-join': (builder) =>
    table(builder, 'left').outerJoin(table(builder, 'right'), both).toStream().to('out', texts),
  'table-joins': (builder) =>
    table(builder, 'left')
      .filter(({ value }) => value !== 'hidden')
      .leftJoin(
        table(builder, 'right').mapValues((value) => `${value}!`),
        both,
        texts,
      )
      .outerJoin(table(builder, 'third'), both)
      .filter(({ value }) => !value.startsWith('null'))
      .groupBy(({ value }) => ({ key: 'all', value }), texts)
      .count()
      .toStream()
      .to('out'),
  repartition: (builder) =>
    stream(builder, 'in')
      .repartition()
      .mapValues((value) => value)
      .repartition({ ...texts, name: 'again' })
      .to('out'),
  'merge-count': (builder) => {
    const left = stream(builder, 'left').selectKey(({ value }) => value);
    const grouped = left.merge(stream(builder, 'right')).groupByKey({ ...texts, name: 'by-key' });
    grouped.count().toStream().to('counts');
    grouped
      .reduce((_, value) => value)
      .toStream()
      .to('latest');
  },
  cogroup: (builder) => {
    const right = stream(builder, 'right')
      .selectKey(({ key }) => key)
      .groupByKey(texts);
    stream(builder, 'left')
      .groupByKey()
      .cogroup((all: string, { value }) => all + value)
      .cogroup(right, (all, { value }) => `${all}(${value})`)
      .aggregate(() => '', texts)
      .toStream()
      .to('out');
  },
  named: (builder) => {
    const people = builder.table('right', { ...texts, name: 'people', store: 'people-store' });
    builder
      .stream('left', { ...texts, name: 'orders' })
      .filter(() => true, { name: 'valid' })
      .selectKey(({ key }) => key, { name: 'by-person' })
      .join(people, both, { ...texts, name: 'with-person' })
      .groupBy(({ value }) => value, { ...texts, name: 'by-value' })
      .count({ name: 'counted', store: 'counts' })
      .filter(({ value }) => value > 1n, { name: 'often' })
      .toStream({ name: 'stream' })
      .to('out', { name: 'written' });
  },
  'tumbling-count': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .windowedBy(windows.tumbling({ size: 10, grace: 0 }))
      .count()
      .toStream()
      .to('out'),
  'tumbling-grace': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .windowedBy(windows.tumbling({ size: 10, grace: 5 }))
      .count()
      .toStream()
      .to('out'),
  'hopping-reduce': (builder) =>
    stream(builder, 'in')
      .filter(({ value }) => value !== null)
      .groupByKey()
      .windowedBy(windows.hopping({ size: 10, advance: 5, grace: 5 }))
      .reduce((left, right) => left + right, { name: 'reduced', store: 'windows' })
      .toStream()
      .to('out'),
  'sliding-aggregate': (builder) =>
    stream(builder, 'in')
      .selectKey(({ key }) => key)
      .groupByKey(texts)
      .windowedBy(windows.sliding({ difference: 10, grace: 20 }))
      .aggregate(
        () => '',
        (all, { value }) => all + value,
        texts,
      )
      .toStream()
      .to('out'),
  'session-count': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .windowedBy(windows.session({ gap: 5, grace: 0 }))
      .count()
      .toStream()
      .to('out'),
  'session-aggregate': (builder) =>
    stream(builder, 'in')
      .filter(({ value }) => value !== null)
      .groupByKey()
      .windowedBy(windows.session({ gap: 5, grace: 100 }))
      .aggregate(() => '', { add: (all, { value }) => all + value, merge: (left, right) => left + right }, texts)
      .toStream()
      .to('out'),
  'tumbling-emit-on-close': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .windowedBy(windows.tumbling({ size: 10, grace: 0 }), { emit: 'window-closes' })
      .count()
      .toStream()
      .to('out'),
  'sliding-emit-on-close': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .windowedBy(windows.sliding({ difference: 10, grace: 5 }), { emit: 'window-closes' })
      .count()
      .toStream()
      .to('out'),
  'session-emit-on-close': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .windowedBy(windows.session({ gap: 5, grace: 5 }), { emit: 'window-closes' })
      .count()
      .toStream()
      .to('out'),
  'windows-regroup': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .windowedBy(windows.tumbling({ size: 10, grace: 10 }))
      .count()
      .filter(({ value }) => value < 3)
      .groupBy(({ key, value }) => ({ key: key.key + key.window.start, value }), { key: text, value: serdes.long() })
      .count()
      .toStream()
      .to('out'),
  'suppress-window': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .windowedBy(windows.tumbling({ size: 10, grace: 5 }))
      .count()
      .suppress({ until: 'window-closes' })
      .toStream()
      .to('out'),
  'suppress-session': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .windowedBy(windows.session({ gap: 5, grace: 0 }))
      .count()
      .suppress({ until: 'window-closes', name: 'final' })
      .toStream()
      .to('out'),
  'suppress-session-retention': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .windowedBy(windows.session({ gap: 5, grace: 0 }))
      .count({ store: 'sessions', retention: 50 })
      .suppress({ until: 'window-closes' })
      .toStream()
      .to('out'),
  'suppress-time': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .count()
      .suppress({ until: { after: 5 } })
      .toStream()
      .to('out'),
  'suppress-one-record': (builder) =>
    table(builder, 'in')
      .suppress({ until: { after: 50 }, maxRecords: 1, whenFull: 'emit' })
      .toStream()
      .to('out'),
  'suppress-full': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .windowedBy(windows.tumbling({ size: 10, grace: 0 }))
      .count()
      .suppress({ until: 'window-closes', maxRecords: 1 })
      .toStream()
      .to('out'),
  'stream-join': (builder) =>
    stream(builder, 'left').join(stream(builder, 'right'), both, { windows: ten }).to('out', texts),
  'stream-left-join': (builder) =>
    stream(builder, 'left').leftJoin(stream(builder, 'right'), both, { windows: ten }).to('out', texts),
  'stream-left-join-grace': (builder) => {
    const left = stream(builder, 'left').selectKey(({ key }) => key);
    const right = stream(builder, 'right').mapValues((value) => value);
    const within = windows.join({ difference: 10, after: 5, grace: 5 });
    left
      .leftJoin(right, both, { ...texts, otherValue: text, windows: within, name: 'joined', store: 'kept' })
      .to('out', texts);
  },
  'stream-outer-join': (builder) =>
    stream(builder, 'left').outerJoin(stream(builder, 'right'), both, { windows: ten }).to('out', texts),
  punctuate: (builder) =>
    stream(builder, 'in')
      .process<string, string>(
        ({ forward, schedule }) => {
          const report = (key: string) => (time: number) =>
            forward({ key, value: String(time), timestamp: time, headers: [] });
          schedule(10, 'stream-time', report('stream'));
          schedule('1s', 'wall-clock', report('wall'));
          return { process: () => {} };
        },
        { ...texts, name: 'timer' },
      )
      .to('out'),
  'same-topic-twice': (builder) => {
    stream(builder, 'in')
      .filter(() => true)
      .to('first');
    stream(builder, 'in')
      .mapValues((value) => `${value}!`)
      .to('second', texts);
  },
};

export const topologyNames: readonly string[] = Object.keys(declarations);

export function topologyNamed(name: string): Topology {
  const declare = declarations[name];
  if (declare === undefined) throw new RangeError(`topologies.ts has no topology ${name}`);
  const builder = new StreamsBuilder();
  declare(builder);
  return builder.build({ optimize: name.startsWith('optimized-') });
}

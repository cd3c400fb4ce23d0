// Windowed cogroups, and options of sources, stores and `build`. oracle/OptionTopologies.java has the same.
import { type CogroupedKStream, type StreamsBuilder, stores, windows } from '../../services/streams/src/index.ts';
import { both, type Declarations, maybe, stream, table, texts } from './topologies-common.ts';

function cogrouped(builder: StreamsBuilder): CogroupedKStream<string, string> {
  return stream(builder, 'left')
    .groupByKey()
    .cogroup((all: string, { value }) => all + value)
    .cogroup(stream(builder, 'right').groupByKey(), (all, { value }) => `${all}(${value})`);
}

export const optionDeclarations: Declarations = {
  'cogroup-hopping': (builder) =>
    cogrouped(builder)
      .windowedBy(windows.hopping({ size: 10, advance: 5, grace: 15 }))
      .aggregate(() => '', texts)
      .toStream()
      .to('out'),
  'cogroup-sliding': (builder) =>
    cogrouped(builder)
      .windowedBy(windows.sliding({ difference: 10, grace: 50 }))
      .aggregate(() => '', texts)
      .toStream()
      .to('out'),
  'cogroup-session': (builder) =>
    cogrouped(builder)
      .windowedBy(windows.session({ gap: 5, grace: 50 }), { merge: both })
      .aggregate(() => '', texts)
      .toStream()
      .to('out'),
  'process-values': (builder) => {
    const previous = stores.keyValue('previous', texts);
    builder.addStateStore(previous);
    stream(builder, 'in')
      .processValues(
        ({ store, forward }) => ({
          process: (record) => {
            const before = store(previous).get(String(record.key)) ?? null;
            store(previous).put(String(record.key), record.value);
            forward({ ...record, value: before });
          },
        }),
        { stores: ['previous'] },
      )
      .groupByKey(texts)
      .reduce(both)
      .toStream()
      .to('out', texts);
  },
  through: (builder) =>
    stream(builder, 'in')
      .selectKey(({ value }) => value)
      .through('middle', texts)
      .groupByKey()
      .count()
      .toStream()
      .to('out'),
  'extracted-time': (builder) =>
    builder
      .stream('in', {
        ...maybe,
        timestamp: ({ value }, partitionTime) => (value === null ? partitionTime : Number(value) - 2),
      })
      .to('out'),
  pattern: (builder) => builder.stream(/in-[0-9]+/, maybe).to('out'),
  'store-options': (builder) => {
    const grouped = stream(builder, 'in')
      .flatMapValues((value) => [value, value])
      .groupByKey(texts);
    grouped.reduce(both, { logging: false }).toStream().to('unlogged');
    grouped.reduce(both, { caching: false }).toStream().to('uncached');
  },
  'rekeyed-two-joins': (builder) => {
    const rekeyed = stream(builder, 'in').selectKey(({ value }) => value);
    rekeyed.join(table(builder, 'left'), both).to('first', texts);
    rekeyed.leftJoin(table(builder, 'right'), both).to('second', texts);
  },
  'optimized-repartitions': (builder) => {
    const rekeyed = stream(builder, 'in').selectKey(({ value }) => value);
    rekeyed.to('copy', texts);
    rekeyed.groupByKey(texts).count().toStream().to('counts');
    rekeyed
      .filter(({ value }) => value !== '7')
      .groupByKey(texts)
      .reduce(both)
      .toStream()
      .to('reduced');
    rekeyed
      .mapValues((value) => `${value}!`)
      .groupByKey(texts)
      .reduce(both)
      .toStream()
      .to('mapped');
    rekeyed.join(table(builder, 'right'), both).to('joined', texts);
  },
  'optimized-merge': (builder) => {
    const all = stream(builder, 'in')
      .selectKey(({ value }) => value)
      .merge(stream(builder, 'right'));
    all.groupByKey(texts).count().toStream().to('counts');
    all.toTable(texts).toStream().to('out', texts);
  },
  'self-join': (builder) =>
    stream(builder, 'in')
      .join(stream(builder, 'in'), both, { windows: windows.join({ difference: 10, after: 5, grace: 10 }) })
      .to('out', texts),
  'optimized-self-join': (builder) =>
    stream(builder, 'in')
      .join(stream(builder, 'in'), both, { windows: windows.join({ difference: 10, after: 5, grace: 10 }) })
      .to('out', texts),
};

// Foreign keys, global tables and versioned tables. oracle/LookupTopologies.java has the same.
import { type KTable, type StreamsBuilder, stores } from '../../services/streams/src/index.ts';
import { both, type Declarations, maybe, stream, table, texts } from './topologies-common.ts';

/** The first character of the value; 9 stands for none. */
function foreignKey({ value }: { readonly value: string }): string | null {
  return value === '9' ? null : value.charAt(0);
}

function versioned(builder: StreamsBuilder, topic: string): KTable<string, string> {
  return builder.table(topic, { ...texts, store: `${topic}-versions`, historyRetention: 30 });
}

export const lookupDeclarations: Declarations = {
  'foreign-key-join': (builder) =>
    table(builder, 'left').join(table(builder, 'right'), both, { foreignKey }).toStream().to('out', texts),
  'foreign-key-left-join': (builder) =>
    table(builder, 'left').leftJoin(table(builder, 'right'), both, { foreignKey }).toStream().to('out', texts),
  'foreign-key-named': (builder) =>
    table(builder, 'left')
      .filter(({ value }) => value !== '7')
      .join(
        table(builder, 'right').mapValues((value) => `${value}!`, texts),
        both,
        { ...texts, foreignKey, name: 'joined', store: 'results' },
      )
      .toStream()
      .to('out', texts),
  'foreign-key-burst': (builder) =>
    stream(builder, 'left')
      .flatMapValues((value) => String(value).split('_'))
      .toTable(texts)
      .join(table(builder, 'right'), both, { foreignKey })
      .toStream()
      .to('out', texts),
  'foreign-key-self': (builder) => {
    const rows = table(builder, 'in');
    rows.leftJoin(rows, both, { foreignKey }).toStream().to('out', texts);
  },
  'foreign-key-regroup': (builder) =>
    table(builder, 'left')
      .join(table(builder, 'right'), both, { ...texts, foreignKey })
      .groupBy(({ value }) => ({ key: value, value }), texts)
      .count()
      .toStream()
      .to('out'),
  'foreign-key-versioned': (builder) =>
    versioned(builder, 'left').join(versioned(builder, 'right'), both, { foreignKey }).toStream().to('out', texts),
  'global-join': (builder) => {
    const right = builder.globalTable('right', texts);
    stream(builder, 'left').join(right, both, { foreignKey }).to('out', texts);
  },
  'global-left-join': (builder) =>
    stream(builder, 'left')
      .selectKey(({ key }) => key)
      .leftJoin(builder.globalTable('right', { ...texts, name: 'all', store: 'rows' }), both, {
        foreignKey,
        name: 'joined',
      })
      .groupByKey(texts)
      .reduce(both)
      .toStream()
      .to('out', texts),
  'global-store': (builder) => {
    const marked = stores.keyValue('marked', texts);
    builder.addGlobalStore(marked, { topic: 'right', ...maybe }, ({ store }) => ({
      process: ({ key, value, timestamp }) => store('marked').put(String(value), `${key}!`, timestamp),
    }));
    stream(builder, 'left')
      .processValues(({ store, forward }) => ({
        process: (record) => forward({ ...record, value: store(marked).get(String(record.value)) ?? null }),
      }))
      .to('out', texts);
  },
  'versioned-join': (builder) =>
    stream(builder, 'left')
      .join(builder.table('right', { ...texts, store: 'right-versions', historyRetention: 100 }), both)
      .to('out', texts),
  'versioned-left-join': (builder) =>
    stream(builder, 'left')
      .leftJoin(
        versioned(builder, 'right')
          .filter(({ value }) => value !== '7')
          .mapValues((value) => `${value}!`),
        both,
      )
      .to('out', texts),
  'versioned-join-grace': (builder) =>
    stream(builder, 'left').join(versioned(builder, 'right'), both, { grace: 10 }).to('out', texts),
  'versioned-table-join': (builder) =>
    versioned(builder, 'left')
      .outerJoin(table(builder, 'right'), both, { ...texts, store: 'joined-versions', historyRetention: 30 })
      .toStream()
      .to('out', texts),
  'versioned-filter': (builder) =>
    versioned(builder, 'in')
      .filter(({ value }) => Number(value) > 2)
      .toStream()
      .to('out', texts),
  'versioned-regroup': (builder) =>
    versioned(builder, 'in')
      .groupBy(({ value }) => ({ key: value, value }), texts)
      .count()
      .toStream()
      .to('out'),
  'versioned-reduce': (builder) =>
    stream(builder, 'in')
      .groupByKey()
      .reduce(both, { store: 'reduced-versions', historyRetention: 30 })
      .toStream()
      .to('out', texts),
};

// Joins of two views of one table, compared with a model. Java cannot be the oracle, because it keeps deleted results.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type KTable, StreamsBuilder, TopologyTestDriver, windows } from '../../services/streams/src/index.ts';
import { PartitionedTasks } from './partitioned-tasks.ts';
import { both, texts } from './topologies-common.ts';

type Table = KTable<string, string>;
type Value = string | null;
type Kind = 'join' | 'leftJoin' | 'outerJoin';
type View =
  | { readonly kind: 'rows' | 'other' }
  | { readonly kind: 'filter' | 'map' | 'suppress'; readonly of: View; readonly store: Store }
  | { readonly kind: Kind; readonly left: View; readonly right: View; readonly store: Store };
type Store = 'none' | 'cached' | 'uncached';

const store = fc.constantFrom<Store>('none', 'none', 'cached', 'uncached');
const { join: joins } = fc.letrec<{ view: View; join: View }>((tie) => ({
  view: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom<View>({ kind: 'rows' }, { kind: 'rows' }, { kind: 'rows' }, { kind: 'other' }),
    fc.record({ kind: fc.constantFrom('filter', 'map', 'suppress'), of: tie('view'), store }),
    tie('join'),
  ),
  join: fc.record({
    kind: fc.constantFrom<Kind>('join', 'leftJoin', 'outerJoin'),
    left: tie('view'),
    right: tie('view'),
    store,
  }),
}));
const change = fc.tuple(
  fc.constantFrom('rows', 'rows', 'other'),
  fc.constantFrom('p', 'q'),
  fc.constantFrom('p', 'q', 'B', null),
);
const rounds = fc.array(fc.array(change, { maxLength: 4 }), { maxLength: 5, size: 'max' });

function expected(view: View, rows: Readonly<Record<string, Value>>): Value {
  if ('of' in view) {
    const value = expected(view.of, rows);
    if (value === null || view.kind === 'suppress') return value;
    return view.kind === 'map' ? `${value}!` : value.startsWith('B') ? null : value;
  }
  if (!('left' in view)) return rows[view.kind] ?? null;
  const [left, right] = [expected(view.left, rows), expected(view.right, rows)];
  const exists = {
    join: left !== null && right !== null,
    leftJoin: left !== null,
    outerJoin: (left ?? right) !== null,
  };
  return exists[view.kind] ? both(left, right) : null;
}

function declare(root: View, caching: boolean): { readonly builder: StreamsBuilder; readonly table: Table } {
  const builder = new StreamsBuilder();
  const sources = { rows: builder.table('rows', { ...texts, caching }), other: builder.table('other', texts) };
  let stores = 0;
  const options = (kind: Store) =>
    kind === 'none' ? {} : { ...texts, store: `s${stores++}`, caching: kind === 'cached' };
  const tableOf = (view: View): Table => {
    if ('left' in view)
      return tableOf(view.left)[view.kind as 'outerJoin'](tableOf(view.right), both, options(view.store));
    if (!('of' in view)) return sources[view.kind];
    const parent = tableOf(view.of);
    if (view.kind === 'suppress') return parent.mapValues((value) => value, texts).suppress({ until: { after: 0 } });
    if (view.kind === 'map') return parent.mapValues((value) => `${value}!`, options(view.store));
    return parent.filter(({ value }) => !value.startsWith('B'), options(view.store));
  };
  return { builder, table: tableOf(root) };
}

/** Writes the rows of the table, and the number of rows that have each value. */
function writeRowsAndCounts(table: Table): void {
  table.toStream().to('out', texts);
  const counts = table.groupBy(({ value }) => ({ key: `#${value}`, value }), texts).count();
  counts
    .mapValues((count) => (count === 0n ? null : `${count}`))
    .toStream()
    .to('out', texts);
}

function withCounts(rows: readonly (readonly [string, Value])[]): Record<string, string> {
  const present = rows.filter(([, value]) => value !== null);
  const counts = present.map(([, value]) => [`#${value}`, `${present.filter((row) => row[1] === value).length}`]);
  return Object.fromEntries([...present, ...counts]);
}

function resultOf(tasks: PartitionedTasks): Record<string, string> {
  const rows = new Map(tasks.drain().map(({ key, value }) => [String(key), value]));
  return Object.fromEntries([...rows].flatMap(([key, value]) => (value === null ? [] : [[key, String(value)]])));
}

test.each([false, true])('any join of views has the rows of the model, and counts each once; cache %s', (isCaching) => {
  const property = fc.property(joins, rounds, fc.boolean(), (view, changes, caching) => {
    const { builder, table } = declare(view, caching);
    writeRowsAndCounts(table);
    const tasks = new PartitionedTasks(builder.build(), { rows: 1, other: 1 }, isCaching);
    const rows: Record<string, Record<string, Value>> = { p: {}, q: {} };
    for (const round of changes) {
      for (const [topic, key, value] of round) {
        tasks.pipe(topic, key, value);
        rows[key]![topic] = value;
        while (tasks.step());
      }
      expect(resultOf(tasks)).toEqual(withCounts(['p', 'q'].map((key) => [key, expected(view, rows[key]!)])));
    }
  });
  fc.assert(property, { seed: 7, numRuns: 150 });
});

test.each([
  ['join', false],
  ['join', true],
  ['leftJoin', false],
  ['leftJoin', true],
] as const)('a foreign-key %s of two views has the rows of the model; cache %s', (kind, isCaching) => {
  const builder = new StreamsBuilder();
  const source = builder.table('rows', texts);
  const right = source.mapValues((value) => `${value}!`, texts);
  writeRowsAndCounts(
    source.filter(() => true)[kind as 'leftJoin'](right, both, { ...texts, foreignKey: ({ value }) => value }),
  );
  const property = fc.property(rounds, (changes) => {
    const tasks = new PartitionedTasks(builder.build(), { rows: 2 }, isCaching);
    const rows = new Map<string, Value>();
    for (const round of changes) {
      for (const [, key, value] of round) {
        tasks.pipe('rows', key, value);
        rows.set(key, value);
      }
      const joined = Array.from(rows, ([key, value]): [string, Value] => {
        const partner = rows.get(value ?? '') ?? null;
        return [
          key,
          value === null || (partner === null && kind === 'join') ? null : both(value, partner && `${partner}!`),
        ];
      });
      expect(resultOf(tasks)).toEqual(withCounts(joined));
    }
  });
  fc.assert(property, { seed: 7, numRuns: 40 });
});

test.each([0, 1_000])('an update of the table yields one result; cache of %d bytes', (cacheMaxBytes) => {
  const builder = new StreamsBuilder();
  const rows = builder.table('rows', texts);
  rows
    .filter(() => true)
    .join(
      rows.mapValues((value) => `${value}!`),
      both,
    )
    .toStream()
    .to('out', texts);
  const driver = new TopologyTestDriver(builder.build(), { cacheMaxBytes });
  driver.createInputTopic('rows').pipeInput({ key: 'a', value: '1' }, { key: 'a', value: '2' }, { key: 'a' });
  expect(
    driver
      .createOutputTopic('out', texts)
      .readRecords()
      .map(({ value }) => value),
  ).toEqual(['1+1!', '2+2!', null]);
});

test.each(['suppress', 'emit'])('views of final window results are joined once: %s', (way) => {
  const builder = new StreamsBuilder();
  const counts = builder
    .stream('in', texts)
    .groupByKey()
    .windowedBy(windows.tumbling({ size: 10, grace: 0 }), way === 'emit' ? { emit: 'window-closes' } : {})
    .count();
  const final = way === 'emit' ? counts : counts.suppress({ until: 'window-closes' });
  const joined = final.mapValues(String).join(
    final.mapValues((count) => `${count * 2n}`),
    both,
  );
  joined
    .toStream()
    .selectKey(({ key }) => key.key)
    .to('out', texts);
  const driver = new TopologyTestDriver(builder.build());
  driver.createInputTopic('in').pipeInput(...[1, 2, 500].map((timestamp) => ({ key: 'a', value: 'x', timestamp })));
  expect(
    driver
      .createOutputTopic('out', texts)
      .readRecords()
      .map(({ value }) => value),
  ).toEqual(['2+4']);
});

// Builds a topology from words. Each word takes its operands from a stack, and leaves its results there.
// StreamsSurvey.java gives every word the same meaning.
import {
  type CogroupedKStream,
  type GlobalKTable,
  type KGroupedStream,
  type KGroupedTable,
  type KStream,
  type KTable,
  SessionWindowedKStream,
  StreamsBuilder,
  serdes,
  stores,
  type Topology,
  windows,
} from '@naru/streams';

type Stream = KStream<string, string>;
type Table = KTable<string, string>;
type Group = KGroupedStream<string, string>;
type Cogroup = CogroupedKStream<string, string>;
type Rows = KGroupedTable<string, string>;
type Global = GlobalKTable<string, string>;
type Word = (...operands: never[]) => unknown;

export const keyLength = 9;
export const windowMs = 50_000;
/** The store that is queried or restored. */
export const storeName = 'rows';

const texts = { key: serdes.string(), value: serdes.string() };
const tumbling = windows.tumbling({ size: windowMs, grace: 0 });
const near = { ...texts, windows: windows.join({ difference: '5s', grace: 0 }) };
const lastValues = stores.keyValue('last', texts);

/** The first word of a value is one of the keys. */
const head = (value: string): string => value.slice(0, keyLength);
const isEven = ({ value }: { value: string }): boolean => value.charCodeAt(keyLength - 1) % 2 === 0;
const joined = (left: unknown, right: unknown): string => `${left}/${right}`;
const latest = (_: string, value: string): string => value;
const empty = (): string => '';
const add = (all: string, { value }: { value: string }): string => head(all) + value;
const byHead = { foreignKey: ({ value }: { value: string }) => head(value), value: texts.value };
const rowAggregators = { add: latest, subtract: (all: string) => all };

const streamWords: Record<string, Word> = {
  filter: (stream: Stream) => stream.filter(isEven),
  filterNot: (stream: Stream) => stream.filterNot(isEven),
  map: (stream: Stream) => stream.map(({ key, value }) => ({ key: head(value), value: key })),
  mapValues: (stream: Stream) => stream.mapValues((value) => value.toUpperCase()),
  flatMap: (stream: Stream) =>
    stream.flatMap(({ key, value }) => value.split(' ').map((word) => ({ key: word, value: key }))),
  flatMapValues: (stream: Stream) => stream.flatMapValues((value) => value.split(' ')),
  selectKey: (stream: Stream) => stream.selectKey(({ value }) => head(value)),
  peek: (stream: Stream) => stream.peek(isEven),
  forEach: (stream: Stream) => stream.forEach(isEven),
  print: (stream: Stream) => stream.print(),
  branch: (stream: Stream) => Object.values(stream.branch({ even: isEven, odd: 'otherwise' })),
  merge: (stream: Stream, other: Stream) => stream.merge(other),
  repartition: (stream: Stream) => stream.repartition(texts),
  process: (stream: Stream) =>
    stream.process((context) => ({ process: (record) => context.forward({ ...record, key: head(record.value) }) })),
  toTable: (stream: Stream) => stream.toTable({ ...texts, store: storeName }),
  joinStream: (stream: Stream, other: Stream) => stream.join(other, joined, near),
  joinNearest: (stream: Stream, other: Stream) =>
    stream.join(other, joined, { ...texts, windows: windows.join({ difference: 200, grace: '1m' }) }),
  leftJoinStream: (stream: Stream, other: Stream) => stream.leftJoin(other, joined, near),
  outerJoinStream: (stream: Stream, other: Stream) => stream.outerJoin(other, joined, near),
  joinTable: (stream: Stream, other: Table) => stream.join(other, joined),
  leftJoinTable: (stream: Stream, other: Table) => stream.leftJoin(other, joined),
  joinGlobal: (stream: Stream, other: Global) => stream.join(other, joined, { foreignKey: byHead.foreignKey }),
  leftJoinGlobal: (stream: Stream, other: Global) => stream.leftJoin(other, joined, { foreignKey: byHead.foreignKey }),
};

const groupWords: Record<string, Word> = {
  groupByKey: (stream: Stream) => stream.groupByKey(texts),
  groupBy: (stream: Stream) => stream.groupBy(({ value }) => head(value), texts),
  tumbling: (group: Group) => group.windowedBy(tumbling),
  tumblingFinal: (group: Group) => group.windowedBy(tumbling, { emit: 'window-closes' }),
  hopping: (group: Group) => group.windowedBy(windows.hopping({ size: windowMs, advance: '10s', grace: 0 })),
  sliding: (group: Group) => group.windowedBy(windows.sliding({ difference: '10s', grace: 0 })),
  sessions: (group: Group) => group.windowedBy(windows.session({ gap: '10s', grace: 0 })),
  count: (group: Group) => group.count(),
  countUncached: (group: Group) => group.count({ caching: false }),
  countStored: (group: Group) => group.count({ store: storeName, retention: '1h' } as object),
  reduce: (group: Group) => group.reduce(latest),
  aggregate: (group: Group | SessionWindowedKStream<string, string>) =>
    group instanceof SessionWindowedKStream
      ? group.aggregate(empty, { add, merge: latest }, texts)
      : group.aggregate(empty, add, texts),
  cogroup: (group: Group, other: Group) => group.cogroup(add).cogroup(other, add),
  aggregateAll: (groups: Cogroup) => groups.aggregate(empty, texts),
  aggregateAllTumbling: (groups: Cogroup) => groups.windowedBy(tumbling).aggregate(empty, texts),
};

const tableWords: Record<string, Word> = {
  filterRows: (table: Table) => table.filter(isEven),
  filterNotRows: (table: Table) => table.filterNot(isEven),
  mapRows: (table: Table) => table.mapValues((value) => value.toUpperCase()),
  suppress: (table: Table) => table.suppress({ until: 'window-closes' }),
  suppressFor: (table: Table) => table.suppress({ until: { after: '10s' } }),
  join: (table: Table, other: Table) => table.join(other, joined),
  leftJoin: (table: Table, other: Table) => table.leftJoin(other, joined),
  outerJoin: (table: Table, other: Table) => table.outerJoin(other, joined),
  joinForeign: (table: Table, other: Table) => table.join(other, joined, byHead),
  leftJoinForeign: (table: Table, other: Table) => table.leftJoin(other, joined, byHead),
  groupRows: (table: Table) => table.groupBy(({ value }) => ({ key: head(value), value }), texts),
  countRows: (rows: Rows) => rows.count(),
  reduceRows: (rows: Rows) => rows.reduce(rowAggregators),
  aggregateRows: (rows: Rows) => rows.aggregate(empty, rowAggregators, texts),
};

/** The names of a case's topics begin with `inputs`, and those of one application with its `id`. */
export interface Application {
  readonly topology: string;
  readonly inputs: string;
  readonly id: string;
}

function builderWords(builder: StreamsBuilder, { inputs, id }: Application): Record<string, Word> {
  const [left, right] = [`${inputs}.left`, `${inputs}.right`];
  return {
    left: () => builder.stream(left, texts),
    right: () => builder.stream(right, texts),
    leftTable: () => builder.table(left, texts),
    leftStored: () => builder.table(left, { ...texts, store: storeName }),
    rightTable: () => builder.table(right, texts),
    rightVersioned: () => builder.table(right, { ...texts, store: storeName, historyRetention: '1m' }),
    rightGlobal: () => builder.globalTable(right, texts),
    through: (stream: Stream) => stream.through(`${id}.through`, texts),
    to: (stream: Stream) => stream.to(`${id}.out`, texts),
    writeRows: (table: Table) => table.toStream().to(`${id}.out`, { value: texts.value }),
    writeCounts: (table: Table) => table.toStream().to(`${id}.out`),
    processValues: (stream: Stream) => {
      builder.addStateStore(lastValues);
      return stream.processValues(
        (context) => {
          const store = context.store(lastValues);
          return {
            process: (record) => {
              context.forward({ ...record, value: store.get(record.key) ?? '' });
              store.put(record.key, record.value);
            },
          };
        },
        { stores: ['last'] },
      );
    },
    readGlobalStore: (stream: Stream) => {
      builder.addGlobalStore(lastValues, { ...texts, topic: right }, (context) => ({
        process: ({ key, value }) => context.store(lastValues).put(key, value),
      }));
      return stream.processValues((context) => {
        const store = context.store(lastValues);
        return { process: (record) => context.forward({ ...record, value: store.get(record.key) ?? '' }) };
      });
    },
  };
}

/** A record in the application's topic `signals` requests a commit, and calls `onSignal`. */
export function topologyOf(application: Application, onSignal: () => void): Topology {
  const builder = new StreamsBuilder();
  const words = { ...streamWords, ...groupWords, ...tableWords, ...builderWords(builder, application) };
  const stack: never[] = [];
  for (const name of application.topology.split(' ')) {
    const word = words[name];
    if (word === undefined) throw new RangeError(`no topology has the word '${name}'`);
    stack.push(...([word(...stack.splice(stack.length - word.length)) ?? []].flat() as never[]));
  }
  builder.stream(`${application.id}.signals`).process((context) => ({
    process: () => {
      context.commit();
      onSignal();
    },
  }));
  return builder.build();
}

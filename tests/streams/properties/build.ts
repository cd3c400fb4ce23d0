// Translates a plan into calls of the public API. ../oracle/Generated.java makes the same calls in Java.
import { type KStream, type KTable, StreamsBuilder, type Topology, type Windowed } from '@naru/streams';
import { text, texts } from '../topologies-common.ts';
import { type Case, functions, type Plan, typeOf } from './plan.ts';

type Key = string | Windowed<string>;
type Stream = KStream<string, string>;
type Table = KTable<Key, string>;
/** Partitions the records of an input topic by their keys. */
type Gather = (source: Stream) => Stream;

const { added, groupOf, joined, mapped, passes, rekeyed, weightOf } = functions;
const plain = (key: Key): string => (typeof key === 'string' ? key : key.key);
const nameOf = (key: Key): string =>
  typeof key === 'string' ? key : `${key.key}[${key.window.start},${key.window.end}]`;

/** The results are written to the topic `out`. */
export function topologyOf({ plan, optimize }: Case, retention?: number, gather?: Gather): Topology {
  const translation = new Translation(retention, gather);
  if (typeOf(plan) === 'stream') translation.stream(plan).to('out', texts);
  else
    translation
      .table(plan)
      .toStream()
      .selectKey(({ key }) => nameOf(key))
      .to('out', texts);
  return translation.builder.build({ optimize });
}

class Translation {
  readonly builder = new StreamsBuilder();
  readonly #retention: number | undefined;
  readonly #gather: Gather | undefined;
  readonly #gathered = new Map<string, Stream>();
  #stores = 0;

  constructor(retention: number | undefined, gather: Gather | undefined) {
    this.#gather = gather;
    this.#retention = retention;
  }

  stream(plan: Plan): Stream {
    const [first, second] = plan.of as [Plan, Plan];
    switch (plan.op) {
      case 'stream':
        return this.#source(plan.topic);
      case 'rekey':
        return this.stream(first).selectKey(({ key }) => rekeyed(key));
      case 'merge':
        return this.stream(first).merge(this.stream(second));
      case 'toStream':
        return this.table(first)
          .toStream()
          .flatMap(({ key, value }) => (value === null ? [] : [{ key: plain(key), value }]));
      case 'joinStreams': {
        const options = { ...texts, otherValue: text, windows: plan.windows };
        return this.stream(first)[plan.type as 'outerJoin'](this.stream(second), joined, options);
      }
      case 'lookup':
        return this.stream(first)[plan.type as 'leftJoin'](this.table(second) as KTable<string, string>, joined);
      default:
        throw new TypeError(`${plan.op} is not a stream`);
    }
  }

  table(plan: Plan): Table {
    if (plan.op === 'table')
      return (this.#gather ? this.#source(plan.topic).toTable(texts) : this.builder.table(plan.topic, texts)) as Table;
    if (plan.op === 'aggregate') return this.#aggregate(plan) as Table;
    const [first, second] = plan.of.map((parent) => this.table(parent)) as [Table, Table];
    const stored = 'isStored' in plan && plan.isStored ? { store: `store${this.#stores++}`, value: text } : {};
    const filtered = (): Table => first.filter(({ key, value }) => passes(plain(key), value), stored);
    // A serde in the options of a join would materialize it.
    const typed = (table: Table): Table => table.mapValues((value) => value, { value: text });
    switch (plan.op) {
      case 'filter':
        return filtered();
      case 'mapValues':
        return first.mapValues(mapped, { ...stored, value: text });
      case 'joinTables':
        return typed(first[plan.type as 'outerJoin'](second, joined, stored));
      case 'joinViews':
        return typed(first.mapValues(mapped)[plan.type as 'outerJoin'](filtered(), joined));
      case 'joinByForeignKey':
        return first[plan.type as 'leftJoin'](second, joined, {
          foreignKey: ({ key, value }) => groupOf(plain(key), value),
          value: text,
        });
      case 'suppress':
        return first.suppress({ until: plan.after === undefined ? 'window-closes' : { after: plan.after } });
      case 'regroup':
        return regrouped(first) as Table;
      default:
        throw new TypeError(`${plan.op} is not a table`);
    }
  }

  #source(topic: string): Stream {
    if (this.#gather === undefined) return this.builder.stream(topic, texts);
    if (!this.#gathered.has(topic)) this.#gathered.set(topic, this.#gather(this.builder.stream(topic, texts)));
    return this.#gathered.get(topic)!;
  }

  #aggregate({ of, windows, isFinal, isUncached }: Plan & { op: 'aggregate' }): unknown {
    const [first, second] = of.map((parent) => this.stream(parent).groupByKey(texts));
    const initial = (): string => '';
    const add = (all: string, { value }: { value: string }): string => added(all, value);
    const options = { ...texts, caching: !isUncached, ...(windows && { retention: this.#retention }) };
    if (second !== undefined) {
      const both = first!.cogroup(add).cogroup(second, add);
      if (windows === undefined) return both.aggregate(initial, options);
      if (windows.kind !== 'session') return both.windowedBy(windows).aggregate(initial, options);
      return both.windowedBy(windows, { merge: added }).aggregate(initial, options);
    }
    const emit = isFinal ? 'window-closes' : 'changes';
    if (windows === undefined) return first!.aggregate(initial, add, options);
    if (windows.kind !== 'session') return first!.windowedBy(windows, { emit }).aggregate(initial, add, options);
    return first!.windowedBy(windows, { emit }).aggregate(initial, { add, merge: added }, options);
  }
}

/** Empty groups are removed, because a group whose rows never left a cache has no aggregate. */
function regrouped(table: Table): KTable<string, string> {
  const change = (sign: number) => (sum: string, value: string) => String(Number(sum) + sign * weightOf(value));
  return table
    .groupBy(({ key, value }) => ({ key: groupOf(plain(key), value), value }), texts)
    .aggregate(() => '0', { add: change(1), subtract: change(-1) }, texts)
    .filter(({ value }) => value !== '0');
}

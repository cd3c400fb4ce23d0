// Builds a request from its schema, with one list as long as a broker accepts.
import { requestLimitSettings } from '../../services/broker/src/config/settings/request-settings.ts';
import { entriesOf } from '../../services/broker/src/requests/limits/request-lists.ts';
import { range } from '../../tests/harness/expensive-requests.ts';
import type { Field, ServedApi } from './served-apis.ts';

export const entriesMax: number = requestLimitSettings['request.max.entries'].default;

/** The large state has this many items of each kind. They are named like `topic-7`, and item 0 is the largest. */
export const counts = {
  topic: 2_000,
  /** Of `topic-0`. The other topics have one. */
  partition: 3_000,
  group: 25_000,
  consumers: 1_000,
  streams: 1_000,
  queue: 1_000,
  member: 200,
  transactional: 25_000,
  user: 3_000,
  /** Each has two ACLs. */
  resource: 50_000,
  schedule: 25_000,
} as const;

export type Kind = keyof typeof counts;

/**
 * What a list contains: every item that exists, those followed by unknown ones, the largest item in every entry, or
 * items that ACLs deny.
 */
export const fillings = ['existing', 'padded', 'repeated', 'denied'] as const;
export type Filling = (typeof fillings)[number];

interface Context {
  readonly isKafka: boolean;
  readonly isDenied: boolean;
  readonly serial: number;
  readonly topicIds: ReadonlyMap<string, string>;
  readonly kinds: Set<Kind>;
}

/** The entry for which a value is needed. */
export class Entry {
  /** The position in the long list. It is 0 in all other lists. */
  readonly i: number;
  /** The position of the enclosing entry of the long list. */
  readonly outer: number;
  readonly isKafka: boolean;
  /** Differs between requests. */
  readonly serial: number;
  hasPartition = false;
  readonly #context: Context;
  readonly #isInLongList: boolean;

  constructor(context: Context, i: number | undefined, outer: number) {
    this.i = i ?? 0;
    this.outer = outer;
    this.isKafka = context.isKafka;
    this.serial = context.serial;
    this.#context = context;
    this.#isInLongList = i !== undefined;
  }

  /** The number of an item of the state. */
  number(kind: Kind): number {
    if (this.#isInLongList) this.#context.kinds.add(kind);
    return this.i;
  }

  name(kind: Kind, number = this.number(kind)): string {
    return `${this.#isInLongList && this.#context.isDenied ? 'denied' : kind}-${number}`;
  }

  /** An entry that also has a partition names the largest topic. */
  topic(): string {
    return this.name('topic', this.hasPartition ? 0 : undefined);
  }

  topicId(): string {
    return this.#context.topicIds.get(this.topic()) ?? `${String(this.i).padStart(21, 'x')}A`;
  }
}

type Build = (entry: Entry) => unknown;

type Value = string | number | boolean | object | null | Build;

/**
 * Values by the path or by the name of a field. The key `name[]` gives the entries of a list of numbers or strings.
 * `null` leaves a field unset. A list without a value has one entry, and a map has none.
 */
export type Values = Readonly<Record<string, Value>>;

export interface Shape {
  /** The path of the long list. With `*`, the outermost lists are unset, which often asks for everything. */
  readonly list?: string | undefined;
  readonly filling?: Filling | undefined;
  readonly lengthMax?: number | undefined;
}

let serial = 0;

export class RequestGenerator {
  /** The kinds of items that the long list names. */
  readonly kinds = new Set<Kind>();
  readonly length: number;
  readonly #api: ServedApi;
  readonly #values: Values;
  readonly #shape: Shape;
  readonly #context: Context;

  constructor(api: ServedApi, values: Values, shape: Shape, topicIds: ReadonlyMap<string, string> = new Map()) {
    this.#api = api;
    this.#values = values;
    this.#shape = shape;
    const [isKafka, isDenied] = [api.protocol === 'Kafka', shape.filling === 'denied'];
    this.#context = { isKafka, isDenied, serial: ++serial, topicIds, kinds: this.kinds };
    const { list, filling = 'existing', lengthMax = entriesMax } = shape;
    const [none, one] = list === undefined ? [0, 0] : [entriesOf(this.request(0)), entriesOf(this.request(1))];
    const existing = filling === 'existing' ? Array.from(this.kinds, (kind) => counts[kind]) : [];
    this.length = Math.min(Math.floor((entriesMax - none) / Math.max(1, one - none)), lengthMax, ...existing);
  }

  request(length = this.length): object {
    return this.#struct(this.#api.fields, '', length)(new Entry(this.#context, undefined, 0)) as object;
  }

  #struct(fields: readonly Field[], prefix: string, length: number): Build {
    const hasPartition = fields.some(({ name }) => name === 'partition');
    const parts = fields.map((field) => ({ name: field.name, build: this.#field(field, prefix + field.name, length) }));
    return (entry) => {
      entry.hasPartition = hasPartition;
      const struct: Record<string, unknown> = {};
      for (const { name, build } of parts) struct[name] = build(entry);
      return struct;
    };
  }

  #field({ name, kind, fields, unset }: Field, path: string, length: number): Build {
    const { list = '', filling } = this.#shape;
    if (list === '*' && kind !== 'single') return () => unset;
    if (path !== list && !list.startsWith(`${path}.`)) {
      const given = this.#given(path, name);
      if (given !== undefined || kind === 'map') return (entry) => given?.(entry) ?? unset;
    }
    const struct = fields && this.#struct(fields, `${path}.`, length);
    if (kind === 'single') return struct ?? (() => unset);
    if (kind === 'map') return () => Object.fromEntries(range(length).map((i) => [`key-${i}`, '1']));
    const item = struct ?? this.#given(`${path}[]`, `${name}[]`);
    if (item === undefined) throw new Error(`add a value for '${name}[]' of ${this.#api.name} to recipes.ts`);
    if (path !== list) return ({ outer }) => [item(new Entry(this.#context, undefined, outer))];
    const positions = filling === 'repeated' ? range(length).fill(0) : range(length);
    return () => positions.map((i) => item(new Entry(this.#context, i, i)));
  }

  #given(path: string, name: string): Build | undefined {
    const value = this.#values[path in this.#values ? path : name];
    return value === undefined || typeof value === 'function' ? (value as Build | undefined) : () => value;
  }
}

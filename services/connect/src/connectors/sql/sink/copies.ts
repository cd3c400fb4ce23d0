import type { ClientLogger } from '@naru/client';
import { groupBy } from '@naru/runtime';
import type { KeyedHost } from '../../../api/keyed-sink.ts';
import { quoteTable, type TableName, type ValueType } from '../database.ts';
import { type Census, censusOf, censusSql, keysOf, plus } from './census.ts';
import { type Entry, InternalTable, idOf } from './internal-table.ts';
import { likelyTable, type Row, sourceOf } from './rows.ts';
import type { Session } from './session.ts';
import type { Config } from './settings.ts';
import type { TopicState, Writers } from './writers.ts';

const columns = {
  consumer_group: 'string',
  topic: 'string',
  topic_id: 'string',
  schema_name: 'string',
  table_name: 'string',
  /** Stands for the settings that have led the topic to the table. */
  routing: 'string',
  /** A `Shape` as JSON. */
  shape: 'string',
  begun_repair: 'int64',
  /** The table with the keys that this repair has written. It is empty if no stale row is left. */
  seen_table: 'string',
} as const;

/** A table that a topic is copied to. */
export type Copy = Entry<typeof columns>;

/** The key and the types of the records for which a table is known to be right. Its own types may be the user's. */
export interface Shape {
  readonly key?: readonly { name: string }[];
  readonly types?: readonly [string, ValueType][];
  /** The rows that the sink has added, less those that it has deleted. Any other count shows another writer. */
  readonly rows?: number;
  /** Of the same rows. It shows a writer that has deleted as many rows as it has added. */
  readonly checksum?: Census['checksum'];
  /** The origins of those rows. A repair has only the rows of one of them. */
  readonly sources?: readonly string[];
}

/** The id of a copy, and a change of its rows. */
export type Growth = readonly [copyId: string, change: Census];

export const tableOf = (copy: Copy): TableName => ({ schema: copy.schema_name || undefined, name: copy.table_name });

/** What the parts of a sink that keeps copies share. */
export interface CopyScope {
  readonly config: Config;
  readonly log: ClientLogger;
  readonly host: KeyedHost;
  readonly session: Session;
  readonly writers: Writers;
  /** The schema of the sink's own tables. */
  readonly schema: string | undefined;
}

/** Notes in the database which topic is copied to which table. */
export class Copies {
  readonly table: InternalTable<typeof columns>;
  readonly #scope: CopyScope;
  readonly #routing: string;
  /** A claim replaces the state of its topic, after which the entries are read again. */
  readonly #cache = new WeakMap<TopicState, Copy[]>();
  readonly #lastSources = new WeakMap<Copy, string>();

  constructor(scope: CopyScope) {
    this.table = new InternalTable(scope.session, { schema: scope.schema, name: 'naru_connect_tables' }, columns);
    this.#scope = scope;
    this.#routing = idOf(scope.config['table.name.format'], scope.host.routing);
  }

  cached({ record, table }: Row): Copy | undefined {
    return this.#cache.get(this.#stateOf(record.origin.topic))?.find((copy) => isCopyIn(copy, table));
  }

  /** Adds the entry if it is missing. It must run outside of a transaction. */
  async load(topic: string, table: TableName): Promise<Copy> {
    const state = this.#stateOf(topic);
    const id = `${state.id}-${idOf(table.schema, table.name)}`;
    const [copy] = await this.table.select(`id = '${id}'`);
    if (copy === undefined) {
      await this.table.insert({
        ...{ id, consumer_group: this.#scope.host.group, topic, topic_id: state.topicId },
        ...{ schema_name: table.schema ?? '', table_name: table.name },
        ...{ routing: this.#routing, shape: '{}', begun_repair: 0n, seen_table: '' },
      });
      return this.load(topic, table);
    }
    if (copy.routing !== this.#routing) await this.update(copy, { routing: this.#routing });
    this.#cache.set(state, [copy, ...(this.#cache.get(state) ?? []).filter((one) => one.id !== id)]);
    return copy;
  }

  /** The entry is read again at its next use, because the transaction of this change can fail. */
  async update(copy: Copy, changes: Partial<Copy>): Promise<void> {
    this.#cache.delete(this.#stateOf(copy.topic));
    await this.table.update(`id = '${copy.id}'`, changes);
  }

  /** It must run in a transaction, because the tasks of a topic share its entries. */
  async reshape(id: string, change: (shape: Shape) => Shape): Promise<void> {
    const [copy] = await this.table.select(`id = '${id}'`, true);
    const shape: Shape = JSON.parse(copy?.shape ?? '{}');
    await this.table.update(`id = '${id}'`, { shape: JSON.stringify({ ...shape, ...change(shape) }) });
  }

  /** It must run outside of a transaction. */
  async change(copy: Copy, change: (shape: Shape) => Shape): Promise<void> {
    this.#cache.delete(this.#stateOf(copy.topic));
    await this.#scope.session.transaction(() => this.reshape(copy.id, change));
  }

  /** Notes where a row comes from, and returns its entry. It must run outside of a transaction. */
  async note(row: Row): Promise<Copy> {
    const copy = this.cached(row) ?? (await this.load(row.record.origin.topic, row.table));
    const source = sourceOf(row);
    if (source === undefined || source === this.#lastSources.get(copy)) return copy;
    const shape: Shape = JSON.parse(copy.shape);
    const add = ({ sources = [] }: Shape): Shape => ({ sources: [...new Set([source, ...sources])].slice(0, 2) });
    if (shape.sources?.length !== 2 && shape.sources?.[0] !== source) {
      await this.change(copy, add);
      return this.note(row);
    }
    this.#lastSources.set(copy, source);
    return copy;
  }

  /** It must be part of the transaction that has written the rows. The order of the ids prevents deadlocks. */
  async count(growth: readonly Growth[]): Promise<void> {
    const changes = groupBy(growth, ([id]) => id);
    for (const id of [...changes.keys()].sort())
      await this.reshape(id, ({ rows = 0, checksum }) =>
        changes.get(id)!.reduce<Census>((census, [, change]) => plus(census, change), { rows, checksum }),
      );
  }

  /** Whether the table has the rows that the sink has left in it, all of one source. Both are read at once. */
  async hasOnlyOwnRows(copy: Copy): Promise<boolean> {
    const { dialect, select, columns } = this.#scope.session.database;
    const shapeSql = `SELECT shape FROM ${this.table.quoted} WHERE id = '${copy.id}'`;
    const shapeOf = (text: unknown): Shape => JSON.parse(String(text ?? '{}'));
    const keys = keysOf(shapeOf((await select(shapeSql))[0]?.[0]), await columns(tableOf(copy)));
    const table = quoteTable(dialect, tableOf(copy));
    const [row = []] = await select(`SELECT ${censusSql(dialect, keys)}, (${shapeSql}) FROM ${table}`);
    const [found, { rows, checksum, sources = [] }] = [censusOf(row, keys), shapeOf(row[2])];
    const hasOtherKeys = found.rows > 0 && found.checksum && checksum && found.checksum.sum !== checksum.sum;
    return found.rows === rows && !hasOtherKeys && sources.length < 2;
  }

  async forgetRepair(topic: string): Promise<void> {
    this.#cache.delete(this.#stateOf(topic));
    await this.table.update(`id LIKE '${this.#stateOf(topic).id}-%'`, { begun_repair: 0n });
  }

  /** Returns the tables of a topic. An earlier release may have filled one without noting it. */
  async of(topic: string): Promise<Copy[]> {
    const { id, repairId } = this.#stateOf(topic);
    const noted = await this.table.select(
      `id LIKE '${id}-%' AND (routing = '${this.#routing}' OR begun_repair = ${repairId})`,
    );
    const likely = noted.length === 0 && this.#likelyTables().get(topic);
    return likely ? [await this.load(topic, likely)] : noted;
  }

  /** Returns another topic that has rows in the same table. A topic that was created again counts as the same one. */
  async otherTopicIn(copy: Copy): Promise<string | undefined> {
    const table = tableOf(copy);
    for (const one of await this.table.select(`id LIKE '%-${idOf(table.schema, table.name)}'`))
      if (one.topic !== copy.topic || (one.topic_id !== copy.topic_id && one.consumer_group !== copy.consumer_group))
        return one.topic;
    return [...this.#likelyTables()].find(
      ([topic, likely]) => topic !== copy.topic && likely && isCopyIn(copy, likely),
    )?.[0];
  }

  #likelyTables(): Map<string, TableName | undefined> {
    const { host, config, session } = this.#scope;
    const { dialect } = session.database;
    return new Map(
      Array.from(host.routes(), ([topic, routed]) => [
        topic,
        routed === undefined ? undefined : likelyTable(topic, routed, config, dialect),
      ]),
    );
  }

  #stateOf(topic: string): TopicState {
    return this.#scope.writers.topics.get(topic) as TopicState;
  }
}

function isCopyIn(copy: Copy, { schema = '', name }: TableName): boolean {
  return copy.table_name === name && copy.schema_name === schema;
}

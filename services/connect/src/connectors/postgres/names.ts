// The lists name tables and columns, but mean the objects. The offsets therefore keep the names that these have had.
import type pg from 'pg';
import type { SourceContext, SourceItem } from '../../api/connector.ts';
import { ConnectError } from '../../api/errors.ts';
import type { SourceFields } from '../../api/record.ts';
import { isTableOfSink } from '../sql/own-tables.ts';
import { fullName, type Kin, readKin, readSchemas } from './catalog.ts';
import {
  checkFuture,
  checkUnmatched,
  type Entry,
  type Exposed,
  entriesOf,
  type ListKind,
  literalOf,
  meantBy,
} from './lists.ts';
import type { Relation } from './pgoutput.ts';
import type { Config } from './settings.ts';

type Table = Pick<Relation, 'id' | 'schema' | 'name'>;
type Name = readonly [schema: string, table: string];

/** Each list has the current name first, which is empty for a dropped column. */
interface Past {
  readonly own: readonly Name[];
  /** The names of the partitioned tables to which it has belonged. */
  readonly above: readonly Name[];
  /** Set if only its columns suggest these tables. */
  readonly isPresumed?: true | undefined;
  /** The names of other tables that have the same columns: those from which it inherits, and its partitions. */
  readonly related: readonly Name[];
  /** By the numbers of the columns. Without a list of columns, only partitioned tables have them. */
  readonly columns: Readonly<Record<number, readonly string[]>>;
}

const noPast: Past = { own: [], above: [], related: [], columns: {} };

const union = <T>(...lists: readonly (readonly T[] | undefined)[]): T[] => [
  ...new Map(lists.flatMap((list) => list ?? []).map((one) => [JSON.stringify(one), one])).values(),
];
const dotted = (names: readonly Name[]): string[] => names.map((name) => name.join('.'));
const qualified = ({ own, above, related }: Past, columns: readonly string[]): string[] =>
  dotted([...own, ...above, ...related]).flatMap((table) => columns.map((column) => `${table}.${column}`));

/** Decides which tables and columns are captured. */
export class Names {
  /** Set when a schema is renamed, which can select tables whose rows the stream is discarding. */
  hasRenamedSchema = false;
  /** The entries that name a table that does not exist yet. */
  unmatched: readonly Entry[] = [];
  readonly #context: SourceContext<Config>;
  readonly #entries: readonly Entry[];
  readonly #hasColumns: boolean;
  readonly #system: string;
  readonly #tables = new Map<number, Past>();
  readonly #changed = new Map<number | undefined, SourceItem>();
  #partitioned: readonly Kin[] = [];
  #schemas: Record<number, readonly string[]>;
  /** The entries that have ever matched. The log can still have the changes of what has been dropped since. */
  #matched: readonly string[];
  #storedText: unknown;

  /** `system` identifies the server, in which alone the ids have a meaning. */
  constructor(context: SourceContext<Config>, system: string) {
    this.#context = context;
    this.#entries = entriesOf(context.config);
    this.#hasColumns = this.#entries.some(({ kind }) => kind === 'column');
    this.#system = system;
    const offset = context.offsets.get(this.#partition(undefined));
    const stored = offset?.__system === system ? JSON.parse(String(offset.__names)) : {};
    this.#schemas = stored.schemas ?? {};
    this.#matched = stored.matched ?? [];
    this.#storedText = offset?.__names;
  }

  isSelected(table: Table): boolean {
    const { own } = this.#pastWith(table);
    const isIncluded = this.#includes('table', dotted(own)) && this.#includes('schema', own.map(schemaOf));
    return isIncluded && this.excludedAs(table) === undefined && !isTableOfSink(table.name);
  }

  /** Returns the name by which the table is excluded. An include list that spells out its name ends its past. */
  excludedAs(table: Table): string | undefined {
    const { own, above, isPresumed } = this.#pastWith(table);
    const isSpelledOut = this.#isSpelledOut('table', fullName(table));
    const names = isSpelledOut ? [...own.slice(0, 1), ...(isPresumed ? [] : above)] : [...own, ...above];
    return names
      .find((name) => this.#excludes('schema', [schemaOf(name)]) || this.#excludes('table', dotted([name])))
      ?.join('.');
  }

  /** Whether values have the column. `number` identifies it if its name is not the one that the catalog had last. */
  isIncluded(table: Table, name: string, number?: number): boolean {
    if (!this.#hasColumns) return true;
    const past = this.#pastWith(table);
    const known = number ? past.columns[number] : Object.values(past.columns).find(([now]) => now === name);
    const isSpelledOut = this.#isSpelledOut('column', `${fullName(table)}.${name}`);
    const names = qualified(past, union([name], isSpelledOut ? [] : known));
    return this.#includes('column', names) && !this.#excludes('column', names);
  }

  /**
   * Returns the positions in a change that are left out. The log has no numbers of columns, and its names can be ones
   * that the catalog never showed. So a hidden column is also looked for in the positions that it can have had.
   * `sent` has the columns that changes contain now, and is undefined if the table has been dropped.
   */
  hiddenPositions(relation: Relation, sent: readonly { name: string; number: number }[] | undefined): Set<number> {
    const names = relation.columns.map(({ name }) => name);
    const isKnown = sent?.length === names.length && sent.every(({ name }, i) => name === names[i]);
    const hidden = new Set(names.flatMap((name, i) => (this.isIncluded(relation, name) ? [] : i)));
    const known = Object.entries(this.#pastWith(relation).columns).map(([number, all]) => {
      return { number: Number(number), all, isHidden: !this.isIncluded(relation, all[0] ?? '', Number(number)) };
    });
    const visible = new Set(known.flatMap(({ all, isHidden }) => (isHidden ? [] : all)));
    for (const { number, all } of known.filter(({ isHidden }) => isHidden && !isKnown)) {
      const first = sent?.filter((one) => one.number < number).length ?? 0;
      const positions = [...names.keys()].slice(first, number);
      const suspects = positions.filter((i) => all.includes(names[i] as string) || !visible.has(names[i] as string));
      const mustBeThere = suspects.length === 0 && sent?.some((one) => one.number === number);
      for (const position of mustBeThere ? positions : suspects) hidden.add(position);
    }
    return hidden;
  }

  /** Reads the names of all tables, and throws if an entry matches nothing. */
  async readAll(client: pg.Client): Promise<void> {
    if (this.#entries.length === 0) return;
    const tables = await this.#read(client, undefined);
    const ids = new Set(tables.map(({ id }) => id));
    const pasts = [...this.#tables].filter(([id]) => ids.has(id)).map(([, past]) => past);
    const names: Record<ListKind, string[]> = {
      schema: Object.values(this.#schemas).flat(),
      table: pasts.flatMap(({ own }) => dotted(own)),
      column: pasts.flatMap((past) => qualified(past, Object.values(past.columns).flat())),
    };
    const idOf = ({ kind, pattern }: Entry): string => `${kind} ${pattern}`;
    const found = this.#entries.filter((one) => this.#matched.includes(idOf(one)) || names[one.kind].some(one.matches));
    this.#matched = found.map(idOf);
    this.unmatched = this.#entries.filter((entry) => !found.includes(entry));
    const exposed = this.unmatched.length === 0 ? [] : tables.flatMap((table) => this.#exposed(table));
    for (const entry of this.unmatched) {
      // A table with an offset is not a future one. Up to 0.9.1, its new name was not noted.
      const table = literalOf(entry).split('.', 2).join('.');
      checkUnmatched(entry, names.schema, this.#offsetOf(table) ? [table] : names.table);
      checkFuture(entry, exposed);
    }
    this.#storeSchemas();
  }

  /** Reads the names of a table that appears in the log, and notes the names that it has there. */
  async readOne(client: pg.Client, relation: Relation): Promise<void> {
    if (this.#entries.length === 0 || this.#isKnown(relation)) return;
    const { id, schema, name, columns } = relation;
    const table = (await this.#read(client, id)).find((one) => one.id === id);
    const past = this.#pastOf(id);
    const own = union<Name>(past.own, [[schema, name]]);
    const numbers = Object.keys(table?.columns ?? {}).map(Number);
    // The positions tell the numbers unless a column has been dropped or is left out.
    const isAligned = numbers.length === columns.length && numbers.at(-1) === numbers.length;
    const earlier = (isAligned ? columns : []).map((one, i) => [i + 1, union(past.columns[i + 1], [one.name])]);
    // A table that was created and dropped within the backlog is taken for a partition of one with its columns.
    const parents = past.own.length > 0 ? [] : this.#partitionedWith(columns.map((one) => one.name));
    const above = union(past.above, ...parents.map((one) => this.#pastOf(one.id).own));
    this.#remember(id, { ...past, own, above, columns: { ...past.columns, ...Object.fromEntries(earlier) } });
    this.#storeSchemas();
    // The next survey would come too late for a new table that an entry misses.
    const exposed = table ? this.#exposed(table) : [];
    const isNamed = (entry: Entry): boolean => literalOf(entry).startsWith(`${fullName(relation)}.`);
    if (this.unmatched.some((entry) => isNamed(entry) || meantBy(entry, exposed))) await this.readAll(client);
  }

  /** Appends the offsets that have changed. */
  drain(items: SourceItem[]): void {
    if (this.#changed.size === 0) return;
    for (const item of this.#changed.values()) items.push(item);
    this.#changed.clear();
  }

  #isKnown(relation: Relation): boolean {
    const { own, columns } = this.#pastOf(relation.id);
    const names = new Set(Object.values(columns).map(([now]) => now));
    const hasColumns = !this.#hasColumns || relation.columns.every(({ name }) => names.has(name));
    return hasColumns && own[0]?.join('.') === fullName(relation);
  }

  #exposed(kin: Kin): Exposed[] {
    const table = this.#tableOf(kin);
    if (!this.isSelected(table)) return [];
    const columns = Object.values(kin.columns).filter((name) => this.isIncluded(table, name));
    return [{ ...table, names: [kin.name, kin.firstName ?? kin.name], columns }];
  }

  #partitionedWith(columns: readonly string[]): Kin[] {
    return this.#partitioned.filter((parent) => {
      const names = Object.values(parent.columns);
      return columns.length === names.length && columns.every((name) => names.includes(name));
    });
  }

  /** The catalog does not say from which table a partition was detached, so its columns decide before its capture. */
  #presumedParents(kin: Kin | undefined): number[] {
    if (!kin?.seemsDetached) return [];
    const table = this.#tableOf(kin);
    const name = fullName(table);
    if (this.#pastOf(kin.id).above.length > 0 || this.#offsetOf(name)?.__memory !== undefined) return [];
    const alike = this.#partitionedWith(Object.values(kin.columns));
    const roots = alike.filter(({ isPartition, seemsDetached }) => !isPartition && !seemsDetached);
    const excluded = roots.flatMap((one) => this.excludedAs(this.#tableOf(one)) ?? []);
    const isOpen = this.isSelected(table) && !this.#isSpelledOut('table', name);
    if (isOpen && excluded.length > 0 && excluded.length < roots.length) {
      const list = this.#context.config['table.include.list'];
      throw new ConnectError(
        `${name} may have been a partition of the excluded table ${excluded[0]}: add it to table.exclude.list, ` +
          `or capture it with \`table.include.list=${[...(list.length > 0 ? list : ['.*']), name]}\``,
      );
    }
    return roots.map(({ id }) => id);
  }

  async #read(client: pg.Client, id: number | undefined): Promise<Kin[]> {
    const tables = await readKin(client, id, this.#hasColumns);
    const schemas = await readSchemas(client, id === undefined ? undefined : tables.map(({ schemaId }) => schemaId));
    const known = this.#schemas;
    if (id === undefined) this.#schemas = {};
    for (const schema of schemas) {
      this.hasRenamedSchema ||= (known[schema.id]?.[0] ?? schema.name) !== schema.name;
      this.#schemas[schema.id] = union([schema.name], known[schema.id]);
    }
    if (id === undefined) this.#partitioned = tables.filter(({ isPartitioned }) => isPartitioned);
    const kin = new Map([...this.#partitioned, ...tables].map((table) => [table.id, table]));
    const pasts = new Map([...kin.values()].map((table) => [table.id, this.#withCurrentNames(table)]));
    for (const table of tables.filter((one) => id === undefined || one.id === id)) {
      const past = pasts.get(table.id) as Past;
      const presumed = [table.id, ...table.parents].flatMap((one) => this.#presumedParents(kin.get(one)));
      const parents = [...table.parents, ...presumed];
      const namesOf = (ids: readonly number[]): Name[] => ids.flatMap((one) => pasts.get(one)?.own ?? []);
      // A column has the same name in all of these tables, but not the same number.
      const formerNames = (name: string | undefined): string[] =>
        parents.flatMap((one) => {
          const [number] = Object.entries(kin.get(one)?.columns ?? {}).find(([, now]) => now === name) ?? [];
          return pasts.get(one)?.columns[Number(number)] ?? [];
        });
      const columns = Object.entries(past.columns).map(([number, all]) => [number, union(all, formerNames(all[0]))]);
      const inherited = table.parents.flatMap((one) => pasts.get(one)?.above ?? []);
      const above = union(past.above, table.isPartition ? [...namesOf(parents), ...inherited] : namesOf(presumed));
      const isPresumed = (!table.isPartition && (past.isPresumed || presumed.length > 0)) || undefined;
      const related = namesOf([...(table.isPartition ? [] : table.parents), ...table.partitions]);
      this.#remember(table.id, { own: past.own, above, isPresumed, related, columns: Object.fromEntries(columns) });
    }
    return tables;
  }

  #withCurrentNames({ id, schemaId, name, columns }: Kin): Past {
    const past = this.#pastOf(id);
    const own = (this.#schemas[schemaId] ?? []).map((schema): Name => [schema, name]);
    const numbers = Object.keys({ ...past.columns, ...columns }).map(Number);
    const now = numbers.map((number) => [number, union([columns[number] ?? ''], past.columns[number])]);
    return { ...past, own: union(own, past.own), columns: Object.fromEntries(now) };
  }

  /** Only a table that an entry matches has an offset. */
  #remember(id: number, past: Past): void {
    const old = this.#pastOf(id);
    this.#tables.set(id, past);
    const text = JSON.stringify({ ...past, related: [] });
    if (text === JSON.stringify({ ...old, related: [] })) return;
    const tables = [...past.own, ...past.above];
    const columns = qualified(past, Object.values(past.columns).flat());
    const names = { schema: tables.map(schemaOf), table: dotted(tables), column: columns };
    if (this.#entries.some(({ kind, matches }) => names[kind].some(matches))) this.#store(id, text);
  }

  #storeSchemas(): void {
    const text = JSON.stringify({ schemas: this.#schemas, matched: this.#matched });
    if (text !== this.#storedText) this.#store(undefined, text);
    this.#storedText = text;
  }

  #store(id: number | undefined, text: string): void {
    this.#changed.set(id, { partition: this.#partition(id), offset: { __names: text, __system: this.#system } });
  }

  #offsetOf(table: string): SourceFields | undefined {
    return this.#context.offsets.get({ server: this.#context.config['topic.prefix'], table });
  }

  #tableOf({ id, schemaId, name }: Kin): Table {
    return { id, schema: this.#schemas[schemaId]?.[0] ?? '', name };
  }

  #partition(id: number | undefined): SourceFields {
    return { server: this.#context.config['topic.prefix'], names: id ?? 'schemas' };
  }

  #pastOf(id: number): Past {
    if (this.#entries.length === 0) return noPast;
    let past = this.#tables.get(id);
    if (past === undefined) {
      const offset = this.#context.offsets.get(this.#partition(id));
      past = offset?.__system === this.#system ? (JSON.parse(String(offset.__names)) as Past) : noPast;
      this.#tables.set(id, past);
    }
    return past;
  }

  #pastWith({ id, schema, name }: Table): Past {
    const past = this.#pastOf(id);
    const schemas = past.own.length > 0 ? undefined : Object.values(this.#schemas).find(([now]) => now === schema);
    const own = (schemas ?? [schema]).map((one): Name => [one, name]);
    return { ...past, own: union(own, past.own) };
  }

  #listed(setting: Entry['setting']): Entry[] {
    return this.#entries.filter((entry) => entry.setting === setting);
  }

  #includes(kind: ListKind, names: readonly string[]): boolean {
    const entries = this.#listed(`${kind}.include.list`);
    return entries.length === 0 || entries.some(({ matches }) => names.some(matches));
  }

  #excludes(kind: ListKind, names: readonly string[]): boolean {
    return this.#listed(`${kind}.exclude.list`).some(({ matches }) => names.some(matches));
  }

  #isSpelledOut(kind: ListKind, name: string): boolean {
    return this.#listed(`${kind}.include.list`).some((entry) => literalOf(entry).toLowerCase() === name.toLowerCase());
  }
}

const schemaOf = ([schema]: Name): string => schema;

import { isDeepStrictEqual } from 'node:util';
import type pg from 'pg';
import { type CatalogColumn, type Definition, sqlName } from './catalog.ts';
import { quoteName, quoteText } from './client.ts';
import { copyOut } from './copy.ts';
import type { Tuple } from './pgoutput.ts';
import type { SurveyedTable } from './survey.ts';
import { parseCopyRow } from './text.ts';

/** A sort would read the rest of the table for each part of it. */
const keyOrder = 'SET LOCAL enable_sort = off';
const fileOrder = `SET LOCAL synchronize_seqscans = off; SET LOCAL max_parallel_workers_per_gather = 0;
  SET LOCAL enable_seqscan = on; SET LOCAL enable_indexscan = off; SET LOCAL enable_bitmapscan = off`;

/** Reads a table in one snapshot, and continues in another session of it after an interruption. */
export class TableScan {
  readonly surveyed: SurveyedTable;
  /** The positions of the key that orders the rows. Without one, no other snapshot can continue the scan. */
  readonly order: readonly number[];
  /** The number of rows that have been yielded. */
  count = 0;
  readonly #key: readonly CatalogColumn[];
  #lastKey: Tuple | undefined;
  #lastAddress: Tuple[number];

  constructor(surveyed: SurveyedTable) {
    this.surveyed = surveyed;
    this.#key = surveyed.order;
    this.order = this.#key.map((column) => surveyed.columns.indexOf(column));
  }

  /** Whether the snapshot sees the table as the survey did, apart from migrations that have left no difference. */
  matches(then: Definition | undefined): boolean {
    const essence = (table: Definition): unknown => {
      const columns = table.columns.map((column) => ({ ...column, xid: null }));
      return { ...table, columns, lastNumber: null, filesXid: null };
    };
    return then !== undefined && isDeepStrictEqual(essence(then), essence(this.surveyed.definition));
  }

  /**
   * Whether the table still gives the same rows in the same order, as it does with further columns or constraints. One
   * that has been rewritten, for example, appears empty to an older snapshot.
   */
  survives(now: Definition | undefined): boolean {
    const { definition } = this.surveyed;
    const essence = ({ schema, name, files, links, membership, columns }: Definition): unknown[] => [
      [schema, name, files, links, membership],
      columns
        .filter(({ number }) => number <= definition.lastNumber)
        .map((one) => [one.number, one.name, one.type, one.collation, one.isReadable, one.orderIndex]),
    ];
    return (
      now !== undefined &&
      isDeepStrictEqual(essence(now), essence(definition)) &&
      definition.columns.every(({ labels }, i) => now.columns[i]?.labels.startsWith(labels))
    );
  }

  /** Yields the remaining rows. `after` is the last key of earlier snapshots, as a JSON array. */
  rows(client: pg.Client, after: string | null): AsyncGenerator<Tuple[]> {
    return this.order.length > 0 ? this.#byKey(client, after) : this.#byAddress(client);
  }

  async *#byKey(client: pg.Client, after: string | null): AsyncGenerator<Tuple[]> {
    const names = this.#key.map(({ name }) => quoteName(name));
    const last: string[] = this.#lastKey ?? JSON.parse(after ?? '[]');
    const bounds = last.map((text, i) => `${quoteText(text)}::${this.#key[i]?.sqlType}`);
    const rest = `${last.length > 0 ? `AND (${names}) > (${bounds})` : ''} ORDER BY ${names}`;
    await client.query(keyOrder);
    for await (const tuples of this.#select(client, [], rest)) {
      this.#lastKey = this.order.map((position) => tuples.at(-1)?.[position]);
      yield tuples;
    }
  }

  /** Partitions share their addresses, and a grant of columns hides them. The server then has to skip the rows. */
  async *#byAddress(client: pg.Client): AsyncGenerator<Tuple[]> {
    const { id, isPartitioned } = this.surveyed.definition;
    await client.query(fileOrder);
    const { rowCount } = await client.query(`SELECT WHERE has_table_privilege(${id}::oid, 'SELECT')`);
    const hasAddresses = !isPartitioned && rowCount === 1;
    const last = hasAddresses && this.#lastAddress;
    const rest = last ? `AND ctid > ${quoteText(last)}` : `OFFSET ${this.count}`;
    for await (const tuples of this.#select(client, hasAddresses ? ['ctid'] : [], rest)) {
      this.#lastAddress = hasAddresses ? tuples.at(-1)?.at(-1) : undefined;
      yield hasAddresses ? tuples.map((tuple) => tuple.slice(0, -1)) : tuples;
    }
  }

  async *#select(client: pg.Client, further: readonly string[], rest: string): AsyncGenerator<Tuple[]> {
    const { definition, columns, filter } = this.surveyed;
    const names = [...columns.map(({ name }) => quoteName(name)), ...further];
    const sql = `COPY (SELECT ${names} FROM ${sqlName(definition)} WHERE (${filter}) ${rest}) TO STDOUT`;
    for await (const tuples of copyOut(client, sql, parseCopyRow)) {
      this.count += tuples.length;
      yield tuples;
    }
  }
}

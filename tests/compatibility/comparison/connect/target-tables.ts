import type { TestDatabase } from '../../../connect/database/databases.ts';
import type { PostgresServer } from '../../../connect/database/postgres-server.ts';
import type { Observations } from '../compare.ts';
import { refused } from './attempt.ts';
import type { SourceTable, TableCase } from './table-cases.ts';

/**
 * PostgreSQL judges whether a stored text is another value than the source's. A text that it cannot read as the type of
 * the source, such as the number for a date, does not count as changed.
 */
const lossFunction = `
  CREATE OR REPLACE FUNCTION loss(type text, source text, stored text) RETURNS text LANGUAGE plpgsql AS $$
  DECLARE same boolean;
  BEGIN
    IF type ~ '^(time|date|interval)' AND stored ~ '^[{]?-?[0-9,]+[}]?$' THEN RETURN ''; END IF;
    IF type ~ '^(int[248]|numeric|money|oid|generated_domain)[^[]*$' THEN
      same = translate(source, '$,', '')::numeric = translate(stored, '$,', '')::numeric;
    ELSE
      EXECUTE format('SELECT %2$L::%1$s::text = %3$L::%1$s::text', type, source, stored) INTO same;
    END IF;
    IF same THEN RETURN ''; END IF;
    IF type ~ '^time[^[]*$' AND stored ~ ':' AND source || stored !~ 'infinity' THEN
      type = replace(type, 'timetz', 'time');
      EXECUTE format('SELECT abs(extract(epoch FROM %2$L::%1$s - %3$L::%1$s)) < 1', type, source, stored) INTO same;
    END IF;
    RETURN CASE WHEN same THEN ' (rounded time)' ELSE ' (changed)' END;
  EXCEPTION WHEN OTHERS THEN RETURN '';
  END $$`;

const queries: Readonly<Record<string, { readonly types: string; readonly text: string }>> = {
  PostgreSQL: {
    types: `SELECT attrelid::regclass AS name, format_type(atttypid, atttypmod) AS type
      FROM pg_attribute WHERE attname = 'v'`,
    text: 'v::text',
  },
  MariaDB: {
    types: "SELECT table_name AS name, column_type AS type FROM information_schema.columns WHERE column_name = 'v'",
    text: "IF(charset(concat(v)) = 'binary', concat(char(92 USING ascii), 'x', hex(v)), CONVERT(v USING utf8mb4)) COLLATE utf8mb4_bin",
  },
  SQLite: {
    types: "SELECT t.name, c.type FROM sqlite_schema t, pragma_table_info(t.name) c WHERE c.name = 'v'",
    text: "iif(typeof(v) = 'blob', '\\x' || hex(v), iif(typeof(v) = 'real', quote(v), CAST(v AS text)))",
  },
};

/** Creates and reads the tables that the sink fills. */
export class TargetTables {
  readonly #databases: Readonly<Record<string, TestDatabase>>;
  readonly #sources: readonly SourceTable[];
  readonly #cases: readonly TableCase[];

  constructor(databases: Record<string, TestDatabase>, sources: readonly SourceTable[], cases: readonly TableCase[]) {
    this.#databases = databases;
    this.#sources = sources;
    this.#cases = cases;
  }

  async create(prefix: string): Promise<void> {
    for (const [name, database] of Object.entries(this.#databases)) {
      const statements = this.#cases.flatMap(({ product, target }, i) =>
        product === name && target ? `CREATE TABLE ${prefix}_${i} (id int, v ${target})` : [],
      );
      while (statements.length > 0) await database.query(statements.splice(0, name === 'SQLite' ? 1 : 200).join(';'));
    }
  }

  /** Observes the type of the column, the stored text and its loss for each value. */
  async read(prefix: string, firstId: number): Promise<Observations> {
    const stored = await this.#stored(prefix);
    const cells = this.#cases.flatMap(({ source, rows, converter, format, product, target, evolves }, i) => {
      const { type, values, isJson } = this.#sources[source]!;
      const route = `as ${isJson ? 'foreign' : converter} ${format} into ${evolves ? 'evolving ' : ''}${product}`;
      return rows.map((row) => ({
        key: `${type} ${JSON.stringify(values[row])} ${route} ${target ?? 'created'}`,
        ...{ type, source: values[row], ...stored.get(`${prefix}_${i} ${firstId + row}`) },
      }));
    });
    const judge = this.#databases.PostgreSQL as PostgresServer;
    await judge.query(lossFunction);
    const losses = await judge.query(
      'SELECT loss(type, source, text) FROM json_to_recordset($1) AS cell(type text, source text, text text)',
      [JSON.stringify(cells)],
    );
    return Object.fromEntries(
      cells.map(({ key, column, text }, i) => [
        key,
        column ? `${column} ${JSON.stringify(text)}${losses[i]!.loss}` : refused,
      ]),
    );
  }

  async #stored(prefix: string): Promise<Map<string, { column: string; text: unknown }>> {
    const stored = new Map<string, { column: string; text: unknown }>();
    for (const [product, database] of Object.entries(this.#databases)) {
      const { types, text } = queries[product]!;
      const selects = (await database.query<{ name: string; type: string }>(types))
        .filter(({ name }) => name.startsWith(`${prefix}_`))
        .map(({ name, type }) => `SELECT '${name}' AS name, '${type}' AS type, id, ${text} AS text FROM ${name}`);
      while (selects.length > 0)
        for (const row of await database.query(selects.splice(0, 100).join(' UNION ALL ')))
          stored.set(`${row.name} ${row.id}`, {
            column: String(row.type),
            text: row.text && String(row.text).replaceAll('\0', '␀'),
          });
    }
    return stored;
  }
}

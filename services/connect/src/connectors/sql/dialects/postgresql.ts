import type pg from 'pg';
import { ConnectError, DataError, RetriableError } from '../../../api/errors.ts';
import { connect, isTransient, type Login } from '../../postgres/client.ts';
import { numericSize, parseBytes } from '../../postgres/text.ts';
import { type Database, type Dialect, type Kind, quoteTable, type Rows } from '../database.ts';
import { onConflict, quoted, timeText } from './common.ts';

const types: Readonly<Record<Kind, readonly [name: string, oid: number]>> = {
  boolean: ['boolean', 16],
  int16: ['smallint', 21],
  int32: ['integer', 23],
  int64: ['bigint', 20],
  float: ['real', 700],
  double: ['double precision', 701],
  decimal: ['numeric', 1700],
  string: ['text', 25],
  bytes: ['bytea', 17],
  date: ['date', 1082],
  time: ['time', 1083],
  timestamp: ['timestamp', 1114],
  timestamptz: ['timestamptz', 1184],
  json: ['jsonb', 3802],
  uuid: ['uuid', 2950],
};
const kinds = new Map(Object.entries(types).map(([kind, [, oid]]) => [oid, kind as Kind]));

const dialect: Dialect = {
  quote: (name) => quoted(name, '"', Buffer.byteLength(name) > 63),
  fold: (name) => name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase()),
  parameter: (number) => `$${number}`,
  typeName: ({ kind, items }) => (items ? `${types[items][0]}[]` : types[kind][0]),
  onConflict,
  // A deferred constraint would fail the commit without identifying its row.
  begin: 'BEGIN; SET CONSTRAINTS ALL IMMEDIATE',
  forUpdate: 'FOR UPDATE',
  tables: `SELECT nspname, relname, CASE WHEN relkind IN ('v', 'm') THEN 'VIEW' ELSE 'TABLE' END
    FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relkind IN ('r', 'p', 'f', 'v', 'm') AND NOT relispartition AND nspname !~ '^(pg_|information_schema$)'`,
  timeOf: (column) => column,
  time: timeText,
  wholeSecondBefore: (delayMs) => `date_trunc('second', now() - interval '${delayMs} milliseconds')`,
};

const columnsSql = `
  SELECT attname, attnum = ANY (indkey), typcategory, CASE WHEN typname IN ('int2', 'int4', 'int8') THEN typlen END
  FROM pg_attribute JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_index ON indrelid = attrelid AND indisprimary
  WHERE attrelid = to_regclass($1) AND attnum > 0`;

/** Invalid data, a constraint, an exception of a trigger, an exceeded limit, or a reserved or repeated column name. */
const refusal = /^(?:2[123]|44|P0001|54|42701)/;

export async function openPostgresql(
  login: Login,
  searchPath: string | undefined,
  signal: AbortSignal,
): Promise<Database> {
  const getTypeParser = (oid: number) => (kinds.get(oid) === 'bytes' ? parseBytes : String);
  const client = await connect(login, signal, { types: { getTypeParser } as pg.CustomTypesConfig });
  const query = (text: string, values: readonly unknown[] = []) =>
    client.query({ text, values: [...values], rowMode: 'array' }).catch((error: pg.DatabaseError) => {
      const Failure = isTransient(error) ? RetriableError : refusal.test(error.code ?? '') ? DataError : ConnectError;
      // The error is not kept as the cause, because its detail has the whole row.
      throw new Failure(`PostgreSQL: ${error.message}`);
    });
  if (searchPath) await query("SELECT set_config('search_path', $1, false)", [searchPath]);
  return {
    dialect,
    run: async (sql, values) => (await query(sql, values)).rowCount ?? 0,
    select: async (sql, values) => (await query(sql, values)).rows,
    async *stream(sql, values, batchRows) {
      await query('BEGIN READ ONLY');
      await query(`DECLARE result NO SCROLL CURSOR FOR ${sql}`, values);
      for (let count = batchRows; count === batchRows; ) {
        const { fields, rows } = await query(`FETCH ${batchRows} FROM result`);
        count = rows.length;
        if (count > 0) yield { columns: fields.map(columnOf), rows };
      }
      await query('COMMIT');
    },
    async columns(table) {
      const { rows } = await query(columnsSql, [quoteTable(dialect, table)]);
      return rows.map(([name, isKey, category, bytes]) => ({
        name,
        isKey: isKey === 't',
        isArray: category === 'A',
        integerBits: bytes === null ? undefined : 8 * Number(bytes) - 1,
        retype: (type) => `ALTER ${dialect.quote(name)} TYPE ${type}`,
      }));
    },
    close: () => client.end(),
  };
}

function columnOf({ name, dataTypeID, dataTypeModifier }: pg.FieldDef): Rows['columns'][number] {
  const kind = kinds.get(dataTypeID) ?? 'string';
  return { name, kind, ...(kind === 'decimal' && dataTypeModifier >= 0 && numericSize(dataTypeModifier)) };
}

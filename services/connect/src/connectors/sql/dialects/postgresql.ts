import { randomUUID } from 'node:crypto';
import type pg from 'pg';
import { ConnectError, DataError, RetriableError } from '../../../api/errors.ts';
import { connect, findsRow, isAtWork, isTransient, type Login } from '../../postgres/client.ts';
import { readDefaults } from '../../postgres/defaults.ts';
import { mapArrayText, parseBytes, parseMoney } from '../../postgres/text.ts';
import {
  type Database,
  type Dialect,
  ForeignKeyError,
  NullError,
  PrivilegeError,
  quoteTable,
  type Rows,
  UniqueError,
} from '../database.ts';
import { onConflict, quoted, timeText, type Use } from './common.ts';
import { constraintsOf } from './postgresql-constraints.ts';
import { StatelessSession } from './postgresql-session.ts';
import { columnsSql, oids, resultColumn, tableColumn, typeName } from './postgresql-types.ts';

/** Begins the names of the sessions that write nothing, so that polling need not wait for their transactions. */
export const readerName = 'naru-connect-reader';

const dialect: Dialect = {
  quote: (name) => quoted(name, '"', Buffer.byteLength(name) > 63),
  fold: (name) => name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase()),
  parameter: (number) => `$${number}`,
  typeName,
  hash: (columns) => `hashtext(ROW(${columns})::text)`,
  hasWritingQueries: true,
  values: 'OVERRIDING SYSTEM VALUE VALUES',
  ignoreForeignKeys: 'session_replication_role = replica',
  onConflict,
  whereFirst: (table, condition) =>
    `WHERE (tableoid, ctid) = (SELECT tableoid, ctid FROM ${table} WHERE ${condition} LIMIT 1)`,
  // Some types have no equality, and others equate different values. The rest can use an index.
  identical: ({ name, declared, type }, mark) =>
    type.kind === 'integer' || type.syntax === 'uuid'
      ? `${dialect.quote(name)} = ${mark}`
      : `${dialect.quote(name)}::text = ${mark}::${declared}::text`,
  transaction(idleMs) {
    const limit = idleMs === 0 ? '' : `; SET LOCAL idle_in_transaction_session_timeout = ${idleMs}`;
    // A deferred constraint would fail the commit without identifying its row.
    return { begin: [`BEGIN; SET CONSTRAINTS ALL IMMEDIATE${limit}`] };
  },
  locks(ids) {
    const keys = ids.map((id) => BigInt.asIntN(64, BigInt(`0x${id}`)));
    return { take: `SELECT least(count(pg_advisory_xact_lock(id)), 1) FROM unnest('{${keys}}'::bigint[]) id` };
  },
  currentUser: 'SELECT quote_ident(current_user)',
  forUpdate: 'FOR UPDATE',
  tables: `SELECT nspname, relname, CASE WHEN relkind IN ('v', 'm') THEN 'VIEW' ELSE 'TABLE' END
    FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relkind IN ('r', 'p', 'f', 'v', 'm') AND NOT relispartition AND nspname !~ '^(pg_|information_schema$)'`,
  timeOf: (column) => column,
  time: timeText,
  now: 'SELECT floor(extract(epoch FROM now()))',
};

/** Invalid data, a constraint, an exception of a trigger, an exceeded limit, or a reserved or repeated column name. */
const refusal = /^(?:2[123]|44|P0001|54|42701)/;
/** These routines use the same codes for a missing partition and for exhausted sequences and transaction ids. */
const targetFault = /^(?:ExecFindPartition|nextval_internal|GetNewTransactionId|GetNewMultiXactId|mdextend)$/;
const idleTimeout = '25P03';
const [moneyOid, moneyArrayOid] = [790, 791];

/** The error is not kept as the cause, because its detail has the whole row. */
function fail(error: pg.DatabaseError): never {
  const { code = '', routine = '', where = '' } = error;
  const text = `PostgreSQL: ${error.message}`;
  // The input functions of some types report a violation of the protocol or a syntax error.
  if (/^(?:08P01|42|0A|XX000)/.test(code) && /^[^\n"]*\$\d+(?: = |$)/.test(where)) throw new DataError(text);
  if (isTransient(error) || code === idleTimeout) throw new RetriableError(text);
  if (code === '23505' || code === '23P01') throw new UniqueError(text);
  if (code === '23503' || code === '23001') throw new ForeignKeyError(text);
  if (code === '23502') throw new NullError(text, error.column);
  if (code === '42501') throw new PrivilegeError(text);
  throw refusal.test(code) && !targetFault.test(routine) ? new DataError(text) : new ConnectError(text);
}

async function publicationOfNewTables(select: Database['select'], schema?: string): Promise<string | undefined> {
  // Publications of schemas came with version 15, and some compatible servers have no publications at all.
  const has = async (catalog: string): Promise<boolean> =>
    (await select('SELECT 1 FROM pg_class WHERE relname = $1', [catalog])).length > 0;
  if (!(await has('pg_publication'))) return undefined;
  // The catch-all publication of change capture has no other reader, and capture skips the tables of a sink.
  const names = await select("SELECT pubname FROM pg_publication WHERE puballtables AND pubname !~ '_naru_all$'");
  if (await has('pg_publication_namespace')) {
    const sql = `SELECT pubname FROM pg_publication p JOIN pg_publication_namespace ON pnpubid = p.oid
      JOIN pg_namespace n ON n.oid = pnnspid WHERE nspname = coalesce($1, current_schema())`;
    names.push(...(await select(sql, [schema ?? null])));
  }
  return names[0]?.toString();
}

function columnOf(field: pg.FieldDef): Rows['columns'][number] {
  const column = resultColumn(field);
  const hasDigits = column.kind.startsWith('time') && field.dataTypeModifier >= 0;
  return hasDigits ? { ...column, scale: field.dataTypeModifier } : column;
}

export async function openPostgresql(
  login: Login,
  searchPath: string | undefined,
  { signal, timeoutMs, isReader }: Use,
): Promise<Database> {
  const parsers = new Map<number, (text: string) => unknown>([[oids.bytes, parseBytes]]);
  const getTypeParser = (oid: number) => parsers.get(oid) ?? String;
  const client = await connect(login, signal, isReader ? { application_name: readerName } : {}, []);
  // Behind a pooler, each transaction can have another backend, so it is recognized by a name.
  const name = `${isReader ? readerName : 'naru-connect'} ${randomUUID()}`;
  const own = 'FROM pg_stat_activity WHERE application_name = $1';
  const session = new StatelessSession(client, { getTypeParser } as pg.CustomTypesConfig, timeoutMs, {
    isWorking: () => findsRow(login, signal, `SELECT ${own} AND ${isAtWork}`, name),
    end: () => findsRow(login, signal, `SELECT pg_terminate_backend(pid) ${own}`, name),
  });
  session.beginWith(`SET LOCAL application_name = '${name}'`);
  const query = (text: string, values?: readonly unknown[]) => session.query(text, values).catch(fail);
  const { moneyScale, timeZone } = await session.answered(readDefaults(client)).catch(fail);
  // The locale of the session has two decimal places.
  if (moneyScale !== 2) {
    session.beginWith('SET LOCAL lc_monetary TO DEFAULT');
    const amount = (text: string): string => String(parseMoney(text, moneyScale));
    parsers.set(moneyOid, amount).set(moneyArrayOid, (text) => mapArrayText(text, amount));
  }
  if (searchPath) session.beginWith(`SELECT set_config('search_path', ${client.escapeLiteral(searchPath)}, true)`);
  const select: Database['select'] = async (sql, values) => (await query(sql, values)).rows;
  return {
    dialect,
    constraints: constraintsOf(dialect, select),
    timeZone,
    set(setting) {
      session.beginWith(`SET LOCAL ${setting}`);
      // A missing privilege is reported here, and not as the failure of another statement.
      return query('SELECT 1');
    },
    describe: async (sql) => (await query(sql)).fields.map(columnOf),
    run: async (sql, values) => (await query(sql, values)).rowCount ?? 0,
    select,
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
      // Each batch runs this query, and a parameter would cost two more round trips.
      const { rows } = await query(columnsSql(client.escapeLiteral(quoteTable(dialect, table))));
      return rows.map((row) => tableColumn(row, moneyScale));
    },
    publicationOfNewTables: (schema) => publicationOfNewTables(select, schema),
    close: () => session.answered(client.end()),
  };
}

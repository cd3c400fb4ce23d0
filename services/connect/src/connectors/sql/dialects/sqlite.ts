import { isUtf8 } from 'node:buffer';
import process from 'node:process';
import type { SQLInputValue, StatementSync } from 'node:sqlite';
import { crc32 } from 'node:zlib';
import { ConnectError, DataError, RetriableError } from '../../../api/errors.ts';
import type { Kind as ValueKind } from '../../../data/types.ts';
import {
  type ColumnType,
  type Database,
  type Dialect,
  ForeignKeyError,
  type Kind,
  NullError,
  type SqlType,
  type TableColumn,
  UniqueError,
} from '../database.ts';
import { batchesOf, onConflict, quoted } from './common.ts';
import { constraintsOf } from './sqlite-constraints.ts';

/** A numeric column would round a decimal to 15 digits. */
export const typeNames: Readonly<Record<ValueKind, string>> = {
  ...{ int8: 'INTEGER', int16: 'INTEGER', int32: 'INTEGER', int64: 'INTEGER', boolean: 'BOOLEAN' },
  ...{ float: 'REAL', double: 'REAL', decimal: 'TEXT' },
  ...{ string: 'TEXT', uuid: 'TEXT', bytes: 'BLOB', bits: 'TEXT' },
  ...{ date: 'DATE', time: 'TIME', zonedTime: 'TEXT', timestamp: 'TIMESTAMP', instant: 'TIMESTAMP' },
  ...{ duration: 'INTEGER', interval: 'TEXT' },
  ...{ json: 'TEXT', array: 'TEXT', map: 'TEXT', struct: 'TEXT' },
};

const declaredKinds: readonly (readonly [RegExp, Kind])[] = [
  [/INT/i, 'int64'],
  [/CHAR|CLOB|TEXT/i, 'string'],
  [/BLOB/i, 'bytes'],
  [/REAL|FLOA|DOUB/i, 'double'],
  [/BOOL/i, 'boolean'],
  [/DATETIME|TIMESTAMP/i, 'timestamp'],
  [/DATE/i, 'date'],
  [/TIME/i, 'time'],
];

/** A time that is stored as a number counts seconds below this limit (the year 5138), and milliseconds above it. */
export const secondsMax = 1e11;

const dialect: Dialect = {
  quote: (name) => quoted(name, '"'),
  fold: (name) => name,
  parameter: () => '?',
  typeName: ({ kind }) => typeNames[kind],
  hasDynamicTypes: true,
  hash: (columns) => `crc32(${columns.map((column) => `quote(${column})`).join(" || ',' || ")})`,
  values: 'VALUES',
  ignoreForeignKeys: 'foreign_keys = OFF',
  onConflict,
  whereFirst: (table, condition) => `WHERE _rowid_ = (SELECT _rowid_ FROM ${table} WHERE ${condition} LIMIT 1)`,
  identical: ({ name }, mark) => `${quoted(name, '"')} = ${mark} COLLATE BINARY`,
  transaction: () => ({ begin: ['BEGIN IMMEDIATE'] }),
  dataVersion: 'PRAGMA data_version',
  forUpdate: '',
  tables: "SELECT 'main', name, upper(type) FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*'",
  timeOf: (column) =>
    `round(iif(typeof(${column}) = 'text', unixepoch(${column}, 'subsec') * 1000,
      ${column} * iif(abs(${column}) < ${secondsMax}, 1000, 1)))`,
  time: (ms) => ms,
  now: 'SELECT unixepoch()',
};

/** SQLITE_BUSY, SQLITE_LOCKED and SQLITE_FULL. */
const transients = [5, 6, 13];
/** SQLITE_TOOBIG, SQLITE_CONSTRAINT and SQLITE_MISMATCH. */
const refusals = [18, 19, 20];
/** The wait for a lock blocks the thread, so longer waits are left to the worker's retries. */
const busyTimeoutMs = 1_000;

/** Node binds every number as a double, and does not bind booleans. */
const bound = (values: readonly unknown[] = []): SQLInputValue[] =>
  values.map((value) =>
    typeof value === 'boolean' || Number.isSafeInteger(value) ? BigInt(value as number) : (value as SQLInputValue),
  );

/** SQLite stores any bytes as text, and Node replaces the invalid ones. */
function invalidTextSql(sql: string, name: string): string {
  const column = dialect.quote(name);
  return `SELECT 1 FROM (${sql}) WHERE NOT is_utf8(iif(typeof(${column}) = 'text', CAST(${column} AS BLOB), NULL))`;
}

export async function openSqlite(path: string, readOnly: boolean): Promise<Database> {
  const sqlite = process.getBuiltinModule?.('node:sqlite');
  if (!sqlite?.StatementSync.prototype.setReturnArrays) throw new ConnectError('SQLite needs Node 22.16 or later');
  const failure = (error: unknown): ConnectError => {
    const { message, errcode = 0 } = error as Error & { errcode?: number };
    const text = `SQLite (${path}): ${message}`;
    if (message.startsWith('FOREIGN KEY')) return new ForeignKeyError(text);
    if (message.startsWith('UNIQUE')) return new UniqueError(text);
    if (message.startsWith('NOT NULL')) return new NullError(text, message.slice(message.indexOf('.') + 1));
    const isRefusal = refusals.includes(errcode & 0xff) || /^(?:duplicate column|too many)/.test(message);
    const Failure = isRefusal ? DataError : transients.includes(errcode & 0xff) ? RetriableError : ConnectError;
    return new Failure(text);
  };
  const attempt = async <T>(work: () => T): Promise<T> => {
    try {
      return work();
    } catch (error) {
      throw failure(error);
    }
  };
  const file = await attempt(() => new sqlite.DatabaseSync(path, { readOnly, timeout: busyTimeoutMs }));
  file.function('is_utf8', (bytes) => Number(bytes === null || isUtf8(bytes as Uint8Array)));
  file.function('crc32', (text) => BigInt(crc32(text as string)));
  const prepare = (sql: string): StatementSync => {
    const statement = file.prepare(sql);
    statement.setReadBigInts(true);
    statement.setReturnArrays(true);
    return statement;
  };
  const select: Database['select'] = (sql, values) =>
    attempt(() => prepare(sql).all(...bound(values)) as unknown as unknown[][]);
  return {
    dialect,
    constraints: constraintsOf(dialect, select),
    set: (setting) => select(`PRAGMA ${setting}`),
    run: (sql, values) => attempt(() => Number(prepare(sql).run(...bound(values)).changes)),
    select,
    async *stream(sql, values, batchRows) {
      try {
        const statement = prepare(sql);
        const result = statement.iterate(...bound(values)) as unknown as Iterable<unknown[]>;
        const valid = new Set<string>();
        for await (const rows of batchesOf(result, batchRows)) {
          const columns = statement.columns().map(({ name, type }, i) => ({ name, ...typeOf(type, rows, i) }));
          for (const [i, { name }] of columns.entries()) {
            if (valid.has(name) || !rows.some((row) => typeof row[i] === 'string' && row[i].includes('\ufffd')))
              continue;
            if (prepare(invalidTextSql(sql, name)).get(...bound(values)))
              throw new Error(`the column ${name} has text that is not UTF-8: correct it, or use a query with hex()`);
            valid.add(name);
          }
          yield { columns, rows };
        }
      } catch (error) {
        throw failure(error);
      }
    },
    describe: (sql) =>
      attempt(() =>
        prepare(sql)
          .columns()
          .map(({ name, type }) => ({ name, kind: kindOf(type, [], 0) })),
      ),
    columns: async ({ schema = 'main', name }) => (await select(columnsSql, [name, schema])).map(tableColumn),
    close: async () => file.close(),
  };
}

const columnsSql = 'SELECT name, type, pk, "notnull", hidden FROM pragma_table_xinfo(?, ?) WHERE hidden <> 1';

function tableColumn(row: readonly unknown[]): TableColumn {
  const [name = '', declared = '', key, required, hidden] = row.map(String);
  const generation = hidden === '0' ? undefined : 'expression';
  return { name, declared, type: affinityOf(declared), isKey: key !== '0', isRequired: required !== '0', generation };
}

function affinityOf(declared: string): ColumnType {
  const kind = declaredKinds.find(([pattern]) => pattern.test(declared))?.[1];
  if (kind === 'bytes' || declared === '' || declared === 'ANY') return { kind: 'other' };
  return kind === 'string' ? { kind } : { kind: 'affinity', bits: kind === 'double' ? undefined : 63 };
}

/** A time has the digits that its column declares, although SQLite does not enforce them. */
function typeOf(declared: string | null, rows: readonly unknown[][], index: number): SqlType {
  const [kind, digits] = [kindOf(declared, rows, index), /\((\d)\)/.exec(declared ?? '')?.[1]];
  return kind.startsWith('time') && digits ? { kind, scale: Number(digits) } : { kind };
}

/** An expression or a column without a known type has the type of its values. */
function kindOf(declared: string | null, rows: readonly unknown[][], index: number): Kind {
  const kind = declaredKinds.find(([pattern]) => pattern.test(declared ?? ''))?.[1];
  const has = (type: string): boolean => rows.some((row) => row[index] !== null && typeof row[index] === type);
  // SQLite keeps a fraction even in an INTEGER column.
  if (kind !== undefined) return kind === 'int64' && has('number') ? 'double' : kind;
  if (has('string')) return 'string';
  if (has('number') || /,\s*[1-9]/.test(declared ?? '')) return 'double';
  return has('bigint') ? 'int64' : has('object') ? 'bytes' : 'string';
}

import type mysql from 'mysql2';
import { ConnectError, DataError, RetriableError } from '../../../api/errors.ts';
import { loadDriver } from '../../driver.ts';
import { connectTimeoutMs, type Login, tlsOptions } from '../../postgres/client.ts';
import type { Database, Dialect, Kind, Rows, TableColumn } from '../database.ts';
import { batchesOf, quoted, timeText } from './common.ts';

/** The name of each type, and the protocol's codes of the types that are read as it. */
const types: Readonly<Record<Kind, readonly [name: string, ...codes: number[]]>> = {
  boolean: ['BOOLEAN'],
  int16: ['SMALLINT', 1, 2, 13],
  int32: ['INT', 3, 9],
  int64: ['BIGINT', 8],
  float: ['FLOAT', 4],
  double: ['DOUBLE', 5],
  decimal: ['DECIMAL(65,30)', 0, 246],
  string: ['LONGTEXT CHARACTER SET utf8mb4'],
  bytes: ['LONGBLOB'],
  date: ['DATE', 10],
  time: ['TIME(6)', 11],
  timestamp: ['DATETIME(6)', 7, 12],
  timestamptz: ['DATETIME(6)'],
  json: ['JSON', 245, 255],
  uuid: ['CHAR(36)'],
};
const kinds = new Map(
  Object.entries(types).flatMap(([kind, [, ...codes]]) => codes.map((code) => [code, kind as Kind])),
);

const dialect: Dialect = {
  quote: (name) => quoted(name, '`', name.length > 64),
  fold: (name) => name,
  parameter: () => '?',
  typeName({ kind, scale }, isKey) {
    // The default collation would merge keys that differ in case or accents.
    if (isKey && (kind === 'string' || kind === 'json')) return 'VARCHAR(255) COLLATE utf8mb4_bin';
    if (isKey && kind === 'bytes') return 'VARBINARY(255)';
    return scale !== undefined && scale < 30 ? `DECIMAL(65,${Math.max(scale, 0)})` : types[kind][0];
  },
  onConflict: (keys, columns) =>
    `ON DUPLICATE KEY UPDATE ${(columns.length > 0 ? columns : keys).map((name) => `${name} = VALUES(${name})`)}`,
  begin: 'BEGIN',
  forUpdate: 'FOR UPDATE',
  tables: `SELECT table_schema, table_name, IF(table_type = 'VIEW', 'VIEW', 'TABLE')
    FROM information_schema.tables WHERE table_schema = DATABASE()`,
  timeOf: (column) => column,
  time: timeText,
  wholeSecondBefore: (delayMs) => `NOW() - INTERVAL ${Math.ceil(delayMs / 1_000)} SECOND`,
};

/** Without the strict mode, the server shortens values instead of refusing them. */
const sessionSql = `SET time_zone = '+00:00', autocommit = 1,
  sql_mode = CONCAT_WS(',', NULLIF(@@sql_mode, ''), 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO')`;
const columnsSql = `
  SELECT column_name, column_key, column_type, is_nullable,
    CONCAT(extra, column_comment, COALESCE(NULLIF(column_default, 'NULL'), ''))
  FROM information_schema.columns WHERE table_schema = COALESCE(?, DATABASE()) AND table_name = ?`;

/** Refusals without an SQLSTATE of their own: unusable column names, too large rows, missing or invalid values. */
const refusals = new Set([1060, 1110, 1117, 1118, 1166, 1265, 1300, 1364, 1366, 3819]);
/** A full disk, a lock timeout, a read-only server during a failover, a killed query or connection. */
const transients = new Set([1021, 1114, 1205, 1290, 1317, 1927, 4031]);

function failure(error: unknown): ConnectError {
  const { message, code, errno = 0, sqlState = '' } = error as mysql.QueryError;
  const text = `MySQL: ${message || code}`;
  if (code?.startsWith('HANDSHAKE_')) return new ConnectError(text);
  if (/^(?:$|08|40)/.test(sqlState) || transients.has(errno)) return new RetriableError(text);
  return /^(?:2[23]|4[45])/.test(sqlState) || refusals.has(errno) ? new DataError(text) : new ConnectError(text);
}

async function connect(login: Login): Promise<mysql.Connection> {
  const driver = (await loadDriver<{ default: typeof mysql }>('mysql2')).default;
  const { host, port, database, user = '', password = '', sslmode } = login;
  const ssl = { ...(await tlsOptions(login)), verifyIdentity: sslmode === 'verify-full' } as mysql.SslOptions;
  const connection = driver.createConnection({
    ...{ host, port, database, user, password, ...(sslmode !== 'disable' && { ssl }) },
    ...{ rowsAsArray: true, dateStrings: true, jsonStrings: true, supportBigNumbers: true, bigNumberStrings: true },
    connectTimeout: connectTimeoutMs,
    keepAliveInitialDelay: connectTimeoutMs,
    maxPreparedStatements: 32,
  });
  // The error of an idle session is reported by its next statement.
  connection.on('error', () => {});
  try {
    await connection.promise().query(sessionSql);
    return connection;
  } catch (error) {
    connection.destroy();
    const hasNoTls = (error as mysql.QueryError).code === 'HANDSHAKE_NO_SSL_SUPPORT';
    if (hasNoTls && sslmode === 'prefer') return connect({ ...login, sslmode: 'disable' });
    throw failure(error);
  }
}

/** The driver would send a number as a double, with which the server compares text and large integers inexactly. */
const bound = (values: readonly unknown[]) =>
  values.map((value) => (typeof value === 'number' || typeof value === 'bigint' ? String(value) : value)) as string[];

export async function openMysql(login: Login, signal: AbortSignal): Promise<Database> {
  const connection = await connect(login);
  const promises = connection.promise();
  // Unlike the driver's own `destroy`, an error of the socket also fails the statement that is running.
  const { stream: socket } = connection as unknown as { stream: { destroy(error: Error): void } };
  const destroy = (): void => socket.destroy(new Error('the session was closed'));
  signal.addEventListener('abort', destroy);
  const query = async <Result>(sql: string, values?: readonly unknown[]): Promise<Result> => {
    try {
      return (await (values ? promises.execute(sql, bound(values)) : promises.query(sql)))[0] as Result;
    } catch (error) {
      throw failure(error);
    }
  };
  return {
    dialect,
    run: async (sql, values) => (await query<mysql.ResultSetHeader>(sql, values)).affectedRows,
    select: query,
    async *stream(sql, values, batchRows) {
      // A stream notices neither a connection that is already lost nor one that is lost later.
      await query('DO 0');
      let columns: Rows['columns'] = [];
      const result = connection.execute(sql, bound(values)).stream();
      const fail = (error: Error): void => void result.destroy(error);
      connection.on('error', fail);
      result.on('fields', (fields: mysql.FieldPacket[]) => {
        columns = fields.map(resultColumn);
      });
      try {
        for await (const rows of batchesOf<unknown[]>(result, batchRows)) yield { columns, rows };
      } catch (error) {
        throw failure(error);
      } finally {
        connection.off('error', fail);
      }
    },
    columns: async ({ schema = null, name }) => (await query<unknown[][]>(columnsSql, [schema, name])).map(tableColumn),
    async close() {
      signal.removeEventListener('abort', destroy);
      connection.end(() => {});
      destroy();
    },
  };
}

const integerBits: Readonly<Record<string, number>> = { tinyint: 7, smallint: 15, mediumint: 23, int: 31, bigint: 63 };

function tableColumn(row: readonly unknown[]): TableColumn {
  const [name = '', key, type = '', nullable, attributes] = row.map(String);
  const bits = integerBits[type.replace(/\W.*/s, '')];
  // MODIFY discards the attributes that it does not repeat.
  const retype = (wider: string): string =>
    `MODIFY ${dialect.quote(name)} ${wider}${nullable === 'NO' ? ' NOT NULL' : ''}`;
  return {
    name,
    isKey: key === 'PRI',
    integerBits: bits && bits + Number(type.includes('unsigned')),
    retype: attributes === '' ? retype : undefined,
  };
}

const [unsignedFlag, binaryCharacterSet, tinyType, bitType] = [32, 63, 1, 16];
const unsignedKinds: Partial<Record<Kind, Kind>> = { int16: 'int32', int32: 'int64' };

function resultColumn(field: mysql.FieldPacket): Rows['columns'][number] {
  const { name, columnType = -1, columnLength = 0, decimals: scale } = field;
  const isUnsigned = (Number(field.flags) & unsignedFlag) !== 0;
  const kind = kinds.get(columnType) ?? (field.characterSet === binaryCharacterSet ? 'bytes' : 'string');
  if (columnType === bitType && columnLength === 1) return { name, kind: 'boolean' };
  // The length includes the sign and the decimal point.
  if (kind === 'decimal')
    return { name, kind, scale, precision: columnLength - Number(!isUnsigned) - Number(scale > 0) };
  return { name, kind: (isUnsigned && columnType !== tinyType && unsignedKinds[kind]) || kind };
}

import type { Socket } from 'node:net';
import type mysql from 'mysql2';
import { ConnectError, DataError, RetriableError } from '../../../api/errors.ts';
import { loadDriver } from '../../driver.ts';
import { connectTimeoutMs, type Login, tlsOptions } from '../../postgres/client.ts';
import {
  type Database,
  DefinitionError,
  type Dialect,
  ForeignKeyError,
  NullError,
  OtherKeyError,
  PrivilegeError,
  type Rows,
  UniqueError,
} from '../database.ts';
import { batchesOf, timeText, type Use } from './common.ts';
import { constraintsOf } from './mysql-constraints.ts';
import {
  columnsSql,
  type Flavor,
  keyTypeNames,
  quote,
  resultColumn,
  rowId,
  tableColumn,
  tableOfKeys,
  typeName,
} from './mysql-types.ts';
import { answered, type Backend } from './silence.ts';

/** InnoDB's default for the locks of rows. */
const lockWaitSeconds = 50;

const dialect: Omit<Dialect, 'typeName'> = {
  quote,
  fold: (name) => name,
  parameter: () => '?',
  onConflict(keys, columns, isExact) {
    // The conflict can also be one with another unique index, or with a key that only the collation finds equal. That
    // row must not be overwritten, and an overflow is the only error that an expression can raise for any type.
    const same = keys.map(({ name, exact = String }) => `${exact(quote(name))} <=> ${exact(`VALUES(${quote(name)})`)}`);
    const first = quote(keys[0]!.name);
    const guard = isExact ? `IF(EXP(IF(${same.join(' AND ')}, 0, 1000)), ${first}, ${first})` : first;
    const changes = columns.map(({ name }) => `${quote(name)} = VALUES(${quote(name)})`);
    return `ON DUPLICATE KEY UPDATE ${[`${first} = ${guard}`, ...changes]}`;
  },
  hash: (columns) => `CRC32(CONCAT_WS(',', ${columns.map((column) => `CAST(${column} AS BINARY)`)}))`,
  values: 'VALUES',
  ignoreForeignKeys: 'foreign_key_checks = 0',
  tableOfKeys,
  whereFirst: (_, condition) => `WHERE ${condition} LIMIT 1`,
  identical({ name, type, exact = String }, mark) {
    const cast = type.kind === 'decimal' ? `DECIMAL(65,${type.scale})` : type.kind === 'json' && 'JSON';
    return `${exact(quote(name))} = ${cast ? `CAST(${mark} AS ${cast})` : exact(mark)}`;
  },
  // MySQL has a limit only for idle sessions, so it is lifted between transactions.
  transaction: (idleMs) =>
    idleMs === 0
      ? { begin: ['BEGIN'] }
      : { begin: [`SET wait_timeout = ${Math.ceil(idleMs / 1_000)}`, 'BEGIN'], after: 'SET wait_timeout = DEFAULT' },
  locks: (ids) => ({
    take: `SELECT ${ids.map((id) => `GET_LOCK('naru_connect_${id}', ${lockWaitSeconds})`).join(' AND ')}`,
    release: `DO ${ids.map((id) => `RELEASE_LOCK('naru_connect_${id}')`)}`,
  }),
  currentUser: `SELECT REPLACE(QUOTE(CURRENT_USER()), '@', '''@''')`,
  forUpdate: 'FOR UPDATE',
  tables: `SELECT table_schema, table_name, IF(table_type = 'VIEW', 'VIEW', 'TABLE')
    FROM information_schema.tables WHERE table_schema = DATABASE()`,
  timeOf: (column) => column,
  time: timeText,
  now: 'SELECT UNIX_TIMESTAMP()',
};

const offsetSql = (days: number): string => `TIME_FORMAT(TIMEDIFF(FROM_UNIXTIME(UNIX_TIMESTAMP() + ${days} * 86400),
  UTC_TIMESTAMP() + INTERVAL ${days} DAY), '%H:%i')`;
/** After a restart or a failover, another session can have the same id, but not also the same client port. */
const thread = "CONCAT(id, ' ', host)";
/** Selects the id of a thread, and whether it is working. */
const threadSql = `SELECT id, command IN ('Query', 'Prepare', 'Execute') AND COALESCE(state, '') NOT REGEXP ' (net|client)$'
  FROM information_schema.processlist WHERE ${thread} = ?`;
/** A zone that equals UTC today is given by its offset in the other season. */
const serverSql = `SELECT VERSION(), COALESCE(NULLIF(${offsetSql(0)}, '00:00'), ${offsetSql(183)}), MIN(collation_name),
    (SELECT ${thread} FROM information_schema.processlist WHERE id = CONNECTION_ID())
  FROM information_schema.collations WHERE collation_name IN ('utf8mb4_0900_bin', 'utf8mb4_nopad_bin')`;
const keySettingsSql = `SHOW VARIABLES WHERE Value = 'ON'
  AND Variable_name IN ('sql_require_primary_key', 'sql_generate_invisible_primary_key', 'innodb_force_primary_key')`;
/** Without the strict mode, the server shortens values instead of refusing them. */
const sessionSql = `SET time_zone = '+00:00', autocommit = 1,
  sql_mode = CONCAT_WS(',', NULLIF(@@sql_mode, ''), 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO')`;

/** Unusable column names, and too large rows. */
const definitions = new Set([1060, 1110, 1117, 1118, 1166]);
const denials = new Set([1044, 1142, 1227]);
/** Invalid values without an SQLSTATE of their own. */
const refusals = new Set([1265, 1300, 1366, 1525, 3819, 3854, 3988, 6136]);
/** A full disk, a lack of memory or connections, a lock timeout, a read-only server, a killed query or connection. */
const transients = new Set([1021, 1114, 1037, 1041, 1203, 1226, 1205, 1290, 1792, 1836, 1317, 1927, 4031]);
const [exhaustedCounter, duplicate, foreignKeys, nulls] = [167, 1062, [1216, 1217, 1451, 1452], [1048, 1364]];

function failure(error: unknown): ConnectError {
  const { message, code = '', errno = 0, sqlState = '' } = error as mysql.QueryError;
  const text = `MySQL: ${message || code}`;
  if (/^(?:HANDSHAKE|AUTH|PUBLIC_KEY|MYSQL_CLEAR)_/.test(code) || errno === exhaustedCounter)
    return new ConnectError(text);
  if (/^(?:$|08|40)/.test(sqlState) || transients.has(errno)) return new RetriableError(text);
  if (sqlState === '22003' && message.includes("'exp(if(")) return new OtherKeyError(text);
  if (denials.has(errno)) return new PrivilegeError(text);
  if (definitions.has(errno)) return new DefinitionError(text);
  if (errno === duplicate) return new UniqueError(text);
  if (foreignKeys.includes(errno)) return new ForeignKeyError(text);
  if (nulls.includes(errno)) return new NullError(text, /'(.*)' /s.exec(message)?.[1]);
  return /^(?:2[23]|4[45])/.test(sqlState) || refusals.has(errno) ? new DataError(text) : new ConnectError(text);
}

interface Session {
  readonly connection: mysql.Connection;
  readonly flavor: Flavor;
  readonly timeZone: string;
  readonly thread: string;
}

const socketOf = (connection: mysql.Connection): Socket => (connection as unknown as { stream: Socket }).stream;

function columnOf(field: mysql.FieldPacket): Rows['columns'][number] {
  const column = resultColumn(field);
  return column.kind.startsWith('time') ? { ...column, scale: field.decimals } : column;
}

async function connect(login: Login, allowPublicKeyRetrieval: boolean): Promise<Session> {
  const driver = (await loadDriver<{ default: typeof mysql }>('mysql2')).default;
  const { host, port, database, user = '', password = '', sslmode } = login;
  const ssl = { ...(await tlsOptions(login)), verifyIdentity: sslmode === 'verify-full' } as mysql.SslOptions;
  const connection = driver.createConnection({
    ...{ host, port, database, user, password, allowPublicKeyRetrieval, ...(sslmode !== 'disable' && { ssl }) },
    ...{ rowsAsArray: true, dateStrings: true, jsonStrings: true, supportBigNumbers: true, bigNumberStrings: true },
    connectTimeout: connectTimeoutMs,
    keepAliveInitialDelay: connectTimeoutMs,
    maxPreparedStatements: 32,
  });
  // The error of an idle session is reported by its next statement.
  connection.on('error', () => {});
  try {
    await connection.promise().connect();
    const query = (sql: string) =>
      answered(socketOf(connection), connectTimeoutMs, connection.promise().query<mysql.RowDataPacket[]>(sql));
    const [rows] = await query(serverSql);
    const [version = '', offset = '', collation, thread = ''] = (rows as unknown as string[][])[0]!;
    await query(sessionSql);
    const [keySettings] = await query(keySettingsSql);
    const flavor = {
      exactCollation: collation,
      isMariaDb: version.includes('MariaDB'),
      needsKeys: keySettings.length > 0,
    };
    return { connection, flavor, thread, timeZone: offset.replace(/^(?!-)/, '+') };
  } catch (error) {
    connection.destroy();
    const hasNoTls = (error as mysql.QueryError).code === 'HANDSHAKE_NO_SSL_SUPPORT';
    if (hasNoTls && sslmode === 'prefer') return connect({ ...login, sslmode: 'disable' }, allowPublicKeyRetrieval);
    throw failure(error);
  }
}

/** The driver would send a number as a double, with which the server compares text and large integers inexactly. */
const bound = (values: readonly unknown[]) =>
  values.map((value) => (typeof value === 'number' || typeof value === 'bigint' ? String(value) : value)) as string[];

function backendOf(thread: string, open: () => Promise<Database>): Backend {
  const ask = async (ends: boolean): Promise<boolean> => {
    const { select, run, close } = await open();
    try {
      const [row] = await select(threadSql, [thread]);
      if (row && ends) await run(`KILL ${row[0]}`);
      return Number(row?.[1]) === 1;
    } finally {
      await close();
    }
  };
  return { isWorking: () => ask(false), end: () => ask(true) };
}

/** A session that `isAsking` about another one opens no third one. */
export async function openMysql(
  login: Login,
  allowPublicKeyRetrieval: boolean,
  { signal, timeoutMs }: Omit<Use, 'isReader'>,
  isAsking = false,
): Promise<Database> {
  const { connection, flavor, timeZone, thread } = await connect(login, allowPublicKeyRetrieval);
  const openSecond = () => openMysql(login, allowPublicKeyRetrieval, { signal, timeoutMs: connectTimeoutMs }, true);
  const backend = isAsking ? undefined : backendOf(thread, openSecond);
  const promises = connection.promise();
  // Unlike the driver's own `destroy`, an error of the socket also fails the statement that is running.
  const destroy = (): void => void socketOf(connection).destroy(new Error('the session was closed'));
  signal.addEventListener('abort', destroy);
  const awaited = <T>(answer: Promise<T>): Promise<T> =>
    answered(socketOf(connection), timeoutMs, answer, backend).catch((error) => Promise.reject(failure(error)));
  const query = async <Result>(sql: string, values?: readonly unknown[]): Promise<Result> =>
    (await awaited(values ? promises.execute(sql, bound(values)) : promises.query(sql)))[0] as Result;
  return {
    dialect: {
      ...dialect,
      rowId: flavor.needsKeys ? rowId : undefined,
      typeName: (type, isKey) => typeName(type, isKey, flavor),
      keyTypeNames: (types) => keyTypeNames(types, flavor, 255),
    },
    constraints: constraintsOf(flavor, query),
    timeZone,
    set: (setting) => query(`SET ${setting}`),
    describe: async (sql) => (await awaited(promises.query(sql)))[1].map(columnOf),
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
        columns = fields.map(columnOf);
      });
      const batches = batchesOf<unknown[]>(result, batchRows);
      try {
        // The time limit does not apply while the caller has a batch.
        for (let next = await awaited(batches.next()); !next.done; next = await awaited(batches.next()))
          yield { columns, rows: next.value };
      } finally {
        await batches.return(undefined);
        connection.off('error', fail);
      }
    },
    columns: async ({ schema = null, name }) =>
      (await query<unknown[][]>(columnsSql, [schema, name])).map((row) => tableColumn(row, flavor)),
    async close() {
      signal.removeEventListener('abort', destroy);
      connection.end(() => {});
      destroy();
    },
  };
}

// Each database tells in its own way which transactions can still write a row.
import { access, constants } from 'node:fs/promises';
import { ConnectError, RetriableError } from '../../../api/errors.ts';
import { quoteText } from '../../postgres/client.ts';
import type { Address } from '../connection.ts';
import { type Database, PrivilegeError } from '../database.ts';
import { readerName } from '../dialects/postgresql.ts';
import { openSqlite } from '../dialects/sqlite.ts';

export interface OpenTransaction {
  /** Stays the same until the transaction ends. */
  readonly id: string;
  /** Names it for an operator. */
  readonly name: string;
  /** The time of the database at its start, if none of its rows can have an earlier one. */
  readonly startMs?: number | undefined;
  /** The highest possible age of a running statement, whose transaction may be listed only later. */
  readonly statementMs?: number;
}

export interface Polled {
  /** The table or the query, for a FROM clause. */
  readonly from: string;
  /** The name of the incrementing column, if it alone orders the rows. */
  readonly counter: string | undefined;
}

/** A text says why the transactions cannot be seen. */
export type Listing = readonly OpenTransaction[] | string;

export function openTransactions(database: Database, address: Address, polled: Polled): Promise<Listing> | Listing {
  if (address.product === 'postgresql') return ofPostgresql(database, polled);
  if (address.product === 'mysql') return ofMysql(database);
  // SQLite has one writer at a time, whose ids follow all committed ones. Its times can equal the last committed one.
  return polled.counter === undefined ? ofSqlite(database, address.path) : [];
}

const isReplica = 'its rows are written on another server: read them there';

/** The locks of an empty read name the tables behind views, queries and partitioned tables. */
const relationsSql = ({ from, counter = '' }: Polled): string => `SELECT FROM ${from} LIMIT 0;
  SELECT c.oid, relkind, pg_is_in_recovery() OR relkind = 'f' OR c.oid IN (SELECT srrelid FROM pg_subscription_rel),
    seqrelid, seqrelid::regclass, seqcache
  FROM pg_locks JOIN pg_class c ON c.oid = relation
    LEFT JOIN pg_attribute ON attrelid = c.oid AND attname = ${quoteText(counter)}
    LEFT JOIN pg_sequence ON seqrelid IN (
      SELECT refobjid FROM pg_attrdef d JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = d.oid
      WHERE adrelid = c.oid AND adnum = attnum AND refclassid = 'pg_class'::regclass
      UNION ALL
      SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND refclassid = classid AND refobjid = c.oid
        AND refobjsubid = attnum AND deptype = 'i')
  WHERE pid = pg_backend_pid() AND relkind IN ('r', 'p', 'f', 'm') AND c.oid >= 16384`;

/**
 * Every role may read `pg_locks`. A transaction is in it from its start, before it has an id, and also when it is
 * prepared. It locks a table or a sequence before it draws a number, but `now()` is the time of its start.
 */
async function ofPostgresql({ select }: Database, polled: Polled): Promise<Listing> {
  const relations = await select(relationsSql(polled));
  const cached = relations.find((row) => Number(row[5]) > 1)?.[4];
  if (cached)
    throw new ConnectError(
      `each session keeps numbers of ${cached} for later, so new rows can have lower ids: ` +
        `run ALTER SEQUENCE ${cached} CACHE 1, or use a timestamp mode`,
    );
  if (relations.some(([, , isCopy]) => isCopy === 't')) return isReplica;
  if (relations.some(([, kind]) => kind === 'm')) return 'a materialized view hides them: read its tables';
  const sequences = relations.flatMap((row) => row[3] ?? []);
  // A trigger or the application can use any sequence.
  const ofCounter = `mode = 'RowExclusiveLock' AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
    AND (relation = ANY ('{${[...relations.map(([oid]) => oid), ...sequences]}}')
      OR ${sequences.length === 0} AND relation IN (SELECT seqrelid FROM pg_sequence))`;
  const ofTime = `CASE WHEN l.pid IS NULL THEN database = (SELECT oid FROM pg_database WHERE datname = current_database())
    ELSE datname = current_database() AND usesysid IS NOT NULL
      AND split_part(application_name, ' ', 1) NOT IN ('${readerName}', 'pg_dump') END`;
  const rows = await select(`SELECT DISTINCT virtualtransaction, l.pid, floor(extract(epoch FROM xact_start))
    FROM pg_locks l LEFT JOIN pg_stat_activity USING (pid)
    WHERE mode <> 'SIReadLock' AND l.pid IS DISTINCT FROM pg_backend_pid()
      AND (locktype = 'virtualxid' OR locktype = 'relation') AND ${polled.counter === undefined ? ofTime : ofCounter}`);
  return rows.map(([id, pid, start]) => ({
    id: String(id),
    name: pid === null ? 'a prepared transaction in pg_prepared_xacts' : `the transaction of the process ${pid}`,
    startMs: start === null ? undefined : Number(start) * 1_000,
  }));
}

const sessionsSql = `SELECT id, time, user = 'system user' AND command <> 'Daemon' OR @@read_only OR @@innodb_read_only,
    id <> CONNECTION_ID() AND (LOWER(info) NOT REGEXP '^[[:space:]]*(select|show|alter|optimize|analyze)'
      OR LOWER(info) REGEXP '[[:space:]]into[[:space:]]')
  FROM information_schema.processlist`;

/**
 * A statement takes its time and its ids before InnoDB knows of its rows, so the statements are listed first. The table
 * `innodb_trx` is of no use: it is a cache, which is never refreshed while anybody reads it ten times a second.
 */
async function ofMysql({ select }: Database): Promise<Listing> {
  const sessions = await select(sessionsSql);
  if (sessions.some((row) => Number(row[2]) === 1)) return isReplica;
  const status = await select('SHOW ENGINE INNODB STATUS').catch((error) => {
    if (!(error instanceof PrivilegeError)) throw error;
  });
  if (!status) return 'the user lacks a privilege: run GRANT PROCESS ON *.* TO the user';
  const text = String(status[0]?.[2]);
  if (/^\.\.\. truncated\.\.\.$/m.test(text)) throw new RetriableError('InnoDB has too many transactions to list them');
  const writers = text.split(/^---TRANSACTION /m).filter((entry, i) => i > 0 && /, undo log entries \d/.test(entry));
  return [
    ...sessions
      .filter((row) => Number(row[3]) === 1)
      .map(([id, seconds]) => ({
        id: `session ${id}`,
        name: `the statement of the connection ${id}`,
        statementMs: (Number(seconds) + 1) * 1_000,
      })),
    ...writers.map((entry) => {
      const session = / thread id (\d+)/.exec(entry)?.[1];
      const name = session ? `the transaction of the connection ${session}` : 'a prepared transaction in XA RECOVER';
      return { id: entry.split(',', 1)[0]!, name };
    }),
  ];
}

/** Only an attempt to take the lock shows a writer. Its commit changes the version of the data. */
async function ofSqlite({ select }: Database, path: string): Promise<Listing> {
  if (await access(path, constants.W_OK).catch(() => true)) return 'the worker may not lock the file: let it write';
  const probe = await openSqlite(path, false);
  try {
    await probe.set('busy_timeout = 0');
    await probe.run('BEGIN IMMEDIATE');
    return [];
  } catch (error) {
    if (!(error instanceof RetriableError)) throw error;
    return [{ id: String(await select('PRAGMA data_version')), name: `the transaction that writes ${path}` }];
  } finally {
    await probe.close();
  }
}

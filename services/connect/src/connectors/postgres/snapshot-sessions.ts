// A session that waits for a lock blocks all that come after it, so a snapshot must not keep a migration waiting.
import type pg from 'pg';
import type { Capture } from './capture.ts';
import { isRefusal, quoteText } from './client.ts';
import { parseLsn } from './pgoutput.ts';

interface Reader {
  readonly client: pg.Client;
  /** Selects the lock on its transaction in `pg_locks`. The id of the process alone could be used again. */
  readonly condition: string;
}

/**
 * What another session waits for: a `lock` of the reader, or the end of the `transaction`, as CREATE INDEX CONCURRENTLY
 * does. The latter blocks no writes until a `queue` forms behind it.
 */
type Demand = 'lock' | 'transaction' | 'queue' | '';

const pollSeconds = 0.05;
const reportMsMax = 5_000;

const begin = (name: string): string =>
  `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT ${quoteText(name)}`;

/** A process that waits to send rows ignores a cancellation. Without the privilege, the closed socket ends it. */
const terminate = (reader: string): string => `BEGIN
  PERFORM pg_terminate_backend(pid) FROM pg_locks WHERE ${reader}; EXCEPTION WHEN insufficient_privilege THEN END`;

/** Runs until there is a demand or no reader. The loop is in the server, because the worker can be suspended. */
const watchSql = (reader: string): string => `
  DO $$ DECLARE demand text; BEGIN
    WHILE demand IS NULL LOOP
      PERFORM pg_sleep(${pollSeconds});
      WITH locks AS MATERIALIZED (SELECT * FROM pg_locks WHERE NOT granted OR ${reader}),
        reader AS (SELECT pid FROM locks WHERE granted),
        waits AS (SELECT pid, locktype, mode, unnest(pg_blocking_pids(pid)) AS blocker FROM locks
          WHERE NOT granted AND (locktype = 'virtualxid' OR locktype IN ('relation', 'object')
            AND mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock'))),
        ours AS (SELECT * FROM waits WHERE blocker = pg_backend_pid() OR blocker IN (TABLE reader))
      SELECT CASE
        WHEN EXISTS (SELECT FROM ours WHERE locktype <> 'virtualxid') THEN 'lock'
        WHEN EXISTS (SELECT FROM ours JOIN waits w ON w.blocker = ours.pid AND w.locktype <> 'virtualxid') THEN 'queue'
        WHEN EXISTS (TABLE ours) THEN 'transaction'
        WHEN NOT EXISTS (TABLE reader) THEN '' END INTO demand;
    END LOOP;
    IF demand = 'lock' THEN ${terminate(reader)}; END IF;
    PERFORM set_config('naru.demand', demand, true);
  END $$;
  SELECT current_setting('naru.demand') AS demand`;

/** Any other error may have left a batch of rows half written. The driver's own errors have no code. */
function isDisconnection(error: unknown): boolean {
  const { code, message } = error as NodeJS.ErrnoException;
  return /^(?:57P01|ECONNRESET|EPIPE|08|ERR_S|Connection terminated|Client .* not queryable)/.test(code ?? message);
}

const lastRow = async (client: pg.Client, sql: string): Promise<pg.QueryResultRow> =>
  [await client.query(sql)].flat().at(-1)?.rows[0];

/**
 * Two sessions that see exactly the transactions that committed before `lsn`. The reader locks tables, and is ended
 * when another session waits for it. The keeper watches for that, and keeps the snapshot for the next reader.
 */
export class SnapshotSessions {
  readonly lsn: number;
  /** Set while another snapshot could not continue the work. Only a `queue` then ends this one. */
  isPinned = false;
  readonly #capture: Capture;
  readonly #keeper: pg.Client;
  readonly #name: string;
  #reader: Reader | undefined;
  #watching: Promise<void> | undefined;
  #isEnded = false;
  #failure: unknown;

  private constructor(capture: Capture, keeper: pg.Client, name: string, lsn: number) {
    this.lsn = lsn;
    this.#capture = capture;
    this.#keeper = keeper;
    this.#name = name;
  }

  /**
   * Only the creation of a slot ties a snapshot to a position in the log. A temporary slot is used, so that the
   * connector's slot keeps its changes. It waits for each running transaction, for at most `waitMs` unless that is 0.
   */
  static async open(capture: Capture, waitMs: number): Promise<SnapshotSessions> {
    const exporter = await capture.connect({ replication: 'database' });
    let keeper: pg.Client | undefined;
    try {
      await exporter.query(`SET lock_timeout = ${waitMs}`);
      const { pid } = await lastRow(exporter, 'SELECT pg_backend_pid() AS pid');
      const create = `CREATE_REPLICATION_SLOT naru_snapshot_${Number(pid)} TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT`;
      const slot = await lastRow(exporter, create);
      keeper = await capture.connect();
      const { name } = await lastRow(keeper, `${begin(slot.snapshot_name)}; SELECT pg_export_snapshot() AS name`);
      await exporter.end();
      const sessions = new SnapshotSessions(capture, keeper, name, parseLsn(slot.consistent_point));
      await sessions.reader();
      void sessions.#watch();
      return sessions;
    } catch (error) {
      await Promise.all([exporter.end(), keeper?.end()]);
      throw error;
    }
  }

  /** Returns a session with the savepoint `unlocked`, or undefined if the whole snapshot has given way. */
  async reader(): Promise<pg.Client | undefined> {
    if (this.#reader === undefined && !this.#isEnded) {
      const client = await this.#capture.connect();
      const sql = `${begin(this.#name)}; SAVEPOINT unlocked;
        SELECT format('granted AND pid = %s AND virtualxid = %L', pid, virtualxid) AS condition FROM pg_locks
        WHERE pid = pg_backend_pid() AND locktype = 'virtualxid'`;
      try {
        const { condition } = await lastRow(client, sql);
        if (!this.#isEnded) this.#reader = { client, condition };
      } catch (error) {
        if (!this.#isEnded) throw error;
      } finally {
        if (this.#reader === undefined) await client.end();
      }
    }
    if (this.#failure !== undefined) throw this.#failure;
    return this.#reader?.client;
  }

  /** Whether an error only shows that the reader was ended, which it can do before the keeper has reported that. */
  async hasGivenWay(client: pg.Client, error: unknown): Promise<boolean> {
    if (!isDisconnection(error)) return false;
    if (this.#reader?.client === client) await this.#untilReport();
    return this.#reader?.client !== client;
  }

  async end(): Promise<void> {
    this.#isEnded = true;
    await this.#reader?.client.end();
    await this.#untilReport();
    await this.#keeper.end();
  }

  /** The keeper reports as soon as the reader is gone, which the server can be slow to notice. */
  async #untilReport(): Promise<void> {
    await Promise.race([this.#watching?.catch(() => {}), this.#capture.clock.sleep(reportMsMax)]);
  }

  async #watch(): Promise<void> {
    try {
      while (!this.#isEnded) {
        this.#watching = this.#serveDemand();
        await this.#watching;
      }
    } catch (error) {
      // An administrator has revoked or dropped what PostgreSQL gives to every role.
      if (isRefusal(error) && /^(?:42501|42704)$/.test(error.code ?? '')) {
        const fix = 'let the role use plpgsql, pg_sleep and pg_blocking_pids';
        this.#capture.warnOnce(`migrations must wait for snapshots (${error.message}): ${fix}`);
      } else {
        this.#failure = error;
        this.#isEnded = true;
        this.#dropReader();
      }
    }
  }

  async #serveDemand(): Promise<void> {
    const reader = this.#reader;
    const condition = reader?.condition ?? 'false';
    const demand: Demand = (await lastRow(this.#keeper, watchSql(condition))).demand;
    if (demand === '') return;
    if (demand === 'transaction' && this.isPinned) {
      this.#capture.warnOnce('a statement with CONCURRENTLY waits for a snapshot that could not continue later');
      return;
    }
    this.#capture.log.info({ demand }, 'the snapshot gives way to another session');
    this.#dropReader();
    if (demand === 'lock' && reader !== undefined) return;
    this.#isEnded = true;
    await this.#keeper.query(`DO $$ ${terminate(condition)} $$; ROLLBACK`);
  }

  #dropReader(): void {
    this.#reader?.client.connection.stream.destroy();
    this.#reader = undefined;
  }
}

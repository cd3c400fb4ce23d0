// The polling source passes no row. The tests run its polls one by one, between the statements of other sessions.
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineConfig, type Settings } from '@naru/config';
import mysql from 'mysql2/promise';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { SourceFields } from '../../../services/connect/src/api/record.ts';
import { readerName } from '../../../services/connect/src/connectors/sql/dialects/postgresql.ts';
import { SqlSource } from '../../../services/connect/src/connectors/sql/source/source.ts';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { stallingProxy } from '../stalling-proxy.ts';
import { products, type TestDatabase } from './databases.ts';
import { PostgresServer } from './postgres-server.ts';

type Properties = Record<string, string>;

/** A task of the source without a worker. */
class Polling {
  readonly values: Record<string, unknown>[] = [];
  readonly warnings = new Map<string, string>();
  offset: SourceFields | undefined;
  /** What the clock of the task is ahead. */
  aheadMs = 0;
  readonly properties: Properties;
  #end = new AbortController();
  #items: AsyncIterator<unknown> | undefined;
  #next: Promise<IteratorResult<unknown>> | undefined;
  #onPause = (): void => {};
  #resume = (): void => {};

  constructor(properties: Properties) {
    this.properties = properties;
    onTestFinished(() => this.stop());
  }

  /** Runs one poll, and returns the ids of all records so far. After an error, it starts from the offset. */
  async poll(): Promise<number[]> {
    const paused = new Promise<undefined>((resolve) => {
      this.#onPause = () => resolve(undefined);
    });
    this.#resume();
    this.#items ??= SqlSource.read(this.#context() as never)[Symbol.asyncIterator]();
    try {
      for (;;) {
        this.#next ??= this.#items.next();
        const result = await Promise.race([this.#next, paused]);
        if (result === undefined) return this.values.map(({ id }) => Number(id));
        this.#next = undefined;
        for (const { value, offset } of result.value as { value?: never; offset?: SourceFields }[])
          if (value) this.values.push(value);
          else this.offset = JSON.parse(JSON.stringify(offset));
      }
    } catch (error) {
      this.stop();
      throw error;
    }
  }

  /** Runs a poll after the longest pause between two counts. */
  pollLater(): Promise<number[]> {
    this.aheadMs += 600_000;
    return this.poll();
  }

  async until(ids: readonly number[]): Promise<void> {
    const sorted = async () => (await this.poll()).sort((a, b) => a - b);
    await expect.poll(sorted, { timeout: 20_000, interval: 100 }).toEqual(ids);
  }

  stop(): void {
    this.#end.abort();
    [this.#end, this.#items, this.#next, this.#resume] = [new AbortController(), undefined, undefined, () => {}];
  }

  #context() {
    const pause = (resolve: () => void): void => {
      this.#resume = resolve;
      this.#onPause();
    };
    return {
      ...{ connector: 'poll', task: 0, taskCount: 1, signal: this.#end.signal, requestCommit() {} },
      config: defineConfig(SqlSource.config as Settings).parse(this.properties),
      clock: {
        wallMs: Date.now,
        monotonicMs: () => performance.now() + this.aheadMs,
        sleep: () => new Promise<void>(pause),
      },
      offsets: { get: () => this.offset },
      errors: {
        report(error: unknown) {
          throw error;
        },
      },
      warnings: {
        raise: ({ id, message }: { id: string; message: string }) => this.warnings.set(id, message),
        clear: (id: string) => this.warnings.delete(id),
      },
    };
  }
}

const range = (length: number): number[] => Array.from({ length }, (_, i) => i + 1);
const byTime = { 'timestamp.column.name': 'at' };
/** After this time, the clock of the database no longer holds a row back. */
const ripeMs = 2_100;

describe.for(products)('polling $product', ({ product, start, types }) => {
  const [isPostgres, isSqlite] = [product === 'PostgreSQL', product === 'SQLite'];
  const isMysql = !isPostgres && !isSqlite;
  let database: TestDatabase;
  beforeAll(async () => {
    database = (await ifAvailable(start)) as TestDatabase;
  }, installTimeoutMs);
  beforeEach(({ skip }) => skip(database instanceof Unavailable, String(database)));
  afterAll(() => database[Symbol.asyncDispose]?.());

  const run = async (...statements: string[]): Promise<void> => {
    for (const sql of statements) await database.query(sql);
  };
  const url = (): string => database.sqlSettings['connection.url']!;
  const port = (): number => Number(/:(\d+)\//.exec(url())?.[1]);
  const polling = (table: string, settings: Properties = {}): Polling =>
    new Polling({ ...database.sqlSettings, 'table.whitelist': table, mode: 'incrementing', ...settings });
  const create = (name: string): Promise<void> =>
    run(`CREATE TABLE ${name} (id ${types.serial} PRIMARY KEY, v int,
      at ${types.timestamp} DEFAULT CURRENT_TIMESTAMP${isMysql ? '(6)' : ''})`);
  const insert = (table: string): string => `INSERT INTO ${table} (v) VALUES (0)`;

  /** Opens a session that lasts for the test, and runs statements in it. */
  async function session(...statements: string[]): Promise<(sql: string) => Promise<unknown>> {
    const client: { query(sql: string): Promise<unknown>; end(): unknown } = isSqlite
      ? ((file) => ({ query: async (sql) => file.exec(sql), end: () => file.close() }))(
          new DatabaseSync(url().replace('jdbc:sqlite:', '')),
        )
      : isPostgres
        ? await (database as PostgresServer).connect()
        : await mysql.createConnection({ host: '127.0.0.1', port: port(), user: 'root', database: 'test' });
    onTestFinished(async () => void (await client.end()));
    for (const sql of statements) await client.query(sql);
    return (sql) => client.query(sql);
  }

  const allModes = (table: string): Polling[] => [
    ...['incrementing', 'timestamp', 'timestamp+incrementing'].map((mode) => polling(table, { mode, ...byTime })),
    polling('', { query: `SELECT id FROM ${table}`, 'topic.prefix': 'q', 'incrementing.column.name': 'id' }),
  ];

  it('stops at an incrementing column that is not unique, also after a restart', async () => {
    await run('CREATE TABLE twice (id int)', 'INSERT INTO twice VALUES (1), (2), (3)');
    const settings = { 'incrementing.column.name': 'id', 'batch.max.rows': '2' };
    const running = polling('twice', settings);
    await running.until([1, 2, 3]);
    await run('INSERT INTO twice VALUES (2)');
    for (const one of [running, running, ...Array(2).fill(polling('twice', settings))])
      await expect(one.poll()).rejects.toThrow(/not unique/);
    await run(`ALTER TABLE twice ADD at ${types.timestamp}`, "UPDATE twice SET at = '2020-01-01 00:00:00'");
    Object.assign(running.properties, { mode: 'timestamp', ...byTime });
    await running.until([1, 1, 2, 2, 2, 3, 3]);
  });

  it('stops at a row that appears behind the offset, but not at deletes and updates', async () => {
    await create('late');
    const rows = range(12_000).map((n) => `(${2 * n}, '${2002 + Math.floor(n / 1_000)}-01-01 00:00:00')`);
    await run(`INSERT INTO late (id, at) VALUES ${rows}`);
    const all = allModes('late');
    for (const one of all) expect(await one.poll()).toHaveLength(12_000);
    await run('DELETE FROM late WHERE id = 23000', "UPDATE late SET at = '2020-01-01 00:00:00' WHERE id = 23002");
    for (const one of all) for (const _ of range(2)) await one.poll();
    await run("INSERT INTO late (id, at) VALUES (23001, '2013-01-01 00:00:00')");
    for (const one of all) {
      one.aheadMs += 50_000;
      for (const _ of range(2)) await expect(one.poll()).rejects.toThrow(/behind the stored offset.*naru repair poll/);
    }
  });

  it('stops at a row far behind the offset, as from the pool of ids of an idle application', async () => {
    await create('far');
    for (const part of range(6)) {
      const rows = range(11_000).map((n) => `(${2 * (11_000 * part + n)}, '${2000 + part}-01-01 00:00:00')`);
      await run(`INSERT INTO far (id, at) VALUES ${rows}`);
    }
    const all = allModes('far');
    const pollOften = async (one: Polling): Promise<void> => {
      for (const _ of range(4)) await one.pollLater();
    };
    for (const one of all) await pollOften(one);
    await run('DELETE FROM far WHERE id < 22100', "UPDATE far SET at = '2020-01-01 00:00:00' WHERE id = 30000");
    for (const one of all) await pollOften(one);
    for (const one of all) one.stop();
    await run("INSERT INTO far (id, at) VALUES (30001, '2001-01-01 00:00:00')");
    for (const one of all) {
      await expect(pollOften(one)).rejects.toThrow(/behind the stored offset.*naru repair poll/);
      await expect(one.poll()).rejects.toThrow('behind the stored offset');
    }
  });

  it('finds a row far behind the offset although the task restarts after each poll', async () => {
    await create('restless');
    for (const part of range(6))
      await run(`INSERT INTO restless (id) VALUES ${range(11_000).map((n) => `(${2 * (11_000 * part + n)})`)}`);
    const one = polling('restless');
    await one.poll();
    await run('INSERT INTO restless (id) VALUES (1)');
    const restartOften = async (): Promise<void> => {
      for (const _ of range(4)) {
        one.stop();
        await one.poll();
      }
    };
    await expect(restartOften()).rejects.toThrow('behind the stored offset');
  });

  if (isPostgres)
    it('reads few rows of an idle table', async () => {
      await run('CREATE TABLE idle (id int PRIMARY KEY)', 'INSERT INTO idle SELECT generate_series(1, 120000)');
      await run('VACUUM ANALYZE idle');
      const one = polling('idle');
      await one.poll();
      const polls = 100;
      for (const _ of range(polls)) {
        one.aheadMs += 5_000;
        await one.poll();
      }
      one.stop();
      // A session reports its statistics at the latest when it ends.
      const sessions = `SELECT FROM pg_stat_activity WHERE application_name ^@ '${readerName}'`;
      await expect.poll(() => database.query(sessions), { timeout: 20_000 }).toEqual([]);
      const [read] = await database.query(`SELECT seq_tup_read + idx_tup_read AS count
        FROM pg_stat_user_tables JOIN pg_stat_user_indexes USING (relid) WHERE relid = 'idle'::regclass`);
      expect(Number(read?.count)).toBeGreaterThan(120_000);
      expect(Number(read?.count)).toBeLessThan(120_000 + polls * 6_000);
    });

  it('continues from an offset without a count', async () => {
    await create('resumed');
    await run(`INSERT INTO resumed (id, at) VALUES ${range(3).map((id) => `(${id}, '2020-01-01 00:00:00')`)}`);
    const timestamp = isSqlite ? Date.UTC(2020, 0) : `2020-01-01 00:00:00${isPostgres ? '+00' : ''}`;
    for (const mode of ['incrementing', 'timestamp+incrementing']) {
      const one = polling('resumed', { mode, ...byTime });
      one.offset = { incrementing: 1, ...(mode !== 'incrementing' && { timestamp }) };
      for (const _ of range(2)) expect(await one.poll()).toEqual([2, 3]);
    }
  });

  it('stops at a table that was emptied and filled again, but not at an update after DDL', async () => {
    await create('refilled');
    await run(insert('refilled'));
    const one = polling('refilled');
    await one.until([1]);
    await run(
      isSqlite
        ? 'CREATE INDEX on_v ON refilled (v)'
        : `ALTER TABLE refilled ${isMysql ? 'FORCE' : 'ALTER v TYPE bigint'}`,
    );
    await one.poll();
    await run('UPDATE refilled SET v = 1');
    await one.poll();
    await run(isSqlite ? 'DROP TABLE refilled' : 'TRUNCATE refilled');
    if (isSqlite) await create('refilled');
    await run('INSERT INTO refilled (id, v) VALUES (1, 7), (2, 7)');
    await expect(one.poll()).rejects.toThrow(/truncated or created again.*naru repair poll/);
  });

  it('keeps microseconds', async () => {
    await create('fine');
    const times = range(20).map((n) => `2024-01-01 00:00:00.${String(137 * n).padStart(6, '0')}`);
    await run(`INSERT INTO fine (at) VALUES ${times.map((time) => `('${time}')`)}`);
    const one = polling('fine', { mode: 'timestamp+incrementing', ...byTime });
    await one.until(range(20));
    expect(one.values.map(({ at }) => at)).toEqual(times.map((time) => `${time.replace(' ', 'T')}Z`));
  });

  if (isSqlite) {
    it('waits for a writer whose row has the time of the last committed one', async () => {
      await create('shared');
      const row = "INSERT INTO shared (at) VALUES ('2020-01-01 00:00:00')";
      const writer = await session(row, 'BEGIN', row);
      const one = polling('shared', { mode: 'timestamp', ...byTime });
      expect(await one.poll()).toEqual([]);
      await writer('COMMIT');
      await one.until([1, 2]);
    });
    return;
  }

  it('waits for an open transaction, also when it is prepared or the task restarts, and warns', async () => {
    await create('held');
    const [begin, ...prepare] = isMysql ? ["XA START 'x'", "XA END 'x'", "XA PREPARE 'x'"] : ['BEGIN'];
    const writer = await session(insert('held'), begin!);
    await writer(insert('held'));
    await run(insert('held'));
    await sleep(ripeMs);
    const all = allModes('held');
    for (const one of all) expect(await one.poll()).not.toContain(3);
    all[0]!.stop();
    for (const sql of prepare) await writer(sql);
    for (const one of all) {
      await one.poll();
      one.aheadMs = 60_000;
      expect(await one.poll()).not.toContain(3);
      expect([...one.warnings.values()]).toEqual([expect.stringMatching(/wait for .*transaction/)]);
    }
    await writer(isMysql ? "XA COMMIT 'x'" : 'COMMIT');
    for (const one of all) await one.until([1, 2, 3]);
    expect(all.flatMap((one) => [...one.warnings])).toEqual([]);
  });

  it('waits for a value that was drawn before its row is written', async () => {
    await create('drawn');
    const writer = await session();
    const holder = await session(isMysql ? "DO GET_LOCK('gate', 0)" : 'SELECT 1');
    if (isPostgres) await writer("BEGIN; SELECT nextval('drawn_id_seq')");
    const statement = isMysql && writer("INSERT INTO drawn (v) VALUES (GET_LOCK('gate', 50))");
    await sleep(100);
    await run(insert('drawn'));
    await sleep(ripeMs);
    const all = allModes('drawn').slice(isMysql ? 1 : 0, 3);
    for (const one of all) expect(await one.poll()).toEqual([]);
    await (isMysql ? holder("DO RELEASE_LOCK('gate')") : writer('INSERT INTO drawn (id) VALUES (lastval()); COMMIT'));
    await statement;
    for (const one of all) await one.until([1, 2]);
  });

  it('reads on beside an unrelated transaction', async () => {
    await Promise.all(['busy', 'other'].map(create));
    await run(insert('busy'));
    const other = await session('BEGIN', 'SELECT * FROM busy');
    const one = polling('busy');
    expect(await one.poll()).toEqual([1]);
    await other(insert('other'));
    await run(insert('busy'));
    expect(await one.poll()).toEqual([1, 2]);
    await polling('busy', { mode: 'timestamp', ...byTime, 'open.transaction.timeout.ms': '0' }).until([1, 2]);
  });

  it('reads each row of four concurrent writers once', async () => {
    await create('raced');
    const all = allModes('raced');
    let isWriting = true;
    const write = async (seed: number): Promise<void> => {
      const writer = await session();
      for (const n of range(12)) {
        for (const sql of ['BEGIN', insert('raced')]) await writer(sql);
        await sleep(n === 2 + seed ? 2_300 : (n * seed * 37) % 150);
        await writer((n + seed) % 7 === 0 ? 'ROLLBACK' : 'COMMIT');
      }
    };
    const writers = Promise.all(range(4).map(write)).finally(() => {
      isWriting = false;
    });
    while (isWriting) await Promise.all([sleep(50), ...all.map((one) => one.poll())]);
    await writers;
    const ids = (await database.query('SELECT id FROM raced ORDER BY id')).map(({ id }) => Number(id));
    for (const one of all) await one.until(ids);
  });

  it('reconnects if the server is silent', async () => {
    await create('silent');
    await using proxy = await stallingProxy(port());
    const address = url().replace(`:${port()}/`, `:${proxy.port}/`);
    const one = polling('silent', { 'connection.url': address, 'query.timeout.ms': '1500' });
    await one.poll();
    expect(proxy.stall()).toBeGreaterThan(0);
    await run(insert('silent'));
    await expect(one.poll()).rejects.toMatchObject({
      name: 'RetriableError',
      message: expect.stringContaining('raise query.timeout.ms'),
    });
    await one.until([1]);
  });

  it('needs db.timezone for a column without a zone in a database that is not in UTC', async () => {
    await run(`CREATE TABLE zoned (id int, at ${isMysql ? 'datetime(6)' : 'timestamp'})`);
    await run("INSERT INTO zoned VALUES (1, '2024-01-01 09:00:00.000001')");
    if (isPostgres) await run("ALTER ROLE naru SET timezone = 'Asia/Seoul'");
    for (const mode of ['bulk', 'timestamp'])
      await expect(polling('zoned', { mode, ...byTime }).poll()).rejects.toThrow('set db.timezone');
    const one = polling('zoned', { mode: 'timestamp', ...byTime, 'db.timezone': 'Asia/Seoul' });
    await one.until([1]);
    expect(one.values).toEqual([{ id: 1, at: '2024-01-01T00:00:00.000001Z' }]);
  });

  /** Without a delay, the source stops. With one, it holds the row 1 for that long. */
  async function expectDelayNeeded(one: Polling, cause: string): Promise<void> {
    await expect(one.poll()).rejects.toThrow(new RegExp(`${cause}.*set timestamp.delay.interval.ms`));
    one.properties['timestamp.delay.interval.ms'] = '60000';
    expect(await one.poll()).toEqual([]);
    one.aheadMs = 60_000;
    expect(await one.poll()).toEqual([1]);
  }

  if (isMysql) {
    it('needs a delay without the privilege PROCESS, and on a replica', async () => {
      await create('blind');
      await run(insert('blind'), 'REVOKE PROCESS ON *.* FROM naru@localhost');
      await expectDelayNeeded(polling('blind'), 'GRANT PROCESS');
      await run('GRANT PROCESS ON *.* TO naru@localhost', 'SET GLOBAL read_only = 1');
      onTestFinished(() => run('SET GLOBAL read_only = 0'));
      await expectDelayNeeded(polling('blind'), 'another server');
    });
    return;
  }

  it('needs a delay on a standby', { timeout: installTimeoutMs }, async () => {
    await using primary = await PostgresServer.start(18);
    await primary.query('CREATE TABLE copied (id int PRIMARY KEY); INSERT INTO copied VALUES (1)');
    await using standby = await primary.startStandby();
    await expectDelayNeeded(polling('copied', standby.sqlSettings), 'another server');
  });

  it('sees a prepared transaction in a partition behind a view, without any privilege', {
    timeout: installTimeoutMs,
  }, async () => {
    await using server = await PostgresServer.start(18, { max_prepared_transactions: 1 });
    await server.query(`CREATE TABLE whole (id int, at timestamptz DEFAULT now()) PARTITION BY RANGE (id);
      CREATE TABLE part PARTITION OF whole DEFAULT; CREATE VIEW seen AS TABLE whole;
      CREATE ROLE reader LOGIN PASSWORD 'pass-of-naru'; GRANT SELECT ON seen TO reader`);
    const writer = await server.connect();
    await writer.query('BEGIN; INSERT INTO part VALUES (1)');
    await server.query('INSERT INTO whole VALUES (2)');
    await sleep(ripeMs);
    const common = { ...server.sqlSettings, 'connection.user': 'reader', 'table.types': 'VIEW', ...byTime };
    const all = ['incrementing', 'timestamp'].map((mode) =>
      polling('seen', { ...common, mode, 'incrementing.column.name': 'id' }),
    );
    for (const one of all) expect(await one.poll()).toEqual([]);
    await writer.query("PREPARE TRANSACTION 'x'");
    await writer.end();
    for (const one of all) expect(await one.poll()).toEqual([]);
    await server.query("COMMIT PREPARED 'x'");
    for (const one of all) await one.until([1, 2]);
  });

  it('stops at a sequence with a cache', async () => {
    await run('CREATE TABLE cached (id int GENERATED ALWAYS AS IDENTITY (CACHE 20) PRIMARY KEY, v int)');
    const one = polling('cached');
    await expect(one.poll()).rejects.toThrow('run ALTER SEQUENCE cached_id_seq CACHE 1');
    await run('ALTER SEQUENCE cached_id_seq CACHE 1', insert('cached'));
    await one.until([1]);
  });

  it('stops at a row security policy', async () => {
    await run(`CREATE TABLE secured (id int PRIMARY KEY); INSERT INTO secured VALUES (1), (2);
      ALTER TABLE secured ENABLE ROW LEVEL SECURITY; CREATE POLICY odd ON secured USING (id = 1);
      CREATE ROLE tenant LOGIN PASSWORD 'pass-of-naru'; GRANT SELECT ON secured TO tenant`);
    const one = polling('secured', { 'connection.user': 'tenant' });
    await expect(one.poll()).rejects.toThrow('give the role BYPASSRLS');
    await polling('secured', { 'connection.user': 'tenant', 'skip.hidden.rows': 'true' }).until([1]);
    await run('ALTER ROLE tenant BYPASSRLS');
    await one.until([1, 2]);
  });
});

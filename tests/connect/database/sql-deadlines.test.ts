// A silent connection is given up only if the server is not working on its statement.
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { openDatabase } from '../../../services/connect/src/connectors/sql/connection.ts';
import type { Database } from '../../../services/connect/src/connectors/sql/database.ts';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { stallingProxy } from '../stalling-proxy.ts';
import { startMysql, type TestDatabase } from './databases.ts';
import { PgBouncer } from './pgbouncer.ts';
import { PostgresServer } from './postgres-server.ts';

type Server = Pick<TestDatabase, 'sqlSettings'>;
type Start = (stack: AsyncDisposableStack) => Promise<Server>;

const timeoutMs = 1_000;
const starts: [string, Start][] = [
  ['PostgreSQL', async (stack) => stack.use(await PostgresServer.start())],
  ['PgBouncer', async (stack) => stack.use(await PgBouncer.start(stack.use(await PostgresServer.start())))],
  ['MariaDB', async (stack) => stack.use(await startMysql(true))],
  ['MySQL', async (stack) => stack.use(await startMysql(false))],
];

describe.for(starts)('a session of %s', ([product, start]) => {
  const stack = new AsyncDisposableStack();
  let server: Server;
  beforeAll(async () => {
    server = (await ifAvailable(() => start(stack))) as Server;
  }, installTimeoutMs);
  beforeEach(({ skip }) => skip(server instanceof Unavailable, String(server)));
  afterAll(() => stack.disposeAsync());

  const isMysql = product.startsWith('M');
  const sleep = `SELECT ${isMysql ? 'SLEEP' : 'pg_sleep'}(${(2.5 * timeoutMs) / 1_000})`;
  const url = (): string => server.sqlSettings['connection.url']!;
  const port = (): number => Number(/:(\d+)\//.exec(url())?.[1]);

  function open(through = port(), settings: Record<string, string> = {}): Promise<Database> {
    const end = new AbortController();
    onTestFinished(() => end.abort());
    const config = { ...server.sqlSettings, 'connection.url': url().replace(`:${port()}/`, `:${through}/`) };
    return openDatabase({ ...config, 'query.timeout.ms': timeoutMs, ...settings } as never, 'write', end.signal);
  }

  it('waits for a slow statement, a slow stream and a lock', async () => {
    const [holder, waiter, reader] = await Promise.all([open(), open(), open()]);
    for (const sql of ['CREATE TABLE locked (v int)', 'INSERT INTO locked VALUES (1)', 'BEGIN']) await holder.run(sql);
    await holder.run('UPDATE locked SET v = 2');
    await Promise.all([
      holder.select(sleep).then(() => holder.run('COMMIT')),
      waiter.run(`UPDATE locked SET v = v + ${waiter.dialect.parameter(1)}`, [1]),
      Array.fromAsync(reader.stream(sleep, [], 10)),
    ]);
    expect(String(await waiter.select('SELECT v FROM locked'))).toBe('3');
  });

  it('fails if the answer to a slow statement is not forwarded', async () => {
    await using proxy = await stallingProxy(port());
    const [stalled, other] = await Promise.all([open(proxy.port), open()]);
    const answer = stalled.select(`${sleep} AS lost`).catch((error) => error);
    const running = isMysql
      ? "SELECT 1 FROM information_schema.processlist WHERE info LIKE '% AS lost'"
      : "SELECT 1 FROM pg_stat_activity WHERE query LIKE '% AS lost'";
    await expect.poll(() => other.select(running)).toHaveLength(1);
    expect(proxy.stall()).toBeGreaterThan(0);
    expect(await answer).toMatchObject({ name: 'RetriableError', message: expect.stringContaining('no answer') });
  });

  it('leaves no lock behind for which its successor would wait', async () => {
    await using proxy = await stallingProxy(port());
    const [stalled, successor] = await Promise.all([open(proxy.port), open()]);
    for (const sql of ['CREATE TABLE held (id int PRIMARY KEY)', 'BEGIN', 'INSERT INTO held VALUES (1)'])
      await stalled.run(sql);
    proxy.stall();
    await expect(stalled.run('COMMIT')).rejects.toThrow('no answer');
    expect(await successor.run('INSERT INTO held VALUES (1)')).toBe(1);
  });

  it.runIf(product === 'PostgreSQL')('names the remedy if the server refuses a second session', async () => {
    await (await open()).run("CREATE ROLE single LOGIN PASSWORD 'p' CONNECTION LIMIT 1");
    const only = await open(port(), { 'connection.user': 'single', 'connection.password': 'p' });
    await expect(only.select('SELECT pg_sleep(600)')).rejects.toThrow(/too many connections.*raise query.timeout.ms/);
  });
});

import { expect, it } from 'vitest';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { PostgresServer } from '../database/postgres-server.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { readTables, type Table } from './catalog.ts';
import { differenceOf } from './comparison.ts';

it('accepts microseconds only in the rows of an earlier release', { timeout: installTimeoutMs }, async ({ skip }) => {
  const started = await ifAvailable(() => PostgresServer.start());
  if (started instanceof Unavailable) return skip(started.message);
  await using server = started;
  await using stack = new AsyncDisposableStack();
  const session = stack.adopt(await server.connect(), (client) => client.end());
  await session.query("CREATE TABLE t (id int PRIMARY KEY, span interval); INSERT INTO t VALUES (1, '2 s')");
  const upgradeXid = Number((await session.query('SELECT pg_current_xact_id() AS xid')).rows[0].xid);
  await session.query("INSERT INTO t VALUES (2, '2 s')");
  const [table] = await readTables(session);
  const compare = (spans: readonly string[], xid?: number): Promise<string | undefined> => {
    const read = async () => spans.map((span, i) => ({ id: String(i + 1), span }));
    return differenceOf(session, table as Table, { product: 'MySQL', read }, xid);
  };
  expect(await compare(['PT2S', 'PT2S'])).toBeUndefined();
  expect(await compare(['2000000', 'PT2S'], upgradeXid)).toBeUndefined();
  expect(await compare(['2000000', 'PT2S'])).toMatch(/microseconds.*"id":1/);
  expect(await compare(['PT2S', '2000000'], upgradeXid)).toMatch(/microseconds.*"id":2/);
  expect(await compare(['2000001', 'PT2S'], upgradeXid)).toMatch(/the source alone/);
});

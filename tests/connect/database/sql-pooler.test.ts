// The connectors share the connections of a transaction pooler with an application, which must notice nothing.
import { afterAll, beforeEach, expect, it } from 'vitest';
import { compareTables, type TableAddress } from '../../../services/connect/src/verify/index.ts';
import { createTopic } from '../../harness/topics.ts';
import { observed } from '../verify/options.ts';
import { copySettings } from './copy-settings.ts';
import { PgBouncer } from './pgbouncer.ts';
import { PostgresServer } from './postgres-server.ts';
import { json, Stage } from './stage.ts';

const resources = new AsyncDisposableStack();
afterAll(() => resources.disposeAsync());

const stage = new Stage(async () => {
  // With these defaults, a statement that lacks the settings of its connector has a wrong result.
  const defaults = { timezone: 'Asia/Seoul', datestyle: 'German', bytea_output: 'escape', extra_float_digits: -3 };
  const server = resources.use(await PostgresServer.start(undefined, defaults));
  await server.query(`CREATE SCHEMA copy; CREATE TABLE parent (id int PRIMARY KEY);
    CREATE TABLE child (id int REFERENCES parent);
    CREATE TABLE copy.samples (id int PRIMARY KEY, at timestamptz, data bytea, span interval, part float8);
    INSERT INTO copy.samples SELECT n, 'epoch', 'ab', '1 day', 1 / 3::float8 FROM generate_series(1, 3) n`);
  return PgBouncer.start(server);
});
const query = (sql: string) => stage.database.server.query(sql);

function connection(): Record<string, string> {
  const { sqlSettings } = stage.database;
  return { ...sqlSettings, 'connection.url': `${sqlSettings['connection.url']}?currentSchema=copy` };
}

async function expectUnnoticed(): Promise<void> {
  expect(await stage.database.leftovers()).toEqual([]);
  for (const result of await stage.database.onEachConnection('INSERT INTO child VALUES (1)'))
    expect(result).toMatchObject({ reason: { constraint: 'child_id_fkey' } });
}

// This also opens all connections of the pool.
beforeEach(expectUnnoticed);

it.for([
  ['locks', { 'auto.create': 'false' }],
  ['offsets', { 'exactly.once': 'true' }],
  ['tables', { 'table.name.format': "it's\\" }],
] as [string, Record<string, string>][])('a sink with %s leaves nothing in the pool', async ([name, settings]) => {
  const table = `copy."${settings['table.name.format'] ?? name}"`;
  await query(`CREATE TABLE ${table} (id int PRIMARY KEY REFERENCES parent CHECK (id > 0))`);
  await createTopic(stage.cluster.client, { name, partitions: 1 });
  await stage.start({
    ...{ name, topics: name, 'connector.class': 'SqlSink', 'foreign.key.checks': 'false', 'errors.tolerance': 'all' },
    ...{ ...copySettings, ...connection(), ...settings },
  });
  await using producer = stage.cluster.client.producer();
  for (const n of [1, 2, 3]) {
    // Each round has a refused row and a new column.
    await producer.sendMany([-n, n].map((id) => ({ topic: name, key: `{"id":${id}}`, value: `{"v${n}":1}` })));
    await stage.until(async () => (await query(`TABLE ${table}`)).length === n);
    await expectUnnoticed();
  }
  expect(await query("SELECT FROM pg_tables WHERE schemaname = 'public'")).toHaveLength(2);
});

it('the polling source reads the same values on every connection', async () => {
  await stage.start({
    ...{ name: 'poll', 'connector.class': 'SqlSource', ...connection(), 'topic.prefix': 'polled' },
    ...{ query: 'SELECT * FROM samples', mode: 'bulk', 'poll.interval.ms': '20', 'batch.max.rows': '2' },
  });
  for (const { value } of await stage.read('polled', 15))
    expect(json(value)).toMatchObject({ at: '1970-01-01T00:00:00Z', data: 'YWI=', span: 'P1D', part: 1 / 3 });
  await expectUnnoticed();
});

it('the polling source waits for a transaction on another connection', async () => {
  await query('CREATE TABLE copy.raced (id serial PRIMARY KEY)');
  const settings = { ...connection(), 'table.whitelist': 'raced', mode: 'incrementing', 'poll.interval.ms': '20' };
  await stage.start({ name: 'raced', 'connector.class': 'SqlSource', ...settings });
  const insert = 'INSERT INTO copy.raced DEFAULT VALUES';
  await Promise.all([query(`${insert}; SELECT pg_sleep(1)`), query(`SELECT pg_sleep(0.3); ${insert}`)]);
  expect((await stage.read('raced', 2)).map(({ value }) => json(value).id)).toEqual([1, 2]);
  await expectUnnoticed();
});

it('naru verify finds a difference in the last digit', async () => {
  await query('CREATE TABLE copy.other AS TABLE copy.samples; UPDATE copy.other SET part = part + 1e-16 WHERE id = 2');
  const at = (table: string) => ({ connection: connection(), table }) as TableAddress;
  const options = { ...observed(), key: [], excludedColumns: [], signal: new AbortController().signal };
  await compareTables(at('samples'), at('other'), options);
  expect(options.differences).toEqual([expect.stringContaining('part')]);
  await expectUnnoticed();
});

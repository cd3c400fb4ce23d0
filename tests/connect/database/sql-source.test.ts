import { describe, expect, it } from 'vitest';
import { checkSource, contractTimeoutMs } from '../harness/contract.ts';
import { products, serverOf } from './databases.ts';
import { repairStage } from './repair-stage.ts';
import { type Json, json, Stage } from './stage.ts';

type Settings = Record<string, string>;

const tablesToRepair = (failure = ''): string[] => /run naru repair \w+ ([\w.]+)/.exec(failure)?.slice(1) ?? [];

describe.for(products)('the polling source for $product', ({ product, start, types }) => {
  const stage = new Stage(start);
  const run = async (...statements: string[]): Promise<void> => {
    for (const sql of statements) await stage.database.query(sql);
  };
  const configOf = (name: string, settings: Settings): Settings => ({
    'connector.class': 'io.confluent.connect.jdbc.JdbcSourceConnector',
    ...stage.database.sqlSettings,
    'table.whitelist': name,
    'poll.interval.ms': '50',
    ...settings,
  });
  const poll = (name: string, settings: Settings) =>
    stage.start({ name, 'batch.max.rows': '2', ...configOf(name, settings) });
  const values = async (topic: string, count: number): Promise<Json[]> =>
    (await stage.read(topic, count)).map(({ value }) => json(value));
  const ids = async (topic: string, count: number) => (await values(topic, count)).map(({ id }) => id);

  it('reads the common types, and all rows at every poll with mode=bulk', async () => {
    await run(
      `CREATE TABLE typed (n bigint, d decimal(6,2), f double precision, "a ""b?" text, b ${types.bytes}, day date,
        t time(3), at ${types.timestamp}, absent int)`,
      `INSERT INTO typed VALUES (9223372036854775807, 12.5, 0.1, 'größe', 'AB', '2024-02-29', '12:34:56',
        '2024-02-29 12:34:56.789', NULL)`,
    );
    await poll('typed', { mode: 'bulk', 'topic.prefix': 'db-' });
    const times = { day: '2024-02-29', t: '12:34:56', at: '2024-02-29T12:34:56.789Z' };
    const row = { n: 2n ** 63n - 1n, d: 12.5, f: 0.1, 'a "b?': 'größe', b: 'QUI=', ...times, absent: null };
    expect((await values('db-typed', 2)).slice(0, 2)).toEqual([row, row]);
  });

  if (product === 'SQLite')
    it('stops at text that is not UTF-8 and at a Julian day, but not at a replacement character', async () => {
      await run(
        'CREATE TABLE valid (v text)',
        "INSERT INTO valid VALUES ('\ufffd'), (NULL), ('')",
        'CREATE TABLE latin (v text)',
        "INSERT INTO latin VALUES (CAST(x'4dfc' AS text))",
        'CREATE TABLE julian (v datetime)',
        "INSERT INTO julian VALUES (julianday('2030-01-31'))",
      );
      expect(await stage.failureOf(await poll('latin', { mode: 'bulk' }))).toContain('not UTF-8');
      expect(await stage.failureOf(await poll('julian', { mode: 'bulk' }))).toContain('Julian day');
      await poll('valid', { mode: 'bulk' });
      expect((await values('valid', 3)).slice(0, 3)).toEqual([{ v: '\ufffd' }, { v: null }, { v: '' }]);
    });

  it('continues after the last primary key, also beyond 2^53, and follows new columns', async () => {
    const large = 2n ** 53n;
    await run('CREATE TABLE counted (id bigint PRIMARY KEY)', `INSERT INTO counted VALUES (${large}), (-5), (0)`);
    await poll('counted', { mode: 'incrementing' });
    await ids('counted', 3);
    await stage.stopTasks();
    await run(`INSERT INTO counted VALUES (${large + 1n})`);
    await poll('counted', { mode: 'incrementing' });
    await ids('counted', 4);
    await run('ALTER TABLE counted ADD v text', `INSERT INTO counted VALUES (${large + 2n}, 'x')`);
    const expected = [...[-5, 0, large, large + 1n].map((id) => ({ id })), { id: large + 2n, v: 'x' }];
    expect(await values('counted', 5)).toEqual(expected);
    await run('DELETE FROM counted WHERE id > 0');
    await stage.until(() => stage.worker.logs().includes('the ids of counted end before the stored offset'));
  });

  it('stops at a table that was created again with more rows, until it is repaired', async () => {
    const { notes, warnings, untilQuiet, repaired } = repairStage(stage);
    const create = 'CREATE TABLE anew (id int PRIMARY KEY, v int)';
    await run(create, 'INSERT INTO anew VALUES (1, 0)');
    await poll('anew', { mode: 'incrementing' });
    await ids('anew', 1);
    await run('ALTER TABLE anew ADD w int', 'INSERT INTO anew VALUES (2, 0, 0)');
    await ids('anew', 2);
    await stage.stopTasks();
    expect(await warnings('anew')).toEqual([]);
    await run('DROP TABLE anew', create, 'INSERT INTO anew VALUES (1, 7), (2, 7), (3, 7)');
    const failure = await stage.failureOf(await poll('anew', { mode: 'incrementing' }));
    await notes('anew').request(tablesToRepair(failure), false);
    await poll('anew', { mode: 'incrementing' });
    expect(await repaired('anew')).toEqual([1, 2, 3].map((id) => ({ id, v: 7 })));
    await untilQuiet('anew');
  });

  it('stops at a row behind the offset, until the table is repaired', async () => {
    const { notes, repaired } = repairStage(stage);
    await run('CREATE TABLE late (id int PRIMARY KEY)', 'INSERT INTO late VALUES (1), (3)');
    const task = await poll('late', { mode: 'incrementing' });
    await ids('late', 2);
    await run('INSERT INTO late VALUES (2)');
    await notes('late').request(tablesToRepair(await stage.failureOf(task)), false);
    await poll('late', { mode: 'incrementing' });
    expect(await repaired('late')).toEqual([1, 2, 3].map((id) => ({ id })));
  });

  if (product !== 'SQLite')
    it('reads a row that commits after a row with a higher id', async () => {
      await run(`CREATE TABLE raced (id ${types.serial} PRIMARY KEY, v int)`);
      await poll('raced', { mode: 'incrementing' });
      const [insert, pause] = ['INSERT INTO raced (v) VALUES (0)', product === 'PostgreSQL' ? 'pg_sleep' : 'SLEEP'];
      await Promise.all([run(`BEGIN; ${insert}; SELECT ${pause}(1); COMMIT`), run(`SELECT ${pause}(0.3); ${insert}`)]);
      expect(await ids('raced', 2)).toEqual([1, 2]);
    });

  it.for(['timestamp', 'timestamp+incrementing'])('finds updates and equal times with mode=%s', async (mode) => {
    const name = `${mode.replace('+', '_')}_rows`;
    const equal = [1, 2, 3].map((id) => `(${id}, NULL, '2024-01-01 00:00:00.123456')`);
    await run(
      `CREATE TABLE ${name} (id int PRIMARY KEY, changed ${types.timestamp}, made ${types.timestamp})`,
      `INSERT INTO ${name} VALUES ${equal}, (8, NULL, '2001-01-01'), (9, NULL, '2038-01-01')`,
    );
    const settings = { mode, 'timestamp.column.name': 'changed,MADE', 'timestamp.initial': String(Date.UTC(2020, 0)) };
    await poll(name, settings);
    expect((await ids(name, 3)).sort()).toEqual([1, 2, 3]);
    await run(`UPDATE ${name} SET changed = CURRENT_TIMESTAMP WHERE id = 1`);
    expect((await ids(name, 4)).slice(3)).toEqual([1]);
    await stage.stopTasks();
    await run(`INSERT INTO ${name} VALUES (4, NULL, NULL)`);
    expect(await stage.failureOf(await poll(name, settings))).toContain('validate.non.null=false');
  });

  it('reads a query that has its own condition', async () => {
    await run('CREATE TABLE prices (id int, p decimal(6,2))', 'INSERT INTO prices VALUES (1, 1.5), (2, 0), (3, 2)');
    await poll('priced', {
      'table.whitelist': '',
      query: "SELECT id + 1 AS n, p, '?' AS mark FROM prices WHERE p > 0;",
      mode: 'incrementing',
      'incrementing.column.name': 'n',
      'numeric.mapping': 'best_fit',
      'topic.prefix': 'priced',
    });
    await values('priced', 2);
    await run('INSERT INTO prices VALUES (4, 3)');
    expect((await values('priced', 3)).map((row) => Object.values(row).join())).toEqual(['2,1.5,?', '4,2,?', '5,3,?']);
  });

  it('gives tables with Korean names topics of their own', async () => {
    await run('CREATE TABLE "주문" AS SELECT 1 AS id', 'CREATE TABLE "고객" AS SELECT 2 AS id');
    await poll('korean', { 'table.whitelist': '주문,고객', mode: 'incrementing', 'incrementing.column.name': 'id' });
    expect([await ids('_uc8fc_ubb38', 1), await ids('_uace0_uac1d', 1)]).toEqual([[1], [2]]);
  });

  it('names a table that does not exist', async () => {
    expect(await stage.failureOf(await poll('absent', { mode: 'bulk' }))).toContain(
      'names absent, which does not exist',
    );
  });

  it('keeps the contract without duplicates', { timeout: contractTimeoutMs }, async () => {
    await run('CREATE TABLE items (id int PRIMARY KEY, "key" text, "text" text)');
    await checkSource(stage.cluster, {
      name: 'items',
      config: configOf('items', { mode: 'incrementing', 'exactly.once.support': 'required' }),
      worker: { mode: 'distributed', settings: { 'exactly.once.source.support': 'enabled' } },
      topic: 'items',
      duplicates: 'none',
      ...serverOf(stage.database),
      write: (items) =>
        run(`INSERT INTO items VALUES ${items.map(({ id, key, text }) => `(${id}, '${key}', '${text}')`)}`),
    });
  });
});

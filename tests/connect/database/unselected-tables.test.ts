import type pg from 'pg';
import { afterEach, describe, expect, it } from 'vitest';
import { captureStage } from './capture-stage.ts';
import { postgresVersions } from './postgres-server.ts';
import { repairStage } from './repair-stage.ts';
import { type Json, json } from './stage.ts';
import { encodings, invalidText, typeWithOutput, unprintableTables } from './unprintable.ts';

describe.each(postgresVersions)('unselected tables in PostgreSQL %i', (version) => {
  const { stage, query, configOf, untilSlot, untilConfirmed } = captureStage(version);
  const { warnings, untilWarned } = repairStage(stage);
  const bad = `INSERT INTO files VALUES (${invalidText})`;
  const order = (...ids: number[]): string => `INSERT INTO orders SELECT unnest(ARRAY[${ids}])`;
  const outbox = 'CREATE TABLE outbox (id int PRIMARY KEY)';
  const send = (id: number): string => `INSERT INTO outbox VALUES (${id}); DELETE FROM outbox`;
  /** The extension is known by its entry in the catalog. */
  const timescale = `INSERT INTO pg_extension SELECT 9999, 'timescaledb', extowner, extnamespace, false, '2.20.0'
    FROM pg_extension`;
  let count = 0;
  /** Each test has a database, a connector, a slot and a publication with this name. */
  let name: string;
  let session: pg.Client;

  async function run(...transactions: string[]): Promise<Json[]> {
    let rows: Json[] = [];
    for (const sql of transactions) rows = (await session.query(sql)).rows;
    return rows;
  }

  async function create(encoding = 'WIN1252'): Promise<void> {
    name = `shop${++count}`;
    await query(`CREATE DATABASE ${name} ENCODING '${encoding}' TEMPLATE template0`);
    session = await stage.database.connect(name);
    await run(`CREATE TABLE orders (id int PRIMARY KEY, v text); CREATE TABLE files (v text); ${order(0)}`);
    await run(typeWithOutput('mute'));
  }

  function config(settings?: Record<string, string>): Record<string, string> {
    const { 'publication.autocreate.mode': _, ...defaults } = configOf(name, {
      name,
      'database.dbname': name,
      'topic.prefix': name,
      'table.include.list': 'public.orders|public.outbox',
      'heartbeat.interval.ms': '100',
      'skipped.operations': 'd',
    });
    return { ...defaults, ...settings };
  }

  async function follow(settings?: Record<string, string>) {
    const task = await stage.start(config(settings));
    await untilConfirmed(settings?.name ?? name);
    return task;
  }

  async function stop(): Promise<void> {
    await stage.stopTasks();
    await untilSlot(name, 'NOT active');
  }

  async function createStopped(encoding?: string): Promise<void> {
    await create(encoding);
    await follow();
    await stop();
  }

  async function createGuest(): Promise<Record<string, string>> {
    const guest = `${name}_guest`;
    await run(`CREATE ROLE ${guest} LOGIN REPLICATION PASSWORD 'pass-of-naru';
      CREATE TABLE guests (id int PRIMARY KEY); GRANT SELECT ON guests TO ${guest}`);
    return { name: guest, 'slot.name': guest, 'database.user': guest, 'table.include.list': 'public.guests' };
  }

  async function expectEvents(table: string, expected: string): Promise<void> {
    const records = await stage.read(`${name}.public.${table}`, expected.split(' ').length);
    expect(records.map(({ key, value }) => json(value).op + json(key).id).join(' ')).toBe(expected);
  }

  const warningIds = async (): Promise<string[]> => (await warnings(name)).map(({ id }) => id).sort();
  const hasCatchAll = async (): Promise<boolean> =>
    (await run('SELECT FROM pg_publication WHERE puballtables')).length > 0;

  afterEach(() => session?.end());

  it.for(encodings)('neither loses nor repeats the selected rows of their transactions in %s', async (encoding) => {
    await create(encoding);
    await follow();
    let expected = 'r0';
    for (const [i, sql] of Object.values(unprintableTables).entries()) {
      await run(`INSERT INTO files VALUES (''); ${order(10 + i)}; ${sql(`t${i}`)}; ${order(20 + i)}`);
      await untilConfirmed(name);
      expected += ` c${10 + i} c${20 + i}`;
    }
    await expectEvents('orders', expected);
    expect(await warningIds()).toEqual(['bypassed:publication']);
    await run(`${outbox}; ${send(1)}`);
    await expectEvents('outbox', 'c1');
  });

  it.for([
    ['SQL_ASCII', 'c1 c2 c3 c4 c5', []],
    ['WIN1252', 'c1 c2 c4 r5', ['bypassed:public.outbox', 'bypassed:publication']],
  ] as const)('has the inserts of a later table between such rows in %s', async ([encoding, expected, ids]) => {
    await createStopped(encoding);
    await run(bad, outbox, send(1), bad, bad, `${send(2)}; ${bad}; ${send(3)}; ${order(1)}`, send(4));
    await run(`${bad}; INSERT INTO outbox VALUES (5)`, order(2));
    await follow();
    await expectEvents('outbox', expected);
    await expectEvents('orders', 'r0 c1 c2');
    expect(await warningIds()).toEqual([...ids, 'early:public.outbox']);
  });

  it('passes a backlog of such transactions with one failure, and names the table', async () => {
    await createStopped();
    const ids = Array.from({ length: 300 }, (_, i) => i + 1);
    await run(...ids.map((id) => `${order(id)}; ${bad}`));
    await follow();
    await expectEvents('orders', `r0 c${ids.join(' c')}`);
    expect(stage.database.output.split(`slot "${name}", output plugin`)).toHaveLength(2);
    await untilWarned(name, /a row of public.files .*0x81.*publication.autocreate.mode=filtered/);
  });

  it.for([
    [{ changes: 0, __all_changes: 2 }, 'r0 c2 c3 c4'],
    [{ changes: 0, __all_changes: 3 }, 'r0 c3 c4'],
    [{ changes: 3 }, 'r0 c4'],
  ] as const)('continues within such a transaction from %j', async ([position, expected]) => {
    await createStopped();
    // The rows of a COPY have the same LSN.
    const file = `'${stage.database.directory}/rows'`;
    await run(`COPY (VALUES (1), (2)) TO ${file}`);
    await run(`INSERT INTO files VALUES (''); COPY orders (id) FROM ${file}; ${bad}; ${order(3, 4)}`);
    const begins = await run(`SELECT data FROM pg_logical_slot_peek_binary_changes('${name}', NULL, NULL,
      'proto_version', '1', 'publication_names', '${name}') WHERE get_byte(data, 0) = ascii('B')`);
    const offset = { lsn: Number(begins.at(-1).data.readBigUInt64BE(1)), ...position };
    await stage.worker.worker.alterOffsets(config(), [{ partition: { server: name }, offset }]);
    await run(outbox, send(1));
    await follow();
    await expectEvents('orders', expected);
    await expectEvents('outbox', 'c1');
  });

  it('passes a row that ends the session again and again', async () => {
    await createStopped();
    // The value 0 is a null pointer for this function, so the server restarts.
    await run(typeWithOutput('fatal', 'textout'), "CREATE TABLE crash AS SELECT '0'::fatal", order(1));
    await stage.start(config({ 'errors.restart.max': '10' }));
    await expectEvents('orders', 'r0 c1');
  });

  it('repairs a table that depends on the catch-all while the owner of the publication is down', async () => {
    await createStopped();
    await follow(await createGuest());
    await run(`${bad}; INSERT INTO guests VALUES (1)`);
    await expectEvents('guests', 'r1');
  });

  it('skips the transaction and reads the tables again if the main publication has the unselected row', async () => {
    await create();
    await run(`CREATE PUBLICATION ${name} FOR ALL TABLES`);
    await follow();
    await stop();
    await run("INSERT INTO files VALUES ('')", `${order(1)}; ${bad}; ${order(2)}`, order(3));
    await run(unprintableTables['column name']!('t'), order(4));
    await follow();
    await expectEvents('orders', 'r0 c1 c3 c4 r0 r1 r2 r3 r4');
    await untilWarned(name, /topics may lack events/);
  });

  it.for(encodings)('fails at such a row of a selected table in %s, and names the way out', async (encoding) => {
    await create(encoding);
    const task = await follow();
    await run("INSERT INTO orders VALUES (1, 'é')");
    expect(json((await stage.read(`${name}.public.orders`, 2))[1]!.value).after.v).toBe('é');
    await run(`INSERT INTO orders VALUES (2, ${invalidText})`);
    const trace = String(await stage.failureOf(task));
    expect(trace).toContain('a row of public.orders');
    await stop();
    await run('UPDATE orders SET v = NULL', /`(SELECT .*?)`/.exec(trace)![1]!);
    await follow({ 'snapshot.mode': 'when_needed' });
    await expectEvents('orders', 'r0 c1 u0 u1 u2 r0 r1 r2');
  });

  it('has no catch-all beside TimescaleDB, and still serves other connectors', async () => {
    await create();
    await run(timescale);
    await follow();
    expect(await hasCatchAll()).toBe(false);
    expect(stage.worker.logs()).not.toContain(`${name}_naru_all was dropped`);
    await follow(await createGuest());
    await run('INSERT INTO guests VALUES (1); UPDATE guests SET id = 1');
    await expectEvents('guests', 'c1 u1');
  });

  it.for(['running', 'stopped'])('drops the catch-all if TimescaleDB is installed while it is %s', async (state) => {
    await create();
    await follow();
    if (state === 'stopped') await stop();
    await run(`${timescale}; ${outbox}; ${send(1)}`, order(1));
    if (state === 'stopped') await follow();
    await stage.until(async () => !(await hasCatchAll()));
    await run(order(2));
    await expectEvents('orders', 'r0 c1 c2');
    await expectEvents('outbox', 'c1');
  });

  it('gives the statement to a role that may not drop the catch-all', async () => {
    await createStopped();
    const guest = await createGuest();
    await run(timescale, `ALTER PUBLICATION ${name} ADD TABLE guests`);
    await follow(guest);
    await run((await untilWarned(guest.name!, /TimescaleDB/)).steps[0]!.text);
    await stage.until(async () => (await warnings(guest.name!)).length === 0);
  });
});

import { beforeEach, describe, expect, it } from 'vitest';
import { captureStage } from './capture-stage.ts';
import { postgresVersions } from './postgres-server.ts';
import { repairStage } from './repair-stage.ts';

describe.each(postgresVersions)('the default publication of PostgreSQL %i', (version) => {
  const { stage, query, configOf, create, events, summary, untilSlot, untilConfirmed } = captureStage(version);
  const { notes, warnings, untilWarned, untilQuiet, repaired } = repairStage(stage);
  const untilLogged = (text: string) => stage.until(() => new RegExp(text).test(stage.worker.logs()));
  const untilRead = (table: string) => untilLogged(`"public.${table}".*snapshot of a table is complete`);
  const warningIds = async (name: string) => (await warnings(name)).map(({ id }) => id);
  const keyed = '(id int PRIMARY KEY, v text)';

  function start(name: string, settings: Record<string, string> = {}) {
    const { 'publication.autocreate.mode': _, ...config } = configOf(name);
    return stage.start({
      name,
      ...config,
      'heartbeat.interval.ms': '100',
      'tombstones.on.delete': 'false',
      ...settings,
    });
  }

  async function follow(name: string, settings?: Record<string, string>): Promise<void> {
    await start(name, settings);
    await untilConfirmed(name);
  }

  async function stop(name: string): Promise<void> {
    await stage.stopTasks();
    await untilSlot(name, 'NOT active');
  }

  async function createRole(name: string): Promise<Record<string, string>> {
    await query(`CREATE ROLE ${name} LOGIN REPLICATION PASSWORD 'pass-of-naru' IN ROLE pg_read_all_data`);
    return { 'database.user': name };
  }

  beforeEach(() => query('SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active'));

  it('delivers each event of a later outbox once, and lets tables without a key be written', async () => {
    const router = { transforms: 'outbox', 'transforms.outbox.type': 'EventRouter' };
    await start('outbox', { ...router, 'heartbeat.interval.ms': '10000' });
    await untilWarned('outbox', /matches no table/);
    await query('CREATE TABLE keyless AS SELECT 1 AS id; UPDATE keyless SET id = 2; DELETE FROM keyless');
    const send = (id: number): string =>
      `INSERT INTO outbox VALUES (${id}, 'order', '${id}', '{}'); DELETE FROM outbox WHERE id % 2 = 0`;
    const ids = Array.from({ length: 20 }, (_, id) => id);
    await query(`CREATE TABLE outbox (id int PRIMARY KEY, aggregatetype text, aggregateid text, payload jsonb);
      ${ids.slice(0, 10).map(send).join(';')}`);
    for (const id of ids.slice(10, -1)) await query(send(id));
    await untilRead('outbox');
    await query(send(19));
    expect((await stage.read('outbox.event.order', 20)).map(({ key }) => String(key))).toEqual(
      ids.map((id) => `"${id}"`),
    );
  });

  it.for([
    ['running', {}],
    ['stopped', {}],
    ['no_data', { 'snapshot.mode': 'no_data' }],
    ['upgraded', {}],
  ] as const)('makes up for the first updates and deletes, and says so: %s', async ([name, settings]) => {
    if (name === 'upgraded') {
      // This mode creates the publications of release 0.5.0, and the slot then has a change from before the catch-all.
      await follow(name, { 'publication.autocreate.mode': 'filtered' });
      await stop(name);
      await create('backlog');
    }
    await follow(name, settings);
    if (name === 'stopped') await stop(name);
    await query(`CREATE TABLE ${name} ${keyed}; INSERT INTO ${name} VALUES (1), (2), (3), (4);
      UPDATE ${name} SET v = 'new' WHERE id = 2; UPDATE ${name} SET id = 5 WHERE id = 4`);
    if (name === 'stopped') await follow(name);
    await untilRead(name);
    await query(`DELETE FROM ${name} WHERE id = 3`);
    expect(await summary(name, 8)).toBe('c1 c2 c3 c4 d4 r2 r5 d3');
    await stop(name);
    await follow(name, settings);
    expect(await warningIds(name)).toEqual([`early:public.${name}`]);
    await untilWarned(name, /first updates and deletes.*publication.autocreate.mode=all_tables/);
    await notes(name).dismiss(`early:public.${name}`);
    await untilQuiet(name);
  });

  it.for(['initial', 'always'])('finds the deletes of a table that is selected later: %s', async (name) => {
    await create(name);
    await follow(name, { 'table.include.list': 'public.none' });
    await stop(name);
    await query(`INSERT INTO ${name} VALUES (2); DELETE FROM ${name} WHERE id = 2`);
    await follow(name, { 'snapshot.mode': name });
    expect(await summary(name, 3)).toBe('c2 d2 r1');
  });

  it.for(['default', 'full'])('repeats no row of a later table without a key, identity %s', async (identity) => {
    const name = `log_${identity}`;
    await follow(name, identity === 'default' ? { 'skipped.operations': 'u,d' } : {});
    await query(`CREATE TABLE ${name} (id int); ALTER TABLE ${name} REPLICA IDENTITY ${identity};
      INSERT INTO ${name} VALUES (1), (2)`);
    await untilRead(name);
    await query(`INSERT INTO ${name} VALUES (3)`);
    expect((await events(name, 3)).map(({ op, after }) => op + after.id)).toEqual(['c1', 'c2', 'c3']);
    await query(`DELETE FROM ${name}`);
  });

  it.for([
    ['loaded', '', 'c1 c2 c3 c9'],
    ['edited', 'UPDATE edited SET v = NULL WHERE id = 1', 'c1 c2 c3 r1 r2 r3 c9'],
    ['thinned', 'UPDATE thinned SET id = 4 WHERE id = 1', 'c1 c2 c3 r2 r3 r4 c9'],
  ] as const)('compares checksums if the first rows are too large to keep: %s', async ([name, sql, expected]) => {
    await follow(name, { 'column.exclude.list': `public.${name}.v` });
    await query(`CREATE TABLE ${name} ${keyed};
      INSERT INTO ${name} VALUES (1, repeat('x', 34000000)), (2, ''), (3, ''); ${sql}`);
    await untilRead(name);
    await query(`INSERT INTO ${name} VALUES (9)`);
    expect(await summary(name, expected.split(' ').length)).toBe(expected);
    await stage.until(async () => String(await warningIds(name)) === `early:public.${name}`);
    expect(stage.worker.logs().includes(`public.${name} is repaired`)).toBe(name === 'thinned');
  });

  it('reads the rows of a new table that received its key column after them', async () => {
    await follow('numbered');
    await query("CREATE TABLE numbered AS SELECT 'a' AS v; ALTER TABLE numbered ADD id serial PRIMARY KEY");
    expect(await summary('numbered', 1)).toBe('r1');
  });

  it('repairs a table if a restart comes between the first inserts and the snapshot', async () => {
    await follow('torn');
    const slow = await stage.database.connect();
    await slow.query('BEGIN; SELECT txid_current()');
    await query(`CREATE TABLE torn ${keyed}; INSERT INTO torn VALUES (1), (2); DELETE FROM torn WHERE id = 1`);
    await untilConfirmed('torn');
    await stop('torn').finally(() => slow.end());
    await follow('torn');
    expect(await repaired('db.public.torn')).toMatchObject([{ after: { id: 2 } }]);
  });

  it('has every change of a new partition, also after it is detached', async () => {
    await query(
      `CREATE TABLE part ${keyed} PARTITION BY LIST (id); CREATE TABLE part_0 PARTITION OF part FOR VALUES IN (0)`,
    );
    await follow('part', { 'table.include.list': 'public.part_.*' });
    await query(`CREATE TABLE part_1 PARTITION OF part DEFAULT; INSERT INTO part VALUES (1), (2);
      UPDATE part SET v = 'new'; DELETE FROM part WHERE id = 1`);
    await untilRead('part_1');
    await query('ALTER TABLE part DETACH PARTITION part_1; DELETE FROM part_1');
    expect(await summary('part_1', 6)).toBe('c1 c2 u1 u2 d1 d2');
    await stop('part');
    await follow('part', { 'table.include.list': 'public.part_.*' });
    expect(await warnings('part')).toEqual([]);
  });

  it('does not warn of a table that is published before it is written', async () => {
    await follow('calm', { 'table.include.list': 'public.calm.' });
    await query(`CREATE TABLE calm1 ${keyed}; CREATE TABLE calm2 ${keyed}; ALTER PUBLICATION calm ADD TABLE calm2;
      INSERT INTO calm2 VALUES (1)`);
    for (const table of ['calm1', 'calm2']) await untilRead(table);
    expect(await warnings('calm')).toEqual([]);
  });

  it('serves a second connector whose role does not own it', async () => {
    for (const name of ['host', 'guest', 'alone']) await create(name);
    const shared = { ...(await createRole('guest')), 'publication.name': 'host' };
    await follow('host');
    await follow('guest', shared);
    await query("INSERT INTO guest VALUES (2); UPDATE guest SET v = '' WHERE id = 1; DELETE FROM guest WHERE id = 2");
    expect(await summary('guest', 4)).toBe('r1 c2 u1 d2');
    expect(await warnings('guest')).toEqual([]);

    await stop('host');
    await follow('alone', shared);
    await query('INSERT INTO alone VALUES (2)');
    expect(await summary('alone', 2)).toBe('r1 c2');
    const { steps } = await untilWarned('alone', /updates and deletes of public.alone are not captured/);
    await query(steps[0]!.text);
    expect(await repaired('db.public.alone')).toHaveLength(2);
    await untilQuiet('alone');
  });

  it('is not extended for a role that may not replicate or may not read the table', async () => {
    for (const name of ['secret', 'public_one']) await create(name);
    await follow('strict');
    await query(`CREATE ROLE plain LOGIN PASSWORD 'pass-of-naru' IN ROLE pg_read_all_data;
      CREATE ROLE blind LOGIN REPLICATION PASSWORD 'pass-of-naru'; GRANT SELECT ON public_one TO blind`);
    const shared = { 'publication.name': 'strict', 'snapshot.mode': 'no_data' };
    await follow('blind', {
      ...shared,
      'database.user': 'blind',
      'table.include.list': 'public.secret,public.public_one',
    });
    await stage.failureOf(await start('secret', { ...shared, 'database.user': 'plain' }));
    const published = await query("SELECT tablename FROM pg_publication_tables WHERE pubname = 'strict'");
    expect(published).toEqual([{ tablename: 'public_one' }]);
  });

  it('works without a superuser, and then warns of the inserts too', async () => {
    const role = await createRole('modest');
    await query('GRANT CREATE ON DATABASE postgres TO modest');
    await follow('modest', role);
    await query(`CREATE TABLE modest ${keyed}; ALTER TABLE modest OWNER TO modest; INSERT INTO modest VALUES (1)`);
    expect(await summary('modest', 1)).toBe('r1');
    await untilWarned('modest', /public.modest was written before .* first inserts/);
  });

  it.for([
    ['rows', 'ALTER PUBLICATION rows SET TABLE rows WHERE (id > 2)', 'r1 c3'],
    ['columns', 'ALTER PUBLICATION columns SET TABLE columns (id)', 'r1 c2 c3'],
    ['dropped', 'DROP PUBLICATION dropped_naru_all', 'r1 c2 c3'],
  ] as const)('obeys an operator who narrows it: %s', async ([name, sql, expected]) => {
    await create(name);
    await follow(name);
    await query(`${sql}; COMMIT; INSERT INTO ${name} VALUES (2), (3)`);
    // A repair follows, because the publication has changed.
    const changes = (await summary(name, expected.split(' ').length)).split(' ');
    expect(changes.filter((one, i) => i === 0 || one.startsWith('c')).join(' ')).toBe(expected);
  });

  it.for([
    ['narrow', { changes: 1 }, 'c3 c4'],
    ['wide', { changes: 0, __all_changes: 3 }, 'c3 c4'],
    ['shrunk', { changes: 0, __all_changes: 3 }, 'c2 c3 c4'],
  ] as const)('continues within a transaction without a loss: %s', async ([name, count, expected]) => {
    for (const table of [name, `${name}2`]) await create(table);
    await follow(name);
    await stop(name);
    await query(`INSERT INTO ${name}2 VALUES (2), (3); INSERT INTO ${name} VALUES (2), (3), (4)`);
    const messages = await query(`SELECT data FROM pg_logical_slot_peek_binary_changes('${name}', NULL, NULL,
      'proto_version', '1', 'publication_names', '${name}') WHERE get_byte(data, 0) = ascii('B')`);
    const offset = { lsn: Number(messages.at(-1).data.readBigUInt64BE(1)), ...count };
    await stage.worker.worker.alterOffsets({ name, ...configOf(name) }, [{ partition: { server: 'db' }, offset }]);
    await follow(name, name === 'shrunk' ? { 'publication.autocreate.mode': 'filtered' } : {});
    expect(await summary(name, expected.split(' ').length + 1)).toBe(`r1 ${expected}`);
  });
});

import { describe, expect, it } from 'vitest';
import { captureStage } from './capture-stage.ts';
import { repairStage } from './repair-stage.ts';

const { stage, query, configOf, capture, create, summary, untilConfirmed, captureAndStop } = captureStage();
const { notes, warnings, untilWarned, untilQuiet, repaired } = repairStage(stage);
const often = { 'heartbeat.interval.ms': '50' };

const statementIn = (trace: string | undefined): string => /`(ALTER .*?)`/.exec(String(trace))?.[1] as string;

async function expectRepaired(table: string, topic = `db.${table}`): Promise<void> {
  const rows = (await repaired(topic)).map(({ after }) => after);
  expect(rows).toEqual(await query(`SELECT * FROM ${table} ORDER BY 1`));
}

async function repair(name: string, table: string, settings: Record<string, string> = often): Promise<void> {
  await stage.stopTasks();
  await notes(name).request([table], false);
  await capture(name, settings);
}

describe('a change without events', () => {
  const plain = 'CREATE TABLE t (id int PRIMARY KEY, v text)';
  const partitioned = `${plain} PARTITION BY LIST (id); CREATE TABLE p PARTITION OF t DEFAULT`;
  const write = 'DELETE FROM t WHERE id = 1; INSERT INTO t VALUES (3)';
  const schema = (verb: string): string => `ALTER PUBLICATION removed ${verb} TABLES IN SCHEMA removed`;
  const publish = (list: string): string => `ALTER PUBLICATION muted SET (publish = '${list}')`;
  it.for([
    ['bulk', plain, `ALTER TABLE t SET UNLOGGED; ${write}; ALTER TABLE t SET LOGGED`],
    [
      'detached',
      partitioned,
      'ALTER TABLE t DETACH PARTITION p; UPDATE p SET id = -id; ALTER TABLE t ATTACH PARTITION p DEFAULT',
    ],
    ['removed', plain, `${schema('DROP')}; COMMIT; ${write}; COMMIT; ${schema('ADD')}`],
    ['moved', plain, `ALTER TABLE t SET SCHEMA public; COMMIT; ${write}; COMMIT; ALTER TABLE t SET SCHEMA moved`],
    ['muted', plain, `${publish('truncate')}; COMMIT; ${write}; COMMIT; ${publish('insert,update,delete,truncate')}`],
    ['emptied', plain, 'TRUNCATE t'],
    ['rekeyed', plain, 'ALTER TABLE t ALTER id TYPE text USING id + 5'],
    ['replaced', plain, `DROP TABLE t; ${plain}; INSERT INTO t VALUES (3)`],
  ] as const)('is repaired: %s', async ([name, definition, change]) => {
    const run = (sql: string) => query(`SET search_path = ${name}, public; ${sql}`);
    const settings = { ...often, 'table.include.list': `${name}.t` };
    await run(`CREATE SCHEMA ${name}; ${definition}; INSERT INTO t VALUES (1), (2);
      CREATE PUBLICATION ${name} FOR TABLES IN SCHEMA ${name} WITH (publish_via_partition_root)`);
    await captureAndStop(name, settings);
    expect(await warnings(name)).toEqual([]);
    await run(change);
    await capture(name, settings);
    await expectRepaired(`${name}.t`);
    await untilQuiet(name);
  });

  it('is repaired together with the other tables of its topic', async () => {
    await query(`CREATE TABLE shard (id int PRIMARY KEY) PARTITION BY LIST (id);
      ${[1, 2, 3].map((id) => `CREATE TABLE shard${id} PARTITION OF shard FOR VALUES IN (${id})`).join(';')};
      INSERT INTO shard VALUES (1), (2), (3)`);
    const router = {
      'transforms.r.type': 'RegexRouter',
      'transforms.r.regex': '.*',
      'transforms.r.replacement': 'all',
    };
    await capture('shard', { ...often, 'table.include.list': 'public.shard.', transforms: 'r', ...router });
    await untilConfirmed('shard');
    await query('DROP TABLE shard2');
    await expectRepaired('shard', 'all');
    await untilQuiet('shard');
  });

  it('is noticed if a table returns after a restart, or if the offsets were reset', async () => {
    await create('back');
    await capture('back', often);
    await untilConfirmed('back');
    await query('DROP TABLE back');
    await untilWarned('back', /public.back was dropped/);
    await stage.stopTasks();
    await query('CREATE TABLE back (id int PRIMARY KEY)');
    await capture('back', often);
    await expectRepaired('public.back');
    await untilQuiet('back');
    await stage.stopTasks();
    await stage.worker.worker.alterOffsets({ name: 'back', ...configOf('back') }, 'reset');
    await capture('back');
    await stage.until(() => /public.back is repaired, .* before the first offset/.test(stage.worker.logs()));
  });
});

it.for([
  ['readded', 'ALTER TABLE readded DROP v'],
  ['reborn', 'DROP TABLE reborn; CREATE TABLE reborn (id int PRIMARY KEY); INSERT INTO reborn VALUES (1)'],
] as const)('repairs a table when a column returns that copies have kept: %s', async ([name, drop]) => {
  await create(name, "text DEFAULT 'old'");
  await captureAndStop(name, often);
  for (const sql of [drop, `ALTER TABLE ${name} ADD other int`, `ALTER TABLE ${name} ADD v text`]) {
    await stage.stopTasks();
    await query(sql);
    await capture(name, often);
    await untilConfirmed(name);
    if (sql.includes('CREATE TABLE')) await notes(name).dismiss((await untilWarned(name, /before it joined/)).id);
    await untilQuiet(name);
  }
  await stage.until(async () => (await repaired(`db.public.${name}`))[0].after.v === null);
  await expectRepaired(`public.${name}`);
});

it('stops at a key outside of the replica identity, and its steps get past a delete without that key', async () => {
  await query("CREATE TABLE custom (id int PRIMARY KEY, v text); INSERT INTO custom VALUES (1, 'a'), (2, 'b')");
  const settings = { ...often, 'message.key.columns': 'public.custom:v' };
  const task = await capture('custom', settings);
  await untilConfirmed('custom');
  await query("UPDATE custom SET v = 'c' WHERE id = 1");
  const trace = await stage.failureOf(task);
  await query('DELETE FROM custom WHERE id = 2');
  expect(await stage.failureOf(await capture('custom', settings))).toContain('`naru repair custom public.custom`');
  await query(statementIn(trace));
  await repair('custom', 'public.custom', settings);
  await untilQuiet('custom');
  await expectRepaired('public.custom');
});

it('reports a changed key of a partition whose root has no replica identity', async () => {
  await query(`CREATE TABLE root (id int) PARTITION BY LIST (id);
    CREATE TABLE leaf PARTITION OF root (PRIMARY KEY (id)) DEFAULT; INSERT INTO root VALUES (1)`);
  await capture('root', { 'message.key.columns': 'public.root:id' });
  await summary('root', 1);
  await query('UPDATE root SET id = 2; DELETE FROM root');
  expect(await summary('root', 6)).toBe('r1 d1 -1 c2 d2 -2');
});

it('warns of a skipped row until a repair has written it', async () => {
  await create('skips', "int[] DEFAULT '{{1},{2}}'");
  await capture('skips', { ...often, 'errors.tolerance': 'all' });
  await untilWarned('skips', /db.public.skips lack rows/);
  await query("UPDATE skips SET v = '{1}'");
  await repair('skips', 'public.skips');
  await untilQuiet('skips');
  await expectRepaired('public.skips');
});

it('lets the application write to tables that never had a key or have lost it', async () => {
  await create('own');
  const { 'publication.autocreate.mode': _, ...settings } = configOf('own', { name: 'own', ...often });
  const task = await stage.start(settings);
  await untilConfirmed('own');
  await query('CREATE TABLE unrelated AS SELECT 1 AS id; DELETE FROM unrelated');
  await query('ALTER TABLE own DROP CONSTRAINT own_pkey');
  const trace = await stage.failureOf(task);
  await query('UPDATE own SET id = 2');
  await query(statementIn(trace));
  await stage.start(settings);
  await expectRepaired('public.own');
  await untilQuiet('own');
});

it('publishes only selected tables by default, and reads a later one despite snapshot.mode=no_data', async () => {
  await query('DROP TABLE IF EXISTS own, unrelated');
  const settings = { name: 'young', ...often, 'snapshot.mode': 'no_data' };
  const { 'publication.autocreate.mode': _, ...config } = configOf('young', settings);
  await stage.start(config);
  await untilConfirmed('young');
  await query('CREATE TABLE unrelated AS SELECT 1 AS id; DELETE FROM unrelated');
  await create('young');
  expect(await summary('young', 1)).toBe('c1');
});

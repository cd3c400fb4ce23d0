import { expect, it } from 'vitest';
import { captureStage } from './capture-stage.ts';
import { PostgresServer } from './postgres-server.ts';
import { repairStage } from './repair-stage.ts';

const { stage, query, capture, create, summary, untilConfirmed, captureAndStop } = captureStage(18);
const { notes, warnings, untilWarned, untilQuiet, repaired } = repairStage(stage);
const often = { 'heartbeat.interval.ms': '50' };
const failsOver = { ...often, 'slot.failover': 'true' };
const noise = (bytes: number): string => `SELECT pg_logical_emit_message(true, 'test', repeat('x', ${bytes}))`;

async function standbyFor(name: string): Promise<PostgresServer> {
  await query('SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active');
  await create(name);
  const standby = await stage.database.startStandby();
  await capture(name, failsOver);
  await untilConfirmed(name);
  await stage.until(() => query('SELECT pg_log_standby_snapshot()').then(() => standby.synchronizeSlot(name)));
  return standby;
}

async function waitForStandby(slots: string): Promise<void> {
  for (const sql of [`ALTER SYSTEM SET synchronized_standby_slots = '${slots}'`, 'SELECT pg_reload_conf()'])
    await query(sql);
}

async function expectGap(name: string, settings: Record<string, string>, reason: RegExp, ids: number[]): Promise<void> {
  expect(await stage.failureOf(await capture(name, settings))).toMatch(reason);
  expect((await warnings(name)).at(-1)?.steps).toEqual([{ kind: 'command', text: `naru repair ${name} --url URL` }]);
  await notes(name).request([`public.${name}`], true);
  await capture(name, settings);
  expect((await repaired(`db.public.${name}`)).map(({ after }) => after.id)).toEqual(ids);
  await untilQuiet(name);
}

it('finds the gap after a failover to a standby that was behind, although its log has grown since', async () => {
  await using standby = await standbyFor('behind');
  await untilWarned('behind', /synchronized_standby_slots is empty/);
  await standby.query("ALTER SYSTEM SET primary_conninfo = ''");
  await standby.stop();
  await query(`INSERT INTO behind VALUES (9); ${noise(500_000)}`);
  await untilConfirmed('behind');
  await stage.stopTasks();
  await standby.start();
  await standby.promote();
  await standby.query(`INSERT INTO behind VALUES (2), (3); COMMIT; ${noise(2_000_000)}`);
  await expectGap('behind', { ...often, ...standby.captureSettings }, /left the timeline 1/, [1, 2, 3]);
});

it('waits for a stopped standby, and continues on it after a failover', async () => {
  await using standby = await standbyFor('level');
  await waitForStandby('standby');
  await untilQuiet('level');
  await standby.stop();
  await query('INSERT INTO level VALUES (2)');
  await stage.until(() => /PostgreSQL warns: .*synchronized_standby_slots/.test(stage.worker.logs()));
  await standby.start();
  expect(await summary('level', 2)).toBe('r1 c2');
  await stage.stopTasks();
  await waitForStandby('');
  await standby.promote();
  for (const id of [3, 4]) {
    await standby.query(`INSERT INTO level VALUES (${id})`);
    await capture('level', standby.captureSettings);
    expect(await summary('level', id)).toBe(id === 3 ? 'r1 c2 c3' : 'r1 c2 c3 c4');
    await stage.stopTasks();
  }
});

it.for([
  ['undone', 'INSERT INTO undone VALUES (9)', 'SELECT', [1]],
  ['overtaken', 'SELECT', 'INSERT INTO overtaken VALUES (2)', [1, 2]],
  ['caught', 'INSERT INTO caught VALUES (9); COMMIT; INSERT INTO unselected VALUES (2)', 'SELECT', [1]],
] as const)('tells a crash from a restore of the files: %s', async ([name, before, after, ids]) => {
  const { database } = stage;
  const whileDown = async (command: string): Promise<void> => {
    await database.kill();
    await database.run(['sh', '-c', command]);
    await database.start();
  };
  // In the last case, the last transaction that was read arrives only through the catch-all publication.
  const settings = { ...often, 'publication.autocreate.mode': name === 'caught' ? 'all_tables' : 'filtered' };
  await query('CREATE TABLE IF NOT EXISTS unselected (id int)');
  await create(name);
  await captureAndStop(name, settings);
  await query(`UPDATE ${name} SET v = 'x'; COMMIT; INSERT INTO unselected VALUES (1)`);
  await captureAndStop(name, settings);
  await whileDown('cp -a data backup');
  await query(`${before}; ${noise(500_000)}`);
  await captureAndStop(name, settings);
  await whileDown('rm -r data && mv backup data');
  await query(`${after}; COMMIT; ${noise(2_000_000)}`);
  await expectGap(name, settings, /restore of its files/, [...ids]);
});

it('refuses another server with a slot of the same name', async () => {
  await using other = await PostgresServer.start(18);
  await other.query(`CREATE TABLE twin (id int PRIMARY KEY); CREATE PUBLICATION twin FOR TABLE twin; COMMIT;
    SELECT pg_create_logical_replication_slot('twin', 'pgoutput')`);
  await create('twin');
  await captureAndStop('twin', often);
  const [{ lsn }] = await query('SELECT pg_current_wal_lsn() AS lsn');
  await stage.until(async () => (await other.query(`${noise(1)}; SELECT WHERE pg_switch_wal() > '${lsn}'`)).length > 0);
  await expectGap('twin', { ...often, ...other.captureSettings }, /system identifier/, []);
});

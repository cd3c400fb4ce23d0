import { expect, it } from 'vitest';
import { captureStage } from './capture-stage.ts';

const { stage, query, capture, events } = captureStage();
const secret = '078-05-1120';

it('masks a column in all events, and stops when it is renamed, even if errors are tolerated', async () => {
  await query(`CREATE TABLE users (id int PRIMARY KEY, ssn text); ALTER TABLE users REPLICA IDENTITY FULL;
    INSERT INTO users VALUES (1, '${secret}')`);
  const task = await capture('users', {
    transforms: 'mask',
    'transforms.mask.type': 'MaskField$Value',
    'transforms.mask.fields': 'ssn',
    'errors.tolerance': 'all',
    'errors.log.enable': 'true',
    'errors.log.include.messages': 'true',
  });
  await events('users', 1);
  await query('UPDATE users SET id = id; DELETE FROM users');
  const masked = { id: 1, ssn: '' };
  expect((await events('users', 4)).map(({ before, after }) => [before, after])).toEqual([
    [null, masked],
    [masked, masked],
    [masked, null],
    [undefined, undefined],
  ]);
  await query(`ALTER TABLE users RENAME ssn TO tax_id; INSERT INTO users VALUES (2, '${secret}')`);
  const trace = await stage.failureOf(task);
  expect(trace).toContain("no field 'ssn'");
  const values = (await stage.read('db.public.users', 4)).map(({ value }) => String(value));
  expect([trace, stage.worker.logs(), ...values].join()).not.toContain(secret);
});

it("writes plain JSON from which PostgreSQL restores the row's values", async () => {
  await query(`CREATE TABLE prices (id int PRIMARY KEY, a numeric(10,2), b numeric, c date, d time, e timestamp, f bit(4));
    INSERT INTO prices VALUES (1, 19.99, 0.12345678901234567890123, '2030-01-31', '10:00:00.123456',
      '1969-12-31 23:59:59.000001', '0010')`);
  await capture('prices');
  const [event] = await stage.read('db.public.prices', 1);
  const sql = "SELECT p = json_populate_record(NULL::prices, $1::json -> 'after') AS equal FROM prices p";
  expect(await query(sql, [String(event?.value)])).toEqual([{ equal: true }]);
});

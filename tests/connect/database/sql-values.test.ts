// Single values and tables that a database would change or refuse. `oracle/values.test.ts` generates others.
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Decimal, type Properties, type Schema, type SinkRecord } from '@naru/connect';
import { afterAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { struct } from '../../../services/connect/src/converters/testing/samples.ts';
import { logicalSchemas } from '../../../services/connect/src/data/schema.ts';
import { run } from '../../harness/processes.ts';
import { obtainProgram } from '../harness/programs.ts';
import { Route, recordOf, serverFor } from '../oracle/values-route.ts';
import { products, type TestDatabase } from './databases.ts';
import { PostgresServer } from './postgres-server.ts';

const keyed = { 'insert.mode': 'upsert', 'pk.mode': 'record_key', 'pk.fields': 'id', 'delete.enabled': 'true' };
const evolving = { 'auto.create': 'true', 'auto.evolve': 'true' };
const permanent = { name: 'ConnectError' };

let route: Route;
/** The tables of a test are `a_0` and `b_0`. */
function tablesOf(server: () => TestDatabase) {
  beforeEach(async () => {
    route = new Route();
    for (const table of ['b_0', 'a_0']) await server().query(`DROP TABLE IF EXISTS ${table}`);
  });
  return {
    sql: (text: string) => server().query(text),
    rows: async (text: string) => (await server().query(text)).map((row) => Object.values(row).join()),
    write: (records: readonly SinkRecord[], settings?: Properties) => route.write(server(), 'b', records, settings),
  };
}

const row = (key: unknown, value: unknown): SinkRecord => recordOf('0', { key, value });
const typed = (v: unknown, schema: Schema): SinkRecord =>
  recordOf('0', { value: { v }, valueSchema: struct({ v: schema }) });
const event = (id: unknown, after: unknown, op = 'u'): SinkRecord => row(id, { before: null, after, source: {}, op });
const idsOf = (records: readonly SinkRecord[]): unknown[] => records.map(({ value }) => (value as { id: unknown }).id);

describe('PostgreSQL', () => {
  const locales = mkdtempSync(join(tmpdir(), 'naru-locales-'));
  afterAll(() => rmSync(locales, { recursive: true }));
  const server = serverFor(async () => {
    await obtainProgram('locale-gen', { debian: 'locales' });
    chmodSync(locales, 0o755);
    await run('localedef', ['-i', 'ko_KR', '-f', 'UTF-8', join(locales, 'ko_KR.UTF-8')], { timeoutMs: 120_000 });
    vi.stubEnv('LOCPATH', locales);
    return PostgresServer.start().finally(() => vi.unstubAllEnvs());
  });
  const { sql, rows, write } = tablesOf(server);
  beforeEach(async () => void (await sql('ALTER DATABASE postgres RESET ALL')));
  const fill = (type: string, text: string) =>
    sql(`CREATE TABLE a_0 (id int, v ${type}); INSERT INTO a_0 VALUES (1, '${text}')`);

  it.for([
    ['interval', '01:30:00', 'interval'],
    ['interval[]', '{01:30:00}', 'interval[]'],
    ['timestamp', '2024-05-06 17:45:10', 'date'],
    ['jsonb[]', '{"{\\"a\\": 1}"}'],
    ['json', '{"b":1,"a":2,"a":3}'],
    ['json', '{"b":1,"a":2,"a":3}', 'jsonb'],
    ['float8', '-0'],
    ['date', '2024-02-29'],
    ['numeric', '1.50'],
    ['bit(10)', '0000000101', 'bit(10)'],
    ['varbit', '101', 'varbit'],
    ['bit(1)', '1', 'bit(1)'],
    ['varbit(12)', '101', 'varbit(12)'],
    ['timetz', '24:00:00+00', 'timetz'],
    ['timestamp', '10000-01-01 00:00:00'],
    ['interval', '1 mon 01:30:00'],
    ['timetz', '09:00:00+09'],
    ['varbit', '0010'],
    ['bit(10)', '0000000101'],
  ])('copies the %s %s through Avro and Protobuf', async ([type, text, target]) => {
    await fill(type!, text!);
    if (target) await sql(`CREATE TABLE b_0 (id int, v ${target})`);
    const records = await route.capture(server(), 'a');
    for (const name of ['AVRO', 'PROTOBUF'] as const) await write(await route.convert(records, () => name), evolving);
    expect(await rows('SELECT v::text FROM b_0')).toEqual([text, text]);
  });

  it.for(['capture', 'poll'] as const)("keeps infinity with Connect's types in %s", async (source) => {
    await fill('timestamp', 'infinity');
    const records = await route[source](server(), 'a', { 'time.precision.mode': 'connect' });
    await write(await route.convert(records, () => 'AVRO'), evolving);
    expect(await rows('SELECT v::text, pg_typeof(v) FROM b_0')).toEqual(['infinity,timestamp without time zone']);
  });

  it.for(['capture', 'poll'] as const)('keeps money without cents in %s', async (source) => {
    await sql("ALTER DATABASE postgres SET lc_monetary = 'ko_KR.UTF-8'");
    await fill('money', '-15000');
    await sql('CREATE TABLE b_0 (LIKE a_0)');
    const records = await route[source](server(), 'a');
    expect(String((records[0]!.value as { v: unknown }).v)).toBe('-15000');
    await write(records);
    expect(await rows('SELECT v::numeric FROM b_0')).toEqual(['-15000']);
  });

  it.for([
    ['date', '2030-01-31', '21945'],
    ['time', '01:30:00', '5400000000'],
  ])('writes a %s into a column of numbers only with the setting', async ([type, text, count]) => {
    await fill(type!, text!);
    await sql('CREATE TABLE b_0 (id int, v bigint)');
    const records = await route.capture(server(), 'a');
    await write(records, evolving);
    await write(records, { 'lossy.conversions': 'allow' });
    expect(route.errors).toEqual([expect.stringContaining('as a number without its unit')]);
    expect(await rows('SELECT v FROM b_0')).toEqual([count]);
  });

  it('takes no types from a change event without a schema, and no base64 for bytes', async () => {
    await write([event(1, { v: 'B88=' }, 'c')], { ...keyed, ...evolving });
    await sql('CREATE TABLE b_0 (id int PRIMARY KEY, v numeric, d date, b bytea)');
    const afters = [{ v: 'B88=' }, { d: 21_945 }, { b: 'B88=' }, { w: 'B88=' }, { v: 19.99, d: '2030-01-31' }];
    await write(
      afters.map((after, id) => event(id, after, 'c')),
      { ...keyed, ...evolving },
    );
    expect(route.errors).toHaveLength(5);
    expect(await rows('SELECT id, v, d::text FROM b_0')).toEqual(['4,19.99,2030-01-31']);
  });

  it('writes text without a schema into a binary column, but not base64', async () => {
    await sql('CREATE TABLE b_0 (b bytea)');
    await write(['B88=', '7Q==', 'word', 'a b='].map((b) => row(null, { b })));
    expect(route.errors).toEqual(Array(2).fill(expect.stringContaining('would get base64')));
    expect(await rows("SELECT convert_from(b, 'UTF8') FROM b_0")).toEqual(['word', 'a b=']);
  });

  it.for(['America/New_York', 'Asia/Seoul'])('polls and writes local times in %s', async (zone) => {
    await sql(`ALTER DATABASE postgres SET timezone = '${zone}'`);
    await sql(`CREATE TABLE a_0 (id int PRIMARY KEY, v timestamp(3), w timestamp(3)); CREATE TABLE b_0 (id int, v timestamptz, w timestamp);
      INSERT INTO a_0 SELECT h, t, t FROM unnest('{0,3,6}'::int[]) h, LATERAL (SELECT now() - h * interval '1 hour' AS t) s`);
    const settings = {
      ...{ mode: 'timestamp+incrementing', 'timestamp.column.name': 'v', 'timestamp.delay.interval.ms': '600000' },
      'timestamp.initial': String(Date.now() - 4.5 * 3_600_000),
    };
    await write(await route.poll(server(), 'a', { ...settings, 'db.timezone': zone }), { 'db.timezone': zone });
    expect(await rows('SELECT id, a.v = b.v AND a.w = b.w FROM a_0 a JOIN b_0 b USING (id)')).toEqual(['3,true']);
    expect(route.logs).not.toContain('db.timezone');
    await expect(route.poll(server(), 'a', settings)).rejects.toThrow(`the database has the zone ${zone}`);
  });

  it("uses the database of the user's name, and finds a column of a query in any case", async () => {
    await sql('CREATE DATABASE naru');
    const records = await route.poll(server(), 'a', {
      'connection.url': `jdbc:postgresql://127.0.0.1:${server().port}/`,
      ...{ query: 'SELECT 1 AS id, current_database() AS v', mode: 'incrementing', 'incrementing.column.name': 'ID' },
    });
    expect(records).toMatchObject([{ value: { id: 1, v: 'naru' } }]);
  });

  it('fills identities and leaves computed columns to the server', async () => {
    const identity = 'int GENERATED ALWAYS AS IDENTITY';
    await sql(
      `CREATE TABLE b_0 (id ${identity} PRIMARY KEY, n ${identity}, v int, w int GENERATED ALWAYS AS (2 * v) STORED)`,
    );
    await write([row(7, { n: 8, v: 1, w: 2 }), row(7, { n: 8, v: 2, w: 4 }), row(7, { n: 9, v: 3, w: 6 })], keyed);
    expect([await rows('SELECT * FROM b_0'), route.errors.length]).toEqual([['7,8,2,4'], 1]);
  });

  it('runs no update for a record that has only its key', async () => {
    await sql('CREATE TABLE b_0 (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY); INSERT INTO b_0 DEFAULT VALUES');
    const before = await rows('SELECT id, xmin FROM b_0');
    await write([row(1, {})], { ...keyed, 'insert.mode': 'update' });
    expect([await rows('SELECT id, xmin FROM b_0'), route.errors]).toEqual([before, []]);
  });

  it('blames the record for invalid input, but not for a missing partition', async () => {
    await sql('CREATE TABLE b_0 (id int, u uuid, q tsquery, i interval) PARTITION BY LIST (id)');
    await write([{ u: Buffer.of(1) }, { q: 'a b' }, { i: 5_400_000_000 }].map((value) => row(null, value)));
    expect(route.errors).toHaveLength(3);
    await expect(write([row(null, { id: 1 })])).rejects.toMatchObject(permanent);
  });

  forAllProducts('PostgreSQL', { sql, rows, write });
});

describe.for(products.slice(1))('$product', ({ product, start }) => {
  const server = serverFor(start);
  const { sql, rows, write } = tablesOf(server);
  forAllProducts(product, { sql, rows, write });
  if (product === 'SQLite') return;

  it('continues the row of a time whose fraction the key has lost', async () => {
    await sql('CREATE TABLE b_0 (id datetime(3) PRIMARY KEY)');
    const [deleted, kept] = ['2024-05-06 07:00:00.123789', '2024-05-06 07:00:01.456123'];
    await write([row(deleted, {}), row(kept, {}), row(kept, {}), row(deleted, null)], {
      ...keyed,
      'lossy.conversions': 'allow',
    });
    expect(await rows('SELECT CAST(id AS char) FROM b_0')).toEqual([kept.slice(0, -3)]);
    expect(route.errors).toEqual([]);
  });

  it('widens the decimal of a table that it has created, as far as the server can', async () => {
    await write([typed(Decimal.parse('1.50'), logicalSchemas.decimal(2))], evolving);
    await write(
      ['0.0049', '1.2345'].map((text) => typed(Decimal.parse(text), logicalSchemas.decimal(4))),
      evolving,
    );
    expect(await rows('SELECT v FROM b_0')).toEqual(['1.5000', '0.0049', '1.2345']);
    await write([row(null, { v: Decimal.parse('1e-35') })], evolving);
    const tiny = await rows('SELECT v FROM b_0 WHERE v < 0.001');
    expect([tiny, route.errors.length]).toEqual(product === 'MySQL' ? [[], 1] : [[`0.${'0'.repeat(34)}1`], 0]);
  });

  it.for([
    ['utf8mb4_bin', 'a ', evolving, ['a,1', 'a ,3']],
    ['utf8mb4_bin', 'a ', {}, ['a,1']],
    ['utf8mb4_general_ci', 'A', evolving, ['a,1']],
  ] as const)('does not merge keys in a column with %s', async ([collation, other, settings, expected]) => {
    await sql(`CREATE TABLE b_0 (id varchar(255) COLLATE ${collation} PRIMARY KEY, v int)`);
    await write([row('a', { v: 1 }), row(other, null), row(other, { v: 3 })], { ...keyed, ...settings });
    expect(await rows('SELECT * FROM b_0 ORDER BY v')).toEqual(expected);
    expect(route.errors).toEqual(expected.length === 2 ? [] : [expect.stringContaining('in the column id')]);
  });

  it('writes a number into a column of bits', async () => {
    await sql('CREATE TABLE b_0 (v bit(16))');
    await write([row(null, { v: 5 })]);
    expect(await rows('SELECT v + 0 FROM b_0')).toEqual(['5']);
  });

  it('polls zero dates, unsigned integers and long times', async () => {
    await sql(`CREATE TABLE a_0 (d date, n bigint unsigned, t time); CREATE TABLE b_0 LIKE a_0;
      INSERT INTO a_0 VALUES ('0000-00-00', 18446744073709551615, '30:00:00'), ('2024-02-29', 1, '-01:00:00')`);
    const url = `${server().sqlSettings['connection.url']}&zeroDateTimeBehavior=convertToNull`;
    const exact = { 'bigint.unsigned.handling.mode': 'precise', 'time.precision.mode': 'adaptive' };
    await write(await route.poll(server(), 'a', { 'connection.url': url, ...exact }));
    const found = await rows("SELECT CONCAT_WS(' ', d, n, t) FROM b_0");
    expect(found).toEqual(['18446744073709551615 30:00:00', '2024-02-29 1 -01:00:00']);
  });

  it("polls a DATETIME in the server's zone", async () => {
    await sql(`SET time_zone = DEFAULT; CREATE TABLE a_0 (id int, v datetime);
      INSERT INTO a_0 VALUES (0, NOW()), (1, NOW() - INTERVAL 1 HOUR)`);
    const settings = { mode: 'timestamp', 'timestamp.column.name': 'v', 'timestamp.delay.interval.ms': '600000' };
    expect(idsOf(await route.poll(server(), 'a', { ...settings, 'db.timezone': 'Asia/Seoul' }))).toEqual([1]);
    expect(route.logs).toBe('');
    await expect(route.poll(server(), 'a', settings)).rejects.toThrow('the database has the zone +09:00');
  });
});

function forAllProducts(product: string, { sql, rows, write }: ReturnType<typeof tablesOf>): void {
  it('keeps keys apart that differ in a trailing space', async () => {
    await write([row('a', { v: 1 }), row('a ', { v: 3 }), row('b', { v: 4 }), row('b ', null)], {
      ...keyed,
      ...evolving,
    });
    expect(await rows('SELECT * FROM b_0 ORDER BY v')).toEqual(['a,1', 'a ,3', 'b,4']);
  });

  it('keeps keys apart that are the same double', async () => {
    const keys = ['1', '2', '3'].map((last) => Decimal.parse(`1234567890123456789.${last}`));
    await write([...keys.map((key, v) => row(key, { v })), row(keys[0], null), row(keys[2], null)], {
      ...keyed,
      ...evolving,
    });
    expect(await rows('SELECT v FROM b_0')).toEqual(['1']);
  });

  it('rounds only with the setting', async () => {
    await sql('CREATE TABLE b_0 (v decimal(10,2))');
    const records = [row(null, { v: Decimal.parse('1.25000000000000000001') })];
    await write(records);
    await write(records, { 'lossy.conversions': 'allow' });
    expect(route.errors).toEqual([expect.stringMatching(/the column v .*lossy.conversions=allow/)]);
    expect(await rows('SELECT v FROM b_0')).toEqual(['1.25']);
  });

  it('turns a column into text after its source', async () => {
    await sql('CREATE TABLE b_0 (id int PRIMARY KEY, v int)');
    const valueSchema = struct({ after: struct({ v: { type: 'string' } }) });
    await write([row(1, { v: 7 }), { ...event(2, { v: '007' }), valueSchema }], { ...keyed, ...evolving });
    const found = await rows('SELECT v FROM b_0 ORDER BY id');
    expect([found, route.errors.length]).toEqual(product === 'SQLite' ? [['7'], 1] : [['7', '007'], 0]);
  });

  it('does not overwrite the row of another key that has the same unique value', async () => {
    const counter = product.startsWith('M') ? 'AUTO_INCREMENT' : '';
    await sql(`CREATE TABLE b_0 (id int ${counter} PRIMARY KEY, u int UNIQUE, v int)`);
    await write([row(1, { u: 1, v: 1 }), row(2, { u: 1, v: 2 })], keyed);
    expect([await rows('SELECT * FROM b_0'), route.errors.length]).toEqual([['1,1,1'], 1]);
  });

  it('does not delete several rows by a part of their key', async () => {
    await sql('CREATE TABLE b_0 (id int, line int, PRIMARY KEY (id, line))');
    await sql('INSERT INTO b_0 VALUES (1, 1), (1, 2), (1, 3)');
    await write([event(1, null, 'd')], keyed);
    expect(await rows('SELECT count(*) FROM b_0')).toEqual(['3']);
    expect(route.errors).toEqual([expect.stringContaining('only a part of the primary key')]);
  });

  it('refuses a placeholder without its row, and a truncation that no setting decides', async () => {
    await sql('CREATE TABLE b_0 (id int PRIMARY KEY, v text)');
    await write([event(1, { v: '__debezium_unavailable_value' }, 'c'), event(null, null, 't')], keyed);
    // A source that has crashed repeats the last events of a row.
    await write([event(2, { v: '__debezium_unavailable_value' }), event(2, null, 'd')], keyed);
    expect(await rows('SELECT id FROM b_0')).toEqual([]);
    expect(route.errors).toEqual([
      expect.stringContaining('truncate.enabled'),
      expect.stringContaining('large value of v'),
    ]);
  });

  it('skips no change event for a foreign key or for a column that only one side has', async () => {
    await sql('CREATE TABLE a_0 (id int PRIMARY KEY)');
    await sql('CREATE TABLE b_0 (id int PRIMARY KEY, v int NOT NULL, FOREIGN KEY (v) REFERENCES a_0 (id))');
    await expect(write([event(1, { v: 1 })], keyed)).rejects.toThrow('foreign.key.checks=false');
    for (const after of [{ v: 1, w: 1 }, {}])
      await expect(write([event(1, after)], keyed)).rejects.toMatchObject(permanent);
    await write([event(1, { v: 1 })], { ...keyed, 'foreign.key.checks': 'false' });
    expect([await rows('SELECT * FROM b_0'), route.errors]).toEqual([['1,1'], []]);
  });
}

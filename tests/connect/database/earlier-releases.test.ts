// The warnings and settings for what earlier releases left.
import type { Properties, Schema, SinkRecord } from '@naru/connect';
import pg from 'pg';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { struct } from '../../../services/connect/src/converters/testing/samples.ts';
import { schemaOf } from '../../../services/connect/src/data/types.ts';
import { Route, recordOf } from '../oracle/values-route.ts';
import { captureStage } from './capture-stage.ts';

const { stage, query, configOf, capture, create, events, summary, captureAndStop } = captureStage();

describe('the SQL sink', () => {
  const [iso, sql] = ['2024-05-06T07:00:00.123456Z', '2024-05-06 07:00:00.123456'];
  const zoned = schemaOf('zonedTimestamp');
  const evolving = { 'auto.evolve': 'true' };
  let route: Route;
  beforeEach(async () => {
    route = new Route();
    await query('DROP TABLE IF EXISTS b_0 CASCADE');
  });
  const row = (v: unknown, schema: Schema): SinkRecord =>
    recordOf('0', { value: { v }, valueSchema: struct({ v: schema }) });
  const event = (v: unknown, schema: Schema): SinkRecord =>
    recordOf('0', {
      value: { before: null, after: { v }, source: {}, op: 'c' },
      valueSchema: struct({ after: struct({ v: schema }) }),
    });
  const inProtobuf = (...records: SinkRecord[]) => route.convert(records, () => 'PROTOBUF');
  async function write(records: readonly SinkRecord[], settings?: Properties): Promise<string[]> {
    await route.write(stage.database, 'b', records, settings);
    return (await query('SELECT v::text FROM b_0')).map(({ v }) => v);
  }

  it.for<[string[], string | undefined, string]>([
    [[iso], undefined, iso],
    [[''], undefined, iso],
    [[sql], '0.3.0', sql],
    [[iso], '0.4.0', sql],
    [[], undefined, sql],
    [[], '0.3.0', iso],
    [[iso, sql], '0.3.0', iso],
  ])('continues a text column that has %j, with column.format=%s', async ([stored, format, expected]) => {
    await query('CREATE TABLE b_0 (id serial PRIMARY KEY, v text)');
    for (const text of stored) await query('INSERT INTO b_0 (v) SELECT $1 FROM generate_series(1, 600)', [text]);
    await write(await inProtobuf(row(iso, zoned)), format ? { 'column.format': format } : {});
    expect(await query('SELECT v FROM b_0 ORDER BY id DESC LIMIT 1')).toEqual([{ v: expected }]);
  });

  it('stops at a column that has both formats', async () => {
    await query(`CREATE TABLE b_0 AS SELECT unnest('{${iso},${sql}}'::text[]) AS v`);
    await expect(write(await inProtobuf(row(iso, zoned)))).rejects.toThrow('set column.format');
  });

  it.for<[string, Schema, unknown]>([
    ['1714978800000000', schemaOf('microInstant'), 1_714_978_800_000_000],
    ['25200000000', schemaOf('microTime'), 25_200_000_000],
    [
      '[["1970-01-01T00:00:00.000Z"]]',
      { type: 'array', items: { type: 'array', items: schemaOf('timestamp') } },
      [[new Date(0)]],
    ],
  ])('continues the text %s of a type from another producer', async ([text, schema, value]) => {
    await query(`CREATE TABLE b_0 AS SELECT '${text}'::text AS v`);
    expect(await write([row(value, schema)])).toEqual([text, text]);
  });

  it('gives the records of both releases in one batch the same format', async () => {
    const records = await inProtobuf(row(iso, { type: 'string' }), row(iso, zoned));
    expect(await write(records, { 'auto.create': 'true' })).toEqual([iso, iso]);
  });

  it('continues with a role that may neither read nor alter the table', async () => {
    await query("CREATE TABLE b_0 (v text); CREATE ROLE writer LOGIN PASSWORD 'w'; GRANT INSERT ON b_0 TO writer");
    const settings = { ...evolving, 'connection.user': 'writer', 'connection.password': 'w' };
    expect(await write(await inProtobuf(row(iso, zoned)), settings)).toEqual([sql]);
    await query('TRUNCATE b_0; ALTER TABLE b_0 ALTER v TYPE timestamp(0) USING NULL');
    const lenient = { ...settings, 'auto.evolve.time.zone': 'true', 'lossy.conversions': 'allow' };
    expect(await write([event(iso, zoned)], lenient)).toEqual([sql.slice(0, 19)]);
  });

  it.for<[string, SinkRecord[], Properties, string]>([
    ['not by default', [], {}, sql],
    ['if its source gains one', [event(0, schemaOf('microTimestamp'))], {}, `${sql}+00`],
    ['if a setting asks for it', [], { 'auto.evolve.time.zone': 'true' }, `${sql}+00`],
  ])('gives a column a zone %s', async ([, earlier, settings, expected]) => {
    await query('CREATE TABLE b_0 (v timestamp)');
    expect((await write([...earlier, event(iso, zoned)], { ...evolving, ...settings })).at(-1)).toBe(expected);
  });

  it("stops at a time with a zone for a column without one, if the database's zone is not UTC", async () => {
    await query("CREATE TABLE b_0 (v timestamp); ALTER DATABASE postgres SET timezone = 'Asia/Seoul'");
    onTestFinished(async () => void (await query('ALTER DATABASE postgres RESET timezone')));
    await expect(write([event(iso, zoned)])).rejects.toThrow('set db.timezone');
    expect(await write([event(iso, zoned)], { 'db.timezone': 'Asia/Seoul' })).toEqual([sql.replace(' 07', ' 16')]);
  });

  it('rounds a key only with the setting, and finds its row for a delete', async () => {
    await query('CREATE TABLE b_0 (v timestamp(3) PRIMARY KEY)');
    const keyed = { 'insert.mode': 'upsert', 'pk.mode': 'record_key', 'pk.fields': 'v', 'delete.enabled': 'true' };
    const upsert = recordOf('0', { key: iso, value: {} });
    const lossy = { ...keyed, 'lossy.conversions': 'allow' };
    expect(await write([upsert], keyed)).toEqual([]);
    expect(await write([upsert, upsert], lossy)).toEqual([sql.slice(0, -3)]);
    expect(await write([recordOf('0', { key: iso })], lossy)).toEqual([]);
    expect(route.errors).toEqual([expect.stringContaining('finer fraction')]);
  });
});

describe('change capture', () => {
  const adjusted = {
    'schema.name.adjustment.mode': 'avro_unicode',
    'key.converter': 'JsonConverter',
    'key.converter.schemas.enable': 'true',
  };

  it.for<[string, object | undefined, Properties, boolean, string?]>([
    ['after_earlier', { changes: 0 }, {}, false, 'is not applied to'],
    ['after_crash', { changes: 0, __epoch: 1, __inherits: true }, {}, false, 'is not applied to'],
    ['after_debezium', {}, {}, true],
    ['after_reset', undefined, {}, true, 'the keys of'],
    ['told_earlier', undefined, { 'schema.format': '0.3.0' }, false],
    ['told_current', { changes: 0 }, { 'schema.format': '0.4.0' }, true],
  ])('names the schema of keys %s', async ([name, offset, settings, isAdjusted, warning]) => {
    await create(name);
    await query(`CREATE PUBLICATION ${name} FOR TABLE ${name}`);
    const [{ lsn }] = await query("SELECT lsn - '0/0' AS lsn FROM pg_create_logical_replication_slot($1, 'pgoutput')", [
      name,
    ]);
    const position = { partition: { server: 'db' }, offset: { lsn: Number(lsn), ...offset } };
    if (offset) await stage.worker.worker.alterOffsets({ name, ...configOf(name) }, [position]);
    await query(`INSERT INTO ${name} VALUES (2)`);
    await captureAndStop(name, { ...adjusted, ...settings });
    const [{ key }] = await events(name, 1);
    expect(key.schema.name).toBe(`db.public.${isAdjusted ? name.replace('_', '_u005f') : name}.Key`);
    expect(new RegExp(`(is not applied to|the keys of) public.${name}`).exec(stage.worker.logs())?.[1]).toBe(warning);
  });

  it('takes its initial snapshot with a single free WAL sender', async () => {
    await using senders = new AsyncDisposableStack();
    const { 'database.user': user, 'database.password': password } = stage.database.captureSettings;
    const login = {
      host: '127.0.0.1',
      port: stage.database.port,
      user,
      password,
      database: 'postgres',
      replication: 'database',
    };
    const [{ max_wal_senders: count }] = await query('SHOW max_wal_senders');
    for (let i = 1; i < count; i++) await senders.adopt(new pg.Client(login), (one) => one.end()).connect();
    await create('last');
    await query('CREATE PUBLICATION last FOR TABLE last');
    await query("SELECT pg_create_logical_replication_slot('last', 'pgoutput')");
    // This change makes the stream connect before the snapshot.
    await query('INSERT INTO last VALUES (2)');
    await capture('last');
    await events('last', 3);
    await query('INSERT INTO last VALUES (3)');
    expect(await summary('last', 4)).toBe('c2 r1 r2 c3');
  });
});

import { describe, expect, it } from 'vitest';
import { call, startRegistry } from '../../schema-registry/harness.ts';
import { captureStage } from './capture-stage.ts';
import { postgresVersions } from './postgres-server.ts';
import { json } from './stage.ts';

const often = { 'heartbeat.interval.ms': '50' };
const large = "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 400) i)";

describe.each(postgresVersions)('PostgreSQL %i', (version) => {
  const { stage, query, configOf, capture, create, events, summary, untilSlot, untilConfirmed, captureAndStop } =
    captureStage(version);
  const untilLogged = (text: string) => stage.until(() => new RegExp(text).test(stage.worker.logs()));
  const untilRead = (table: string) => untilLogged(`"public.${table}".*snapshot of a table is complete`);
  const follow = async (name: string, settings?: Record<string, string>) => {
    const task = await capture(name, { ...often, ...settings });
    await untilConfirmed(name);
    return task;
  };

  describe('snapshots', () => {
    it('continue after their last row, and name a row that stops them', async () => {
      await query(`CREATE TABLE resumed (a text, id int, v text, PRIMARY KEY (a, id)); INSERT INTO resumed
        SELECT E'it''s\\\\', i, repeat('x', i / 500 * 1100000) FROM generate_series(500, 1, -1) i`);
      for (const _ of [1, 2])
        expect(await stage.failureOf(await capture('resumed'))).toMatch(/public.resumed.*500|500.*public.resumed/);
      await query("UPDATE resumed SET v = '' WHERE id IN (1, 500)");
      await capture('resumed');
      expect(await summary('resumed', 502)).toMatch(/^r1 (r\d+ ){497}r499 u\d+ u\d+ r500$/);
    });

    it('include a table that is created or selected later', async () => {
      await create('later2');
      await follow('later');
      await query('CREATE TABLE later (id int PRIMARY KEY); INSERT INTO later VALUES (1), (2), (3)');
      await untilRead('later');
      await untilConfirmed('later');
      await stage.stopTasks();
      await follow('later', { 'table.include.list': 'public.later2?' });
      await query('INSERT INTO later VALUES (4)');
      expect([await summary('later', 4), await summary('later2', 1)]).toEqual(['r1 r2 r3 c4', 'r1']);
    });

    it('are followed by the changes of a table that was published during its transaction', async () => {
      for (const name of ['spans', 'spans2']) await create(name);
      await captureAndStop('spans');
      const slow = await stage.database.connect();
      await slow.query('BEGIN; INSERT INTO spans2 VALUES (2)');
      await capture('spans', { ...often, 'table.include.list': 'public.spans2?' });
      await untilLogged('public.spans2 is captured from now on');
      await slow.query('COMMIT').finally(() => slow.end());
      await untilRead('spans2');
      await query('INSERT INTO spans2 VALUES (3)');
      expect(await summary('spans2', 3)).toBe('r1 r2 c3');
    });

    it('leave out a new table whose rows have all been events', async () => {
      await query('CREATE PUBLICATION born FOR ALL TABLES');
      await follow('born');
      await create('born');
      await untilRead('born');
      await query('INSERT INTO born VALUES (2)');
      expect(await summary('born', 2)).toBe('c1 c2');
      await stage.stopTasks();
      await query('DROP PUBLICATION born');
    });

    it('are not repeated for an offset that has only a position', async () => {
      await create('kept');
      await query('CREATE PUBLICATION kept FOR TABLE kept');
      const [{ lsn }] = await query(
        "SELECT lsn - '0/0' AS lsn FROM pg_create_logical_replication_slot('kept', 'pgoutput')",
      );
      const offsets = [{ partition: { server: 'db' }, offset: { lsn: Number(lsn), changes: 0 } }];
      await stage.worker.worker.alterOffsets({ name: 'kept', ...configOf('kept') }, offsets);
      for (const id of [2, 3]) {
        await query(`INSERT INTO kept VALUES (${id})`);
        await captureAndStop('kept');
      }
      expect(await summary('kept', 2)).toBe('c2 c3');
    });

    it('obey signals, and let changes pass between their parts', async () => {
      await query(`CREATE TABLE signals (id text PRIMARY KEY, type text, data text);
        CREATE TABLE asked (id int PRIMARY KEY, v int); INSERT INTO asked SELECT generate_series(1, 2000), 0`);
      const settings = { 'snapshot.mode': 'no_data', 'incremental.snapshot.part.ms': '0' };
      await follow('asked', { ...settings, 'signal.data.collection': 'public.signals' });
      await query(`INSERT INTO signals VALUES ('a', 'execute-snapshot', '{'),
        ('b', 'execute-snapshot', '{"data-collections": ["public.asked"], "type": "incremental"}')`);
      const session = await stage.database.connect();
      let isWriting = true;
      const writing = (async () => {
        while (isWriting) await session.query('UPDATE asked SET v = v + 1 WHERE id = 2000; SELECT pg_sleep(0.01)');
      })();
      await untilRead('asked').finally(() => (isWriting = false));
      await writing.finally(() => session.end());
      const [{ v }] = await query('SELECT v FROM asked WHERE id = 2000');
      const all = await events('asked', 2_000 + v);
      expect(all.filter(({ source }) => source.snapshot === 'incremental')).toHaveLength(2_000);
      expect(all.map(({ op }) => op).join('')).toMatch(/ru+r/);
      const versions = all.filter(({ key }) => key.id === 2_000).map(({ after }) => after.v);
      expect(versions).toEqual(versions.toSorted((a, b) => a - b));
      await untilLogged('"signal":"a".*a signal is ignored');
    });

    it('of a later table wait for a privilege and for a transaction while changes continue', async () => {
      for (const name of ['waits', 'waits2']) await create(name);
      await query(`CREATE ROLE reader LOGIN REPLICATION PASSWORD 'pass-of-naru'; GRANT SELECT ON waits TO reader;
        CREATE PUBLICATION waits FOR TABLE waits, waits2`);
      await captureAndStop('waits', { 'database.user': 'reader' });
      await follow('waits', { 'database.user': 'reader', 'table.include.list': 'public.waits2?' });
      await untilLogged('public.waits2 waits until the role may read');
      const slow = await stage.database.connect();
      await slow.query('BEGIN; SELECT txid_current()');
      await query('GRANT SELECT ON waits2 TO reader');
      await untilLogged('public.waits2 is postponed');
      await query('INSERT INTO waits VALUES (2)');
      expect(await summary('waits', 2).finally(() => slow.end())).toBe('r1 c2');
      expect(await summary('waits2', 1)).toBe('r1');
    });

    it.runIf(version >= 17)("outlast the database's transaction_timeout", async () => {
      await create('slow');
      await query('CREATE PUBLICATION slow FOR TABLE slow');
      const session = await stage.database.connect();
      await session.query("ALTER DATABASE postgres SET transaction_timeout = '2s'");
      await session.query('BEGIN; SELECT txid_current()');
      await capture('slow');
      await untilSlot('slow', 'active');
      await session
        .query('SELECT pg_sleep(2.5); ALTER DATABASE postgres RESET ALL; COMMIT')
        .finally(() => session.end());
      expect(await summary('slow', 1)).toBe('r1');
    });
  });

  describe('keys', () => {
    it.for([
      ['renamed', 'ALTER TABLE renamed RENAME line TO pos'],
      ['dropped', 'DROP TABLE dropped'],
      ['rekeyed', 'ALTER TABLE rekeyed DROP CONSTRAINT rekeyed_pkey, ADD PRIMARY KEY (v)'],
    ] as const)('are those of the time of the change if the table is %s', async ([name, sql]) => {
      await query(`CREATE TABLE ${name} (o int, line int, v int, PRIMARY KEY (o, line));
        ALTER TABLE ${name} REPLICA IDENTITY FULL; INSERT INTO ${name} SELECT 1, i, i FROM generate_series(1, 3) i`);
      await captureAndStop(name);
      await query(`DELETE FROM ${name} WHERE line = 2`);
      await query(sql);
      await capture(name);
      expect((await events(name, 4))[3].key).toEqual({ o: 1, line: 2 });
    });

    it('that are deferrable keep the rows that have taken them over', async () => {
      await query(`CREATE TABLE shifted (id int PRIMARY KEY DEFERRABLE); ALTER TABLE shifted REPLICA IDENTITY FULL;
        INSERT INTO shifted VALUES (1), (2), (3)`);
      await follow('shifted', { 'tombstones.on.delete': 'false' });
      await query('UPDATE shifted SET id = id + 1');
      expect(await summary('shifted', 11)).toBe('r1 r2 r3 d1 c2 d2 c3 r2 d3 c4 r3');
    });

    it.for(['needed', 'always'])('that change keep large values, unavailable.value.reread=%s', async (name) => {
      const array = 'ARRAY(SELECT hashint4(i) FROM generate_series(1, 3000) i)';
      await query(`CREATE TABLE ${name} (id int PRIMARY KEY, v text, a int[], n numeric(12,2)[]);
        INSERT INTO ${name} VALUES (1, ${large}, ${array}, ${array})`);
      await follow(name, { 'unavailable.value.reread': name });
      await query(`UPDATE ${name} SET id = 2; UPDATE ${name} SET id = 2`);
      const [read, , , created, updated] = await events(name, 5);
      expect(created.after).toEqual({ ...read.after, id: 2 });
      expect(updated.after.v).toBe(name === 'always' ? read.after.v : '__debezium_unavailable_value');
    });
  });

  describe('DDL', () => {
    it('starts a repair if it changes rows', async () => {
      await query("CREATE TYPE mood AS ENUM ('sad')");
      await create('warned', "mood DEFAULT 'sad'");
      await follow('warned');
      await query("ALTER TABLE warned ADD y int; ALTER TYPE mood ADD VALUE 'glad' BEFORE 'sad'");
      await query('ALTER TABLE warned ADD x int NOT NULL DEFAULT 7');
      expect((await events('warned', 2))[1].after).toEqual({ id: 1, v: 'sad', y: null, x: 7 });
      expect(stage.worker.logs().match(/public.warned is repaired.*/g)).toEqual([
        expect.stringContaining('x was added'),
      ]);
      await query("ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'");
      expect((await events('warned', 3))[2].after.v).toBe('blue');
    });

    it('that gives a time its zone does the same in the copy', async () => {
      await create('zoned', "timestamp DEFAULT '2024-05-06 09:00'");
      const converter = { 'value.converter': 'JsonConverter' };
      await follow('zoned', converter);
      const sink = {
        'connector.class': 'SqlSink',
        'insert.mode': 'upsert',
        'pk.mode': 'record_key',
        'schema.evolution': 'basic',
      };
      await stage.start({
        name: 'copy',
        topics: 'db.public.zoned',
        ...sink,
        ...converter,
        ...stage.database.sqlSettings,
      });
      await untilLogged('CREATE TABLE.*db_public_zoned');
      const inSeoul = (sql: string) => query(`SET timezone = 'Asia/Seoul'; ${sql}`);
      await inSeoul("ALTER TABLE zoned ALTER v TYPE timestamptz USING v + '1 minute'");
      await stage.until(async () => (await inSeoul('TABLE zoned EXCEPT TABLE db_public_zoned')).length === 0);
    });

    it('keeps Avro schemas compatible, also with a dash in the prefix', async () => {
      await using registry = await startRegistry(stage.cluster.brokers.bootstrapServers);
      await create('avro');
      const converter = { 'value.converter': 'AvroConverter', 'value.converter.schema.registry.url': registry.url };
      await follow('avro', { ...converter, 'topic.prefix': 'my-shop', 'schema.name.adjustment.mode': 'avro' });
      await query('ALTER TABLE avro ADD x boolean NOT NULL DEFAULT false; INSERT INTO avro VALUES (2)');
      await stage.read('my-shop.public.avro', 2);
      const { schema } = await call(registry.url, 'GET /subjects/my-shop.public.avro-value/versions/latest');
      expect(json(schema).namespace).toBe('my_shop.public.avro');
      expect(json(schema).fields[0].type[1].fields[2]).toMatchObject({ name: 'x', default: false });
      await query("UPDATE avro SET v = ''; ALTER TABLE avro ALTER v SET NOT NULL, ADD n serial; UPDATE avro SET n = 0");
      await stage.read('my-shop.public.avro', 6);
    });

    it('gives Korean tables distinct topics, and lets a table keep its topic', async () => {
      const settings = { 'table.include.list': 'public.주문,public.고객,public.주문서,public.영수증' };
      for (const name of ['주문', '고객', '주문서']) await create(name);
      await captureAndStop('korean', settings);
      await create('영수증');
      await query('INSERT INTO 주문서 VALUES (2)');
      await follow('korean', settings);
      for (const topic of ['_uc8fc_ubb38', '_uace0_uac1d', '_uc601_uc218_uc99d'])
        expect(await summary(topic, 1)).toBe('r1');
      expect(await summary('___', 2)).toBe('r1 c2');
    });
  });

  describe('the publication', () => {
    it('has a partitioned table under its own name, or the error has the statement for that', async () => {
      await query(`CREATE TABLE whole (id int PRIMARY KEY) PARTITION BY LIST (id);
        CREATE TABLE whole_rest PARTITION OF whole DEFAULT; CREATE PUBLICATION parts FOR TABLE whole`);
      const failure = await stage.failureOf(await capture('whole', { 'publication.name': 'parts' }));
      expect(failure).toContain('ALTER PUBLICATION "parts" SET (publish_via_partition_root = true)');
      await follow('whole');
      await query('CREATE TABLE whole_1 PARTITION OF whole FOR VALUES IN (1); INSERT INTO whole VALUES (1), (2)');
      expect(await summary('whole', 2)).toBe('c1 c2');
      await query('TRUNCATE whole_rest');
      await untilLogged('public.whole is repaired, because a partition was truncated');
    });

    const generated = (kind: string): string =>
      `(id int PRIMARY KEY, g int GENERATED ALWAYS AS (id) ${kind}); ALTER TABLE ${kind} REPLICA IDENTITY FULL`;
    it.for([
      ['keyless', '(id int)'],
      ['deferred', '(id int PRIMARY KEY DEFERRABLE)'],
      ...(version >= 18 ? ['stored', 'virtual'].map((kind) => [kind, generated(kind)]) : []),
    ])('does not break the updates of a table that is %s', async ([name = '', definition]) => {
      await query(`CREATE TABLE ${name} ${definition}; INSERT INTO ${name} VALUES (1)`);
      for (const mode of definition?.includes('GENERATED') ? ['all_tables', 'filtered'] : []) {
        const failure = await stage.failureOf(await capture(name, { 'publication.autocreate.mode': mode }));
        expect(failure).toContain(`refuses updates and deletes in public.${name}`);
      }
      await follow(`beside_${name}`, { 'publication.autocreate.mode': 'all_tables' });
      await create(`beside_${name}`);
      expect(await summary(`beside_${name}`, 1)).toBe('c1');
      await query(`UPDATE ${name} SET id = 2; DELETE FROM ${name}; DROP TABLE ${name}`);
    });

    it.for(['all_tables', 'filtered'])(
      'of the mode %s has only the inserts of a table until it has a key',
      async (mode) => {
        const name = `appended_${mode}`;
        await query(`CREATE TABLE ${name} (id int); INSERT INTO ${name} VALUES (1)`);
        const settings = { 'publication.autocreate.mode': mode };
        expect(await stage.failureOf(await capture(name, settings))).toContain(`deletes of public.${name} cannot be`);
        await follow(name, { ...settings, 'skipped.operations': 'u,d' });
        await query(`UPDATE ${name} SET id = 2; INSERT INTO ${name} VALUES (3)`);
        await events(name, 2);
        await query(`ALTER TABLE ${name} ADD PRIMARY KEY (id)`);
        await events(name, 4);
        await stage.stopTasks();
        await follow(name, settings);
        await query(`UPDATE ${name} SET id = id WHERE id = 3`);
        expect((await events(name, 5)).map(({ op, after }) => op + after.id).join(' ')).toBe('r1 c3 r2 r3 u3');
      },
    );

    it.runIf(version >= 18)('can have generated columns, which a snapshot then has too', async () => {
      await create('doubled', 'int GENERATED ALWAYS AS (2 * id) STORED');
      await query(`ALTER TABLE doubled REPLICA IDENTITY FULL;
        CREATE PUBLICATION doubled WITH (publish_generated_columns = stored)`);
      await follow('doubled');
      await query('INSERT INTO doubled VALUES (2)');
      expect((await events('doubled', 2)).map(({ after }) => after.v)).toEqual([2, 4]);
    });

    it('must not be missing for a moment', async () => {
      await create('gap');
      const task = await follow('gap', { 'heartbeat.interval.ms': '600000' });
      await query(`DROP PUBLICATION gap; COMMIT; INSERT INTO gap VALUES (3); COMMIT;
        CREATE PUBLICATION gap FOR TABLE gap; COMMIT; INSERT INTO gap VALUES (4)`);
      expect(await stage.failureOf(task)).toContain('the publication gap did not exist');
      const failure = await stage.failureOf(await capture('gap'));
      await untilSlot('gap', 'NOT active');
      await query(/SELECT \S+\)/.exec(String(failure))?.[0] as string);
      await capture('gap', { 'snapshot.mode': 'when_needed' });
      expect(await summary('gap', 4)).toBe('r1 r1 r3 r4');
    });
  });

  it('honors slot.failover or warns', async () => {
    await capture('standby', { 'slot.failover': 'true' });
    if (version >= 17) await untilSlot('standby', 'failover');
    else await untilLogged('slot.failover needs PostgreSQL 17');
  });
});

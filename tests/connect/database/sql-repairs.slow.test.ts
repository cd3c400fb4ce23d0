// Copies through change capture, in topics with three partitions. `NARU_SQL_FORMATS` lists other converters.
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ObservedTask } from '../../../services/connect/src/testing/test-worker.ts';
import { startRegistry } from '../../schema-registry/harness.ts';
import { serverFor } from '../oracle/values-route.ts';
import { patiently } from '../stores/fixture.ts';
import { copySettings, testedProducts } from './copy-settings.ts';
import { PostgresServer } from './postgres-server.ts';
import { Stage } from './stage.ts';

type Settings = Record<string, string>;
/** The columns of the table `$`, its rows for `n` from 1 to 9, and a migration. */
type Life = readonly [columns: string, values: string, migration: string];

const plain = (migration: string): Life => ['id int PRIMARY KEY, v int', 'n, 10 * n', migration];
const retyped = (from: string, value: string, to: string): Life => [
  `id int PRIMARY KEY, v ${from}`,
  `n, ${value}`,
  `ALTER TABLE $ ALTER v TYPE ${to}`,
];
const rekeyed = (key: string): string => `ALTER TABLE $ DROP CONSTRAINT $_pkey, ADD PRIMARY KEY (${key})`;

const lives: Readonly<Record<string, Life>> = {
  added: plain("ALTER TABLE $ ADD w text DEFAULT 'x', DROP v"),
  renamed: plain('ALTER TABLE $ RENAME v TO w'),
  emptied: plain('TRUNCATE $'),
  refilled: plain('TRUNCATE $; INSERT INTO $ VALUES (3, 0), (30, 0)'),
  key_renamed: plain('ALTER TABLE $ RENAME id TO code'),
  key_longer: plain(`${rekeyed('id, v')}; INSERT INTO $ VALUES (1, 1)`),
  key_shorter: ['id int, v int, PRIMARY KEY (id, v)', 'n, n', `${rekeyed('id')}; UPDATE $ SET v = 0`],
  key_text: plain("ALTER TABLE $ ALTER id TYPE text USING repeat('k', 300) || id"),
  key_uuid: plain('ALTER TABLE $ ALTER id TYPE uuid USING md5(id::text)::uuid'),
  key_wide: ['a text, b text, c text, d text, PRIMARY KEY (a, b, c, d)', 'n, n, n, n', "DELETE FROM $ WHERE a = '1'"],
  key_lost: plain('ALTER TABLE $ DROP CONSTRAINT $_pkey; INSERT INTO $ VALUES (1, 10)'),
  key_gained: ['id int, v int', 'n, n', 'ALTER TABLE $ ADD PRIMARY KEY (id); DELETE FROM $ WHERE id = 1'],
  keyless: [
    'id int, v json, w real, x text',
    "n % 2, '[1]', 0.1, NULL",
    'UPDATE $ SET id = 5 WHERE id = 0; DELETE FROM $ WHERE ctid = (SELECT min(ctid) FROM $)',
  ],
  uuid_text: retyped('uuid', 'md5(n::text)::uuid', "text USING 'x' || v"),
  jsonb_text: retyped('jsonb', "to_jsonb('a' || n)", "text USING v #>> '{}'"),
  boolean_int: retyped('boolean', 'n > 4', 'smallint USING v::int'),
  int_uuid: retyped('int', 'n', 'uuid USING md5(v::text)::uuid'),
  int_date: retyped('int', '20240220 + n', 'date USING v::text::date'),
  bigint_time: retyped('bigint', '1700000000 + n', 'timestamptz USING to_timestamp(v)'),
  text_bytes: retyped('text', 'n', 'bytea USING v::bytea'),
  array_jsonb: retyped('text[]', "ARRAY['a' || n]", 'jsonb USING to_jsonb(v)'),
};

const source = serverFor(() => PostgresServer.start());
let runs = 0;

describe.for(testedProducts('all'))('copies in $product', { timeout: 240_000 }, ({ product, start, types }) => {
  const stage = new Stage(start);
  const query = (sql: string) => stage.database.query(sql);

  /** Fills the tables in the source. Their names, and those of the connectors, begin with a new prefix. */
  async function pipelineOf(tables: Readonly<Record<string, Life>>, converters = convertersOf('Json')) {
    const name = `r${runs++}`;
    const forEach = (sqlOf: (life: Life) => string) =>
      source().query(
        Object.entries(tables)
          .map(([table, life]) => sqlOf(life).replaceAll('$', `${name}_${table}`))
          .join(';'),
      );
    await forEach(
      ([columns, values]) =>
        `CREATE TABLE $ (${columns}); ALTER TABLE $ REPLICA IDENTITY FULL;
      INSERT INTO $ SELECT ${values} FROM generate_series(1, 9) n`,
    );
    const warnings = async () => (await stage.worker.worker.notes(`${name}-sink`).read()).warnings;
    return {
      name,
      warnings,
      migrate: () => forEach(([, , migration]) => migration),
      capture: () =>
        stage.start({
          ...{ name, 'connector.class': 'PostgresSource', ...source().captureSettings, ...converters },
          ...{ 'topic.prefix': 'db', 'slot.name': name, 'publication.name': name, 'heartbeat.interval.ms': '500' },
          ...{ 'table.include.list': `public.${name}_.*`, 'publication.autocreate.mode': 'filtered' },
          ...{ 'topic.creation.default.partitions': '3', 'topic.creation.default.replication.factor': '1' },
        }),
      /** Waits until the sink asks about the rows of a table, and requests its repair. */
      async confirm(table: string, capture: ObservedTask): Promise<void> {
        const asked = expect.objectContaining({ message: expect.stringContaining('another writer') });
        await expect.poll(warnings, patiently).toContainEqual(asked);
        await capture.stop();
        await stage.worker.worker.notes(name).request([`public.${name}_${table}`], false);
        await this.capture();
      },
      async sink(settings: Settings = {}) {
        const topics = Object.keys(tables).map((table) => `db.public.${name}_${table}`);
        await stage.cluster.client.admin().createTopics(
          topics.map((one) => ({ name: one, partitions: 3 })),
          { ifNotExists: true },
        );
        return stage.start({
          ...{ name: `${name}-sink`, 'connector.class': 'SqlSink', topics: String(topics), ...converters },
          ...{ ...copySettings, ...stage.database.sqlSettings, 'table.name.format': `\${source.table}` },
          ...{ 'errors.restart.max': '-1', 'consumer.override.heartbeat.interval.ms': '300', ...settings },
        });
      },
      async untilEqual(names = Object.keys(tables), warned: unknown[] = []): Promise<void> {
        const sql = await comparisonOf(names.map((table) => `${name}_${table}`));
        const expected = textsOf(await source().query(sql('text')));
        const found = async () => [await query(sql(types.text)).then(textsOf, String), await warnings()];
        await expect.poll(found, { ...patiently, interval: 500 }).toEqual([expected, warned]);
      },
    };
  }

  it.for((process.env.NARU_SQL_FORMATS ?? 'Json').split(','))(
    'follows migrations with two tasks in %s',
    async (format) => {
      await using registry =
        format === 'Json' ? undefined : await startRegistry(stage.cluster.brokers.bootstrapServers);
      const pipeline = await pipelineOf(lives, convertersOf(format, registry?.url));
      const tasks = [await pipeline.sink(), await pipeline.sink(), await pipeline.capture()];
      await pipeline.untilEqual();
      await pipeline.migrate();
      await pipeline.untilEqual();
      expect(tasks.flatMap(({ statuses }) => statuses.filter(({ state }) => state !== 'RUNNING'))).toEqual([]);
      expect(await query(`SELECT v FROM ${pipeline.name}_renamed WHERE id = 1`)).toEqual([{ v: 10 }]);
      await stage.stopTasks();
    },
  );

  it.for(['false', 'true'])("keeps the user's columns and removes stale rows, with exactly.once=%s", async (once) => {
    const pipeline = await pipelineOf({ own: lives.refilled!, swapped: retyped('int', 'n', 'bigint USING 10 - v') });
    const { name } = pipeline;
    await query(`CREATE TABLE ${name}_own (n ${types.serial} PRIMARY KEY, id int UNIQUE, v varchar(9), note text)`);
    await query(`CREATE TABLE ${name}_swapped (id int PRIMARY KEY, v bigint UNIQUE)`);
    await pipeline.sink({ 'exactly.once': once });
    await pipeline.capture();
    await pipeline.untilEqual();
    await query(`UPDATE ${name}_own SET note = 'mine'`);
    await pipeline.migrate();
    await pipeline.untilEqual();
    expect(await query(`SELECT v, note FROM ${name}_own WHERE id = 3`)).toEqual([{ v: '0', note: 'mine' }]);
  });

  it('holds up only the tables whose key or type it may not change', async () => {
    const withWrite = ([columns, values, migration]: Life): Life => [
      columns,
      values,
      `${migration}; UPDATE $ SET v = v`,
    ];
    const tables = { held: withWrite(lives.key_renamed!), dates: withWrite(lives.int_date!), other: plain('SELECT') };
    const pipeline = await pipelineOf(tables);
    const { name } = pipeline;
    const sink = await pipeline.sink({ 'auto.evolve': 'false' });
    await pipeline.capture();
    await pipeline.untilEqual();
    await pipeline.migrate();
    const broken = [`public.${name}_dates`, `public.${name}_held`];
    const advised = async () => new Set((await pipeline.warnings()).flatMap(({ repair = [] }) => repair));
    await expect.poll(advised, patiently).toEqual(new Set(broken.map((table) => `db.${table}`)));
    await source().query(`UPDATE ${name}_other SET v = 0`);
    await pipeline.untilEqual(['other'], expect.any(Array));
    await expect.poll(() => sink.status()?.trace, patiently).toContain('set auto.evolve=true');
    await sink.stop();
    await pipeline.sink();
    await pipeline.untilEqual();
  });

  it('deletes nothing in a table that has the rows of another topic', async () => {
    const pipeline = await pipelineOf({ a: lives.emptied!, b: ['id int PRIMARY KEY, v int', '-n, n', 'SELECT'] });
    const count = async () => (await query('SELECT id FROM merged').catch(() => [])).length;
    await pipeline.sink({ 'table.name.format': 'merged' });
    await pipeline.capture();
    await expect.poll(count, patiently).toBe(18);
    await pipeline.migrate();
    await expect
      .poll(pipeline.warnings, patiently)
      .toMatchObject([{ message: expect.stringContaining('also has rows of') }]);
    expect(await count()).toBe(18);
  });

  async function dropOwnTables(): Promise<void> {
    for (const own of ['writers', 'tables']) await query(`DROP TABLE IF EXISTS naru_connect_${own}`);
  }

  it('creates its own tables for a repair, which knows the earlier types and the other connectors', async () => {
    const pipeline = await pipelineOf({ given: lives.refilled!, typed: retyped('text', 'n', 'int USING v::int') });
    const [a, b] = [
      await pipelineOf({ a: lives.emptied! }),
      await pipelineOf({ b: ['id int PRIMARY KEY, v int', '-n, n', 'SELECT'] }),
    ];
    const count = async () => (await query('SELECT id FROM common')).length;
    await dropOwnTables();
    for (const [table, v] of [
      ['common', 'int'],
      [`${pipeline.name}_given`, 'int'],
      [`${pipeline.name}_typed`, 'text'],
    ])
      await query(`CREATE TABLE ${table} (id int PRIMARY KEY, v ${v})`);
    const captures: ObservedTask[] = [];
    for (const one of [pipeline, a, b]) {
      await one.sink({ 'auto.create': 'false', ...(one !== pipeline && { 'table.name.format': 'common' }) });
      captures.push(await one.capture());
    }
    await pipeline.untilEqual();
    await expect.poll(count, patiently).toBe(18);
    await expect(query('SELECT * FROM naru_connect_writers')).rejects.toThrow('naru_connect_writers');
    await a.migrate();
    await expect.poll(a.warnings, patiently).toMatchObject([{ message: expect.stringContaining('also has rows of') }]);
    expect(await count()).toBe(18);
    await pipeline.migrate();
    await expect.poll(() => query(`SELECT v FROM ${pipeline.name}_typed WHERE id = 1`), patiently).toEqual([{ v: 1 }]);
    await pipeline.confirm('given', captures[0]!);
    await pipeline.untilEqual();
  });

  it.runIf(product === 'PostgreSQL')('names the setting for a repair whose own tables would be published', async () => {
    const pipeline = await pipelineOf({ given: lives.refilled! });
    await dropOwnTables();
    await query('CREATE PUBLICATION everything FOR ALL TABLES');
    onTestFinished(async () => void (await query('DROP PUBLICATION everything')));
    const sink = await pipeline.sink();
    const capture = await pipeline.capture();
    await pipeline.untilEqual();
    await pipeline.migrate();
    const steps = async () => (await pipeline.warnings()).flatMap((warning) => warning.steps ?? []);
    await expect.poll(steps, patiently).toContainEqual({ kind: 'setting', text: 'fencing.enabled=true' });
    await sink.stop();
    await pipeline.sink({ 'fencing.enabled': 'true' });
    await pipeline.confirm('given', capture);
    await pipeline.untilEqual();
  });

  it('does not apply a repair whose records have expired', async () => {
    const pipeline = await pipelineOf({ late: lives.renamed! });
    const [table, admin] = [`${pipeline.name}_late`, stage.cluster.client.admin()];
    const sink = await pipeline.sink();
    await pipeline.capture();
    await pipeline.untilEqual();
    await sink.stop();
    await pipeline.migrate();
    const ends = () =>
      admin.listOffsets([0, 1, 2].map((partition) => ({ topic: `db.public.${table}`, partition, spec: 'latest' })));
    await stage.until(async () => (await ends()).reduce((sum, { offset }) => sum + Number(offset), 0) >= 18);
    await admin
      .deleteRecords(
        (await ends()).map(({ topic, partition, offset }) => ({ topic, partition, beforeOffset: offset! })),
      )
      .orThrow();
    await pipeline.sink();
    await expect
      .poll(pipeline.warnings, patiently)
      .toContainEqual(expect.objectContaining({ message: expect.stringMatching(/repair of .* were deleted/) }));
    expect(await query(`SELECT id FROM ${table}`)).toHaveLength(9);
    await source().query(`ALTER TABLE ${table} RENAME w TO x`);
    await pipeline.untilEqual();
  });

  it.runIf(product === 'PostgreSQL')(
    'prints the statements for the constraints that only the copy still has',
    async () => {
      const changes = { required: 'NULL', checked: "'long'", labelled: "'it''s'" };
      const tables = Object.entries(changes).map(([table, v]) => [
        table,
        ['id int PRIMARY KEY, v text', "n, 'a'", `UPDATE $ SET v = ${v} WHERE id = 1`],
      ]);
      const pipeline = await pipelineOf(Object.fromEntries(tables));
      const columns = { required: 'text NOT NULL', checked: 'text CHECK (length(v) = 1)', labelled: 'label' };
      await query("CREATE TYPE label AS ENUM ('a')");
      for (const [table, v] of Object.entries(columns))
        await query(`CREATE TABLE ${pipeline.name}_${table} (id int PRIMARY KEY, v ${v})`);
      await pipeline.sink();
      await pipeline.capture();
      await pipeline.untilEqual();
      await pipeline.migrate();
      const steps = async () => (await pipeline.warnings()).flatMap((warning) => warning.steps ?? []);
      await expect.poll(steps, patiently).toHaveLength(3);
      for (const { text } of await steps()) await query(text);
      await pipeline.untilEqual();
    },
  );

  it('lets no delete of a repair cascade', async () => {
    const pipeline = await pipelineOf({ parent: lives.refilled! });
    const sink = await pipeline.sink();
    await pipeline.capture();
    await pipeline.untilEqual();
    await query(
      `CREATE TABLE child (id int, FOREIGN KEY (id) REFERENCES ${pipeline.name}_parent (id) ON DELETE CASCADE)`,
    );
    await query('INSERT INTO child VALUES (1)');
    await pipeline.migrate();
    await expect.poll(pipeline.warnings, patiently).toMatchObject([{ steps: [{ text: 'foreign.key.checks=false' }] }]);
    await sink.stop();
    await pipeline.sink({ 'foreign.key.checks': 'false' });
    await pipeline.untilEqual();
    expect(await query('SELECT id FROM child')).toEqual([{ id: 1 }]);
  });

  /** Removes the differences in how the other products print values. */
  function textsOf(rows: readonly Record<string, unknown>[]): string[] {
    const portable = (text: string): string =>
      text
        .replace(/\+00|\.000000|\\x3/g, '')
        .replace('true', '1')
        .replace('false', '0')
        .replace(/\{(\w+)\}/, '["$1"]')
        .replace(/0\.10*\d*/, '0.1');
    return rows.map(({ line }) => (product === 'PostgreSQL' ? String(line) : portable(String(line)))).sort();
  }
});

function convertersOf(format: string, url?: string): Settings {
  const own = url ? { 'schema.registry.url': url, 'subject.compatibility': 'NONE' } : { 'schemas.enable': 'true' };
  return Object.fromEntries(
    ['key', 'value'].flatMap((part) => [
      [`${part}.converter`, `${format}Converter`],
      ...Object.entries(own).map(([name, value]) => [`${part}.converter.${name}`, value]),
    ]),
  );
}

/** Returns a query for the source's columns of all rows, given the name of the type of text. */
async function comparisonOf(tables: readonly string[]): Promise<(text: string) => string> {
  const found = await source().query<{ name: string; columns: string[] }>(
    `SELECT attrelid::regclass::text AS name, array_agg(attname::text) AS columns FROM pg_attribute
    WHERE attrelid = ANY ($1::regclass[]) AND attnum > 0 AND NOT attisdropped GROUP BY 1`,
    [tables],
  );
  return (text) =>
    found
      .map(
        ({ name, columns }) =>
          `SELECT concat_ws(' ', '${name}', ${columns.map((one) => `CAST(${one} AS ${text})`)}) AS line FROM ${name}`,
      )
      .join(' UNION ALL ');
}

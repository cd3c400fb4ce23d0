import { describe, expect, it } from 'vitest';
import { checkSource, contractTimeoutMs, type Item } from '../harness/contract.ts';
import { captureStage } from './capture-stage.ts';
import { setup } from './debezium-scenario.ts';
import type { Json } from './stage.ts';

const { stage, query, configOf, capture, create, events, summary, untilSlot, untilConfirmed, captureAndStop } =
  captureStage();

describe('snapshots', () => {
  it('continue with exactly the next change of a table that is being written', async () => {
    await query('CREATE TABLE busy (id int PRIMARY KEY, v int); INSERT INTO busy VALUES (1, 0)');
    const session = await stage.database.connect();
    let [isWriting, last] = [true, 0];
    const writing = (async () => {
      while (isWriting) await session.query(`UPDATE busy SET v = ${++last}; SELECT pg_sleep(0.002)`);
    })();
    await capture('busy');
    await untilConfirmed('busy').finally(() => (isWriting = false));
    await writing.finally(() => session.end());
    let all: Json[] = [];
    await stage.until(async () => {
      all = await events('busy', 1);
      return all.at(-1).after.v === last;
    });
    expect(all.filter(({ op }) => op === 'r')).toHaveLength(1);
    for (let i = 1; i < all.length; i++) expect(all[i].after.v - all[i - 1].after.v).toBe(all[i].op === 'r' ? 0 : 1);
  });

  it('report the deletes between an interrupted snapshot and its repetition', async () => {
    await create('again', 'numeric');
    await query("INSERT INTO again VALUES (2, 'NaN')");
    expect(await stage.failureOf(await capture('again'))).toMatch(/public.again.v .* NaN needs decimal.handling.mode/);
    await query('DELETE FROM again WHERE id = 1');
    await capture('again', { 'decimal.handling.mode': 'string' });
    expect(await summary('again', 4)).toBe('r1 d1 -1 r2');
  });

  it.for([
    ['initial', 'r1 c2'],
    ['no_data', 'c2'],
    ['always', 'r1 c2 r1 r2'],
  ] as const)('follow snapshot.mode=%s across a restart', async ([mode, expected]) => {
    await create(mode);
    await captureAndStop(mode, { 'snapshot.mode': mode });
    await query(`INSERT INTO ${mode} VALUES (2)`);
    await captureAndStop(mode, { 'snapshot.mode': mode });
    expect(await summary(mode, expected.split(' ').length)).toBe(expected);
  });

  it('leave no slot with snapshot.mode=initial_only', async () => {
    await create('once');
    await capture('once', { 'snapshot.mode': 'initial_only' });
    expect(await summary('once', 1)).toBe('r1');
    expect(await query("SELECT FROM pg_replication_slots WHERE slot_name = 'once'")).toEqual([]);
  });

  it('have the rows and columns of the publication, as changes do', async () => {
    await query(`CREATE TABLE part (id int PRIMARY KEY, "a""b" text, secret text) PARTITION BY LIST (id);
      CREATE TABLE part_rest PARTITION OF part DEFAULT; INSERT INTO part VALUES (1, 'x', 's'), (-1, 'x', 's');
      CREATE PUBLICATION "it's ""P""" FOR TABLE part (id, "a""b") WHERE (id > 0) WITH (publish_via_partition_root)`);
    await capture('part', { 'publication.name': `it's "P"`, format: 'row' });
    await events('part', 1);
    await query("INSERT INTO part VALUES (-2, 'y', 's'), (2, 'y', 's'); DELETE FROM part WHERE id = 1");
    expect(await events('part', 3)).toEqual([
      { key: { id: 1 }, id: 1, 'a"b': 'x' },
      { key: { id: 2 }, id: 2, 'a"b': 'y' },
      { key: { id: 1 } },
    ]);
  });
});

describe('changes', () => {
  it('are in commit order, also for a transaction that began before a restart', async () => {
    await create('mixed');
    await captureAndStop('mixed');
    const slow = await stage.database.connect();
    await slow.query('BEGIN; INSERT INTO mixed VALUES (2)');
    await query('BEGIN; INSERT INTO mixed VALUES (9); ROLLBACK; INSERT INTO mixed VALUES (3)');
    await captureAndStop('mixed');
    await slow.query('COMMIT').finally(() => slow.end());
    await capture('mixed');
    expect(await summary('mixed', 3)).toBe('r1 c3 c2');
  });

  it('continue in the middle of a transaction', async () => {
    await create('large');
    await captureAndStop('large');
    await query("INSERT INTO large VALUES (2, ''), (3, repeat('x', 2000000)), (4, '')");
    expect(await stage.failureOf(await capture('large'))).toContain('max.request.size');
    await capture('large', { 'column.exclude.list': 'public.large.v' });
    expect(await summary('large', 4)).toBe('r1 c2 c3 c4');
  });

  it('make an equal table through the SQL sink', async () => {
    await query(`${setup}; INSERT INTO types (id, date, timestamp, timestamptz, time) VALUES
      (5, 'infinity', '-infinity', '0044-03-15 12:00 BC', '24:00'), (6, '0001-01-01 BC', '12345-01-01', '12345-01-01', NULL);
      CREATE TABLE copy (LIKE types INCLUDING ALL)`);
    const converter = { 'value.converter': 'JsonConverter' };
    await capture('types', converter);
    await events('types', 6);
    const target = { ...stage.database.sqlSettings, 'table.name.format': 'copy' };
    await stage.start({
      name: 'copy',
      'connector.class': 'SqlSink',
      topics: 'db.public.types',
      ...converter,
      ...target,
    });
    const rowsOf = (table: string) => query(`SELECT t::text FROM ${table} t ORDER BY id`);
    await stage.until(async () => (await rowsOf('copy')).length === 6);
    expect(await rowsOf('copy')).toEqual(await rowsOf('types'));
  });

  it('keep the columns that the table had at their time', async () => {
    await create('altered');
    await captureAndStop('altered');
    await query(`INSERT INTO altered VALUES (2); DELETE FROM altered WHERE id = 1; UPDATE altered SET v = '7';
      ALTER TABLE altered ALTER v SET NOT NULL, ALTER v TYPE int USING v::int; ALTER TABLE altered RENAME id TO k;
      INSERT INTO altered VALUES (3, 8)`);
    await capture('altered', { 'skipped.operations': 'd' });
    expect((await events('altered', 4)).slice(1).map(({ key, after }) => [key, after.v])).toEqual([
      [{ id: 2 }, null],
      [{ id: 2 }, '7'],
      [{ k: 3 }, 8],
    ]);
  });

  it('are skipped by errors.tolerance if they have no representation', async () => {
    await create('matrix', 'int[]');
    await captureAndStop('matrix');
    await query("INSERT INTO matrix VALUES (2, '{{1},{2}}'), (3, '{1}')");
    expect(await stage.failureOf(await capture('matrix'))).toContain('several dimensions');
    await capture('matrix', { 'errors.tolerance': 'all' });
    expect(await summary('matrix', 2)).toBe('r1 c3');
  });
});

describe('the slot', () => {
  it('releases the log of other databases while the captured tables are quiet', async () => {
    await create('quiet');
    await capture('quiet');
    await events('quiet', 1);
    await query('CREATE DATABASE other');
    const [{ lsn }] = await query('SELECT pg_current_wal_lsn() AS lsn');
    const released = `CHECKPOINT; SELECT FROM pg_replication_slots WHERE slot_name = 'quiet' AND restart_lsn >= '${lsn}'`;
    await stage.until(async () => (await query(released)).length === 1);
  });

  const drop = (name: string): string => `SELECT pg_drop_replication_slot('${name}')`;
  const limit = (size: number): string[] => [
    `ALTER SYSTEM SET max_slot_wal_keep_size = ${size}`,
    'SELECT pg_reload_conf()',
  ];
  const fill = ['SELECT pg_switch_wal()', 'CHECKPOINT'];
  it.for([
    ['dropped', 'does not exist', [drop('dropped')]],
    ['renewed', 'was recreated', [drop('renewed'), "SELECT pg_create_logical_replication_slot('renewed', 'pgoutput')"]],
    ['overrun', 'has invalidated', [...limit(0), ...fill, ...fill, ...limit(-1)]],
  ] as const)('is an error if it is %s, unless snapshot.mode is when_needed', async ([name, reason, statements]) => {
    await create(name);
    await captureAndStop(name);
    for (const sql of [`INSERT INTO ${name} VALUES (2)`, ...statements]) await query(sql);
    expect(await stage.failureOf(await capture(name))).toMatch(new RegExp(`cannot be read, because .*${reason}`));
    await capture(name, { 'snapshot.mode': 'when_needed' });
    expect(await summary(name, 3)).toBe('r1 r1 r2');
    await stage.stopTasks();
    await untilSlot(name, 'NOT active');
    await captureAndStop(name);
    const { warnings } = await stage.worker.worker.notes(name).read();
    expect(warnings.map(({ id }) => id)).toContain('gap:unread-changes');
  });

  it('is not created for a table outside of the publication, or with a wrong password', async () => {
    await create('absent');
    await query('CREATE PUBLICATION absent');
    const failure = async (settings: Record<string, string>) => stage.failureOf(await capture('absent', settings));
    expect(await failure({ 'publication.autocreate.mode': 'disabled' })).toContain('selects public.absent');
    expect(await failure({ 'database.password': 'incorrect' })).toContain('password authentication failed');
    expect(await query("SELECT FROM pg_replication_slots WHERE slot_name = 'absent'")).toEqual([]);
  });
});

it('uses TLS as database.sslmode demands', async () => {
  await create('secure');
  const failure = async (settings: Record<string, string>) => stage.failureOf(await capture('secure', settings));
  expect(await failure({ 'database.sslmode': 'require' })).toContain('does not support SSL');
  const files = '-keyout data/server.key -out data/server.crt';
  await stage.database.run(`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=other ${files}`.split(' '));
  for (const sql of ['ALTER SYSTEM SET ssl = on', 'SELECT pg_reload_conf()']) await query(sql);
  await stage.until(async () => (await query('SHOW ssl'))[0].ssl === 'on');
  const trusting = { 'database.sslrootcert': `${stage.database.directory}/data/server.crt` };
  expect(await failure({ 'database.sslmode': 'verify-ca' })).toContain('self-signed certificate');
  expect(await failure({ ...trusting, 'database.sslmode': 'verify-full' })).toContain('does not match');
  await capture('secure', { ...trusting, 'database.sslmode': 'verify-ca' });
  await untilSlot('secure', 'active_pid IN (SELECT pid FROM pg_stat_ssl WHERE ssl)');
  expect(await summary('secure', 1)).toBe('r1');
});

it.for([
  ['standalone', 'allowed'],
  ['distributed', 'none'],
] as const)(
  'keeps the contract on a %s worker, duplicates: %s',
  { timeout: contractTimeoutMs },
  async ([name, duplicates]) => {
    await query(`CREATE TABLE ${name} (id int PRIMARY KEY, key text, text text)`);
    let ready: Promise<void> | undefined;
    await checkSource(stage.cluster, {
      name,
      config: configOf(name, { 'key.converter': 'JsonConverter', 'message.key.columns': `public.${name}:key` }),
      worker: { mode: name, settings: duplicates === 'none' ? { 'exactly.once.source.support': 'enabled' } : {} },
      topic: `db.public.${name}`,
      partitions: 3,
      duplicates,
      server: stage.database,
      async write(items) {
        // The rows of a snapshot may be repeated even with exactly-once delivery.
        if (duplicates === 'none') ready ??= untilConfirmed(name);
        await ready;
        await query(`INSERT INTO ${name} SELECT * FROM json_populate_recordset(NULL::${name}, $1)`, [
          JSON.stringify(items),
        ]);
        // The order of different rows is promised only after the snapshot, so the first kill waits for its end.
        ready ??= untilConfirmed(name);
        await ready;
      },
      decode: ({ value }) => JSON.parse(String(value)).after as Item,
    });
  },
);

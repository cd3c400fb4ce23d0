// A held task never releases a lock by finishing, so these migrations end only if the snapshot gives way.
import { describe, expect, it, onTestFinished } from 'vitest';
import { readDefinitions, readTables } from '../../../services/connect/src/connectors/postgres/catalog.ts';
import { captureStage } from './capture-stage.ts';
import { postgresVersions } from './postgres-server.ts';
import { repairStage } from './repair-stage.ts';
import type { Json } from './stage.ts';

const rows = 3_000;
const shapes = {
  keyed: '; ALTER TABLE @ ADD PRIMARY KEY (id); GRANT SELECT ON @ TO @',
  keyless: '; GRANT SELECT ON @ TO @',
  granted: '; GRANT SELECT (id, v, pad) ON @ TO @',
  parted: `PARTITION BY HASH (id); GRANT SELECT ON @ TO @;
    CREATE TABLE @_0 PARTITION OF @ FOR VALUES WITH (MODULUS 2, REMAINDER 0); ALTER TABLE @_0 REPLICA IDENTITY FULL;
    CREATE TABLE @_1 PARTITION OF @ FOR VALUES WITH (MODULUS 2, REMAINDER 1); ALTER TABLE @_1 REPLICA IDENTITY FULL`,
};

describe.each(postgresVersions)('a snapshot of PostgreSQL %i', { timeout: 120_000 }, (version) => {
  const { stage, query, configOf, events, captureAndStop, capture } = captureStage(version);
  const { repaired } = repairStage(stage);
  const untilRow = (sql: string) => stage.until(async () => (await query(sql)).length > 0);
  const untilBlocked = () =>
    untilRow("SELECT FROM pg_stat_activity WHERE query ~ '^COPY' AND wait_event = 'ClientWrite'");
  const byId = (all: Json[]) => all.map(({ after }) => ({ ...after, pad: null })).sort((a, b) => a.id - b.id);
  const rowsOf = (name: string) => query(`SELECT *, NULL AS pad FROM ${name} ORDER BY id`);
  let tables = 0;

  /** The rows exceed the buffers of the sockets. The role may only replicate and read the table. */
  async function create(shape: keyof typeof shapes, settings: Record<string, string> = {}) {
    const name = `t${++tables}`;
    const sql = `CREATE ROLE @ LOGIN REPLICATION PASSWORD 'secret'; CREATE TABLE @ (id int, v int, pad text) ${shapes[shape]};
      ALTER TABLE @ REPLICA IDENTITY FULL; CREATE TABLE IF NOT EXISTS signals (id text PRIMARY KEY, type text, data text);
      INSERT INTO @ SELECT i, 0, repeat('x', 10000) FROM generate_series(${rows}, 1, -1) i;
      CREATE PUBLICATION @ FOR TABLE @, signals WITH (publish_via_partition_root)`;
    await query(sql.replaceAll('@', name));
    const login = { 'database.user': name, 'database.password': 'secret' };
    return { name, config: configOf(name, { name, ...login, 'errors.restart.max': '0', ...settings }) };
  }

  /** Starts a task that pauses at its first record. */
  async function hold(config: Record<string, string>) {
    const task = await stage.worker.start(config, { onTopic: () => task.setPaused(true) });
    onTestFinished(() => task.stop());
    await stage.until(() => task.status()?.state === 'PAUSED');
    await untilBlocked();
    return task;
  }

  it.each(['keyed', 'keyless', 'granted', 'parted'] as const)(
    'has each row once despite endless migrations: %s',
    async (shape) => {
      const { name, config } = await create(shape);
      const expected = await rowsOf(name);
      const task = await hold(config);
      await query(`ALTER TABLE ${name} ADD w int DEFAULT 1; UPDATE ${name} SET v = 1 WHERE id % 100 = 0`);
      await query(`VACUUM ${name}`);
      task.setPaused(false);
      let all: Json[] | undefined;
      const migrate = async (): Promise<boolean> => (await query(`ALTER TABLE ${name} ALTER v SET DEFAULT 2`)) && !!all;
      // The repair for the added column follows.
      const reading = events(name, rows + 30).then((found) => (all = found.slice(0, rows + 30)));
      await Promise.all([stage.until(migrate), reading]);
      expect(all?.map(({ op }) => op).join('')).toBe('r'.repeat(rows) + 'u'.repeat(30));
      expect(byId(all!.slice(0, rows))).toEqual(expected);
      expect(all?.findIndex(({ source }) => source.snapshot === 'last')).toBe(rows - 1);
    },
  );

  it('begins although its table is altered between any two reads of the catalog', async () => {
    const { name, config } = await create('keyed');
    const migrate = `ALTER TABLE ${name} ALTER v SET DEFAULT 2; COMMIT; PERFORM pg_sleep(0.02)`;
    const migrating = query(`DO $$ BEGIN LOOP ${migrate}; END LOOP; END $$`).catch(() => {});
    onTestFinished(async () => {
      await query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query ~ '^DO .. BEGIN LOOP'");
      await migrating;
    });
    await stage.start(config);
    expect(byId(await events(name, rows))).toEqual(await rowsOf(name));
  });

  it.each(['CREATE INDEX CONCURRENTLY ON @ (v)', 'VACUUM FULL @'])(
    'that was requested continues after %s',
    async (sql) => {
      const { name, config } = await create('keyed', {
        'snapshot.mode': 'no_data',
        'signal.data.collection': 'public.signals',
      });
      await captureAndStop(name, config);
      await query(`INSERT INTO signals VALUES ('${name}', 'execute-snapshot', '{"data-collections": [".*"]}')`);
      const task = await hold(config);
      await query(sql.replace('@', name));
      task.setPaused(false);
      expect(byId(await events(name, rows))).toEqual(await rowsOf(name));
    },
  );

  it.each([
    ['keyed', 'ALTER TABLE @ ALTER v TYPE text USING id'],
    ['keyless', 'ALTER TABLE @ DROP v'],
    ['keyless', 'VACUUM FULL @'],
    ['keyless', 'CREATE INDEX CONCURRENTLY ON @ (v)'],
  ] as const)('ends with a complete repair of a %s table after %s', async (shape, sql) => {
    const { name, config } = await create(shape);
    const task = await hold(config);
    await query(sql.replace('@', name));
    task.setPaused(false);
    expect(byId(await repaired(`db.public.${name}`))).toEqual(await rowsOf(name));
  });

  it('gives way to a concurrent index with snapshot.mode=initial_only only if writes would wait', async () => {
    const { name, config } = await create('keyless', { 'snapshot.mode': 'initial_only' });
    const task = await hold(config);
    const indexing = query(`CREATE INDEX CONCURRENTLY ON ${name} (v)`);
    await stage.until(() => stage.worker.logs().includes('a statement with CONCURRENTLY waits'));
    // The index waits for the statement too if that has a snapshot, which LOCK has not.
    await Promise.all([indexing, query(`BEGIN; LOCK ${name}; COMMIT`)]);
    task.setPaused(false);
    expect(byId(await repaired(`db.public.${name}`))).toEqual(await rowsOf(name));
  });

  it('gives way while its worker is suspended', async () => {
    const { name, config } = await create('keyed');
    await using worker = await stage.cluster.startWorker({
      connectors: [config],
      settings: { 'key.converter': 'JsonConverter' },
    });
    await untilBlocked();
    worker.signal('SIGSTOP');
    await untilBlocked();
    await query(`ALTER TABLE ${name} ALTER v SET NOT NULL`);
    worker.signal('SIGCONT');
    expect(byId(await events(name, rows))).toEqual(await rowsOf(name));
  });

  it.each(['FUNCTION pg_terminate_backend', 'LANGUAGE plpgsql'])('is complete without the %s', async (object) => {
    const { name, config } = await create('keyed');
    await query(`REVOKE ALL ON ${object} FROM PUBLIC`);
    onTestFinished(async () => void (await query(`GRANT ALL ON ${object} TO PUBLIC`)));
    const task = await hold(config);
    if (object.startsWith('FUNCTION')) await query(`ALTER TABLE ${name} ALTER v SET NOT NULL`);
    else expect(stage.worker.logs()).toContain('migrations must wait for snapshots');
    task.setPaused(false);
    expect(byId(await events(name, rows))).toEqual(await rowsOf(name));
  });

  it.each(['COPY', 'DO'])('fails if an administrator ends its session for %s', async (command) => {
    const task = await hold((await create('keyed')).config);
    await query(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query ~ '^\\s*${command}'`);
    task.setPaused(false);
    await stage.until(() => task.statuses.some(({ trace }) => /terminat/.test(trace ?? '')));
  });

  it('is preceded by a survey that keeps no table locked', async () => {
    const { name } = await create('parted');
    const client = await stage.database.connect();
    onTestFinished(() => client.end());
    await client.query('BEGIN');
    const ids = (await readTables(client, name)).map(({ id }) => id);
    await readDefinitions(client, ids, name);
    const locks = await client.query('SELECT mode FROM pg_locks WHERE pid = pg_backend_pid() AND relation = ANY ($1)', [
      ids,
    ]);
    expect(locks.rows).toEqual([]);
  });

  it('is followed by reads of large values that do not deadlock with a migration', async () => {
    await query(`CREATE TABLE large (id text PRIMARY KEY, v int, pad text); ALTER TABLE large ALTER pad SET STORAGE EXTERNAL;
      INSERT INTO large VALUES ('it''s \\', 0, repeat('x', 10000))`);
    await captureAndStop('large');
    await query('UPDATE large SET v = 2');
    const migration = await stage.database.connect();
    onTestFinished(() => migration.end());
    await migration.query('BEGIN; CREATE INDEX other ON large (v); COMMIT; BEGIN; REINDEX INDEX other');
    await capture('large');
    await stage.until(() => stage.worker.logs().includes('changes wait while public.large is locked'));
    await migration.query('LOCK large; COMMIT');
    expect((await events('large', 2))[1].after).toMatchObject({ v: 2, pad: 'x'.repeat(10_000) });
  });
});

// Where the sink creates tables of its own, and how it rejects late writes without them.
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { RetriableError } from '../../../services/connect/src/api/errors.ts';
import { FencedError, type KeyedTask } from '../../../services/connect/src/api/keyed-sink.ts';
import type { Repair } from '../../../services/connect/src/api/repairs.ts';
import { PartitionLocks } from '../../../services/connect/src/connectors/sql/sink/partition-locks.ts';
import { SqlSink } from '../../../services/connect/src/connectors/sql/sink/sink.ts';
import { createTopic } from '../../harness/topics.ts';
import { contextOf } from '../harness/sink-context.ts';
import { recordOf } from '../oracle/values-route.ts';
import { copySettings, testedProducts } from './copy-settings.ts';
import type { TestDatabase } from './databases.ts';
import { PostgresServer } from './postgres-server.ts';
import { Stage } from './stage.ts';

type Settings = Record<string, string>;
const noCreate = { 'auto.create': 'false' };
const withTables = { 'fencing.enabled': 'true' };
const definitionOf = (name: string): string => `CREATE TABLE ${name} (id int PRIMARY KEY, v varchar(9))`;
const rowsIn = async (database: TestDatabase, table: string): Promise<string> =>
  (await database.query(`SELECT * FROM ${table} ORDER BY 1`)).map(Object.values).join(' ');

/** Creates a table and a topic of this name in a database that has no tables of the sink. */
async function targetOf(stage: Stage<TestDatabase>, name: string) {
  const { database, cluster } = stage;
  for (const own of ['writers', 'tables']) await database.query(`DROP TABLE IF EXISTS naru_connect_${own}`);
  await database.query(definitionOf(name));
  await createTopic(cluster.client, { name, partitions: 1 });
  const common = { ...copySettings, ...database.sqlSettings };
  const rows = () => rowsIn(database, name);
  const at = (offset: number) => ({ topic: name, partition: 0, offset: BigInt(offset) });
  async function send(v: string): Promise<void> {
    await using producer = cluster.client.producer();
    await producer.send({ topic: name, key: '{"id":1}', value: JSON.stringify({ v }) });
  }
  return {
    rows,
    send,
    start: (settings: Settings) =>
      stage.start({ name, topics: name, 'connector.class': 'SqlSink', ...common, ...settings }),
    async deliver(v: string): Promise<void> {
      await send(v);
      await stage.until(async () => (await rows()) === `1,${v}`);
    },
    warnings: async () => (await stage.worker.worker.notes(name).read()).warnings,
    /** Starts a task without a worker. `confirm` stands for its group. */
    async task(settings: Settings, confirm = async () => {}) {
      const context: object = contextOf(SqlSink, { ...common, ...settings }, new AbortController().signal);
      const host = { group: name, routing: '', hasRepair: () => false, routes: () => new Map(), confirm };
      const task: KeyedTask = await SqlSink.start({ ...context, host, errors: { flush() {} } } as never);
      onTestFinished(async () => void (await task.stop?.()));
      return {
        claim: async (repair?: Repair) => (await task.claim!([{ ...at(0), lineage: 'a', repair }]))?.[0]?.offset,
        write: (offset: number, value: object) =>
          task.write!([recordOf(name, { key: { id: 1 }, value, origin: at(offset) })], [at(offset + 1)], false),
        finish: (repair: Repair) => task.finishRepair!(at(0), repair),
      };
    },
  };
}

const { transaction } = PartitionLocks.prototype;

/** Suspends the next task that is about to write without tables, after all checks of its worker. */
function beforeNextWrite(work: () => Promise<unknown>): void {
  const spy = vi.spyOn(PartitionLocks.prototype, 'transaction');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementationOnce(async function (this: PartitionLocks, partitions, write) {
    await work();
    return transaction.call(this, partitions, write);
  });
}

describe.for(testedProducts('PostgreSQL,SQLite'))('without auto.create in $product', ({ product, start }) => {
  const stage = new Stage(start);
  const query = (sql: string) => stage.database.query(sql);

  it('creates no table, and adopts those that appear', async () => {
    const target = await targetOf(stage, 'plain');
    await target.start(noCreate);
    await target.deliver('a');
    for (const own of ['naru_connect_writers', 'naru_connect_tables'])
      await expect(query(`SELECT * FROM ${own}`)).rejects.toThrow(own);
    await (await target.task({ ...noCreate, ...withTables, 'insert.mode': 'insert' })).claim();
    await target.deliver('b');
    expect(await query('SELECT id FROM naru_connect_writers WHERE next_offset = 2')).toHaveLength(1);
    await (await target.task({ ...noCreate, ...withTables })).claim();
    await target.deliver('c');
    expect(await query('SELECT topic FROM naru_connect_tables')).toEqual([{ topic: 'plain' }]);
    expect(await target.warnings()).toEqual([]);
  });

  it('rejects the write of a task that its group has removed', async () => {
    const target = await targetOf(stage, 'late');
    await target.send('old');
    const resumed = Promise.withResolvers<void>();
    beforeNextWrite(async () => {
      await stage.cluster.expireMembers('connect-late');
      await query("INSERT INTO late VALUES (1, 'new')");
      resumed.resolve();
    });
    await target.start({ ...noCreate, 'insert.mode': 'update' });
    await resumed.promise;
    // After the task has joined again, it may repeat the record.
    const found = Promise.withResolvers<string>();
    beforeNextWrite(async () => found.resolve(await target.rows()));
    await target.deliver('last');
    expect(await found.promise).toBe('1,new');
  });

  it('continues if the topic is created again during a write', async () => {
    const target = await targetOf(stage, 'again');
    await using admin = stage.cluster.client.admin();
    beforeNextWrite(async () => {
      await admin.deleteTopics(['again']).orThrow();
      await createTopic(stage.cluster.client, { name: 'again', partitions: 1 });
      await target.send('new');
    });
    await target.send('old');
    await target.start({ ...noCreate, 'errors.restart.max': '-1' });
    await stage.until(async () => (await target.rows()) === '1,new');
  });

  it.for([
    ['locks', noCreate],
    ['tables', withTables],
  ] as const)('lets a task with %s replace one that stands still after its confirmation', async ([name, settings]) => {
    const target = await targetOf(stage, `frozen_${name}`);
    // Tasks of one thread take turns on a file, unless they spell its path differently.
    const url = stage.database.sqlSettings['connection.url']!.replace('sqlite:', 'sqlite:/.');
    const next = await target.task({ ...settings, 'connection.url': url });
    let isReplaced = false;
    const old = await target.task({ ...noCreate, 'transaction.idle.timeout.ms': '1000' }, async () => {
      if (isReplaced) throw new RetriableError('replaced');
      isReplaced = true;
      await next.claim();
      await next.write(1, { v: 'new' });
    });
    await old.claim();
    await expect(old.write(0, { v: 'old' })).rejects.toThrow(RetriableError);
    // These writes have new sessions.
    for (const value of [{ v: 'old' }, { w: 1 }]) await expect(old.write(0, value)).rejects.toThrow(/replaced|taken/);
    expect(await target.rows()).toBe('1,new');
  });

  it('frees its locks for other tasks, also for those of the same thread', async () => {
    const target = await targetOf(stage, 'turns');
    const tasks = await Array.fromAsync([1, 2, 3], () => target.task(noCreate, () => new Promise(setImmediate)));
    for (const task of tasks) await task.claim();
    await Promise.all(tasks.map((task) => task.write(0, { v: 'a' })));
    expect(await target.rows()).toBe('1,a');
  });

  it.runIf(product === 'PostgreSQL')('stops while the role may not take locks', async () => {
    const target = await targetOf(stage, 'unlocked');
    const privilege = 'EXECUTE ON FUNCTION pg_advisory_xact_lock(bigint)';
    await query("CREATE USER limited PASSWORD 'pass-of-naru'; GRANT ALL ON unlocked TO limited");
    const settings = { ...noCreate, 'connection.user': 'limited' };
    await query(`REVOKE ${privilege} FROM PUBLIC`);
    await target.send('a');
    expect(await stage.failureOf(await target.start(settings))).toMatch(/cannot reject.*pg_advisory_xact_lock/);
    await query(`GRANT ${privilege} TO PUBLIC`);
    await target.start(settings);
    await target.deliver('b');
    expect(await target.warnings()).toEqual([]);
  });
});

describe('with a publication', () => {
  const stage = new Stage(() => PostgresServer.start());
  const query = (sql: string) => stage.database.query(sql);
  const ownTablesIn = (view: string) => query(`SELECT tablename FROM ${view} WHERE tablename LIKE 'naru%'`);

  async function publish(what: string, name = 'everything'): Promise<void> {
    await query(`CREATE PUBLICATION ${name} FOR ${what}`);
    onTestFinished(async () => void (await query(`DROP PUBLICATION ${name}`)));
  }

  it("keeps a subscriber and the application's backup working", async () => {
    const target = await targetOf(stage, 'orders');
    const addressOf = (user: string) => `postgresql://${user}:pass-of-naru@127.0.0.1:${stage.database.port}/postgres`;
    await query("CREATE USER app PASSWORD 'pass-of-naru'; ALTER TABLE orders OWNER TO app");
    await publish('ALL TABLES');
    await using subscriber = await PostgresServer.start();
    await subscriber.query(definitionOf('orders'));
    await subscriber.query(
      `CREATE SUBSCRIPTION copy CONNECTION '${addressOf('naru')}' PUBLICATION everything WITH (copy_data = false)`,
    );
    for (const creates of ['false', 'true']) {
      await target.start({ 'auto.create': creates });
      await target.deliver(creates);
      expect(await stage.database.run([stage.database.program('pg_dump'), addressOf('app')])).toContain(
        `1\t${creates}`,
      );
      await stage.until(async () => (await rowsIn(subscriber, 'orders')) === `1,${creates}`);
      await stage.stopTasks();
    }
    expect(await target.warnings()).toEqual([]);
  });

  it.for([
    ['TABLES IN SCHEMA public', 'a', 0],
    ['TABLES IN SCHEMA other', 'other.b', 0],
    ['TABLES IN SCHEMA other', 'c', 2],
    ['TABLE d', 'd', 2],
  ] as const)('for %s, a sink that writes %s creates %i tables', async ([what, table, count]) => {
    await query('CREATE SCHEMA IF NOT EXISTS other');
    const target = await targetOf(stage, table);
    await publish(what);
    await (await target.task({ 'table.name.format': table })).claim();
    expect(await ownTablesIn('pg_tables')).toHaveLength(count);
  });

  it('creates its tables despite the catch-all publication of change capture', async () => {
    const target = await targetOf(stage, 'captured');
    await publish("ALL TABLES WITH (publish = 'insert')", 'shop_naru_all');
    await (await target.task({})).claim();
    expect(await ownTablesIn('pg_tables')).toHaveLength(2);
  });

  it('publishes no table in a repair, and starts that again after a crash of the server', async () => {
    const target = await targetOf(stage, 'repaired');
    await (await target.task({})).claim();
    await publish('ALL TABLES');
    await query("INSERT INTO repaired VALUES (1, 'old'), (2, 'stale')");
    const repair = { id: 1, topic: 'repaired', start: [5], end: [6], connector: 'source', tables: [] };
    const [first, second] = [await target.task(noCreate), await target.task(noCreate)];
    await first.claim(repair);
    await first.write(5, { v: 'new' });
    expect(await ownTablesIn('pg_publication_tables')).toHaveLength(2);
    await stage.database.kill();
    await stage.database.start();
    expect(await second.claim(repair)).toBe(6n);
    await expect(second.finish(repair)).rejects.toThrow(FencedError);
    expect(await target.rows()).toBe('1,new 2,stale');
    expect(await second.claim(repair)).toBe(5n);
    await second.write(5, { v: 'new' });
    expect(await second.finish(repair)).toBe(true);
    expect(await target.rows()).toBe('1,new');
    expect(await ownTablesIn('pg_tables')).toHaveLength(2);
  });
});

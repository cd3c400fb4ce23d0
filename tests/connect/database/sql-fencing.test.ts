// Late and repeated writes. `stores/suspension.slow.test.ts` suspends a real worker.
import { describe, expect, it, onTestFinished } from 'vitest';
import { FencedError, type KeyedTask } from '../../../services/connect/src/api/keyed-sink.ts';
import { SqlSink } from '../../../services/connect/src/connectors/sql/sink/sink.ts';
import { createTopic } from '../../harness/topics.ts';
import { contextOf } from '../harness/sink-context.ts';
import { recordOf } from '../oracle/values-route.ts';
import { copySettings, testedProducts } from './copy-settings.ts';
import { Stage } from './stage.ts';

type Settings = Record<string, string>;
const event = (after: unknown) => ({ before: null, after, source: {}, op: after === null ? 'd' : 'c' });

describe.for(testedProducts('PostgreSQL'))('fencing in $product', ({ product, start }) => {
  const stage = new Stage(start);
  const query = (sql: string) => stage.database.query(sql);
  const rows = async (table: string): Promise<string> =>
    (await query(`SELECT * FROM ${table} ORDER BY 1`)).map(Object.values).join(' ');
  const configOf = (name: string, settings: Settings = {}): Settings => ({
    ...{ name, topics: name, 'connector.class': 'SqlSink' },
    ...{ ...copySettings, ...stage.database.sqlSettings, ...settings },
  });

  async function create(name: string, partitions = 1): Promise<void> {
    await query(`CREATE TABLE ${name} (id int PRIMARY KEY, v varchar(9) UNIQUE)`);
    await createTopic(stage.cluster.client, { name, partitions });
  }

  async function send(topic: string, id: number, value: unknown, partition = 0): Promise<void> {
    await using producer = stage.cluster.client.producer();
    await producer.send({
      topic,
      partition,
      key: JSON.stringify({ id }),
      value: value === null ? null : JSON.stringify(value),
    });
  }

  /** Starts a task without a worker. `beforeCommit` runs in each of its transactions. */
  async function taskOf(topic: string, settings: Settings = {}, beforeCommit = async () => {}) {
    const properties = { ...copySettings, ...stage.database.sqlSettings, ...settings };
    const context: object = contextOf(SqlSink, properties, new AbortController().signal);
    const host = { group: topic, routing: '', hasRepair: () => false };
    const task: KeyedTask = await SqlSink.start({ ...context, host, errors: { flush: beforeCommit } } as never);
    onTestFinished(async () => void (await task.stop?.()));
    const at = (offset: number) => ({ topic, partition: 0, offset: BigInt(offset) });
    return {
      claim: async () => (await task.claim!([{ ...at(0), lineage: 'a', repair: undefined }]))![0]!.offset,
      write: (offset: number, value: object) =>
        task.write!([recordOf(topic, { key: { id: 1 }, value, origin: at(offset) })], [at(offset + 1)], false),
    };
  }

  it('rejects the rows and the new columns of a task that was replaced', async () => {
    const [old, next] = [await taskOf('late'), await taskOf('late')];
    await old.claim();
    await old.write(0, { v: 'a' });
    expect(await next.claim()).toBe(1n);
    await expect(old.write(1, { v: 'b' })).rejects.toThrow(FencedError);
    await next.write(2, { v: 'c' });
    await expect(old.write(1, { v: 'b', w: 1 })).rejects.toThrow(FencedError);
    expect(await rows('late')).toBe('1,c');
  });

  it.skipIf(product === 'SQLite')('takes over from a task that stands still in its transaction', async () => {
    const next = await taskOf('frozen');
    const old = await taskOf('frozen', { 'transaction.idle.timeout.ms': '3000' }, async () => {
      await next.claim();
      await next.write(1, { v: 'new' });
    });
    await old.claim();
    await expect(old.write(0, { v: 'old' })).rejects.toMatchObject({ name: 'RetriableError' });
    expect(await rows('frozen')).toBe('1,new');
  });

  it("continues at the target's offset after a crash, but at the group's after a reset", async () => {
    await create('crash');
    const config = configOf('crash', { 'consumer.override.max.poll.records': '1' });
    const partition = { topic: 'crash', partition: 0 };
    await send('crash', 1, { v: 'a' });
    await send('crash', 1, null);
    await send('crash', 2, { v: 'a' });
    const runUntil = async (expected: string): Promise<void> => {
      await stage.start(config);
      await stage.until(async () => (await rows('crash')) === expected);
      await stage.stopTasks();
    };
    await runUntil('2,a');

    // A crash leaves the commit that the task made before its first write.
    await using consumer = stage.cluster.client.consumer({ groupId: 'connect-crash', enableAutoCommit: false });
    consumer.assign([partition]);
    const [last] = await consumer.committed([partition]);
    await consumer.commitSync([{ ...partition, offset: 0n, metadata: last!.metadata.replace(/3$/, '0') }]);
    await send('crash', 3, { v: 'b' });
    await runUntil('2,a 3,b');

    await query('DELETE FROM crash');
    await stage.cluster.client
      .admin()
      .alterGroupOffsets('connect-crash', [{ ...partition, offset: 3n }])
      .orThrow();
    await runUntil('3,b');
    await stage.worker.worker.alterOffsets(config, 'reset');
    await runUntil('2,a 3,b');
  });

  it('orders repeated events, and those of other partitions, despite a unique index', async () => {
    await create('unordered', 2);
    await query("INSERT INTO unordered VALUES (2, 'a'), (3, 'b')");
    // The source repeats the life of row 1. Row 4 takes a value before the delete of its former owner has arrived.
    await send('unordered', 1, event({ v: 'a' }));
    await send('unordered', 4, event({ v: 'b' }));
    await send('unordered', 1, event(null));
    await send('unordered', 5, event({ v: 'c' }));
    const config = configOf('unordered', { 'consumer.override.max.poll.records': '1' });
    await stage.start(config);
    await stage.until(async () => (await rows('unordered')) === '2,a 3,b 5,c');
    await stage.stopTasks();
    await send('unordered', 3, event(null), 1);
    await stage.start(config);
    await stage.until(async () => (await rows('unordered')) === '2,a 4,b 5,c');
  });

  it.skipIf(product === 'SQLite')('warns of a missing privilege until its steps have been run', async () => {
    await create('limited');
    // MariaDB gives all users every privilege in the database named test.
    if (product === 'MariaDB') await query(`DELETE FROM mysql.db WHERE User <> 'naru'; FLUSH PRIVILEGES`);
    const user = product === 'PostgreSQL' ? 'limited' : 'limited@localhost';
    await query(`DROP TABLE IF EXISTS naru_connect_writers, naru_connect_tables;
      CREATE USER ${user} ${product === 'PostgreSQL' ? 'PASSWORD' : 'IDENTIFIED BY'} 'pass-of-naru';
      GRANT SELECT, INSERT, UPDATE, DELETE ON limited TO ${user}`);
    const url = stage.database.sqlSettings['connection.url']!.replace('user=naru', 'user=limited');
    const warningsAfter = async (v: string) => {
      await send('limited', 1, { v });
      await stage.start(configOf('limited', { 'connection.url': url, 'connection.user': 'limited' }));
      await stage.until(async () => (await rows('limited')) === `1,${v}`);
      await stage.stopTasks();
      return (await stage.worker.worker.notes('limited').read()).warnings;
    };
    const [warning] = await warningsAfter('a');
    expect(warning?.message).toContain('cannot reject late or repeated writes');
    for (const { kind, text } of warning!.steps!) if (kind === 'sql') await query(text);
    expect(await warningsAfter('b')).toEqual([]);
  });
});

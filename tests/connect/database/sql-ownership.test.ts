// An automatic repair deletes only the rows that the sink has added for its source.
import { describe, expect, it } from 'vitest';
import type { Repair } from '../../../services/connect/src/api/repairs.ts';
import { createTopic } from '../../harness/topics.ts';
import { copySettings, testedProducts } from './copy-settings.ts';
import { Stage } from './stage.ts';

type Settings = Record<string, string>;
const { 'delete.enabled': _, ...undecided } = copySettings;
let copies = 0;

describe.for(testedProducts('PostgreSQL'))('automatic repairs in $product', ({ start }) => {
  const stage = new Stage(start);
  const query = (sql: string) => stage.database.query(sql);

  /** Starts a sink, and lets it write the rows 1, 2, 3 and 9. `$` in `before` is its table. */
  async function copyOf(settings: Settings = copySettings, before: readonly string[] = []) {
    const { client } = stage.cluster;
    const [name, producer] = [`own${copies++}`, client.producer()];
    await createTopic(client, { name, partitions: 1 });
    await client.admin().createTopics([{ name: 'connect-repairs', partitions: 1 }], { ifNotExists: true });
    for (const sql of before) await query(sql.replace('$', name));
    let [end, repairs] = [0, 0];
    const ids = async () =>
      String((await query(`SELECT id FROM ${name} ORDER BY 1`).catch(() => [])).map(Object.values));
    const copy = {
      ...{ name, ids, notes: stage.worker.worker.notes(name) },
      untilIds: (expected: string) => stage.until(async () => (await ids()) === expected),
      start: (own = settings) =>
        stage.start({ name, topics: name, 'connector.class': 'SqlSink', ...stage.database.sqlSettings, ...own }),
      async send(some: readonly number[], value: object | null = { v: 1 }): Promise<void> {
        const text = value && JSON.stringify(value);
        await producer.sendMany(some.map((id) => ({ topic: name, key: `{"id":${id},"k":"a"}`, value: text })));
        end += some.length;
      },
      async repair(some: readonly number[], parts: Partial<Repair> = { isAutomatic: true }): Promise<void> {
        const repair = { topic: name, id: ++repairs, connector: 'source', tables: [], start: [end], ...parts };
        await copy.send(some);
        await producer.send({ topic: 'connect-repairs', key: name, value: JSON.stringify({ ...repair, end: [end] }) });
      },
    };
    await copy.send([1, 2, 2, 9, 3]);
    const task = await copy.start({ 'pk.fields': 'id', ...settings });
    await stage.until(async () => (await ids()).includes('3,9'));
    return { ...copy, task };
  }
  const single = { ...copySettings, 'pk.fields': 'id' };
  const table = 'CREATE TABLE $ (id int PRIMARY KEY, v int)';

  it.for(['id', 'id,k'])('empties a table with the key (%s) that only the sink has written', async (key) => {
    const copy = await copyOf({ ...copySettings, 'pk.fields': key });
    await copy.send([9, 8], null);
    await copy.send([3, 4]);
    await copy.untilIds('1,2,3,4');
    await copy.repair([2, 5]);
    await copy.untilIds('2,5');
    await copy.repair([]);
    await copy.untilIds('');
  });

  it('stops at a row from before the sink, until an operator requests the repair', async () => {
    const copy = await copyOf(single, [table, 'INSERT INTO $ VALUES (0, 0)']);
    await copy.repair([2]);
    expect(await stage.failureOf(copy.task)).toMatch(/another writer.*naru repair own\d+ own\d+/);
    expect(await copy.ids()).toBe('0,1,2,3,9');
    await copy.repair([2, 3], {});
    await copy.start();
    await copy.untilIds('2,3');
    await copy.repair([3]);
    await copy.untilIds('3');
  });

  it('stops at a row that a person has added, and keeps all rows after a dismissal', async () => {
    const copy = await copyOf(single);
    await query(`INSERT INTO ${copy.name} (id) VALUES (7)`);
    await copy.repair([2]);
    const [, id] = /--dismiss '?([^\s']+)/.exec(String(await stage.failureOf(copy.task)))!;
    expect(await copy.notes.dismiss(id!)).toBe(true);
    await copy.start();
    await stage.until(
      async () =>
        (await query(`SELECT 1 FROM naru_connect_writers WHERE topic = '${copy.name}' AND finished_repair = 1`))
          .length > 0,
    );
    await copy.send([4]);
    await copy.untilIds('1,2,3,4,7,9');
  });

  it.for([
    ['id', ['DELETE FROM $ WHERE id = 3', 'INSERT INTO $ (id) VALUES (7)']],
    ['id,k', ['UPDATE $ SET id = 7 WHERE id = 3']],
  ] as const)('stops at a row that has replaced one of its own, with the key (%s)', async ([key, statements]) => {
    for (const wasRepaired of [false, true]) {
      const copy = await copyOf({ ...copySettings, 'pk.fields': key });
      if (wasRepaired) await copy.repair([1, 2, 3]);
      else await copy.send([9], null);
      await copy.untilIds('1,2,3');
      for (const sql of statements) await query(sql.replace('$', copy.name));
      await copy.repair([2]);
      expect(await stage.failureOf(copy.task)).toContain('another writer');
      expect(await copy.ids()).toBe('1,2,7');
    }
  });

  it('stops at the rows of another producer of its topic', async () => {
    const copy = await copyOf(single, [table]);
    await copy.send([4], { before: null, after: { v: 1 }, source: { name: 'other' }, op: 'c' });
    await copy.untilIds('1,2,3,4,9');
    await copy.repair([2]);
    expect(await stage.failureOf(copy.task)).toContain('another writer');
    expect(await copy.ids()).toBe('1,2,3,4,9');
  });

  it('passes no record for the repair of a topic that several connectors write', async () => {
    const copy = await copyOf(single);
    await copy.task.stop();
    await copy.send([4]);
    await copy.repair([2], { isAutomatic: true, isShared: true });
    const [, id] = /several connectors.*--dismiss '?([^\s']+)/.exec(String(await stage.failureOf(await copy.start())))!;
    await copy.notes.dismiss(id!);
    await copy.start();
    await copy.untilIds('1,2,3,4,9');
  });

  it('stops a sink that has not been told about deletes, but not an archive', async () => {
    const copy = await copyOf(undecided);
    await copy.repair([1, 2, 3, 9, 10], { isAutomatic: true, removalId: 0 });
    await copy.untilIds('1,2,3,9,10');
    await copy.repair([2]);
    expect(await stage.failureOf(copy.task)).toMatch(/TRUNCATE.*delete.enabled=false/);
    await copy.start({ ...single, 'delete.enabled': 'false' });
    await copy.send([4]);
    await copy.untilIds('1,2,3,4,9,10');
  });
});

// A repair deletes only stale rows, whatever the server adds to new tables or refuses.
import { describe, expect, it, onTestFinished } from 'vitest';
import { CopyError, FencedError, type KeyedTask } from '../../../services/connect/src/api/keyed-sink.ts';
import { SqlSink } from '../../../services/connect/src/connectors/sql/sink/sink.ts';
import { contextOf } from '../harness/sink-context.ts';
import { recordOf, serverFor } from '../oracle/values-route.ts';
import { copySettings } from './copy-settings.ts';
import { products, type TestDatabase } from './databases.ts';

const serverOf = (name: string) => serverFor(() => products.find(({ product }) => product === name)!.start());
const [untouched, repaired] = ['1,old,mine 2,old,mine 3,old,mine', '2,new,mine 3,new,mine'];
let tables = 0;

/** Creates a copy with the rows 1 to 3 and a column of its own, and a task whose repair has three records. */
async function copyIn(database: TestDatabase, id: string | undefined, settings: Record<string, string> = {}) {
  const topic = `t${tables++}`;
  if (id !== undefined)
    await database.query(`CREATE TABLE ${topic} (id ${id}, v varchar(9), note text);
      INSERT INTO ${topic} VALUES ${[1, 2, 3].map((n) => `(${n}, 'old', 'mine')`)}`);
  const properties = { ...copySettings, ...database.sqlSettings, ...settings };
  const context: object = contextOf(SqlSink, properties, new AbortController().signal);
  const host = {
    group: topic,
    routing: '',
    hasRepair: () => true,
    routes: () => new Map(),
    checkAccess() {},
    warn() {},
  };
  const task: KeyedTask = await SqlSink.start({ ...context, host } as never);
  onTestFinished(async () => void (await task.stop?.()));
  const at = (offset: number) => ({ topic, partition: 0, offset: BigInt(offset) });
  const repair = { id: 1, topic, start: [5], end: [8], connector: 'source', tables: [] };

  async function write(keyOf = (n: number): object | null => ({ id: n })): Promise<void> {
    await task.claim!([{ ...at(0), lineage: 'a', repair }]);
    const records = [2, 3, 2].map((n, i) => {
      const value = { before: null, after: { id: n, v: 'new' }, source: {}, op: 'r' };
      return recordOf(topic, { key: keyOf(n), value, origin: at(5 + i) });
    });
    await task.write!(records, [at(8)], false).catch((error) => {
      if (error instanceof FencedError) return write(keyOf);
      throw error;
    });
  }
  const rows = async () => (await database.query(`SELECT * FROM ${topic} ORDER BY 1`)).map(Object.values).join(' ');
  return {
    topic,
    rows,
    write,
    async finish(): Promise<string> {
      expect(await task.finishRepair!(at(0), repair)).toBe(true);
      repair.id++;
      return rows();
    },
    seenTable: async () =>
      (await database.query(`SELECT seen_table FROM naru_connect_tables WHERE topic = '${topic}'`))[0]!.seen_table,
  };
}

const [generates, requires] = ['sql_generate_invisible_primary_key', 'sql_require_primary_key'];

describe.for([
  ['MySQL', [[generates], [requires], [generates, requires]]],
  ['MariaDB', [['innodb_force_primary_key']]],
] as [string, string[][]][])('%s', ([product, combinations]) => {
  const server = serverOf(product);

  async function enable(settings: readonly string[]): Promise<void> {
    const set = async (value: string) =>
      void (await server().query(`SET ${settings.map((name) => `GLOBAL ${name} = ${value}`)}`));
    await set('ON');
    onTestFinished(() => set('OFF'));
  }

  describe.for(combinations.map((settings) => ({ settings })))('with $settings', ({ settings }) => {
    const ids = ['int PRIMARY KEY', 'int AUTO_INCREMENT PRIMARY KEY', 'text, PRIMARY KEY (id(9))'];
    if (settings.includes(generates)) ids.push('int NOT NULL UNIQUE');

    it.for(ids)('repairs a copy with id %s', async (id) => {
      await enable(settings);
      const copy = await copyIn(server(), id);
      await copy.write();
      expect(await copy.finish()).toBe(repaired);
    });

    it('follows a source that gains and loses its key', async () => {
      await enable(settings);
      const copy = await copyIn(server(), undefined, { 'lossy.conversions': 'allow' });
      for (const hasKey of [false, true, false]) {
        await copy.write((id) => (hasKey ? { id } : null));
        expect(await copy.finish()).toBe(hasKey ? '2,new 3,new' : '2,new 2,new 3,new');
      }
    });
  });

  it('finishes a repair with the table of keys that 0.5.0 has created', async () => {
    if (product === 'MySQL') await enable([generates]);
    const copy = await copyIn(server(), 'int NOT NULL UNIQUE');
    await copy.write();
    const seen = await copy.seenTable();
    await server().query(`DROP TABLE ${seen}; CREATE TABLE ${seen} AS SELECT id FROM ${copy.topic} WHERE 1 = 0;
      CREATE INDEX ${seen}_key ON ${seen} (id); INSERT INTO ${seen} (id) VALUES (2), (3)`);
    expect(await copy.finish()).toBe(repaired);
  });

  it('keeps the rows if a new key is refused for another reason than their values', async () => {
    const copy = await copyIn(server(), 'int PRIMARY KEY');
    await expect(copy.write((n) => ({ 'ends with a space ': n }))).rejects.toThrow(CopyError);
    expect(await copy.rows()).toBe(untouched);
  });
});

describe('PostgreSQL', () => {
  const server = serverOf('PostgreSQL');

  it.for([
    ['CREATE TABLE AS', 'raise_exception'],
    ['CREATE INDEX', 'internal_error'],
    ['ALTER TABLE', 'raise_exception'],
  ])('keeps the rows while %s fails with %s', async ([tag, code]) => {
    const copy = await copyIn(server(), 'int PRIMARY KEY');
    const write = () => copy.write((id) => (tag === 'ALTER TABLE' ? { id, v: 'new' } : { id }));
    await server().query(`CREATE OR REPLACE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE ${code}; END';
      CREATE EVENT TRIGGER frozen ON ddl_command_start WHEN TAG IN ('${tag}') EXECUTE FUNCTION refuse()`);
    const error = await write().catch((cause) => cause);
    await server().query('DROP EVENT TRIGGER frozen');
    expect([await copy.rows(), error]).toEqual([untouched, expect.any(CopyError)]);
    await write();
    expect(await copy.finish()).toBe(tag === 'ALTER TABLE' ? '2,new, 3,new,' : repaired);
  });

  it('starts a repair again whose table of keys was dropped', async () => {
    const copy = await copyIn(server(), 'int PRIMARY KEY');
    await copy.write();
    await server().query(`DROP TABLE ${await copy.seenTable()}`);
    await expect(copy.finish()).rejects.toThrow(FencedError);
    await copy.write();
    expect(await copy.finish()).toBe(repaired);
  });

  it('empties the copy first if the role may not create tables', async () => {
    await (await copyIn(server(), 'int PRIMARY KEY')).write();
    const copy = await copyIn(server(), 'int PRIMARY KEY', { 'connection.user': 'limited' });
    await server().query(`CREATE USER limited PASSWORD 'pass-of-naru'; REVOKE CREATE ON SCHEMA public FROM PUBLIC;
      GRANT ALL ON ALL TABLES IN SCHEMA public TO limited`);
    await copy.write();
    expect(await copy.finish()).toBe('2,new, 3,new,');
  });
});

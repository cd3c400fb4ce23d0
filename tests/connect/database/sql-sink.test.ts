import { describe, expect, it } from 'vitest';
import { jsonText } from '../../../services/connect/src/data/json.ts';
import { createTopic } from '../../harness/topics.ts';
import { checkSink, contractTimeoutMs } from '../harness/contract.ts';
import { products, serverOf } from './databases.ts';
import { type Json, json, Stage } from './stage.ts';

type Settings = Record<string, string>;

const keyed = { 'insert.mode': 'upsert', 'pk.mode': 'record_key', 'pk.fields': 'id', 'delete.enabled': 'true' };
const evolving = { 'auto.create': 'true', 'auto.evolve': 'true' };
const tolerant = (name: string) => ({ 'errors.tolerance': 'all', 'errors.deadletterqueue.topic.name': `${name}-dead` });

describe.for(products)('the sink for $product', ({ product, start, types }) => {
  const stage = new Stage(start);
  const topics = new Set<string>();
  const query = (sql: string): Promise<Json[]> => stage.database.query(sql);
  const rows = async (sql: string): Promise<unknown[][]> => (await query(sql)).map(Object.values);
  const texts = (columns: readonly string[], table: string) =>
    rows(`SELECT ${columns.map((name, i) => `CAST("${name}" AS ${types.text}) AS c${i}`)} FROM ${table} ORDER BY 1`);
  const configOf = (settings: Settings): Settings => ({
    'connector.class': 'io.confluent.connect.jdbc.JdbcSinkConnector',
    ...stage.database.sqlSettings,
    ...settings,
  });
  const sink = (name: string, settings: Settings) => stage.start({ name, topics: name, ...configOf(settings) });
  const deadKeys = async (name: string, count: number) =>
    (await stage.read(`${name}-dead`, count)).map(({ key }) => json(key)).sort();

  /** Sends pairs of a key and a value. */
  async function send(topic: string, records: readonly unknown[][]): Promise<void> {
    if (!topics.has(topic)) await createTopic(stage.cluster.client, { name: topic, partitions: 1 });
    topics.add(topic);
    await using producer = stage.cluster.client.producer();
    const encode = (value: unknown): string | null => (value === null ? null : jsonText(value));
    await producer.sendMany(records.map(([key, value]) => ({ topic, key: encode(key), value: encode(value) })));
  }

  const untilCommitted = (name: string, count: number) =>
    stage.until(async () => {
      await using admin = stage.cluster.client.admin();
      return (await admin.listGroupOffsets(`connect-${name}`))[0]?.offset === BigInt(count);
    });

  async function deliver(name: string, settings: Settings, records: readonly unknown[][]): Promise<void> {
    await send(name, records);
    await sink(name, settings);
    await untilCommitted(name, records.length);
  }

  it('upserts and deletes in order, in a table that it creates and widens', async () => {
    await deliver('plain', { ...keyed, ...evolving }, [
      ['gone', null],
      ['a', { n: 1, later: null }],
      ['A', { n: 2 }],
      ['b', { n: 3 }],
      ['b', null],
      ['a', null],
      ['a', { n: 4 }],
      ['a', { n: 5 }],
      ['c', { n: 1.5, later: [1] }],
    ]);
    const found = (await texts(['id', 'n', 'later'], 'plain')).map(([id, n, later]) => [id, Number(n), later]);
    expect(found.sort()).toEqual([
      ['A', 2, null],
      ['a', 5, null],
      ['c', 1.5, '[1]'],
    ]);
  });

  it('keeps names and values as data', async () => {
    const text = `'"\`); -- \\ ? $1 größe`;
    const value = { [text]: `${text}😀`, ['__proto__']: 'p', select: 's' };
    await deliver('odd.na-me', evolving, [[null, value]]);
    const names = Object.keys(value).map((name) => name.replaceAll('"', '""'));
    expect(await texts(names, '"odd_na-me"')).toEqual([Object.values(value)]);
  });

  it("writes Connect's and Debezium's logical types exactly", async () => {
    const decimal = { type: 'bytes', name: 'org.apache.kafka.connect.data.Decimal', parameters: { scale: '2' } };
    const cases = [
      [{ type: 'int64' }, 2n ** 63n - 1n, '9223372036854775807'],
      [decimal, 'AY7pD/bDc+DuTj8K0g==', '1234567890123456789012345678.90'],
      [{ type: 'int32', name: 'org.apache.kafka.connect.data.Date' }, 19_782, '2024-02-29'],
      [{ type: 'int64', name: 'io.debezium.time.MicroTime' }, 45_296_789_012, '12:34:56.789012'],
      [{ type: 'int64', name: 'io.debezium.time.MicroTimestamp' }, -1, '1969-12-31 23:59:59.999999'],
      [{ type: 'boolean' }, true, product === 'PostgreSQL' ? 'true' : '1'],
      [{ type: 'bytes' }, 'QUI=', product === 'PostgreSQL' ? '\\x4142' : 'AB'],
      [
        { type: 'array', items: { type: 'int32' } },
        [1, 2],
        product === 'PostgreSQL' ? '{1,2}' : product === 'MySQL' ? '[1, 2]' : '[1,2]',
      ],
    ] as const;
    const schema = { type: 'struct', fields: cases.map(([type], i) => ({ ...type, field: `f${i}` })) };
    const payload = Object.fromEntries(cases.map(([, value], i) => [`f${i}`, value]));
    await deliver('typed', { ...evolving, 'pk.mode': 'kafka', 'value.converter': 'JsonConverter' }, [
      [null, { schema, payload }],
    ]);
    const found = await texts(['__connect_topic', ...Object.keys(payload)], 'typed');
    expect(found).toEqual([['typed', ...cases.map(([, , text]) => text)]]);
  });

  it("applies change events with Debezium's settings, and keeps unchanged large values", async () => {
    await query('CREATE TABLE notes (id int PRIMARY KEY, title text, body text NOT NULL)');
    const event = (op: string, after: unknown) => ({ before: null, after, source: { table: 'Notes' }, op });
    const settings = {
      'connector.class': 'io.debezium.connector.jdbc.JdbcSinkConnector',
      'collection.name.format': product.startsWith('M') ? 'test.notes' : `\${source.table}`,
      'insert.mode': 'upsert',
      'primary.key.mode': 'record_key',
      'field.exclude.list': 'events:secret',
      'delete.enabled': 'true',
      'truncate.enabled': 'true',
    };
    await deliver('events', settings, [
      [{ id: 9 }, event('r', { id: 9, title: 'z', body: '' })],
      [null, event('t', null)],
      [{ id: 1 }, event('c', { id: 1, Title: 'a', body: 'long', secret: 's' })],
      [{ id: 2 }, event('c', { id: 2, title: 'b', body: '' })],
      [{ id: 1 }, event('u', { id: 1, title: 'c', body: '__debezium_unavailable_value' })],
      [{ id: 1 }, event('u', { id: 1, title: 'c', body: '__debezium_unavailable_value' })],
      [{ id: 2 }, event('d', null)],
      [{ id: 2 }, null],
    ]);
    expect(await rows('SELECT * FROM notes')).toEqual([[1, 'c', 'long']]);
  });

  it.for(['SqlSink', 'io.debezium.connector.jdbc.JdbcSinkConnector'])('stops at a delete as %s', async (type) => {
    const name = `undecided${type.length}`;
    const { 'delete.enabled': _, ...settings } = { ...keyed, ...evolving, 'connector.class': type };
    await send(name, [
      [1, { n: 1 }],
      [1, null],
    ]);
    expect(await stage.failureOf(await sink(name, settings))).toContain('set delete.enabled');
    await sink(name, { ...settings, 'delete.enabled': 'false' });
    await untilCommitted(name, 2);
    expect(await texts(['n'], name)).toEqual([['1']]);
  });

  it('fails on a truncate event in a topic with several partitions', async () => {
    await query('CREATE TABLE spread AS SELECT 1 AS id');
    await createTopic(stage.cluster.client, { name: 'spread', partitions: 3 });
    topics.add('spread');
    await send('spread', [[null, { before: null, after: null, source: {}, op: 't' }]]);
    const task = await sink('spread', { ...keyed, ...tolerant('spread'), 'truncate.enabled': 'true' });
    expect(await stage.failureOf(task)).toContain('use a topic with one partition');
    expect(await rows('SELECT * FROM spread')).toEqual([[1]]);
  });

  it('stops at a missing row with insert.mode=update', async () => {
    await query('CREATE TABLE known AS SELECT 1 AS id, 1 AS n');
    const records = [1, 2].map((id) => [null, { id, n: 7 }]);
    const settings = { 'insert.mode': 'update', 'pk.mode': 'record_value', 'pk.fields': 'id' };
    await send('known', records);
    expect(await stage.failureOf(await sink('known', settings))).toMatch(
      /offset 1 .*lacks the row.*insert.mode=upsert/,
    );
    await sink('known', { ...settings, 'lossy.conversions': 'allow' });
    await untilCommitted('known', 2);
    expect(await rows('SELECT * FROM known')).toEqual([[1, 7]]);
  });

  it('fails on a refused row, or sets exactly the refused rows aside', async () => {
    await query('CREATE TABLE picky (id integer PRIMARY KEY, v varchar(3) NOT NULL CHECK (length(v) < 4))');
    const refused = [
      { id: 1, v: 'dup' },
      { id: 3, v: null },
      { id: 4, v: 'long' },
      { id: 5.5, v: '' },
      { id: 6, v: '', x: 1 },
      'text',
      null,
    ];
    await send(
      'picky',
      [{ id: 1, v: 'a' }, ...refused, { id: 2, v: 'b' }].map((value, i) => [i, value]),
    );
    expect(await stage.failureOf(await sink('picky', {}))).toMatch(/offset \d of picky-0 .*errors.tolerance/);
    await sink('picky', tolerant('picky'));
    await untilCommitted('picky', refused.length + 2);
    expect(await rows('SELECT v FROM picky ORDER BY id')).toEqual([['a'], ['b']]);
    expect(await deadKeys('picky', refused.length)).toEqual(refused.map((_, i) => i + 1));
  });

  it('does not skip records because their table is missing', async () => {
    await send('absent', [[1, { n: 1 }]]);
    expect(await stage.failureOf(await sink('absent', tolerant('absent')))).toContain('set auto.create=true');
    expect(stage.worker.logs()).not.toContain('pass-of-naru');
  });

  it('with exactly.once, skips what another task has written, and notices a recreated topic', async () => {
    const settings = { ...evolving, 'exactly.once': 'true' };
    // This is the table of version 0.3.
    await query(`CREATE TABLE naru_connect_offsets (connector varchar(255), topic varchar(255), kafka_partition integer,
      next_offset bigint NOT NULL, PRIMARY KEY (connector, topic, kafka_partition))`);
    await deliver('once', settings, [[null, { n: 0 }]]);
    await query("UPDATE naru_connect_offsets SET next_offset = 2 WHERE connector = 'once'");
    await send(
      'once',
      [1, 2].map((n) => [null, { n }]),
    );
    await untilCommitted('once', 3);
    expect(await texts(['n'], 'once')).toEqual([['0'], ['2']]);
    await stage.stopTasks();
    await stage.cluster.client.admin().deleteTopics(['once']);
    topics.delete('once');
    await send('once', [[null, { n: 3 }]]);
    expect(await stage.failureOf(await sink('once', settings))).toContain('the topic was created again');
    await stage.worker.worker.alterOffsets({ name: 'once', topics: 'once', ...configOf(settings) }, 'reset');
    await sink('once', settings);
    await untilCommitted('once', 1);
    expect(await texts(['n'], 'once')).toEqual([['0'], ['2'], ['3']]);
    await stage.stopTasks();
    await query('DROP TABLE naru_connect_offsets');
  });

  it('keeps the contract without duplicates', { timeout: contractTimeoutMs }, async () => {
    await query(`CREATE TABLE items (arrival ${types.serial} PRIMARY KEY, id int, "key" text)`);
    await checkSink(stage.cluster, {
      name: 'items',
      config: configOf({ 'exactly.once': 'true', 'auto.evolve': 'true', 'tasks.max': '2' }),
      duplicates: 'none',
      ...serverOf(stage.database),
      read: () => query('SELECT id, "key" FROM items ORDER BY arrival'),
      count: async () => Number(await rows('SELECT max(arrival) FROM items')),
    });
  });
});

import { expect, it } from 'vitest';
import { FencedError, type KeyedTask } from '../../../services/connect/src/api/keyed-sink.ts';
import { RedisSink } from '../../../services/connect/src/connectors/redis/redis-sink.ts';
import { createTopic } from '../../harness/topics.ts';
import { type Arrival, checkSink, checkSource, contractTimeoutMs } from '../harness/contract.ts';
import { contextOf } from '../harness/sink-context.ts';
import { recordOf } from '../oracle/values-route.ts';
import { Fixture, patiently, untilError, withHeader } from './fixture.ts';
import { RedisServer } from './servers.ts';

const fixture = new Fixture(() => RedisServer.start());
const sink = { 'connector.class': 'com.redis.kafka.connect.RedisSinkConnector' };
const source = { 'connector.class': 'com.redis.kafka.connect.RedisStreamSourceConnector' };
const gapsOf = async (name: string): Promise<string[]> =>
  (await fixture.worker.worker.notes(name).read()).warnings.map(({ message }) => message);

it('replaces and deletes hashes, and sets invalid records aside', async () => {
  const { client } = fixture.server;
  const dead = await fixture.deliver('users', { ...sink, 'redis.command': 'HSET', 'redis.key.ttl': 1_000 }, [
    ['a\r\n b', { old: 1 }],
    ['a\r\n b', { name: 'Äda', tags: ['x'], none: null }],
    ['gone', { n: 1 }],
    ['gone', null],
    ['scalar', 5],
    [null, { n: 1 }],
  ]);
  expect(dead).toEqual([null, 'scalar']);
  expect(await client.keys('users:*')).toEqual(['users:a\r\n b']);
  expect(await client.hgetall('users:a\r\n b')).toEqual({ name: 'Äda', tags: '["x"]' });
  expect(await client.ttl('users:a\r\n b')).toBeGreaterThan(0);
});

it('writes the date of a change event as text, and refuses a text that UTF-8 cannot hold', async () => {
  const fields = [
    { field: 'day', type: 'int32', name: 'io.debezium.time.Date' },
    { field: 'text', type: 'string' },
  ];
  const event = (text: string) => ({ schema: { type: 'struct', fields }, payload: { day: 21_945, text } });
  const settings = { 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': 'true' };
  const dead = await fixture.deliver('days', { ...sink, 'redis.type': 'hash', ...settings }, [
    ['a', event('😀')],
    ['b', event('\ud83d')],
  ]);
  expect([dead, await fixture.server.client.hgetall('days:a')]).toEqual([['b'], { day: '2030-01-31', text: '😀' }]);
});

it('waits while the server is full, and then writes strings', async () => {
  const { client } = fixture.server;
  await client.config('SET', 'maxmemory', 1);
  await using task = await fixture.startSink('full', { ...sink, 'redis.type': 'STRING', 'redis.keyspace': '' }, [
    ['text', 'plain'],
    ['json', { n: 1 }],
  ]);
  await untilError(task, /RetriableError.*OOM/).finally(() => client.config('SET', 'maxmemory', 0));
  expect(await fixture.untilCommitted(task, 'full', 2)).toEqual([]);
  expect(await client.mget('text', 'json')).toEqual(['plain', '{"n":1}']);
});

it('rejects the write of a task that was replaced', async ({ onTestFinished }) => {
  const { name: _, ...properties } = fixture.configOf('fenced', { 'redis.type': 'string' });
  const at = (offset: bigint) => ({ topic: 'fenced', partition: 0, offset });
  const claim = async () => {
    const context: object = contextOf(RedisSink, properties, new AbortController().signal);
    const task: KeyedTask = await RedisSink.start({ ...context, host: { group: 'fenced' } } as never);
    onTestFinished(async () => void (await task.stop?.()));
    const grants = await task.claim!([{ ...at(0n), lineage: 'a', repair: undefined }]);
    return {
      grants,
      write: (value: string, end: bigint) => task.write!([recordOf('fenced', { key: 'a', value })], [at(end)], false),
    };
  };
  const old = await claim();
  await old.write('first', 1n);
  const next = await claim();
  await next.write('third', 3n);
  await expect(old.write('second', 2n)).rejects.toThrow(FencedError);
  expect([next.grants, await fixture.server.client.get('fenced:a')]).toEqual([[{ offset: 1n }], 'third']);
});

it('stops unless fencing is off if its user may write only the keys of its records', async () => {
  const { client, port } = fixture.server;
  await client.call('ACL', 'SETUSER', 'limited', 'on', '>pass-of-limited', '~limited:*', '+@all');
  const uri = `redis://limited:pass-of-limited@127.0.0.1:${port}`;
  const settings = { ...sink, topics: 'limited', 'redis.type': 'string', 'redis.uri': uri };
  await using stopped = await fixture.startSink('limited', settings, [['a', 1]]);
  await untilError(stopped, /fencing.enabled=false/);
  await stopped.stop();
  await using task = await fixture.start('limited', { ...settings, 'fencing.enabled': 'false' });
  await fixture.untilCommitted(task, 'limited', 1);
  expect(await client.get('limited:a')).toBe('1');
});

it('stops for stale keys after a repair, and reads from its start after a reset', async () => {
  const { server, cluster, worker } = fixture;
  const settings = { ...sink, topics: 'repaired', 'redis.type': 'string' };
  const warnings = async () => (await worker.worker.notes('repaired').read()).warnings;
  await using task = await fixture.startSink('repaired', settings, [
    ['stale', 1],
    ['kept', 2],
  ]);
  await fixture.untilCommitted(task, 'repaired', 2);
  await createTopic(cluster.client, { name: 'connect-repairs', partitions: 1 });
  await using producer = cluster.client.producer();
  const repair = { topic: 'repaired', id: 1, connector: 'source', tables: [], start: [1], end: [2] };
  await producer.send({ topic: 'connect-repairs', value: JSON.stringify(repair) });
  await untilError(task, /stale rows.*reset the offsets/);
  await task.stop();
  await server.client.del('repaired:stale', 'repaired:kept');
  await worker.worker.alterOffsets(fixture.configOf('repaired', settings), 'reset');
  await using next = await fixture.start('repaired', settings);
  await fixture.untilCommitted(next, 'repaired', 2);
  expect([await server.client.keys('repaired:*'), await warnings()]).toEqual([['repaired:kept'], []]);
});

it('skips no record while the key of its stream has another type', async () => {
  const { client } = fixture.server;
  await client.set('taken', 'text');
  await using task = await fixture.startSink('taken', sink, [['a', { n: 1 }]]);
  await untilError(task, /WRONGTYPE/);
  await client.del('taken');
  expect([await fixture.untilCommitted(task, 'taken', 1), await client.xlen('taken')]).toEqual([[], 1]);
});

it('does not overwrite a large value with its placeholder', async () => {
  const [text, placeholder] = ['x'.repeat(12_800), '__debezium_unavailable_value'];
  const changes = [
    ['a', { n: 1, old: 1, text }],
    ['a', { n: 2, text: placeholder }],
  ] as const;
  expect(await fixture.deliver('large', { ...sink, 'redis.type': 'hash' }, changes)).toEqual([]);
  expect(await fixture.server.client.hgetall('large:a')).toEqual({ n: '2', text });
  expect(await fixture.deliver('whole', { ...sink, 'redis.type': 'string' }, changes)).toEqual(['a']);
  expect(await fixture.deliver('appended', sink, changes)).toEqual(['a']);
  expect(fixture.worker.logs()).not.toContain('is left out');
  await fixture.deliver('late', { ...sink, 'redis.type': 'hash' }, changes.slice(1));
  expect(fixture.worker.logs()).toContain('is left out');
});

it('writes a string without the placeholder of a row whose delete follows', async () => {
  const placeholder = '__debezium_unavailable_value';
  const settings = { ...sink, 'redis.type': 'string', ...withHeader('__naru.deleted', placeholder) };
  expect(await fixture.deliver('deleted', settings, [['a', { n: 1, text: placeholder }]])).toEqual([]);
  expect(await fixture.server.client.get('deleted:a')).toBe('{"n":1}');
});

it('reads a stream again that was created again, but not after the deletion of an entry', async () => {
  const { client } = fixture.server;
  await createTopic(fixture.cluster.client, { name: 'again', partitions: 1 });
  await using _task = await fixture.start('again', { ...source, 'redis.stream.name': 'again' });
  const expected: string[] = [];
  for (const [removal, ids] of [
    ['del', '12'],
    ['del', '123'],
    ['del', '12'],
    ['del', '14'],
    ['xdel', '5'],
  ] as const) {
    const added = [...ids].map((id) => ['xadd', 'again', `${id}-0`, 'n', ids]);
    await client.multi([[removal, 'again', '4-0'], ...added]).exec();
    expected.push(...[...ids].map((id) => `${id}-0`));
    await expect.poll(async () => (await fixture.read('again')).map(([key]) => key), patiently).toEqual(expected);
  }
});

it('names a wrong password without showing it', async () => {
  const uri = `redis://:not-this-one@127.0.0.1:${fixture.server.port}`;
  await using task = await fixture.startSink('denied', { ...sink, 'redis.uri': uri }, [['a', 1]]);
  await untilError(task, /WRONGPASS/);
  expect(fixture.worker.logs() + JSON.stringify(task.statuses)).not.toContain('not-this-one');
});

it('does not fall back to database 0', async () => {
  await using task = await fixture.startSink('nowhere', { ...sink, 'redis.database': 99 }, [['a', 1]]);
  await untilError(task, /DB index is out of range/);
  expect(await fixture.server.client.exists('nowhere')).toBe(0);
});

it('reads from the end of a stream, misses nothing while stopped, and skips entries that would change', async () => {
  const { client } = fixture.server;
  const settings = { ...source, 'redis.stream.name': 'tail', 'redis.stream.offset': '$', 'errors.tolerance': 'all' };
  await createTopic(fixture.cluster.client, { name: 'tail', partitions: 1 });
  await client.xadd('tail', '1-0', 'n', 'before');
  const first = await fixture.start('tail', settings);
  await expect.poll(() => client.client('LIST'), patiently).toContain('cmd=xread');
  await first.stop();
  await client.xadd('tail', '2-0', 'n', Buffer.of(255));
  await client.xadd('tail', '2-1', 'n', 'first', 'n', 'second');
  await client.xadd('tail', '3-0', 'n', 'after');
  await using _second = await fixture.start('tail', settings);
  const value = { id: '3-0', stream: 'tail', body: { n: 'after' } };
  await expect.poll(() => fixture.read('tail'), patiently).toEqual([['3-0', value]]);
  expect(fixture.worker.logs()).not.toContain('was trimmed');
  await client.multi().xadd('tail', '4-0', 'n', 'lost').xadd('tail', 'MAXLEN', 1, '5-0', 'n', 'kept').exec();
  await expect
    .poll(() => gapsOf('tail'), patiently)
    .toEqual([expect.stringMatching(/: 1 between 3-0 and 5-0 of tail$/)]);
});

it('reports only the trimmed entries that it has not read, also after a restart', async () => {
  const add = (id: number) => fixture.server.client.xadd('short', 'MAXLEN', 1, `${id}-0`, 'n', id);
  await createTopic(fixture.cluster.client, { name: 'short', partitions: 1 });
  const runUntil = async (count: number): Promise<string[]> => {
    const task = await fixture.start('short', { ...source, 'redis.stream.name': 'short' });
    await expect.poll(() => fixture.read('short'), patiently).toHaveLength(count);
    await task.stop();
    return gapsOf('short');
  };
  for (const id of [1, 2]) await add(id);
  expect(await runUntil(1)).toEqual([]);
  await add(3);
  expect(await runUntil(2)).toEqual([]);
  for (const id of [4, 5, 6]) await add(id);
  expect(await runUntil(3)).toEqual([expect.stringMatching(/entries are missing: 2 between 3-0 and 6-0 of short$/)]);
});

it.for(['busy', 'idle', 'stopped'])('warns if Redis is emptied under a sink that is %s', async (name) => {
  const settings = { ...sink, 'redis.type': 'hash', topics: name };
  await using first = await fixture.startSink(name, settings, [['a', { n: 1 }]]);
  await fixture.untilCommitted(first, name, 1);
  await first.stop();
  await using producer = fixture.cluster.client.producer();
  const write = () => producer.send({ topic: name, key: 'b', value: '{"n":2}' });
  await using second = await fixture.start(name, settings);
  await write();
  await fixture.untilCommitted(second, name, 2);
  if (name === 'stopped') await second.stop();
  expect(await gapsOf(name)).toEqual([]);
  await fixture.server.client.flushall();
  await using _third = name === 'stopped' ? await fixture.start(name, settings) : undefined;
  if (name !== 'idle') await write();
  await expect.poll(() => gapsOf(name), patiently).toEqual([expect.stringContaining(`before offset 2 of ${name}-0`)]);
});

it('keeps the contract with hashes', { timeout: contractTimeoutMs }, async () => {
  const { cluster, server } = fixture;
  const { client } = server;
  await client.flushall();
  const itemOf = async (name: string): Promise<Arrival> => ({
    id: Number(await client.hget(name, 'id')),
    key: name.slice('hashes:'.length),
  });
  await checkSink(cluster, {
    name: 'hashes',
    config: { ...server.settings, ...sink, 'redis.type': 'hash' },
    duplicates: 'none',
    keeps: 'latest',
    server,
    count: () => client.dbsize(),
    read: async () => Promise.all((await client.keys('hashes:*')).map(itemOf)),
  });
});

it('keeps the contract with a stream', { timeout: contractTimeoutMs }, async () => {
  const { cluster, server } = fixture;
  await checkSink(cluster, {
    name: 'out',
    config: { ...server.settings, ...sink },
    duplicates: 'allowed',
    server,
    count: () => server.client.xlen('out'),
    read: async () =>
      (await server.client.xrange('out', '-', '+')).map(([, [, id, , key = '']]) => ({ id: Number(id), key })),
  });
});

it('keeps the contract as an exactly-once source', { timeout: contractTimeoutMs }, async () => {
  const { cluster, server } = fixture;
  await checkSource(cluster, {
    name: 'in',
    topic: 'in',
    config: { ...server.settings, ...source, 'redis.stream.name': 'in', 'exactly.once.support': 'required' },
    worker: { mode: 'distributed', settings: { 'exactly.once.source.support': 'enabled' } },
    duplicates: 'none',
    server,
    async write(items) {
      await server.client.pipeline(items.map((item) => ['xadd', 'in', '*', 'item', JSON.stringify(item)])).exec();
    },
    decode: ({ value }) => JSON.parse(JSON.parse(String(value)).body.item),
  });
});

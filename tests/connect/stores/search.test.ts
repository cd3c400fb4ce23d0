import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { checkSink, contractTimeoutMs, type Item } from '../harness/contract.ts';
import { Fixture, type Pair, patiently, untilError, withHeader } from './fixture.ts';
import { SearchServer } from './servers.ts';

const fixture = new Fixture(() => SearchServer.start());
const routedTo = (index: string) => ({
  transforms: 'route',
  'transforms.route.type': 'RegexRouter',
  'transforms.route.regex': '.*',
  'transforms.route.replacement': index,
});

it('replaces and deletes documents, and sets only the refused records aside', async () => {
  const unusual = '"}}\n{"delete":/ü';
  const long = 'k'.repeat(513);
  const dead = await fixture.deliver('Products', { 'behavior.on.null.values': 'DELETE' }, [
    ['absent', null],
    ['a', { n: 1, old: true }],
    ['b', { n: 2 }],
    ['mistyped', { n: 'text' }],
    ['array', [1]],
    ['huge', { text: 'x'.repeat(600_000) }],
    [long, { n: 3 }],
    [null, { n: 4 }],
    [unusual, '{\n"n": 5}'],
    ['a', { n: 6 }],
    ['b', null],
  ]);
  expect(dead).toEqual(['array', 'huge', long, 'mistyped', null]);
  expect(await fixture.server.documents('products')).toEqual({ a: { n: 6 }, [unusual]: { n: 5 } });
});

it('refuses fractions in an integer field, and reports skipped documents', async () => {
  const prices: Pair[] = [
    ['a', { item: { price: 20 }, weight: 0.5 }],
    ['b', { item: { price: 19.49 }, weight: 1.5 }],
    ['c', { weight: 'text' }],
  ];
  const settings = { 'behavior.on.malformed.documents': 'warn' };
  expect(await fixture.deliver('prices', settings, prices)).toEqual(['b']);
  expect((await fixture.worker.worker.notes('prices').read()).warnings.map(({ message }) => message)).toContainEqual(
    expect.stringMatching(/refused a document.*: offset 2 of prices-0$/),
  );
  expect(await fixture.deliver('rounded', { ...settings, 'lossy.conversions': 'allow' }, prices)).toEqual([]);
});

it('does not replace a document with a repeated record, and stops at a record of another topic', async () => {
  await fixture.deliver(
    'newer',
    {},
    [1, 2].map((n) => ['a', { n }]),
  );
  await using repeating = await fixture.start('repeating', { topics: 'newer' });
  await expect.poll(() => fixture.worker.logs(), patiently).toContain('older than their documents');
  expect(repeating.status()).toMatchObject({ state: 'RUNNING' });
  await using task = await fixture.startSink('older', routedTo('newer'), [['a', { n: 0 }]]);
  await untilError(task, /another partition or topic has written it/);
  expect(await fixture.server.documents('newer')).toEqual({ a: { n: 2 } });
});

it('tells a repeated record from one whose key another topic of the index has', async () => {
  const numbered = (keys: string): Pair[] => [...keys].map((key, n) => [key, { n }]);
  await fixture.deliver('left', routedTo('both'), numbered('aab'));
  await fixture.deliver('right', routedTo('both'), numbered('cdc'));
  for (const size of ['1', '9']) {
    const settings = { ...routedTo('both'), topics: 'left,right', 'consumer.override.max.poll.records': size };
    await using repeating = await fixture.start(`again-${size}`, settings);
    const progress = async () =>
      repeating.status()?.trace ??
      (await fixture.cluster.client.admin().listGroupOffsets(`connect-again-${size}`)).map(({ offset }) => offset);
    await expect.poll(progress, patiently).toEqual([3n, 3n]);
  }
  await using task = await fixture.startSink('middle', routedTo('both'), numbered('bxyz'));
  await untilError(task, /offset 0 of middle-0 would be skipped.*another partition or topic/);
});

it.each([
  ['ignored', false, { 'key.ignore': 'true' }, 6],
  ['missing', false, {}, 4],
  ['unique', true, {}, 4],
])('repeats the topics of one index whose keys are %s', async (index, hasKeys, own, count) => {
  const derived = { transforms: 'key,route', 'transforms.key.type': 'ValueToKey', 'transforms.key.fields': 'id' };
  const shared = { ...routedTo(index), ...derived, ...own };
  const numbered = (ids: string): Pair[] => [...ids].map((id, n) => [hasKeys ? `event-${n}` : null, { id, n }]);
  await fixture.deliver(`${index}-1`, shared, numbered('aab'));
  await fixture.deliver(`${index}-2`, shared, numbered('cdc'));
  const documents = await fixture.server.documents(index);
  const topics = `${index}-1,${index}-2`;
  await using repeating = await fixture.start(index, { ...shared, topics, 'consumer.override.max.poll.records': 1 });
  const progress = async () =>
    repeating.status()?.trace ??
    (await fixture.cluster.client.admin().listGroupOffsets(`connect-${index}`)).map(({ offset }) => offset);
  await expect.poll(progress, patiently).toEqual([3n, 3n]);
  expect([await fixture.server.documents(index), Object.keys(documents).length]).toEqual([documents, count]);
  if (index === 'ignored') return;
  await using task = await fixture.startSink(`${index}-3`, shared, numbered('bxyz'));
  await untilError(task, /offset 0 of \w+-3-0 would be skipped.*another partition or topic/);
});

it('stops if a key has moved to a new partition, until versions are off', async () => {
  const { client } = fixture.cluster;
  await fixture.deliver(
    'grown',
    {},
    ['x', 'a'].map((key) => [key, { n: 1 }]),
  );
  await client
    .admin()
    .createPartitions([{ topic: 'grown', count: 2 }])
    .orThrow();
  await using producer = client.producer();
  await producer.sendMany(['a', 'b'].map((key) => ({ topic: 'grown', partition: 1, key, value: '{"n":2}' })));
  await using stopped = await fixture.start('grown', { topics: 'grown' });
  await untilError(stopped, /partitions were added: set external.version.enable=false/);
  await stopped.stop();
  await using _task = await fixture.start('grown', { topics: 'grown', 'external.version.enable': 'false' });
  await expect
    .poll(() => fixture.server.documents('grown'), patiently)
    .toEqual({ x: { n: 1 }, a: { n: 2 }, b: { n: 2 } });
});

it.each([
  ['merged', { 'write.method': 'upsert' }, { a: { x: 1, y: 1 } }],
  ['events', { 'key.ignore': 'true' }, { 'events+0+0': { x: 1 }, 'events+0+1': { y: 1 } }],
])('writes the topic %s with %o', async (topic, settings, documents) => {
  await fixture.deliver(
    topic,
    settings,
    ['x', 'y'].map((field) => ['a', { [field]: 1 }]),
  );
  expect(await fixture.server.documents(topic)).toEqual(documents);
});

it("indexes Debezium's times as dates, and refuses them in an index that has them as numbers", async () => {
  await fixture.server.request('PUT', '/counted', { mappings: { properties: { at: { type: 'long' } } } });
  const fields = [{ field: 'at', type: 'int64', name: 'io.debezium.time.MicroTimestamp' }];
  const payload = { at: 1_714_979_289_000_001 };
  const settings = { 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': 'true' };
  const records: Pair[] = [['a', { schema: { type: 'struct', fields }, payload }]];
  await fixture.deliver('dated', settings, records);
  await fixture.deliver('inferred', { ...settings, 'schema.ignore': 'true' }, records);
  expect(await fixture.deliver('counted', settings, records)).toEqual(['a']);
  await fixture.deliver('raw', { ...settings, ...routedTo('counted'), 'lossy.conversions': 'allow' }, records);
  expect(await fixture.server.documents('counted')).toEqual({ a: payload });
  expect(await fixture.server.documents('inferred')).toEqual({ a: { at: '2024-05-06T07:08:09.000001Z' } });
  expect(await fixture.server.documents('dated')).toEqual({ a: { at: '2024-05-06T07:08:09.000001Z' } });
  const query = { range: { at: { gte: '2024-05-06||/d', lte: '2024-05-06||/d' } } };
  expect(await fixture.server.request('POST', '/dated/_count', { query })).toMatchObject({ count: 1 });
});

it('derives the mapping from the schema unless a template has one', async () => {
  const typed = (type: string) => ({ mappings: { properties: { price: { type } } } });
  await fixture.server.request('PUT', '/_index_template/own', { index_patterns: ['own'], template: typed('float') });
  const record: Pair = [
    'a',
    { schema: { type: 'struct', fields: [{ field: 'price', type: 'double' }] }, payload: { price: 1 } },
  ];
  const settings = { 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': 'true' };
  for (const topic of ['derived', 'own']) await fixture.deliver(topic, settings, [record]);
  expect(await fixture.server.request('GET', '/derived,own/_mapping?filter_path=*.mappings.properties')).toEqual({
    derived: typed('double'),
    own: typed('float'),
  });
  expect(fixture.worker.logs()).not.toContain('the mapping was not set');
});

it('does not let the server evaluate a topic as an expression', async () => {
  expect(await fixture.deliver('routed', routedTo('<logs-{now}>'), [['a', { n: 1 }]])).toEqual(['a']);
});

it('waits for a closed index instead of skipping its records', async () => {
  await fixture.server.request('PUT', '/closed');
  await fixture.server.request('POST', '/closed/_close');
  await using task = await fixture.startSink('closed', {}, [['a', { n: 1 }]]);
  await untilError(task, /index_closed_exception/);
  await fixture.server.request('POST', '/closed/_open');
  expect(await fixture.untilCommitted(task, 'closed', 1)).toEqual([]);
  expect(await fixture.server.count('closed')).toBe(1);
});

it('does not overwrite a large value with its placeholder', async () => {
  const [text, placeholder] = ['x'.repeat(12_800), '__debezium_unavailable_value'];
  const changes: Pair[] = [
    ['a', { n: 1, text, after: { text } }],
    ['a', { n: 2, text: placeholder, after: { text: placeholder } }],
    ['b', { n: 3, text: placeholder }],
  ];
  await fixture.deliver('large', { 'index.write.method': 'upsert', 'topic.index.map': 'x:y, large:texts' }, changes);
  expect(await fixture.server.documents('texts')).toEqual({ a: { n: 2, text, after: { text } }, b: { n: 3 } });
  expect(fixture.worker.logs().match(/is left out/g)).toHaveLength(1);
  expect(await fixture.deliver('whole', {}, changes)).toEqual(['a', 'b']);
  expect(await fixture.deliver('deleted', withHeader('__naru.deleted', placeholder), changes)).toEqual([]);
  expect(await fixture.server.documents('deleted')).toEqual({ a: { n: 2, after: {} }, b: { n: 3 } });
});

it('does not compare the offsets of a new topic with the versions of the old one', async () => {
  await fixture.deliver(
    'again',
    {},
    [1, 2].map((n) => ['a', { n }]),
  );
  await fixture.deleteTopic('again');
  await using task = await fixture.startSink('again', {}, [['a', { n: 3 }]]);
  await untilError(task, /an earlier topic again/);
  await fixture.server.request('DELETE', '/again');
  await fixture.untilCommitted(task, 'again', 1);
  expect(await fixture.server.documents('again')).toEqual({ a: { n: 3 } });
});

it.each([
  [
    'shards',
    'illegal_argument_exception',
    'Validation Failed: 1: this cluster currently has [1000]/[1000] maximum shards open;',
  ],
  ['stream', 'illegal_argument_exception', 'only write ops with an op_type of create are allowed in data streams'],
  ['pipeline', 'illegal_argument_exception', 'pipeline with id [geo] does not exist'],
  ['fields', 'document_parsing_exception', 'failed to parse: Limit of total fields [1000] has been exceeded'],
  ['unknown', 'future_exception', 'something else'],
])('skips no record for the fault of the cluster "%s"', async (topic, type, reason) => {
  let index: object = { status: 400, error: { type, reason } };
  await using server = createServer((_, response) => {
    response.writeHead(200, { connection: 'close' }).end(JSON.stringify({ items: [{ index }] }));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const settings = { 'connection.url': url, 'behavior.on.malformed.documents': 'warn' };
  await using task = await fixture.startSink(topic, settings, [['a', { n: 1 }]]);
  await untilError(task, new RegExp(type));
  const offsets = await fixture.worker.worker.offsets(fixture.configOf(topic, { topics: topic }));
  expect(offsets.filter(({ offset }) => offset?.kafka_offset !== 0)).toEqual([]);
  index = { status: 201 };
  expect(await fixture.untilCommitted(task, topic, 1)).toEqual([]);
});

it('authenticates, and continues with the next server after a failure', async () => {
  const received: unknown[] = [];
  await using overloaded = createServer((request, response) => {
    received.push(request.headers.authorization);
    response.writeHead(503, { connection: 'close' }).end('<html>');
  }).listen(0, '127.0.0.1');
  await once(overloaded, 'listening');
  const urls = `http://127.0.0.1:${(overloaded.address() as AddressInfo).port},${fixture.server.url}/`;
  const settings = { 'connection.url': urls, 'connection.username': 'ada', 'connection.password': 'pass:word' };
  await fixture.deliver('second', settings, [['a', { n: 1 }]]);
  expect(received).toEqual([`Basic ${btoa('ada:pass:word')}`]);
  expect(await fixture.server.count('second')).toBe(1);
});

it('keeps the contract', { timeout: contractTimeoutMs }, async () => {
  const { cluster, server } = fixture;
  // The check reads whole documents, so the server need not spend time on indexing their fields.
  await server.request('PUT', '/items', { mappings: { dynamic: false }, settings: { refresh_interval: -1 } });
  await checkSink(cluster, {
    name: 'items',
    config: { ...server.settings, 'errors.retry.delay.max.ms': 1_000 },
    duplicates: 'none',
    keeps: 'latest',
    server,
    count: () => server.count('items'),
    read: async () => Object.values(await server.documents<Item>('items')),
  });
});

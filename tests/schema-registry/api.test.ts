import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { SchemaRegistryClient } from '@naru/schema-registry';
import { startCluster, type TestCluster } from '@naru/testing';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { readTopic } from '../connect/read-topic.ts';
import { freePort } from '../harness/ports.ts';
import { call, record, startRegistry, type TestRegistry } from './harness.ts';

let cluster: TestCluster;
let registry: TestRegistry;
let client: Client;
beforeAll(async () => {
  cluster = await startCluster({ brokers: 1 });
  registry = await startRegistry(cluster.bootstrapServers);
  client = new Client({ bootstrapServers: cluster.bootstrapServers });
});
afterAll(async () => {
  await client?.close();
  await registry?.[Symbol.asyncDispose]();
  await cluster?.stop();
});

const api = (request: string, body?: unknown) => call(registry.url, request, body);
const codeOf = async (request: string, body?: unknown) => (await api(request, body)).error_code;
const add = (subject: string, schema: object) => api(`POST /subjects/${subject}/versions`, schema);
const note = { name: 'note', type: 'string' };
const optionalNote = { ...note, default: '' };

test('a schema has one id in all subjects and spellings', async () => {
  const schema = record('Order', note);
  const { id, guid } = await add('a%2Fb', schema);
  const respelled = {
    schema: '{ "fields": [{ "type": {"type":"string"}, "name": "note" }], "name": "Order", "type": "record" }',
  };
  expect(await add('a%2Fb', respelled)).toMatchObject({ id, version: 1 });
  expect(await add('__proto__', respelled)).toMatchObject({ id });
  const version = {
    subject: 'a/b',
    version: 1,
    id,
    guid,
    schemaType: 'AVRO',
    ...schema,
    ts: expect.closeTo(Date.now(), -7),
    deleted: false,
  };
  expect(await api(`GET /schemas/ids/${id}`)).toEqual({ ...version, id: undefined });
  expect(await api(`GET /schemas/ids/${id}?subject=__proto__`)).toMatchObject({ subject: '__proto__' });
  expect(await api('POST /subjects/a%2Fb', respelled)).toEqual(version);
  expect(await api('GET /subjects/a%2Fb/versions/latest')).toEqual(version);
  expect(await api('GET /schemas?subjectPrefix=a/')).toEqual([version]);
  expect(await api(`GET /schemas/guids/${guid}`)).toEqual({ guid, schemaType: 'AVRO', ...schema });
  expect(await api(`GET /schemas/ids/${id}/schema`)).toEqual(JSON.parse(schema.schema));
  expect(await api(`GET /schemas/ids/${id}/subjects`)).toEqual(['a/b', '__proto__']);
  expect(await api(`GET /schemas/ids/${id}/versions?offset=1&limit=1`)).toEqual([{ subject: '__proto__', version: 1 }]);
  expect(await codeOf('GET /subjects/a%2Fb/versions/2')).toBe(40402);
  expect(await codeOf('POST /subjects/a%2Fb', record('Other'))).toBe(40403);
});

test('the level selects the direction and the versions that are compared', async () => {
  await add('levels', record('L'));
  expect(await add('levels', record('L', note))).toEqual({
    error_code: 40901,
    message: expect.stringContaining(
      'L.note: the field is missing in version 1, so it needs a default in the new schema',
    ),
  });
  await add('levels', record('L', optionalNote));
  const candidates = [note, { ...optionalNote, type: ['string', 'null'] }].map((field) => record('L', field));
  for (const [compatibility, ...expected] of [
    ['BACKWARD', true, true],
    ['BACKWARD_TRANSITIVE', false, true],
    ['FORWARD', true, false],
    ['FULL_TRANSITIVE', false, false],
    ['NONE', true, true],
  ]) {
    expect(await api('PUT /config/levels', { compatibility })).toEqual({ compatibility });
    const results = await Promise.all(
      candidates.map((one) => api('POST /compatibility/subjects/levels/versions', one)),
    );
    expect(results.map((result) => result.is_compatible)).toEqual(expected);
  }
  expect(await api('DELETE /config/levels')).toEqual({ compatibilityLevel: 'NONE' });
  expect(await api('GET /config/levels?defaultToGlobal=true')).toEqual({ compatibilityLevel: 'BACKWARD' });
});

test('a deletion is soft before it is permanent, and respects references', async () => {
  const { id } = await add('part', record('Part'));
  const references = [{ name: 'Part', subject: 'part', version: -1 }];
  const whole = await add('whole', { ...record('Whole', { name: 'part', type: 'Part' }), references });
  expect(await api('GET /subjects/part/versions/1/referencedby')).toEqual([whole.id]);
  expect(await codeOf('DELETE /subjects/part')).toBe(42206);
  expect(await codeOf('DELETE /subjects/whole?permanent=true')).toBe(40405);
  expect(await api('DELETE /subjects/whole')).toEqual([1]);
  expect(await codeOf('DELETE /subjects/whole')).toBe(40404);
  expect(await api('GET /subjects?deletedOnly=true')).toEqual(['whole']);
  expect(await codeOf('DELETE /subjects/part/versions/1?permanent=true')).toBe(40407);
  expect(await api('DELETE /subjects/part/versions/latest')).toBe(1);
  expect(await codeOf('DELETE /subjects/part/versions/1')).toBe(40406);
  expect(await api(`GET /schemas/ids/${id}`)).toMatchObject(record('Part'));
  expect(await add('part', record('Part'))).toMatchObject({ id, version: 2 });
  expect(await codeOf('DELETE /subjects/part/versions/1?permanent=true')).toBe(42206);
  expect(await api('DELETE /subjects/whole?permanent=true')).toEqual([1]);
  expect(await codeOf(`GET /schemas/ids/${whole.id}`)).toBe(40403);
});

test('the mode IMPORT keeps ids and versions, and READONLY rejects changes', async () => {
  const imported = { ...record('Imported'), id: 500, version: 7 };
  expect((await add('moved', imported)).error_code).toBe(42205);
  await api('PUT /mode/moved', { mode: 'IMPORT' });
  expect(await add('moved', imported)).toMatchObject(imported);
  for (const conflict of [{ id: 500, version: 8 }, { id: 501, version: 7 }, {}]) {
    expect((await add('moved', { ...record('Another'), ...conflict })).error_code).toBe(42205);
  }
  await api('PUT /mode/moved', { mode: 'READONLY' });
  expect(await codeOf('DELETE /subjects/moved')).toBe(42205);
  expect(await codeOf('PUT /mode', { mode: 'IMPORT' })).toBe(42205);
  expect(await add('moved', record('Imported'))).toMatchObject(imported);
  expect(await api('DELETE /mode/moved')).toEqual({ mode: 'READONLY' });
  expect(await add('moved', record('Imported', optionalNote))).toMatchObject({ id: 501, version: 8 });
});

test('a producer that does not know the metadata of a version finds that version', async () => {
  const { id } = await add('contract', { ...record('C'), metadata: { properties: { owner: 'billing' } } });
  expect(await add('contract', record('C'))).toMatchObject({ id });
  expect(await api('POST /subjects/contract', record('C'))).toMatchObject({ id });
  expect(await api('GET /subjects/contract/metadata?key=owner&value=billing')).toMatchObject({ id });
});

const post = 'POST /subjects/bad/versions';
test.each<[string, number, string, unknown?]>([
  ['GET /subjects/bad/versions', 40401, 'not found'],
  ['GET /subjects/bad/versions/0', 42202, 'latest'],
  ['GET /config/bad', 40408, 'global'],
  ['GET /mode/bad', 40409, 'global'],
  ['GET /subjects/:.other:a/versions', 42208, 'contexts'],
  ['PUT /config', 42203, 'FULL_TRANSITIVE', { compatibility: 'SIDEWAYS' }],
  ['PUT /config/bad', 42203, 'alias', { alias: 'other' }],
  ['PUT /mode', 42204, 'IMPORT', null],
  [post, 42201, 'must be a string', { schema: { type: 'string' } }],
  [post, 42201, 'PROTOBUF', { schema: '<a/>', schemaType: 'XML' }],
  [post, 42201, 'register it first', { schema: '"A"', references: [{ name: 'A', subject: 'none', version: 1 }] }],
  [post, 42209, 'longer than', { schema: `"${'a'.repeat(1_000_000)}"` }],
  [post, 42209, 'too large', record('Big', { ...note, doc: '"'.repeat(400_000) })],
])('%s fails with %i: %s', async (request, code, text, body) => {
  expect(await api(request, body)).toEqual({ error_code: code, message: expect.stringContaining(text) });
});

test('a comparison that would not end is interrupted', async () => {
  const json = (schema: object) => ({ schemaType: 'JSON', schema: JSON.stringify(schema) });
  await add('slow', json({ const: `${'a'.repeat(60)}b` }));
  expect((await add('slow', json({ pattern: '^(a+)+$' }))).message).toContain('too complex');
});

test("a topic in Confluent's format is read and continued", async () => {
  const topic = 'taken-over';
  await client
    .admin()
    .createTopics([{ name: topic, partitions: 1, configs: { 'cleanup.policy': 'compact' } }])
    .orThrow();
  const schemaRecord = (subject: string, id: number, schema: string) => [
    JSON.stringify({ keytype: 'SCHEMA', subject, version: 1, magic: 1 }),
    JSON.stringify({ subject, version: 1, id, schema, deleted: false }),
  ];
  const records = [
    ['{"keytype":"NOOP","magic":0}'],
    schemaRecord('kept', 21, '"int"'),
    schemaRecord('gone', 22, '"long"'),
    schemaRecord('damaged', 23, ''),
    ['not JSON', ''],
    ['{"keytype":"DELETE_SUBJECT","subject":"gone","magic":0}', '{"subject":"gone","version":1}'],
    ['{"keytype":"CONFIG","subject":null,"magic":0}', '{"compatibilityLevel":"FULL"}'],
  ];
  await client.producer().sendMany(records.map(([key, value = null]) => ({ topic, key, value })));
  await using other = await startRegistry(`PLAINTEXT://${cluster.bootstrapServers}`, {
    'kafkastore.topic': topic,
    debug: false,
  });
  expect(await call(other.url, 'GET /subjects')).toEqual(['kept']);
  expect(await call(other.url, 'GET /config')).toEqual({ compatibilityLevel: 'FULL' });
  expect(await (await fetch(`${other.url}/metrics`)).text()).toContain('naru_schema_registry_invalid_records_total 2');
  await call(other.url, 'POST /subjects/new/versions', { schema: '"string"' });
  const consumer = client.consumer();
  consumer.assign([{ topic, partition: 0 }]);
  consumer.seek({ topic, partition: 0 }, records.length + 1);
  const [written] = await consumer.poll(30_000);
  expect([written?.key, written?.value].map(String)).toEqual(schemaRecord('new', 24, '"string"'));
});

test('deletions hold in a compacted copy of a topic whose keys have other spellings', async () => {
  const create = async (name: string, records: Iterable<readonly (string | null)[]>) => {
    await client
      .admin()
      .createTopics([{ name, partitions: 1, configs: { 'cleanup.policy': 'compact' } }])
      .orThrow();
    await client.producer().sendMany([...records].map(([key, value = null]) => ({ topic: name, key, value })));
    return startRegistry(cluster.bootstrapServers, { 'kafkastore.topic': name });
  };
  const schema = (id: number) => JSON.stringify({ id, schema: `{"type":"fixed","name":"F","size":${id}}` });
  await using first = await create('spelled', [
    ['{"keytype":"SCHEMA","subject":"a","version":1,"magic":0}', schema(1)],
    ['{"subject": "\\u0061", "version": 1, "magic": 1, "keytype": "SCHEMA"}', schema(1)],
    ['{"subject":"a","magic":0,"keytype":"CONFIG"}', '{"compatibilityLevel":"NONE"}'],
    ['{"subject":"a","magic":0,"keytype":"MODE"}', '{"mode":"READWRITE"}'],
    ['{"keytype":"CONFIG","subject":null,"magic":0}', '{"compatibilityLevel":"FULL"}'],
    // An earlier release has deleted these two, and has registered the second again.
    ...['b', 'c'].flatMap((subject) => [
      [`{"keytype":"SCHEMA","subject":"${subject}","version":1,"magic":0}`, schema(2)],
      [`{"keytype":"SCHEMA","subject":"${subject}","version":1,"magic":1}`, null],
    ]),
    ['{"keytype":"SCHEMA","subject":"c","version":1,"magic":1}', schema(3)],
  ]);
  for (const path of ['/subjects/a', '/subjects/a?permanent=true', '/config']) await call(first.url, `DELETE ${path}`);
  const latest = new Map<string, string>();
  for (const { key, value } of await readTopic(client, 'spelled')) {
    latest.delete(String(key));
    if (value !== null) latest.set(String(key), String(value));
  }
  expect([...latest.keys()].filter((key) => /CONFIG|MODE/.test(key))).toEqual([]);
  await using second = await create('compacted', latest);
  expect(await call(second.url, 'GET /subjects?deleted=true')).toEqual(['c']);
  expect(await call(second.url, 'GET /subjects/c/versions/1')).toMatchObject({ id: 3 });
});

test('the server does not start with a wrong topic, wrong settings or no brokers', async () => {
  const start = (settings: Record<string, unknown>) => startRegistry(cluster.bootstrapServers, settings);
  await client
    .admin()
    .createTopics([
      { name: 'expiring', partitions: 1 },
      { name: 'wide', partitions: 2 },
    ])
    .orThrow();
  await expect(start({ 'kafkastore.topic': 'expiring' })).rejects.toThrow('cleanup.policy=compact');
  await expect(start({ 'kafkastore.topic': 'wide' })).rejects.toThrow('one partition');
  await expect(start({ 'kafkastore.topik': 'a', 'authentication.method': 'BASIC' })).rejects.toThrow(
    /kafkastore.topic.*rest.users.file/s,
  );
  const unreachable = {
    'kafkastore.bootstrap.servers': `127.0.0.1:${await freePort()}`,
    'kafkastore.init.timeout.ms': 200,
  };
  await expect(start(unreachable)).rejects.toThrow("check 'kafkastore.bootstrap.servers'");
});

test('the client uses TLS and authentication, and the next URL after a failure', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'naru-registry-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const authority = new CertificateAuthority('Test');
  const { certificate, key } = authority.issue({ subject: [['CN', 'registry']], names: ['127.0.0.1'] });
  writeFileSync(join(folder, 'server.pem'), key + certificate);
  writeFileSync(join(folder, 'users'), 'alice=se:cret\n');
  await using secure = await startRegistry(cluster.bootstrapServers, {
    listeners: 'https://127.0.0.1:0',
    'ssl.keystore.location': join(folder, 'server.pem'),
    'rest.users.file': join(folder, 'users'),
    'rest.bearer.token': 'token',
  });
  const base = { schemaRegistryUrl: `http://127.0.0.1:${await freePort()},${secure.url}`, maxRetries: 0 };
  const trust = { 'schema.registry.ssl.truststore.certificates': authority.certificate };
  const level = (settings: object) => new SchemaRegistryClient({ ...base, ...settings }).compatibility();
  expect(await level({ ...trust, basicAuthUserInfo: 'alice:se:cret' })).toBe('BACKWARD');
  expect(await level({ ...trust, bearerAuthToken: 'token' })).toBe('BACKWARD');
  await expect(level({ ...trust, basicAuthUserInfo: 'alice:wrong' })).rejects.toMatchObject({
    status: 401,
    retriable: false,
  });
  await expect(level({ bearerAuthToken: 'token' })).rejects.toThrow(/certificate/);
});

// The schemas that Confluent's registry accepts, and those that it takes to be the same.
import type { Schema } from '@naru/schema-registry';
import { compileFormat } from '@naru/schema-registry/codecs';
import { beforeEach, expect, test } from 'vitest';
import { MemoryApi } from './memory-api.ts';

let api: MemoryApi;
beforeEach(() => {
  api = new MemoryApi();
});

const record = (name: string, ...fields: object[]) => ({ type: 'record', name, fields });
const avro = (...fields: object[]): Schema => ({ schema: JSON.stringify(record('n.R', ...fields)) });
const field = (text: string): Schema => ({ schema: `{"type":"record","name":"R","fields":[{"name":"a",${text}}]}` });
const proto = (text: string): Schema => ({ schemaType: 'PROTOBUF', schema: `syntax = "proto3"; ${text}` });
const json = (schema: object): Schema => ({ schemaType: 'JSON', schema: JSON.stringify(schema) });
const formatOf = ({ schemaType = 'AVRO', schema }: Schema) =>
  compileFormat(schemaType, { text: schema, dependencies: new Map() });
const oneof = 'oneof k { string a = 1; int32 b = 2; }';

test.each([
  [field('"type":"double","default":0.00'), field('"type":"double","default":0.0')],
  [field('"type":{"type":"string","doc":"d"}'), field('"type":"string"')],
  [
    field('"type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}'),
    field('"type":{"type":"bytes","scale":2,"precision":4,"logicalType":"decimal"}'),
  ],
  [proto(`message M { string c = 3; ${oneof} }`), proto(`message M { ${oneof} /* d = 4; */ string c = 3; }`)],
  [
    { schema: '"int"', metadata: { sensitive: ['a', 'b'] } },
    { schema: '"int"', metadata: { tags: {}, properties: null, sensitive: ['b', 'a'] } },
  ],
])('two spellings have one id, unless each has received its own: %j', (first, second) => {
  api.store('s', 1, first);
  expect([api.lookup('s', second).id, api.register('s', second).version, api.register('t', second).id]).toEqual([
    1, 1, 1,
  ]);
  api.store('s', 2, second);
  expect([first, second].map((one) => api.register('s', one).id)).toEqual([1, 2]);
  expect([first, second].map((one, i) => api.register(`new${i}`, one).id)).toEqual([1, 2]);
});

test('documentation, aliases, properties and the last digit of a default make another Avro schema', () => {
  const changes = [
    '"doc":"d"',
    '"doc":"e"',
    '"aliases":["b"]',
    '"x":1',
    '"x":1.0',
    '"default":9007199254740992',
    '"default":9007199254740993',
  ];
  expect(changes.map((text) => api.register('s', field(`"type":"long",${text}`)).id)).toEqual([1, 2, 3, 4, 5, 6, 7]);
});

test('normalization gives reordered Protobuf fields one id in all subjects', () => {
  api.call('PUT /config/:subject?', '', { normalize: true });
  const bodies = ['int32 a = 1; int32 b = 2;', 'int32 b = 2; int32 a = 1;'];
  expect(bodies.map((body, i) => api.register(`s${i}`, proto(`message M { ${body} }`)).id)).toEqual([1, 1]);
});

test('an Avro schema with a reference is found with that type inline', () => {
  api.register('part', { schema: JSON.stringify(record('n.S')) });
  const references = [{ name: 'n.S', subject: 'part', version: 1 }];
  api.register('s', { ...avro({ name: 'a', type: 'S' }), references });
  const inline = avro({ name: 'a', type: record('S') });
  for (const found of [api.lookup('s', inline), api.register('s', inline)])
    expect(found).toMatchObject({ version: 1, references });
  expect(api.register('other', inline)).toMatchObject({
    id: 3,
    schema: api.call('GET /schemas/ids/:id', 'id=2&format=resolved').schema,
  });
});

test("a schema with metadata has Confluent's GUID, and keeps the one of release 0.3.0", () => {
  api.store('s', 1, { schema: '"int"', metadata: { properties: { owner: 'a' } } });
  const guid = '0a86a384-7387-a570-6923-702313123df7';
  for (const given of [guid, 'a5cc87b2-ec44-9d1c-82f8-b697566129c0']) {
    expect(api.call('GET /schemas/guids/:guid', `guid=${given}`)).toMatchObject({ guid, schema: '"int"' });
  }
  api.store('t', 1, { schema: '"long"', md5: Buffer.alloc(16, 0x11).toString('base64') });
  api.call('DELETE /subjects/:subject', 'subject=t');
  expect(api.call('GET /schemas/ids/:id', 'id=2').guid).toBe('11111111-1111-1111-1111-111111111111');
});

test('confluent:version need not be sent, and follows the versions that inherit it', () => {
  const stating = (version: string) => ({ metadata: { properties: { 'confluent:version': version } } });
  api.store('s', 1, { schema: '"int"', ...stating('1') });
  expect(api.register('s', { schema: '"long"' })).toMatchObject(stating('2'));
  expect(['"int"', '"long"'].map((schema) => api.register('s', { schema }).version)).toEqual([1, 2]);
  expect(api.register('s', { schema: '"long"', ...stating('3') })).toMatchObject({ id: 3, version: 3 });
});

test.each([
  ['my-db.public.R', 0, 'invalid name'],
  ['R', '0', 'not a valid int'],
])('the name %s with the default %j is rejected only in a new schema', async (name, value, problem) => {
  const of = (...parts: [string, unknown]) => ({
    schema: JSON.stringify(record(parts[0], { name: 'a', type: 'int', default: parts[1] })),
  });
  const schema = of(name, value);
  expect(() => api.register('s', schema)).toThrow(problem);
  api.store('s', 1, schema);
  expect([api.register('s', schema).id, api.isCompatible('s', of('R', 0))]).toEqual([1, true]);
  expect((await formatOf(schema)).decode(Buffer.of(2))).toEqual({ a: 1 });
  const config = { validateNewSchemas: false };
  expect(api.call('PUT /config/:subject?', 'subject=lenient', config)).toEqual(config);
  api.call('PUT /mode/:subject?', 'subject=imported', { mode: 'IMPORT' });
  expect([api.register('lenient', schema).id, api.register('imported', { ...schema, id: 9 }).id]).toEqual([1, 9]);
});

test('a config is rejected by the name of its field, and modes are deleted recursively', () => {
  expect(() => api.call('PUT /config/:subject?', '', { validateFields: true })).toThrow('validateFields');
  expect(() => api.apply({ keytype: 'CONFIG' }, { defaultMetadata: {} })).toThrow('defaultMetadata');
  api.call('PUT /mode/:subject?', 'subject=s', { mode: 'READONLY' });
  api.call('DELETE /mode/:subject?', 'recursive=true');
  expect(() => api.call('GET /mode/:subject?', 'subject=s')).toThrow('global mode');
});

const pair = (a: unknown, b: unknown) => avro({ name: 'a', type: a }, { name: 'b', type: b });
const both = [
  { a: {}, b: {} },
  { a: {}, b: 1 },
] as const;
const stray = (type: string) =>
  json({ type: 'array', $ref: '#/definitions/e', definitions: { e: { type: 'object', properties: { a: { type } } } } });
const $schema = 'https://json-schema.org/draft/2020-12/schema';
const list = { $id: 'list', items: { $dynamicRef: '#item' }, $defs: { any: { $dynamicAnchor: 'item' } } };

test.for<[Schema, valid: unknown, invalid: unknown]>([
  [pair(record('S'), { type: 'S' }), ...both],
  [pair('S', record('S')), ...both],
  [pair(record('S'), record('S')), ...both],
  [pair({ ...record('S'), namespace: '' }, 'S'), ...both],
  [field('"type":"double", /* comment */ "default":"NaN"'), { a: 1 }, { a: 'NaN' }],
  [
    proto('import "confluent/type/variant.proto"; message M { confluent.type.Variant v = 1; }'),
    { v: { metadata: Buffer.of(1), value: Buffer.of(2) } },
    { v: 1 },
  ],
  [json({ properties: { a: { type: 'object' } } }), { a: {} }, { a: new Date(0) }],
  [json({ minProperties: 1 }), { a: 1 }, { a: undefined }],
  [json({ maximum: 1 }), 1, 2n ** 60n],
  [json({ pattern: '^\\p{L}+$' }), 'Seoul', 'p{L}'],
  [json({ pattern: '^.$' }), '😀', 'ab'],
  [json({ pattern: '(?i)^ab$' }), 'aB', 'ac'],
  [json({ pattern: '^[a-z]++$' }), 'ab', 'a1'],
  [json({ pattern: '^a++(b)\\1' }), 'abb', 'aba'],
  [json({ pattern: '^[^][[]\\-{$' }), '\n[-{', '[-{'],
  [json({ nullable: true, enum: [1, 1], required: ['a', 'a'], examples: 'x' }), 1, 2],
  [json({ type: 'string', nullable: true }), null, 1],
  [json({ minimum: 1, exclusiveMinimum: true }), 2, 1],
  [json({ properties: { a: { $id: 'x', type: 'string' }, b: { $id: 'x' } } }), { b: 1 }, { a: 1 }],
  [json({ $schema, $ref: $schema }), { items: { type: 'string' } }, { items: { type: 'text' } }],
  [json({ $ref: 'http://json-schema.org/draft-07/schema#' }), { type: 'string' }, { type: 'text' }],
  [stray('string'), { a: '' }, { a: 1 }],
  [json({ $schema, maximum: 1, $ref: '#/$defs/e', $defs: { e: {} } }), 1, 2],
  [json({ $schema, items: [{ type: 'string' }] }), ['', 1], [1]],
  [json({ $schema, $ref: 'list', $defs: { list, text: { $dynamicAnchor: 'item', type: 'string' } } }), [''], [1]],
])('the registry accepts, and the serdes use, %j', async ([schema, valid, invalid]) => {
  for (const text of [schema.schema, String(api.register('s', schema).schema)]) {
    const format = await formatOf({ ...schema, schema: text });
    expect(format.decode(Buffer.from(format.encode(valid)))).toEqual(valid);
    expect(() => format.encode(invalid)).toThrow('must');
  }
});

test.each([
  [json({ $ref: '#' }), 'itself'],
  [json({ pattern: '\\p{InGreek}' }), 'InGreek'],
  [json({ $schema, minContains: 'a' }), 'must be a number'],
  [pair(record('S'), { type: 'fixed', name: 'S', size: 1 }), 'two different definitions'],
])('the registry rejects what the serdes cannot use: %j', async (schema, problem) => {
  expect(() => api.register('s', schema)).toThrow(problem);
  await expect(formatOf(schema)).rejects.toThrow(problem);
});

test('a keyword beside $ref does not hide a change in draft 7', () => {
  api.register('s', stray('string'));
  expect(['string', 'integer'].map((type) => api.isCompatible('s', stray(type)))).toEqual([true, false]);
});

test('a descriptor keeps nested extensions and bytes in its options', () => {
  const text = String.raw`syntax = "proto2"; package a; import "google/protobuf/descriptor.proto";
    message M { optional bytes b = 1 [(a.field).string.(a.rule) = true, (a.field).string.prefix = "\x89P"]; }
    message R { optional R string = 1; optional bytes prefix = 2; extensions 9; }
    extend R { optional bool rule = 9; }
    extend google.protobuf.FieldOptions { optional R field = 1159; }`;
  // The output of `buf build` for that text.
  const descriptor =
    'CgdhLnByb3RvEgFhGiBnb29nbGUvcHJvdG9idWYvZGVzY3JpcHRvci5wcm90byIeCgFNEhkKAWIYASABKAxCC7pICAoGSAESAolQUgFiIj8KAVISHAoGc3RyaW5nGAEgASgLMgQuYS5SUgZzdHJpbmcSFgoGcHJlZml4GAIgASgMUgZwcmVmaXgqBAgJEAo6GAoEcnVsZRIELmEuUhgJIAEoCFIEcnVsZTo6CgVmaWVsZBIdLmdvb2dsZS5wcm90b2J1Zi5GaWVsZE9wdGlvbnMYhwkgASgLMgQuYS5SUgVmaWVsZA==';
  const { id, schema } = api.register('s', { schemaType: 'PROTOBUF', schema: descriptor });
  expect(schema).toContain(String.raw`{ string: { prefix: "\211P", [a.rule]: true } }`);
  expect(api.lookup('s', { schemaType: 'PROTOBUF', schema: text }).id).toBe(id);
});

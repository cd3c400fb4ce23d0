import { Ajv } from 'ajv';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { builtInFiles } from '../formats/protobuf-built-in.ts';
import type { SchemaType } from '../schema.ts';
import { jsonRules } from './json-schema.ts';
import { ParsedSchema } from './parsed-schema.ts';

function parse(schemaType: SchemaType, schema: unknown): ParsedSchema {
  return new ParsedSchema(
    { schemaType, schema: schemaType === 'PROTOBUF' ? String(schema) : JSON.stringify(schema) },
    new Map(),
  ).checked();
}

function problemsOf(type: SchemaType, writer: unknown, reader: unknown): string[] {
  return parse(type, reader).problemsReading(parse(type, writer), { reader: 'new', writer: 'old' });
}

function testChanges(type: SchemaType, changes: [writer: unknown, reader: unknown, problem?: string][]): void {
  test.for(changes)('%j is read as %j', ([writer, reader, problem]) => {
    expect(problemsOf(type, writer, reader)).toEqual(problem ? [expect.stringContaining(problem)] : []);
  });
}

const record = (...fields: object[]) => ({ type: 'record', name: 'R', fields });
const message = (body: string, syntax = 3) => `syntax = "proto${syntax}"; message M { ${body} }`;

describe("a logical type's meaning", () => {
  const long = (logicalType: string) => ({ type: 'long', logicalType });
  const decimal = (scale: number, precision = 10) => ({ type: 'bytes', logicalType: 'decimal', scale, precision });
  const [millis, micros] = ['io.debezium.time.Timestamp', 'io.debezium.time.MicroTimestamp'];
  testChanges('AVRO', [
    [long('timestamp-millis'), ['null', long('timestamp-micros')], 'timestamp-millis in old and timestamp-micros'],
    [long('time-micros'), long('timestamp-micros'), 'use a new field'],
    [long('timestamp-micros'), long('local-timestamp-micros'), 'use a new field'],
    [{ type: 'int', logicalType: 'date' }, long('timestamp-millis'), 'date in old'],
    [{ type: 'long', 'connect.name': millis }, { type: 'long', 'connect.name': micros }, millis],
    [decimal(2), decimal(4), 'scale 2 in old'],
    [decimal(2), 'string', 'string in new'],
    ['bytes', decimal(2), 'bytes in old'],
    [decimal(2), decimal(2, 20)],
    ['long', long('timestamp-millis')],
    [{ type: 'long', 'connect.name': micros }, long('timestamp-micros')],
    [{ type: 'string', logicalType: 'uuid' }, 'string'],
  ]);

  const field = (name: string) =>
    `syntax = "proto3"; import "confluent/meta.proto";
    message M { int64 a = 1 [(confluent.field_meta) = { params: [{ key: "connect.name", value: "${name}" }] }]; }`;
  testChanges('PROTOBUF', [
    [field(millis), field(micros), millis],
    [message('int64 a = 1;'), field(micros)],
  ]);

  const title = 'org.apache.kafka.connect.data.Decimal';
  const scaled = (type: string, scale: string) => ({ type, title, 'connect.parameters': { scale } });
  const optional = (name: string) => ({ oneOf: [{ type: 'null' }, { type: 'integer', title: name }] });
  testChanges('JSON', [
    [optional(millis), optional(micros), millis],
    [optional(millis), optional(millis)],
    [scaled('string', '2'), scaled('string', '4'), 'scale 2 in old'],
    [scaled('number', '2'), scaled('number', '4')],
  ]);
});

describe('Avro', () => {
  const enumOf = (...symbols: string[]) => ({ type: 'enum', name: 'E', symbols });
  const list = (type: string) => record({ name: 'next', type: ['null', 'R'] }, { name: 'n', type });
  testChanges('AVRO', [
    [['int', 'long'], 'double'],
    [['null', 'int'], 'int', 'old writes null, but new reads int'],
    [{ type: 'map', values: 'long' }, { type: 'map', values: 'int' }, 'value[]: old writes long'],
    [list('int'), list('long')],
    [list('long'), list('int'), 'R.n'],
    [record(), record({ name: 'a', type: ['string', 'null'], default: null })],
    [record(), record({ name: 'a', type: 'string', default: null }), 'needs a default'],
    [record({ name: 'a', type: 'int' }), record({ name: 'b', type: 'int', aliases: ['a'] })],
    [record(), { ...record(), name: 'S' }, 'needs an alias'],
    [record(), { ...record(), name: 'S', aliases: ['R'] }],
    [record(), { ...record(), namespace: 'moved' }],
    [enumOf('A', 'B'), enumOf('A'), 'symbols B'],
    [enumOf('A', 'B'), { ...enumOf('A'), default: 'A' }],
    [{ type: 'fixed', name: 'F', size: 1 }, { type: 'fixed', name: 'F', size: 2 }, 'size'],
  ]);

  test('the stored text keeps all digits and properties', () => {
    const fields = '"fields":[{"name":"n","type":"long","default":9223372036854775807,"x":1.0}]';
    const parsed = new ParsedSchema({ schema: `\uFEFF{ "name": "a.R", ${fields}, "type": "record" }` }, new Map());
    expect(parsed.text(false)).toBe(`{"type":"record","name":"R","namespace":"a",${fields}}`);
  });
});

describe('Protobuf', () => {
  const pair = 'int32 a = 1; int32 b = 2;';
  testChanges('PROTOBUF', [
    [message(pair), message('uint64 renamed = 1; M c = 3;')],
    [message(pair), message('sint32 a = 1;'), 'M.a = 1: the type is int32 in old and sint32 in new'],
    [message(pair), message('repeated int32 a = 1;'), 'repeated int32'],
    [message('string a = 1;'), message('repeated bytes a = 1;')],
    [message('map<string, M> a = 1;'), message('map<int32, M> a = 1;'), 'map<int32, M>'],
    [message('message N {}'), message(''), 'M.N: the message is missing'],
    [message('int32 a = 1;'), message(`oneof o { ${pair} }`)],
    [message(pair), message(`oneof o { ${pair} }`), 'keeps only one'],
    [message(`oneof o { ${pair} }`), message('oneof p { int32 a = 1; }'), 'the field b is missing'],
    [message('', 2), message('required int32 a = 1;', 2), 'required in new'],
    ['package a; message M {}', 'package b; message M {}', 'package'],
  ]);

  test.each([
    message('optional M a = 1; map<int64, E> b_c = 2; oneof o { bytes d = 3 [json_name = "x"]; } enum E { A = 0; }'),
    message('required int64 a = 1 [default = 9223372036854775807]; reserved 5 to max; reserved "b"; extensions 3;', 2),
    `option optimize_for = SPEED; message M { extensions 3; } extend M { optional string e = 3 [default = "\\""]; }
     service S { rpc Call(stream M) returns (M) { option deprecated = true; } }`,
    'edition = "2023"; message M { int32 a = 1 [features.field_presence = IMPLICIT]; reserved b; }',
    `${[...builtInFiles.keys()].map((name) => `import public "${name}";`).join('')} message M {}`,
  ])('a file and its descriptor are the same schema: %#', (text) => {
    const file = parse('PROTOBUF', text);
    expect(parse('PROTOBUF', file.formatted('serialized')).fingerprint(false)).toBe(file.fingerprint(false));
  });

  test('the order of fields matters only without normalization, and options always matter', () => {
    const files = [pair, 'int32 b = 2; int32 a = 1;', `${pair} option (x) = 1;`].map((body) =>
      parse('PROTOBUF', message(body)),
    );
    expect([false, true].map((flag) => new Set(files.map((file) => file.fingerprint(flag))).size)).toEqual([3, 2]);
  });
});

describe('JSON Schema', () => {
  const text = { type: 'string' };
  const closed = (properties: object, required?: string[]) => ({ properties, required, additionalProperties: false });
  const tree = (type: string) => ({ $ref: '#/$defs/t', $defs: { t: closed({ next: { $ref: '#' }, n: { type } }) } });
  testChanges('JSON', [
    [closed({}), closed({ a: text })],
    [{}, { properties: { a: text } }, 'lacks "additionalProperties": false'],
    [closed({ a: text }), closed({}), '$.a: old permits it'],
    [closed({}), closed({ a: text }, ['a']), 'required in new'],
    [closed({}), closed({ a: { ...text, default: '' } }, ['a'])],
    [{ type: ['string', 'null'] }, { oneOf: [{ type: 'null' }, text] }],
    [{ enum: ['a', 'b'] }, { enum: ['a'] }, 'permits "b"'],
    [{ maxLength: 5 }, { maxLength: 4 }, 'maxLength'],
    [tree('integer'), tree('number')],
    [tree('number'), tree('integer'), '.n: old permits the type number'],
  ]);

  const scalars = [null, 0, 1, 1.5, 2, '', 'a', 'ab'];
  const values = [
    [],
    {},
    ...scalars.flatMap((one) => [one, [one], [1, one], { a: one }, { b: one }, { a: 1, b: one }]),
  ];
  const { schema } = fc.letrec<{ schema: object; keyword: object }>((tie) => ({
    schema: fc.array(tie('keyword'), { maxLength: 2 }).map((keywords) => Object.assign({}, ...keywords)),
    keyword: fc.oneof(
      { maxDepth: 2 },
      fc.constantFrom<object>(
        ...['object', 'array', 'string', 'number', 'integer'].map((type) => ({ type })),
        ...['minimum', 'exclusiveMaximum', 'multipleOf', 'minLength', 'maxItems'].map((name) => ({ [name]: 1 })),
        ...[{ enum: [1, 'a'] }, { required: ['a'] }, { additionalProperties: false }, { dependencies: { a: ['b'] } }],
      ),
      fc
        .tuple(tie('schema'), tie('schema'))
        .chain(([a, b]) =>
          fc.constantFrom<object>(
            ...['anyOf', 'allOf', 'items'].map((name) => ({ [name]: [a, b] })),
            ...['not', 'items', 'contains', 'additionalProperties'].map((name) => ({ [name]: a })),
            ...[{ properties: { a, b } }, { patternProperties: { a } }, { if: a, else: b }],
          ),
        ),
    ),
  }));

  test('a schema can read itself, and a compatible reader accepts the values of the writer', () => {
    const ajv = new Ajv({ strict: false, validateSchema: false, allErrors: true });
    const parsed = (json: object) => jsonRules.parse(JSON.stringify(json), new Map());
    const compare = (writer: object, reader: object) =>
      jsonRules.compare(parsed(reader), parsed(writer), { reader: '', writer: '' });
    const holds = fc.property(schema, schema, (writer, change) => {
      const reader = { ...writer, ...change };
      expect(compare(reader, reader)).toEqual([]);
      if (compare(writer, reader).length > 0) return;
      expect(values.filter((value) => ajv.validate(writer, value) && !ajv.validate(reader, value))).toEqual([]);
    });
    fc.assert(holds);
  });
});

test.each<[SchemaType, string, unknown]>([
  ['AVRO', 'undefined type name', record({ name: 'a', type: 'Missing' })],
  ['AVRO', 'default', record({ name: 'a', type: ['null', 'long'], default: true })],
  ['AVRO', 'name', { type: 'record', fields: [] }],
  ['JSON', 'nested more than', JSON.parse(`${'{"not":'.repeat(300)}{}${'}'.repeat(300)}`)],
  ['JSON', '#/type must be', { type: 'text' }],
  ['JSON', 'regular expression', { properties: { a: { pattern: '(' } } }],
  ['JSON', 'fetches nothing', { $ref: 'https://schemas.invalid/a.json' }],
  ['PROTOBUF', 'add a reference', 'import "package.json";'],
  ['PROTOBUF', 'number 0', message('int32 a = 0;')],
  ['PROTOBUF', 'depth', `${'message M {'.repeat(500)}${'}'.repeat(500)}`],
  ['PROTOBUF', 'neither', 'nonsense'],
])('an invalid %s schema is rejected: %s', (type, problem, schema) => {
  expect(() => parse(type, schema)).toThrow(problem);
});

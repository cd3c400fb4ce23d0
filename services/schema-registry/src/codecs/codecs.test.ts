import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { SchemaType } from '../schema.ts';
import { compileFormat } from './codecs.ts';
import type { Format } from './format.ts';
import { readFrame, writeFrame } from './framing.ts';

const compile = <T extends SchemaType>(type: T, text: string) =>
  compileFormat(type, { text, dependencies: new Map() }, { longs: 'bigint' });
const record = (types: object) =>
  JSON.stringify({ type: 'record', name: 'M', fields: Object.entries(types).map(([name, type]) => ({ name, type })) });

const schemas = {
  AVRO: record({ n: ['null', 'long'], i: 'int', b: 'bytes', m: { type: 'map', values: 'string' } }),
  PROTOBUF: 'syntax = "proto3"; message M { sint64 n = 1; int32 i = 2; bytes b = 3; map<string, string> m = 4; }',
};

test.each(['AVRO', 'PROTOBUF'] as const)(
  '%s keeps values exactly, and rejects those that it would change',
  async (type) => {
    const format = await compile(type, schemas[type]);
    const values = fc.record({
      n: fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
      i: fc.integer(),
      b: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
      m: fc.dictionary(fc.constantFrom('', 'a', '__proto__'), fc.string({ unit: 'grapheme' })),
    });
    fc.assert(
      fc.property(values, (value) => void expect(format.decode(Buffer.from(format.encode(value)))).toEqual(value)),
    );
    const valid = { n: 2n ** 62n + 1n, i: 1, b: Buffer.of(255), m: {} };
    expect(format.toJson(valid)).toContain('4611686018427387905');
    for (const wrong of [{ n: 2n ** 63n }, { i: 1.5 }, { i: '1' }, { unknown: 1 }]) {
      expect(() => format.encode({ ...valid, ...wrong })).toThrow(`${Object.keys(wrong)}'`);
    }
  },
);

test('a map that would lose its entries is rejected', async () => {
  const avro = await compile('AVRO', '{"type":"map","values":"int"}');
  expect(() => avro.encode(new Map([['a', 1]]))).toThrow('plain object');
  const proto = await compile('PROTOBUF', 'message M { map<int32, int32> m = 1; }');
  expect(() => proto.encode({ m: { a: 1 } })).toThrow('keys of the type int32');
});

test('a count in an Avro payload cannot cause more work than its size justifies', async () => {
  const format = await compile('AVRO', '{"type":"array","items":"null"}');
  expect(() => format.decode(Buffer.from('feffffff0f00', 'hex'))).toThrow('length');
});

test('Avro promotes numbers, also in unions and maps', async () => {
  const of = (a: string, b: string) => compile('AVRO', record({ a: ['null', a], b: { type: 'map', values: b } }));
  const [writer, reader] = [await of('int', 'long'), await of('long', 'double')];
  const payload = Buffer.from(writer.encode({ a: 1, b: { k: 2n } }));
  expect(reader.resolve(writer)(payload)).toEqual({ a: 1n, b: { k: 2 } });
});

test('a frame is read as it was written', () => {
  const holds = fc.property(fc.nat(), fc.array(fc.nat(70_000), { minLength: 1 }), (id, indexes) => {
    const frame = writeFrame(id, indexes);
    expect(readFrame(frame, true)).toEqual({ id, indexes, length: frame.length });
  });
  fc.assert(holds);
});

const roundTrip = (format: Format, value: unknown) => format.decode(Buffer.from(format.encode(value)));
const proto3 = (body: string) =>
  compile(
    'PROTOBUF',
    `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/struct.proto";
    message M { ${body} }`,
  );
const enumOf = (name: string) => ({ type: 'enum', name, symbols: ['A'] });

test.for<[writer: unknown, value: unknown, reader?: unknown, read?: unknown]>([
  [['null', 'string', 'bytes'], Buffer.of(0xff, 0, 0x80)],
  [['null', 'double', 'long'], { long: 9007199254740993n }],
  [['null', 'double', 'long'], { long: 5n }],
  ['long', -5e15, 'double'],
  ['long', 2n ** 60n + 2n ** 36n + 1n, 'float', 2 ** 60 + 2 ** 37],
  [enumOf('E'), 'A'],
  [['null', enumOf('E')], 'A'],
])('a later Avro version in another namespace reads %j', async ([type, value, next = type, read = value]) => {
  const of = (name: string, ...fields: object[]) => compile('AVRO', JSON.stringify({ type: 'record', name, fields }));
  const added = ['constructor', 'valueOf'].map((name) => ({ name, type: 'int', default: 1 }));
  const [writer, reader] = [
    await of('v1.R', { name: 'a', type }),
    await of('v2.R', { name: 'a', type: next }, ...added),
  ];
  const expected = { a: read, constructor: 1, valueOf: 1 };
  expect(reader.resolve(writer)(Buffer.from(writer.encode({ a: value })))).toEqual(expected);
  expect(roundTrip(reader, { a: read })).toEqual(expected);
});

test('the names in a stored Avro schema are only text', async () => {
  const name = '"}); throw 1; //\n`\\';
  const format = await compile('AVRO', record({ [name]: ['string', enumOf(name)] }));
  expect(roundTrip(format, { [name]: { [name]: 'A' } })).toEqual({ [name]: { [name]: 'A' } });
});

test.each([
  ['int', 'ffffffff1f', '32 bits'],
  ['long', 'ffffffffffffffffff03', '64 bits'],
  ['boolean', '02', 'neither'],
  ['string', '01', 'length'],
  ['double', '00', 'truncated'],
  [['null'], '02', 'index'],
  [enumOf('E'), '01', 'no symbol'],
  ['int', '0000', 'follow'],
])('a damaged Avro %j is rejected', async (type, hex, problem) => {
  const format = await compile('AVRO', JSON.stringify(type));
  expect(() => format.decode(Buffer.from(hex, 'hex'))).toThrow(problem);
});

test.each(['AVRO', 'PROTOBUF'])(
  '%s writes instances of classes, but none whose contents it cannot see',
  async (type) => {
    const types = { s: 'string', f: 'float', m: { type: 'map', values: 'int' }, l: { type: 'array', items: 'int' } };
    const fields = Object.entries(types).map(([name, one]) => ({ name, type: ['null', one], default: null }));
    const format = await (type === 'AVRO'
      ? compile(type, JSON.stringify({ type: 'record', name: 'M', fields }))
      : proto3('string s = 1; float f = 2; map<string, int32> m = 3; repeated int32 l = 4;'));
    const withGetter = (name: string, value: unknown) =>
      Object.create(Object.defineProperty(class {}.prototype, name, { get: () => value }));
    const opaque = [
      new Date(),
      new Map([['s', 1]]),
      new Set([1]),
      Promise.resolve(),
      /a/,
      [],
      Buffer.of(1),
      withGetter('x', 1),
    ];
    const inexact = [{ s: '\ud83d' }, { m: { '\ud83d': 1 } }, { f: 1e39 }, { l: Array(1) }, withGetter('s', 1)];
    for (const value of [...opaque, ...opaque.map((m) => ({ m })), ...inexact]) {
      expect(() => format.encode(value)).toThrow(/must be|requires/);
    }
    for (const value of [
      withGetter('s', 'a'),
      Object.create({ s: 'a' }),
      Object.assign(new (class {})(), { s: 'a' }),
    ]) {
      expect(roundTrip(format, value)).toMatchObject({ s: 'a' });
    }
  },
);

test('Protobuf writes a Date as its time, and nothing that a value has inherited', async () => {
  const format = await proto3('google.protobuf.Timestamp t = 1; string constructor = 2;');
  expect(roundTrip(format, { t: new Date(-1) })).toEqual({ t: { seconds: -1n, nanos: 999_000_000 }, constructor: '' });
  expect(() => format.encode({ t: new Date(Number.NaN) })).toThrow('valid Date');
  const closed = await compile('PROTOBUF', 'syntax = "proto2"; message M { optional E e = 1; } enum E { A = 0; }');
  expect(() => closed.encode({ e: 5 })).toThrow('valid E');
});

test.each(['string_value', 'stringValue'])('a Value of Protobuf has the field %s', async (name) => {
  const format = await proto3('google.protobuf.Value v = 1;');
  const read = Object(roundTrip(format, { v: { [name]: 'a' } }));
  expect([JSON.stringify(read), read.v[name], format.toJson(read)]).toEqual([
    '{"v":{"string_value":"a"}}',
    'a',
    '{"v":"a"}',
  ]);
});

test('a changed copy of a Value is written with the field that the program has set', async () => {
  const format = await proto3('google.protobuf.Value v = 1;');
  const { v } = Object(roundTrip(format, { v: { string_value: 'a' } }));
  const changes = [{ string_value: 'b' }, { stringValue: 'c' }, { stringValue: undefined, numberValue: 1 }];
  expect(changes.map((change) => JSON.parse(format.toJson({ v: { ...v, ...change } })).v)).toEqual(['b', 'c', 1]);
  expect(() => format.encode({ v: { stringValue: 'a', numberValue: 1 } })).toThrow('only one field');
});

test('a map of proto2 must have valid UTF-8', async () => {
  const format = await compile('PROTOBUF', 'syntax = "proto2"; package p; message M { map<string, int32> m = 1; }');
  expect(format.decode(Buffer.from('0a030a0161', 'hex'))).toEqual({ m: { a: 0 } });
  expect(() => format.decode(Buffer.from('0a030a01ff', 'hex'))).toThrow(/utf-?8/i);
});

test('every price is a multiple of 0.01', async () => {
  const format = await compile('JSON', '{"items":{"type":"number","multipleOf":0.01}}');
  const prices = [1e21, ...Array.from({ length: 10_000 }, (_, cents) => cents / 100)];
  expect(roundTrip(format, prices)).toEqual(prices);
  for (const price of [19.991, 0.1 + 0.2, 1e-30]) expect(() => format.encode([price])).toThrow('multiple of 0.01');
});

test.each([
  ['AVRO', record({ s: 'string' }), '02ff'],
  ['PROTOBUF', 'syntax = "proto2"; message M { optional string s = 1; }', '0a01ff'],
  ['JSON', '{}', '7b2273223a22ff227d'],
] as const)('%s replaces invalid UTF-8 only for display', async (type, text, hex) => {
  const format = await compile(type, text);
  expect(() => format.decode(Buffer.from(hex, 'hex'))).toThrow(/utf-?8/i);
  expect(format.decode(Buffer.from(format.encode({ s: '\ufffd' })))).toEqual({ s: '\ufffd' });
  const shown = await compileFormat(type, { text, dependencies: new Map() }, { replacesInvalidText: true });
  expect(shown.decode(Buffer.from(hex, 'hex'))).toEqual({ s: '\ufffd' });
});

test.each([
  ['AVRO', '["null","string"]'],
  ['PROTOBUF', schemas.PROTOBUF],
  ['JSON', '{}'],
] as const)('%s does not write a missing value', async (type, text) => {
  const format = await compile(type, text);
  expect(() => format.encode(undefined)).toThrow();
});

// Schemas that applications have registered, and the schemas that the converters register.
import type { SchemaType } from '@naru/schema-registry';
import { Codecs } from '@naru/schema-registry/codecs';
import { describe, expect, test } from 'vitest';
import { DataError } from '../api/errors.ts';
import { Decimal } from '../data/decimal.ts';
import { logicalSchemas, type SchemaAndValue } from '../data/schema.ts';
import { latestVersion, MemoryRegistry } from './testing/memory-registry.ts';
import { order, struct } from './testing/samples.ts';

/** Reads what an application has written, and verifies that the result can be written in both ways. */
async function read(type: SchemaType, schema: unknown, native: unknown, settings = {}): Promise<SchemaAndValue> {
  const registry = new MemoryRegistry(type, typeof schema === 'string' ? schema : JSON.stringify(schema));
  const writer = await new Codecs(registry, type, { wrapUnions: true, validate: false }).writer({
    topic: 't',
    part: 'value',
  });
  const converter = registry.converter(settings);
  const data = await converter.toConnect('t', writer.write(native));
  for (const other of [registry.converter({ ...settings, ...latestVersion }), ...(data.schema ? [converter] : [])]) {
    const again = await converter.toConnect('t', (await other.fromConnect('t', data)) as Buffer);
    expect(again.value).toEqual(data.value);
  }
  return data;
}

async function written(type: SchemaType, data: SchemaAndValue, settings = {}) {
  const registry = new MemoryRegistry(type);
  const converter = registry.converter(settings);
  const result = await converter.toConnect('t', (await converter.fromConnect('t', data)) as Buffer);
  return { ...result, text: registry.texts[0]! };
}

const refusal = (text: string) => ({ name: DataError.name, message: expect.stringContaining(text) });

describe.each(['AVRO', 'PROTOBUF', 'JSON'] as const)('%s', (type) => {
  test('registers a stable schema, since a change would add a version to every subject', async () => {
    expect((await written(type, order)).text).toMatchSnapshot();
  });

  test('writes a string without a struct', async () => {
    expect((await written(type, { schema: { type: 'string', optional: true }, value: 'a' })).value).toBe('a');
  });

  test('replaces null with the default only with ignore.default.for.nullables=false', async () => {
    const data = { ...order, value: { ...order.value, size: null } };
    expect((await written(type, data)).value).toMatchObject({ size: null });
    expect((await written(type, data, { 'ignore.default.for.nullables': false })).value).toMatchObject({ size: 1 });
  });

  test.each([
    [{ id: null }, "the field 'id' is null or missing"],
    [{ size: 128 }, "the field 'size' is not an integer in the range of int8"],
    [{ lines: [{ weight: 'secret' }] }, "the field 'lines.weight' must be of type float, but it is a string"],
  ])('refuses %j', async (change, message) => {
    await expect(written(type, { ...order, value: { ...order.value, ...change } })).rejects.toMatchObject(
      refusal(message),
    );
  });

  test('writes plain JSON with the latest version, and refuses to lose a field', async () => {
    const converter = new MemoryRegistry(type, (await written(type, order)).text).converter(latestVersion);
    const value = { id: 1, price: 2.5, at: 7, notes: {}, lines: [] };
    const result = await converter.toConnect('t', (await converter.fromConnect('t', { value })) as Buffer);
    expect(result.value).toMatchObject({ id: 1, price: new Decimal(250n, 2), at: new Date(7) });
    expect(() => converter.fromConnect('t', { value: { ...value, more: 1 } })).toThrow(
      "'more' is not in the registered",
    );
  });
});

test.each(['AVRO', 'PROTOBUF'] as const)('%s refuses or scrubs invalid names', async (type) => {
  const data = { schema: struct({ '1 é;': { type: 'int32' } }, { name: 'my-db.Value' }), value: { '1 é;': 5 } };
  await expect(written(type, data)).rejects.toMatchObject(refusal('scrub.invalid.names=true'));
  expect((await written(type, data, { 'scrub.invalid.names': true })).value).toEqual({ x1__C3_A9_3B: 5 });
});

describe('Avro', () => {
  const record = (name: string, fields: object) => ({
    type: 'record',
    name,
    fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
  });

  test.each([
    [false, 'Suit'],
    [true, 'a.Suit'],
  ])('reads unions, enums and fixed types with enhanced support %s', async (isEnhanced, branch) => {
    const schema = record('a.Card', {
      suit: { type: 'enum', name: 'Suit', symbols: ['RED', 'BLACK'] },
      either: ['null', 'string', 'Suit'],
      price: { type: 'fixed', name: 'Price', size: 2, logicalType: 'decimal', precision: 4, scale: 1 },
      micros: { type: 'long', logicalType: 'timestamp-micros' },
    });
    const native = { suit: 'RED', either: { 'a.Suit': 'BLACK' }, price: Buffer.of(255, 251), micros: 9 };
    const { value } = await read('AVRO', schema, native, { 'enhanced.avro.schema.support': isEnhanced });
    expect(value).toEqual({ ...native, either: { string: null, [branch]: 'BLACK' }, price: new Decimal(-5n, 1) });
  });

  test('reads a recursive or exponentially large type without a schema', async () => {
    const list = record('List', { next: ['null', 'List'] });
    expect(await read('AVRO', list, { next: { List: { next: null } } })).toEqual({ value: { next: { next: null } } });
    let tree = record('T0', {});
    for (let level = 1; level < 40; level++) tree = record(`T${level}`, { a: ['null', tree], b: ['null', tree.name] });
    expect(await read('AVRO', tree, { a: null, b: null })).toEqual({ value: { a: null, b: null } });
  });

  test('defines a repeated struct once, and keeps logical types without connect.meta.data', async () => {
    const row = struct({ day: logicalSchemas.date }, { name: 'Value', optional: true });
    const data = {
      schema: struct({ before: row, after: row }, { name: 'Event' }),
      value: { before: null, after: null },
    };
    const { text, schema } = await written('AVRO', data, { 'connect.meta.data': false });
    expect(JSON.parse(text).fields[1]).toEqual({ name: 'after', type: ['null', 'Value'], default: null });
    expect(text).not.toContain('connect.');
    expect(schema).toEqual(data.schema);
  });
});

describe('Protobuf', () => {
  const schema = `syntax = "proto3"; package a; import "google/protobuf/wrappers.proto";
    message M { E e = 4; oneof pay { string card = 7; sint32 coins = 2; } map<int64, E> by_id = 1; uint64 big = 9;
      google.protobuf.StringValue note = 3; enum E { NONE = 0; ONE = 1; } }`;
  const native = { e: 5, coins: 0, by_id: { '-4': 'ONE' }, big: 2n ** 63n - 1n, note: { value: 'n' } };

  test('reads oneofs, enums, maps and wrappers, and keeps the numbers of fields', async () => {
    const data = await read('PROTOBUF', schema, native);
    const pay = { card: null, coins: 0 };
    expect(data.value).toEqual({
      pay_0: pay,
      e: 'UNKNOWN_ENUM_VALUE_E_5',
      by_id: new Map([[-4, 'ONE']]),
      big: native.big,
      note: 'n',
    });
    expect((await written('PROTOBUF', data)).text).toMatch(/sint32 coins = 2;.*uint64 big = 9;/s);
  });

  const times = `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/type/timeofday.proto";
    message M { google.protobuf.Timestamp at = 1; google.type.TimeOfDay clock = 2; }`;
  const timesWith = (nanos: number, seconds = -1) => ({ at: { seconds, nanos }, clock: { hours: 10, nanos } });

  test.each([
    [timesWith(123_000_000), {}, { at: new Date(-877), clock: new Date(36_000_123) }],
    [timesWith(123_456_000), {}, { at: '1969-12-31T23:59:59.123456Z', clock: 36_000_123_456_000 }],
    [timesWith(1, 253_402_300_799), {}, { at: '9999-12-31T23:59:59.000000001Z', clock: 36_000_000_000_001 }],
    [timesWith(123_456_000), { 'lossy.conversions': 'allow' }, { at: new Date(-877), clock: new Date(36_000_123) }],
  ])('reads the times %j with %j', async (given, settings, expected) => {
    expect((await read('PROTOBUF', times, given, settings)).value).toEqual(expected);
  });

  test('keeps the finer types of times for the later records of a schema', async () => {
    const registry = new MemoryRegistry('PROTOBUF', times);
    const writer = await new Codecs(registry, 'PROTOBUF').writer({ topic: 't', part: 'value' });
    const converter = registry.converter();
    const fine = await converter.toConnect('t', writer.write(timesWith(1_000)));
    const whole = await converter.toConnect('t', writer.write(timesWith(0)));
    expect(whole.schema).toBe(fine.schema);
    expect(whole.value).toEqual({ at: '1969-12-31T23:59:59Z', clock: 36e12 });
  });

  test('refuses a uint64 that would become negative', async () => {
    await expect(read('PROTOBUF', schema, { ...native, big: 2n ** 63n })).rejects.toThrow('its sign');
  });

  test('follows the settings for unions, enums and names', async () => {
    const flags = ['flatten.unions', 'int.for.enums', 'enhanced.protobuf.schema.support', 'optional.for.nullables'];
    const data = await read('PROTOBUF', schema, native, Object.fromEntries(flags.map((flag) => [flag, true])));
    expect(data).toMatchObject({ schema: { name: 'a.M' }, value: { card: null, coins: 0, by_id: new Map([[-4, 1]]) } });
  });

  test.each([[null], [[]], [[null]], [[null, new Decimal(1n, 2), null, new Decimal(0n, 2)]]])(
    'keeps the array %j',
    async (all) => {
      const array = { type: 'array', optional: true, items: { ...logicalSchemas.decimal(2), optional: true } } as const;
      const data = { schema: struct({ all: array }), value: { all } };
      const registry = new MemoryRegistry('PROTOBUF');
      const bytes = await registry.converter().fromConnect('t', data);
      expect(await registry.converter().toConnect('t', bytes as Buffer)).toMatchObject(data);
    },
  );

  test('refuses a null array that would become empty', async () => {
    const converter = new MemoryRegistry('PROTOBUF').converter({ 'wrapper.for.arrays': false });
    const all = { type: 'array', optional: true, items: { type: 'string' } } as const;
    const writing = converter.fromConnect('t', { schema: struct({ all }), value: { all: null } });
    await expect(writing).rejects.toThrow('wrapper.for.arrays=true');
    const data = { schema: struct({ a: { ...all, items: { type: 'int8', optional: true } } }), value: { a: [null] } };
    await expect(converter.fromConnect('t', data)).rejects.toMatchObject(refusal("'a'"));
  });

  test('reads a recursive message without a schema', async () => {
    const data = await read('PROTOBUF', 'syntax = "proto3"; message L { L next = 1; }', { next: {} });
    expect(data).toEqual({ value: { next: { next: null } } });
  });

  test.each<[SchemaAndValue, string]>([
    [{ value: {} }, 'use.latest.version=true'],
    [{ schema: logicalSchemas.date, value: new Date(0) }, 'HoistField'],
    [
      { schema: struct({ a: { type: 'array', items: { type: 'array', items: { type: 'int8' } } } }), value: {} },
      'array of arrays',
    ],
  ])('refuses what it cannot express: %#', (data, message) =>
    expect(written('PROTOBUF', data)).rejects.toMatchObject(refusal(message)),
  );
});

describe('JSON Schema', () => {
  const object = (properties: object, more = {}) => ({ type: 'object', properties, ...more });
  const integer = { type: 'integer' };

  test('resolves references and allOf, and makes other properties than the required ones optional', async () => {
    const base = object({ id: integer }, { required: ['id'] });
    const schema = { definitions: { base }, allOf: [{ $ref: '#/definitions/base' }, object({ n: integer })] };
    expect(await read('JSON', schema, { id: 1 }, { 'json.fail.invalid.schema': true })).toEqual({
      schema: struct({ id: { type: 'int64' }, n: { type: 'int64', optional: true } }),
      value: { id: 1, n: null },
    });
  });

  test('chooses the branch that matches the value', async () => {
    const kinds = ['x', 'y'].map((kind) => object({ kind: { const: kind }, a: integer }));
    const { value } = await read(
      'JSON',
      { anyOf: [{ ...integer, default: 1 }, object({ a: integer }), ...kinds] },
      { kind: 'y', a: 1 },
    );
    expect(Object.values(value as object)).toEqual([null, null, null, { kind: 'y', a: 1 }]);
  });

  test.each([
    { type: 'object' },
    object({ a: {} }),
    object({ a: { $ref: '#' } }),
    object({ b: integer }, { additionalProperties: true }),
  ])('reads %j without a schema', async (schema) => {
    expect(await read('JSON', schema, { a: { a: {} } })).toEqual({ value: { a: { a: {} } } });
  });

  test('validates other keywords than types only with json.fail.invalid.schema', async () => {
    const schema = { type: ['integer', 'null'], minimum: 5 };
    expect(await read('JSON', schema, 1)).toEqual({ schema: { type: 'int64', optional: true }, value: 1 });
    await expect(read('JSON', schema, 1, { 'json.fail.invalid.schema': true })).rejects.toMatchObject(refusal('>= 5'));
  });
});

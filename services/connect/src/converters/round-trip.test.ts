import { defineConfig } from '@naru/config';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Converter } from '../api/converter.ts';
import { Decimal } from '../data/decimal.ts';
import { inferSchema } from '../data/infer.ts';
import { dayMs, shortestFloat } from '../data/physical.ts';
import { logicalSchemas, type Schema, type SchemaAndValue } from '../data/schema.ts';
import { int64 } from '../data/values.ts';
import { avroEncoder } from './avro/encoder.ts';
import { builtInConverters } from './built-in.ts';
import { SimpleHeaderConverter } from './header.ts';
import { JsonConverter } from './json/converter.ts';
import { MemoryRegistry } from './testing/memory-registry.ts';
import { struct } from './testing/samples.ts';

type Typed = readonly [Schema, fc.Arbitrary<unknown>];

const text = fc.string({ unit: 'binary', maxLength: 5 });
const integer = (bits: bigint) => fc.bigInt(-(2n ** (bits - 1n)), 2n ** (bits - 1n) - 1n).map(int64);
const keys: Typed[] = [
  [{ type: 'string' }, text],
  [{ type: 'int64' }, integer(64n)],
  [{ type: 'boolean' }, fc.boolean()],
];
// Adding zero removes -0, which JSON does not keep.
const scalars: Typed[] = [
  ...keys,
  [{ type: 'int8', doc: 'Tiny.' }, integer(8n)],
  [{ type: 'int16' }, integer(16n)],
  [{ type: 'int32', name: 'io.debezium.time.Date', version: 1 }, integer(32n)],
  [{ type: 'float' }, fc.float().map((value) => shortestFloat(value) + 0)],
  [{ type: 'double' }, fc.double().map((value) => value + 0)],
  [{ type: 'bytes' }, fc.uint8Array().map((bytes) => Buffer.from(bytes))],
  [logicalSchemas.decimal(9), integer(120n).map((digits) => new Decimal(BigInt(digits), 9))],
  [logicalSchemas.date, integer(20n).map((days) => new Date(Number(days) * dayMs))],
  [logicalSchemas.time, fc.nat(dayMs).map((ms) => new Date(ms))],
  [logicalSchemas.timestamp, fc.date({ noInvalidDate: true })],
];

/** Protobuf has neither null nor further nesting in the place of a repeated field. */
function structs(depth: number, isProtobuf: boolean): fc.Arbitrary<Typed> {
  const orNull = (types: fc.Arbitrary<Typed>) =>
    fc.oneof(
      types,
      types.map(([schema, values]): Typed => [{ ...schema, optional: true }, fc.option(values)]),
    );
  const single = fc.oneof(fc.constantFrom(...scalars), ...(depth > 0 ? [structs(depth - 1, isProtobuf)] : []));
  const maps = fc.tuple(fc.constantFrom(...keys), orNull(single)).map(([key, value]): Typed => {
    const pairs = fc.array(fc.tuple(key[1], value[1]), { maxLength: 2 });
    const values = pairs.map((all) => (key[0].type === 'string' ? Object.fromEntries(all) : new Map(all)));
    return [{ type: 'map', keys: key[0], values: value[0] }, values];
  });
  const arrays = (isProtobuf ? single : orNull(fc.oneof(single, maps))).map(
    ([items, values]): Typed => [{ type: 'array', items }, fc.array(values, { maxLength: 2 })],
  );
  const field = isProtobuf ? fc.oneof(orNull(single), maps, arrays) : orNull(fc.oneof(single, maps, arrays));
  const fields = fc.dictionary(fc.constantFrom('a', 'b_c', 'Row', 'value', 'constructor'), field, { minKeys: 1 });
  const names = fc.constantFrom({}, { name: 'Row' }, { name: 'a.Row' }, { name: 'b.c.Row' });
  return fc.tuple(fields, names).map(([all, name]) => {
    const part = <At extends 0 | 1>(at: At) =>
      Object.fromEntries(Object.entries(all).map(([key, one]) => [key, one[at]]));
    return [struct(part(0), name), fc.record(part(1), { noNullPrototype: true })];
  });
}

const data = (isProtobuf = false) =>
  structs(2, isProtobuf).chain(([schema, values]) => values.map((value) => ({ schema, value })));
const json = (settings = {}) =>
  JsonConverter.create(defineConfig(JsonConverter.config).parse(settings), 'value', {}) as Converter;
const runs = { numRuns: 20 };

async function roundTrip(converter: Converter, written: SchemaAndValue): Promise<SchemaAndValue> {
  return converter.toConnect('t', (await converter.fromConnect('t', written)) as Buffer | null);
}

test.each<[string, Converter]>([
  ['JSON', json()],
  ['JSON with numeric decimals', json({ 'decimal.format': 'NUMERIC', 'schemas.cache.size': 2 })],
  ['Avro', new MemoryRegistry('AVRO').converter()],
  ['JSON Schema', new MemoryRegistry('JSON').converter()],
  ['JSON Schema with numeric decimals', new MemoryRegistry('JSON').converter({ 'decimal.format': 'NUMERIC' })],
])('%s keeps every schema and value', (_, converter) =>
  fc.assert(
    fc.asyncProperty(data(), async (one) => {
      expect(await roundTrip(converter, one)).toEqual(one);
    }),
    runs,
  ),
);

test.each(['optional.for.nullables', 'wrapper.for.nullables'])('Protobuf with %s keeps every value', (setting) => {
  const converter = new MemoryRegistry('PROTOBUF').converter({ [setting]: true });
  const property = fc.asyncProperty(data(true), async (one) => {
    const read = await roundTrip(converter, one);
    expect(read.value).toEqual(one.value);
    expect((await roundTrip(converter, read)).value).toEqual(one.value);
  });
  return fc.assert(property, { numRuns: 8 });
});

test.each<[string, Converter]>([
  ['JSON', json({ 'schemas.enable': false })],
  ['Avro', new MemoryRegistry('AVRO').converter()],
  ['JSON Schema', new MemoryRegistry('JSON').converter()],
])('%s keeps values without a schema', (_, converter) => {
  const values = [text, integer(64n), fc.boolean(), fc.constantFrom(null, 0.1, 1e300, ':12345678901234567890,')];
  const property = fc.asyncProperty(fc.anything({ values }), async (value) => {
    expect(await roundTrip(converter, { value })).toEqual({ value });
  });
  return fc.assert(property, runs);
});

test('an inferred schema describes its value, also in an Avro file', () => {
  const property = fc.asyncProperty(data(), async ({ value }) => {
    const schema = inferSchema(value);
    expect(inferSchema(value, schema)).toBe(schema);
    const settings = { 'scrub.invalid.names': true };
    const framed = await new MemoryRegistry('AVRO').converter(settings).fromConnect('t', { schema, value });
    expect((await avroEncoder(schema, settings)).encode(value)).toEqual(framed!.subarray(5));
  });
  return fc.assert(property, { numRuns: 8 });
});

test('a header is written with the bytes with which it was read', async () => {
  const converter = await SimpleHeaderConverter.create({}, 'header', {});
  const numeric = fc.string({ unit: fc.constantFrom(...'0019.-E:') });
  const headers = fc.oneof(fc.uint8Array(), numeric, fc.double().map(String)).map((one) => Buffer.from(one));
  const property = fc.asyncProperty(headers, async (bytes) => {
    expect(await converter.fromConnect('t', await converter.toConnect('t', bytes))).toEqual(bytes);
  });
  await fc.assert(property);
});

test.each([
  ['BooleanConverter', true, '01'],
  ['ShortConverter', -2, 'fffe'],
  ['IntegerConverter', 1, '00000001'],
  ['LongConverter', 5, '0000000000000005'],
  ['FloatConverter', 0.1, '3dcccccd'],
  ['DoubleConverter', 1, '3ff0000000000000'],
  ['ByteArrayConverter', Buffer.of(255), 'ff'],
] as const)("%s has the bytes of Kafka's serializer", async (name, value, hex) => {
  const plugin = await builtInConverters.find((one) => one.name === name)!.load();
  const converter = await plugin.create({}, 'value', {});
  expect(await converter.fromConnect('t', { value })).toEqual(Buffer.from(hex, 'hex'));
  expect((await roundTrip(converter, { value })).value).toEqual(value);
  expect(() => converter.fromConnect('t', { value: 'text' })).toThrow('but it is a string');
});

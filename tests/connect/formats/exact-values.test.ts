// With default settings, a transform or a converter gives the value or an error.
import { type ConnectRecord, Decimal, type Properties, type Schema, type Transform } from '@naru/connect';
import { describe, expect, test } from 'vitest';
import { schemaText } from '../../../services/connect/src/converters/json/schema.ts';
import { latestVersion, MemoryRegistry } from '../../../services/connect/src/converters/testing/memory-registry.ts';
import { struct } from '../../../services/connect/src/converters/testing/samples.ts';
import { placeholderOf, placeholderTest } from '../../../services/connect/src/data/placeholder.ts';
import { readable } from '../../../services/connect/src/data/readable.ts';
import { logicalSchemas } from '../../../services/connect/src/data/schema.ts';
import { schemaOf } from '../../../services/connect/src/data/types.ts';
import { configured } from './configured.ts';

type Case = [settings: Properties, value: unknown, expected: unknown, schema?: Schema];

/** A regular expression stands for an error. */
function testCases(name: string, cases: Case[]): void {
  test.for(cases)(`${name} with %j and %s`, async ([settings, value, expected, valueSchema]) => {
    const transform = await configured<Transform>(`${name}$Value`, settings);
    const apply = () => (transform({ topic: 't', key: null, value, valueSchema, headers: [] }) as ConnectRecord).value;
    if (expected instanceof RegExp) expect(apply).toThrow(expected);
    else expect(apply()).toEqual(expected);
  });
}

const allow = { 'lossy.conversions': 'allow' };
const parsing = (format: string) => ({ 'target.type': 'Timestamp', format });
const micros = (format: string) => ({ 'target.type': 'unix', 'unix.precision': 'microseconds', format });
const [iso, impossible] = ["yyyy-MM-dd'T'HH:mm:ss", /no date or time that exists/];

testCases('TimestampConverter', [
  [micros('ss.SSSSSS'), '01.123456', 1_123_456],
  [micros('ss.SSS'), '01.123456', 1_123_456],
  [micros('ssSSSSSS'), '015', 1_500_000],
  [micros(''), '1970-01-01T09:00:01.000001+09:00', 1_000_001],
  [parsing('ss.SSSSSS'), '00.5', new Date(500)],
  [parsing('ss.SSSSSS'), '00.123456', /below a millisecond/],
  [{ ...parsing('ss.SSSSSS'), ...allow }, '00.123456', new Date(123)],
  [{ 'target.type': 'Time' }, 1_001, /below a millisecond/, schemaOf('microTime')],
  [{ 'target.type': 'unix' }, 1_001, /below a millisecond/, schemaOf('microTimestamp')],
  [{ 'target.type': 'unix', 'unix.precision': 'seconds' }, new Date(-1), -1],
  [{ 'target.type': 'string', format: 'ss.SSSSSS' }, -999, '59.999001', schemaOf('microTimestamp')],
  [{ 'target.type': 'string', format: 'HH:mm' }, '2030-01-31T10:00:00Z', '10:00', schemaOf('zonedTimestamp')],
  [{ 'target.type': 'string', format: 'yyyy' }, new Date(8.64e15), /infinity/],
  [parsing(iso), '2030-01-31T10:00:00+09:00', /more text/],
  [parsing(`${iso}X`), '2030-01-31T10:00:00+05:30', /more text/],
  [parsing(iso), '2030-01-31T24:00:00', new Date('2030-02-01')],
  [parsing(iso), '2030-01-31T10:60:00', impossible],
  [parsing('MM/dd/yyyy'), '25/12/2029', impossible],
  [parsing('MM/dd/yyyy'), '02/30/2030', impossible],
  [parsing('MM/dd/yyyy'), '2/28/30', /does not match/],
  [parsing('yyyyMMdd'), '2030111', /does not match/],
  [parsing('yyyy-DDD'), '2030-366', impossible],
  [parsing('yyyy-mm-dd HH:mm'), '2030-01-31 10:20', /contradicts/],
  [parsing('EEE yyyy-MM-dd'), 'Mon 2030-01-31', impossible],
  [parsing('hh:mm'), '12:30', /noon or midnight/],
  [parsing('HH:mm a'), '01:30 PM', impossible],
]);

testCases('Cast', [
  [{ spec: 'int32' }, 3_000_000_000, /outside the range/],
  [{ spec: 'int32', ...allow }, 3_000_000_000, /outside the range/],
  [{ spec: 'int32' }, Number.NaN, /not a finite number/],
  [{ spec: 'a:int32' }, { a: Decimal.parse('19.99') }, /the field 'a' would change/],
  [{ spec: 'int32', ...allow }, 19.99, 19],
  [{ spec: 'int32' }, Decimal.parse('20.00'), 20],
  [{ spec: 'float64' }, 9_007_199_254_740_993n, /would change/],
  [{ spec: 'float64' }, '9007199254740993', /would change/],
  [{ spec: 'float64' }, { scale: 2, value: Buffer.of(7, 207) }, 19.99, schemaOf('variableDecimal')],
  [{ spec: 'float32' }, 16_777_217, /would change/],
  [{ spec: 'float32' }, 1e-60, /would change/],
  [{ spec: 'float32' }, 1e60, /outside the range/],
  ...['yes', '1', 't'].map((text): Case => [{ spec: 'boolean' }, text, true]),
  [{ spec: 'boolean' }, 'No', false],
  [{ spec: 'boolean' }, 'maybe', /none of true/],
  [{ spec: 'string' }, 21_945, '2030-01-31', schemaOf('days')],
  [{ spec: 'string' }, new Date(0), '1970-01-01', logicalSchemas.date],
]);

describe('null', () => {
  const flag: Schema = { type: 'boolean', optional: true, default: true };
  const schema = struct({ a: flag, b: { ...flag, optional: false } });

  test.each(['plain', 'AVRO', 'PROTOBUF', 'JSON'] as const)(
    'stays null in %s, and a missing field has its default',
    async (type) => {
      const converter = type === 'plain' ? await configured('JsonConverter') : new MemoryRegistry(type).converter();
      const pass = async (value: object) =>
        (await converter.toConnect('t', (await converter.fromConnect('t', { schema, value })) as Buffer)).value;
      expect(await pass({ a: null })).toEqual({ a: null, b: true });
      await expect(pass({ b: null })).rejects.toThrow('not optional');
    },
  );

  test('does not become the default of a registered schema', async () => {
    const text = JSON.stringify({ type: 'record', name: 'R', fields: [{ name: 'a', type: 'int', default: 1 }] });
    const converter = new MemoryRegistry('AVRO', text).converter(latestVersion);
    await expect(converter.fromConnect('t', { value: { a: null } })).rejects.toThrow('not optional');
  });
});

describe.each<[Schema, unknown, string]>([
  [logicalSchemas.decimal(2), Decimal.parse('19.99'), '19.99'],
  [schemaOf('variableDecimal'), { scale: 2, value: Buffer.of(7, 207) }, '19.99'],
  [schemaOf('days'), 21_945, '"2030-01-31"'],
  [schemaOf('days'), 2_147_483_647, '"infinity"'],
  [schemaOf('microTime'), 36_000_123_456, '"10:00:00.123456"'],
  [schemaOf('microTimestamp'), -1, '"1969-12-31T23:59:59.999999"'],
  [schemaOf('microInstant'), 1, '"1970-01-01T00:00:00.000001Z"'],
  [schemaOf('microDuration'), -108e9, '"-30:00:00"'],
  [schemaOf('bits', { length: '12' }), Buffer.of(2, 1), '"000100000010"'],
])('without its schema, the type %#', (type, given, text) => {
  const data = { schema: struct({ all: { type: 'array', items: type } }), value: { all: [given] } };
  const plain = { 'schemas.enable': 'false' };

  test('has a readable form, which schema.content reads', async () => {
    const bytes = (await (await configured('JsonConverter', plain)).fromConnect('t', data)) as Buffer;
    expect(String(bytes)).toBe(`{"all":[${text}]}`);
    const content = schemaText(data.schema, { hasNumericDecimals: false, usesDefault: false });
    const reader = await configured('JsonConverter', { 'schema.content': content });
    expect((await reader.toConnect('t', bytes)).value).toEqual(data.value);
    const string = await (await configured('StringConverter')).fromConnect('t', data);
    expect(String(string)).toBe(`Struct{all=[${text.replaceAll('"', '')}]}`);
  });

  test('is readable in a key, unless that may keep its bytes', async () => {
    const strict = await configured('JsonConverter', plain, 'key');
    expect(String(await strict.fromConnect('t', data))).toBe(`{"all":[${text}]}`);
    const bytes = await (await configured('JsonConverter', { ...plain, ...allow }, 'key')).fromConnect('t', data);
    const { payload } = JSON.parse(String(await (await configured('JsonConverter')).fromConnect('t', data)));
    expect(JSON.parse(String(bytes))).toEqual(payload);
  });

  test('keeps the placeholder of an unchanged value recognizable', async () => {
    const [converter, placeholder] = [await configured('JsonConverter', plain), '__debezium_unavailable_value'];
    const schema = data.schema.fields![0]!.schema;
    const value = placeholderOf(schema, placeholder);
    const read = await converter.toConnect('t', (await converter.fromConnect('t', { schema, value })) as Buffer);
    expect([read.value, readable(value, schema), [given]].map(placeholderTest(placeholder))).toEqual([
      true,
      true,
      false,
    ]);
  });
});

test('JSON Schema refuses to drop a property that is not declared', async () => {
  const converter = new MemoryRegistry('JSON', '{"type":"object","properties":{"a":{"type":"integer"}}}').converter();
  await expect(converter.toConnect('t', Buffer.from('\0\0\0\0\x01{"a":1,"b":2}'))).rejects.toThrow("the field 'b'");
});

test.each([
  ['UTF-8', '4dfc', 'M\ufffd'],
  ['US-ASCII', '4dfc', 'M\ufffd'],
  ['UTF-16LE', '4d00fc', 'M\ufffd'],
  ['UTF-16', 'fffe4d0000d8', 'M\ufffd'],
])('StringConverter refuses what is not %s', async (encoding, hex, replaced) => {
  const [settings, bytes] = [{ 'converter.encoding': encoding }, Buffer.from(hex, 'hex')];
  const strict = await configured('StringConverter', settings);
  expect(() => strict.toConnect('t', bytes)).toThrow('converter.encoding');
  expect(() => strict.fromConnect('t', { value: 'M\ud800' })).toThrow('converter.encoding');
  const lenient = await configured('StringConverter', { ...settings, ...allow });
  expect(await lenient.toConnect('t', bytes)).toMatchObject({ value: replaced });
});

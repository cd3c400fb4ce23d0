import { expect, test } from 'vitest';
import { Layout } from '../connectors/bulk/layout.ts';
import { documentValue, mappingOf } from '../connectors/search/mapping.ts';
import { MemoryRegistry } from '../converters/testing/memory-registry.ts';
import { struct } from '../converters/testing/samples.ts';
import { jsonText, parseJson } from './json.ts';
import { lossHandler } from './loss.ts';
import { placeholderOf, placeholderTest } from './placeholder.ts';
import type { Schema } from './schema.ts';
import { TimeZone } from './time-zone.ts';
import { logicalIdOf, logicalIds, schemaOf } from './types.ts';

const valueSchema = struct({ at: schemaOf('microTimestamp'), day: schemaOf('days'), n: schemaOf('variableDecimal') });
const value = { at: 1_714_979_289_000_000, day: 19_782, n: { scale: 2, value: Buffer.of(0, 150) } };

test.each(['AVRO', 'PROTOBUF', 'JSON'] as const)('%s keeps each logical type and its placeholder', async (format) => {
  const converter = new MemoryRegistry(format).converter();
  const arrays = logicalIds.map((id): [string, Schema] => [
    `${id}s`,
    { type: 'array', items: schemaOf(id, { scale: '2' }) },
  ]);
  const schema = struct(Object.fromEntries(arrays));
  const placeholders = Object.fromEntries(arrays.map(([name, array]) => [name, placeholderOf(array, 'unchanged')]));
  const read = await converter.toConnect(
    't',
    Buffer.from((await converter.fromConnect('t', { schema, value: placeholders }))!),
  );
  expect(read.schema!.fields!.map((field) => logicalIdOf(field.schema.items!))).toEqual(logicalIds);
  expect(Object.values(read.value!).filter(placeholderTest('unchanged'))).toHaveLength(logicalIds.length);
});

test.each([
  ['Daily', 'at', 'year=2024/month=05/day=06'],
  ['Hourly', 'at', 'year=2024/month=05/day=06/hour=07'],
  ['Daily', 'day', 'year=2024/month=02/day=29'],
  ['Field', 'day', 'day=2024-02-29'],
])('the %s partitioner knows the unit of the field %s', (partitioner, field, directory) => {
  const layout = new Layout({
    ...{ 'partitioner.class': partitioner, 'partition.field.name': [field], 'path.format': '', 'topics.dir': '' },
    ...{ 'timestamp.extractor': 'RecordField', 'timestamp.field': field, timezone: 'America/New_York' },
  } as never);
  const record = {
    topic: 't',
    key: null,
    value,
    valueSchema,
    headers: [],
    origin: { topic: 't', partition: 0, offset: 0n },
  };
  expect(layout.directoryOf(record, layout.timeOf(record, 0))).toBe(`t/${directory}`);
});

test('a document has dates and numbers, unless its index has mapped their physical form', () => {
  const text = '{"at":"2024-05-06T07:08:09Z","day":"2024-02-29","n":1.50}';
  expect(jsonText(documentValue(value, valueSchema, mappingOf(valueSchema), lossHandler('fail')))).toBe(text);
  const properties = { at: { type: 'long' }, day: { type: 'integer' }, n: { properties: {} } };
  expect(() => documentValue(value, valueSchema, { properties }, lossHandler('fail'))).toThrow('as a date');
  expect(documentValue(value, valueSchema, { properties }, lossHandler('allow'))).toEqual(value);
});

test('JSON without a schema keeps its digits, and has doubles where they suffice', () => {
  const text = '[12345678901234567.89,9007199254740993,0.30000000000000004,-0.0,1e-300]';
  expect(jsonText(parseJson(text))).toBe(text);
  expect((parseJson(text) as unknown[]).slice(2)).toEqual([0.30000000000000004, -0, 1e-300]);
  expect(String(parseJson('1e-400'))).toBe(`0.${'0'.repeat(399)}1`);
});

test('an hour that the clocks repeat is not over before its second pass', () => {
  const zone = new TimeZone('America/New_York');
  const earliest = (utc: string) => new Date(zone.earliestLocalMs(Date.parse(`2024-11-03T${utc}Z`))).toISOString();
  expect(['04:59', '05:30', '06:30'].map((utc) => earliest(utc).slice(11, 16))).toEqual(['00:59', '00:30', '01:30']);
});

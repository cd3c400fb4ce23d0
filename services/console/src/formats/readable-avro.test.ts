import { compileFormat } from '@naru/schema-registry/codecs';
import { expect, test } from 'vitest';
import { printJson } from './json.ts';
import { readableAvro } from './readable-avro.ts';

test.each([
  ['timestamp-millis', 'long', 1_000_000_000_123, '"2001-09-09T01:46:40.123Z"'],
  ['timestamp-micros', 'long', -1, '"1969-12-31T23:59:59.999999Z"'],
  ['timestamp-nanos', 'long', 2n ** 63n - 1n, '"2262-04-11T23:47:16.854775807Z"'],
  ['local-timestamp-millis', 'long', 946_728_000_000, '"2000-01-01T12:00:00.000"'],
  ['date', 'int', 10_957, '"2000-01-01"'],
  ['time-millis', 'int', 3_723_004, '"01:02:03.004"'],
  ['time-micros', 'long', -1, '-1'],
  ['timestamp-millis', 'long', 2n ** 63n - 1n, '9223372036854775807'],
])('%s (%s) %s is shown as %s, and remains a number for programs', async (logicalType, type, value, shown) => {
  const text = JSON.stringify(['null', { type, logicalType }]);
  const format = await compileFormat('AVRO', { text, dependencies: new Map() });
  const converted = readableAvro(format.type, { [type]: value });
  expect([printJson(converted, 100, true).json, printJson(converted, 100).json]).toEqual([shown, String(value)]);
});

import { compileFormat } from '@naru/schema-registry/codecs';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Format, keyFormats } from '../api/records.ts';
import { contentOf } from '../records/content.ts';
import { bytesOf } from '../records/produce.ts';
import { decode } from './decode.ts';
import { printJson } from './json.ts';
import { readableAvro } from './readable-avro.ts';

function shown(bytes: Buffer, format: Format = 'auto'): string {
  const { decoded, problem, text } = contentOf(bytes, decode(bytes, format, true), format, 200);
  return problem ?? decoded?.json ?? text;
}

test.each([
  ['long', '184'],
  ['long', '-1'],
  ['long', '1767225600000123456'],
  ['int', '1767225600'],
  ['double', '19.2'],
  ['double', '-0.001'],
  ['float', '0.1'],
  ['uuid', 'f81d4fae-7dec-41d0-a765-00a0c91e6bf6'],
  ['text', '@someone'],
  ['text', '[2026-01-01] started'],
] as const)('the %s %s is guessed', (kind, text) => {
  expect(shown(bytesOf({ kind, text }, 'it')!).replaceAll('"', '')).toBe(text);
});

const time = Date.UTC(2026, 0).toString(16).padStart(16, '0');
const start = '"2026-01-01T00:00:00.000Z"';

test.each([
  ['auto', `6b${time}`, `{"key":"k","start":${start}}`],
  ['auto', `00000007${time}${time}`, `{"key":7,"start":${start},"end":${start}}`],
  ['auto', `6b${time}00000002`, `{"key":"k","start":${start},"sequence":2}`],
  ['time-window', '6b0000000000000000', '{"key":"k","start":"1970-01-01T00:00:00.000Z"}'],
  ['protobuf', '089601120268691a0208011a020802', '{"1":150,"2":"hi","3":[{"1":1},{"1":2}]}'],
  ['protobuf', '0aff', 'the data is not Protobuf'],
  ['long', '01', 'the format Long has 8 bytes, but the data has 1'],
  ['text', 'ff', 'the data is not valid UTF-8'],
] as const)('%s %s', (format, hex, expected) => {
  expect(shown(Buffer.from(hex, 'hex'), format)).toBe(expected);
});

test('every format shows any bytes within the limit', () => {
  const inputs = fc.uint8Array({ maxLength: 400, size: 'max' });
  fc.assert(
    fc.property(
      inputs,
      fc.constantFrom(...keyFormats),
      (bytes, format) => shown(Buffer.from(bytes), format).length <= 400,
    ),
    { seed: 1 },
  );
});

const options = { wrapUnions: true, valuesMax: 1_000 };
const sourceOf = (text: string) => ({ text, dependencies: new Map() });
const record = (name: string, fields: object): object => {
  return { type: 'record', name, fields: Object.entries(fields).map(([name, type]) => ({ name, type })) };
};

test('Avro has plain unions and decimals', async () => {
  const schema = record('shop.Item', {
    price: { type: 'bytes', logicalType: 'decimal', scale: 2 },
    next: ['null', 'Item'],
  });
  const { type, encode, decode } = await compileFormat('AVRO', sourceOf(JSON.stringify(schema)), options);
  const payload = encode({ price: Buffer.of(4, 0xe2), next: { 'shop.Item': { price: Buffer.of(0xff), next: null } } });
  const { json } = printJson(readableAvro(type, decode(payload as Buffer)), 100);
  expect(json).toBe('{"price":12.50,"next":{"price":-0.01,"next":null}}');
});

test('a schema cannot expand a few bytes without limit', async () => {
  let schema = record('R0', { a: 'null' });
  for (let i = 1; i < 15; i++) schema = record(`R${i}`, { a: schema, b: `R${i - 1}` });
  const avro = await compileFormat('AVRO', sourceOf(JSON.stringify(schema)), options);
  expect(() => avro.decode(Buffer.alloc(0))).toThrow('too many fields');
  const fields = Array.from({ length: 99 }, (_, i) => `repeated M f${i} = ${i + 2};`).join(' ');
  const text = `syntax = "proto3"; message M { map<string, M> m = 1; ${fields} }`;
  const protobuf = await compileFormat('PROTOBUF', sourceOf(text), options);
  const withItems = (count: number): Buffer => protobuf.encode({ m: { k: { f0: Array(count).fill({}) } } }) as Buffer;
  expect(protobuf.decode(withItems(1))).toMatchObject({ m: { k: { f0: [{}] } } });
  expect(() => protobuf.decode(withItems(20))).toThrow('too many fields');
});

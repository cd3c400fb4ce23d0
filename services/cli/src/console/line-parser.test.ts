import { expect, test } from 'vitest';
import { lineParser } from './line-parser.ts';

const parse = (properties: Readonly<Record<string, string>>, ...lines: string[]): unknown[] => {
  const parser = lineParser(properties, 't');
  return lines.map((line) => {
    const { topic, ...record } = parser(Buffer.from(line));
    return JSON.parse(JSON.stringify(record), (_, part) =>
      part?.type === 'Buffer' ? String(Buffer.from(part)) : part,
    );
  });
};

test("lines are parsed as by Kafka's LineMessageReader", () => {
  expect(parse({}, 'a\tb')).toEqual([{ value: 'a\tb' }]);
  expect(parse({ 'parse.key': ' TRUE ' }, 'k\tv\tw', '\t')).toEqual([
    { key: 'k', value: 'v\tw' },
    { key: '', value: '' },
  ]);
  expect(parse({ 'parse.key': 'true', 'key.separator': '::' }, 'k::v')).toEqual([{ key: 'k', value: 'v' }]);
  expect(parse({ 'parse.headers': 'true', 'parse.key': 'true' }, 'h1:v1,h2:,h1:a:b\tk\tv')).toEqual([
    {
      key: 'k',
      value: 'v',
      headers: [
        ['h1', 'v1'],
        ['h2', ''],
        ['h1', 'a:b'],
      ],
    },
  ]);
  const separators = { 'headers.delimiter': '|', 'headers.separator': ';', 'headers.key.separator': '=' };
  expect(parse({ 'parse.headers': 'true', ...separators }, 'a=1;b=2|v')).toEqual([
    {
      value: 'v',
      headers: [
        ['a', '1'],
        ['b', '2'],
      ],
    },
  ]);
});

test('null.marker means null as a key, a value, a header value and as all headers', () => {
  const all = { 'parse.headers': 'true', 'parse.key': 'true', 'null.marker': 'NULL' };
  expect(parse(all, 'a:NULL\tNULL\tNULL', 'NULL\tk\tv')).toEqual([
    { key: null, value: null, headers: [['a', null]] },
    { key: 'k', value: 'v' },
  ]);
  expect(() => parse(all, 'NULL:a\tk\tv')).toThrow(
    "Header keys should not be equal to the null marker 'NULL' as they can't be null",
  );
});

test('with ignore.error, missing separators are tolerated', () => {
  const lenient = { 'parse.key': 'true', 'parse.headers': 'true', 'ignore.error': 'true' };
  expect(parse(lenient, 'plain', 'h\tk\tv')).toEqual([
    { value: 'plain' },
    { key: 'k', value: 'v', headers: [['h', null]] },
  ]);
});

test.each([
  [{ 'parse.key': 'true' }, "No key separator found on line number 2: 'bad'"],
  [{ 'parse.headers': 'true' }, "No headers delimiter found on line number 2: 'bad'"],
])('the error for a malformed line has its number: %j', (properties, message) => {
  expect(() => parse(properties, 'h:v\tx', 'bad')).toThrow(message);
});

test('the error for a header without a separator has its text', () => {
  expect(() => parse({ 'parse.headers': 'true' }, 'a:1,b\tv')).toThrow(
    "No header key separator found in pair 'b' on line number 1",
  );
});

test.each([
  [{ 'parse.kee': 'true' }, /unknown reader property 'parse\.kee'; available: parse\.key/],
  [{ 'headers.separator': ':' }, 'headers.separator and headers.key.separator must not be equal'],
  [{ 'null.marker': '\t' }, 'null.marker and key.separator must not be equal'],
])('invalid properties are rejected: %j', (properties, message) => {
  expect(() => lineParser(properties as Record<string, string>, 't')).toThrow(message);
});

test('keys, values and the values of headers keep bytes that are not UTF-8', () => {
  const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');
  const parser = lineParser({ 'parse.headers': 'true', 'parse.key': 'true', 'key.separator': '→' }, 't');
  expect(parser(Buffer.concat([latin1('h:ä\tMüller'), Buffer.from('→'), latin1('Möller')]))).toEqual({
    topic: 't',
    headers: [['h', latin1('ä')]],
    key: latin1('Müller'),
    value: latin1('Möller'),
  });
  expect(() => parser(Buffer.concat([latin1('ä:1\t'), Buffer.from('k→v')]))).toThrow(
    'line number 2 is not valid UTF-8',
  );
});

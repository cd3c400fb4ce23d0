import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ConfigError, defineConfig, formatProperties, parseProperties, readProperties, withLines } from './index.ts';

describe('entries', () => {
  test.each([
    [
      'comments, separators, continuation, escapes',
      '# c\n! d\\\n a = 1\nb: x\\\n   y\nc=\\u0041\\n\r\nempty=\nd e',
      { a: '1', b: 'xy', c: 'A\n', empty: '', d: 'e' },
    ],
    ['trailing blanks belong to the value', 'a=| \nb=\\ \nc=\\t\nd =  x\t', { a: '| ', b: ' ', c: '\t', d: 'x\t' }],
    ['separators in the value', 'a==b\nb=c=d:e\nc = : x', { a: '=b', b: 'c=d:e', c: ': x' }],
    ['escaped separators in the key', 'a\\=b\\:c\\ d=1', { 'a=b:c d': '1' }],
    ['an empty key, and a key without a value', '=v\nalone', { '': 'v', alone: '' }],
    ['line separators of Unicode are text', 'a=x\u2028y\u0085z\u00a0', { a: 'x\u2028y\u0085z\u00a0' }],
    ['a last line that ends in a backslash', 'a=1\nb=2\\', { a: '1', b: '2' }],
    ['two backslashes do not join lines', 'a=1\\\\\nb=2', { a: '1\\', b: '2' }],
    ['line ends CR, CRLF and LF', 'a=1\rb=2\r\nc=3', { a: '1', b: '2', c: '3' }],
    ['a byte-order mark', '\uFEFFa=1', { a: '1' }],
    ['characters beyond 16 bits', '😀=\\😀', { '😀': '😀' }],
  ])('%s', (_, text, values) => {
    expect(parseProperties(text)).toEqual(values);
  });

  test('the last entry of a duplicate key is used, with a warning if the values differ', () => {
    const { values, lines, remarks } = readProperties('a=1\nb=2\n\na=3\nb=2');
    expect(values).toEqual({ a: '3', b: '2' });
    expect([...lines]).toEqual([
      ['a', 4],
      ['b', 5],
    ]);
    expect(remarks).toEqual(["'a' has different values on lines 1 and 4: the last one is used"]);
  });

  test('the error lists all lines that cannot be read', () => {
    const read = () => parseProperties('log.dirs=C:\\users\\data\na=1\nb=\\u12');
    expect(read).toThrow(ConfigError);
    expect(read).toThrow(/line 1: .*write a backslash.*\n.*line 3: /);
  });

  test('formatted values are read back unchanged', () => {
    const key = fc.string({ unit: fc.constantFrom('a', '.', ':', '=', '#', ' ', '\\', 'ß', '\n', '\f') });
    const value = fc.string({ unit: fc.constantFrom('a', ' ', '\\', '\n', '=', ':', '\t', '#', 'ß', '\r', '\0', 'u') });
    fc.assert(
      fc.property(fc.dictionary(key, value, { maxKeys: 5 }), (values) => {
        expect(parseProperties(formatProperties(values))).toEqual({ ...values });
      }),
    );
  });
});

describe('encodings', () => {
  const text = 'größe=1\nb=€\n';
  const utf16 = Buffer.from(text, 'utf16le');

  test.each([
    ['UTF-8', Buffer.from(text)],
    ['UTF-8 with a mark', Buffer.from(`\uFEFF${text}`)],
    ['UTF-16 with a mark', Buffer.concat([Buffer.from([0xff, 0xfe]), utf16])],
    ['UTF-16, high bytes first, with a mark', Buffer.from(Buffer.concat([Buffer.from([0xff, 0xfe]), utf16])).swap16()],
  ])('%s', (_, bytes) => {
    expect(parseProperties(bytes)).toEqual({ größe: '1', b: '€' });
  });

  test("ISO-8859-1, Java's encoding of these files", () => {
    const { values, remarks } = readProperties(Buffer.from('# für uns\ngröße=ü\nb=1', 'latin1'));
    expect(values).toEqual({ größe: 'ü', b: '1' });
    expect(remarks).toEqual([expect.stringMatching(/^line 2 of 'größe' is not in UTF-8/)]);
  });

  test.each([
    [utf16, 'UTF-16 without a byte-order mark'],
    [utf16.toString('utf8'), 'UTF-16 without a byte-order mark'],
    [Buffer.from('\xef\xbb\xbfa=ü', 'latin1'), 'not valid UTF-8'],
  ])('other bytes are not read as ISO-8859-1 (%#)', (source, cause) => {
    expect(() => parseProperties(source)).toThrow(ConfigError);
    expect(() => parseProperties(source)).toThrow(cause);
  });

  test('an empty file', () => {
    expect(parseProperties(Buffer.alloc(0))).toEqual({});
  });
});

test('a problem is reported with the line of its key', () => {
  const { values, lines } = readProperties('# ours\na=x\n\nb=1\n');
  const definition = defineConfig({ a: { type: 'int', doc: 'A number' } });
  const [problem] = definition.check(values).problems;
  expect(withLines(problem as ConfigError, lines).message).toMatch(/^line 2: invalid value "x"/);
  expect(() => {
    try {
      definition.parse({ ...values, c: 1 });
    } catch (error) {
      throw withLines(error as ConfigError, lines);
    }
  }).toThrow(/\(1\) line 2: .*\n\(2\) line 4: unknown configuration key 'b'.*\n\(3\) unknown configuration key 'c'/);
});

test("Java's tools can read the written files, which they take for ISO 8859-1", () => {
  const values = { password: 'pä=s 😀', 'ssl.truststore.location': '/home/jürgen/ca.pem' };
  const text = formatProperties(values);
  expect(text).toMatch(/^[ -~\n]*$/);
  expect(parseProperties(text)).toEqual(values);
});

test('the error for a file with thousands of invalid lines says where the reading stopped', () => {
  expect(() => parseProperties('\\u\n'.repeat(5_000))).toThrow(
    /line 100: .*\n.*line 101 and later lines were not read.*$/,
  );
});

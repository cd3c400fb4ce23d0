import { crc32 } from 'node:zlib';
import { parse } from 'csv-parse/sync';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type CsvConfig, CsvParser } from './csv.ts';
import { type Line, LineSplitter, type TextConfig } from './lines.ts';

const defaults = { encoding: 'UTF-8', 'line.max.bytes': 1_000 } as const;

function linesOf(bytes: Buffer, config: Partial<TextConfig> = {}, size = bytes.length, from = 0): Line[] {
  const splitter = new LineSplitter(
    { ...defaults, ...config },
    from,
    bytes.subarray(0, from),
    crc32(bytes.subarray(0, from)),
  );
  const lines: Line[] = [];
  for (let at = from; at < bytes.length; at += size) lines.push(...splitter.push(bytes.subarray(at, at + size)));
  return [...lines, ...splitter.end()];
}

function rowsOf(text: string, config: Partial<CsvConfig> = {}): unknown[] {
  const csv = new CsvParser({
    ...defaults,
    'csv.delimiter': 'auto',
    'csv.quotes': 'auto',
    'csv.columns': [],
    'csv.skip.lines': 0,
    ...config,
  });
  return linesOf(Buffer.from(text)).flatMap<unknown>((line) => csv.parse(line.text as string, line.ending) ?? []);
}

describe('lines', () => {
  it('are the same for every encoding, size of the chunks and starting line', () => {
    const texts = fc.string({ unit: fc.constantFrom(...'aä😀\u0a0d\r\n'), maxLength: 30 });
    const encoders = fc.constantFrom<(text: string) => Buffer>(
      (text) => Buffer.from(text),
      (text) => Buffer.from(`\ufeff${text}`),
      (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
      (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
    );
    fc.assert(
      fc.property(texts, encoders, fc.integer({ min: 1, max: 20 }), (text, encode, size) => {
        const expected = text.split(/\r\n|\r|\n/);
        if (expected.at(-1) === '') expected.pop();
        const lines = linesOf(encode(text), {}, size);
        expect(lines.map((line) => line.text)).toEqual(expected);
        for (const { end, checksum } of lines) expect(checksum).toBe(crc32(encode(text).subarray(0, end)));
        for (const [i, { end }] of lines.entries())
          expect(linesOf(encode(text), {}, size, end)).toEqual(lines.slice(i + 1));
      }),
    );
  });

  it.each([1, 3, 100])('are marked if they are too long, in chunks of %i bytes', (size) => {
    const lines = linesOf(Buffer.from('1234\r\n123456789012\r\nok\n12345'), { 'line.max.bytes': 4 }, size);
    expect(lines.map(({ text }) => text)).toEqual(['1234', undefined, 'ok', undefined]);
  });

  it('are marked if they have another encoding', () => {
    expect(linesOf(Buffer.of(0x80, 0xe4))).toMatchObject([{ isMalformed: true }]);
    expect(linesOf(Buffer.from('\ufffd'))).toMatchObject([{ isMalformed: false }]);
    expect(linesOf(Buffer.of(0x80, 0xe4), { encoding: 'windows-1252' })).toMatchObject([{ text: '€ä' }]);
  });
});

describe('CSV', () => {
  it('is read as csv-parse reads it', () => {
    const field = fc
      .string({ unit: fc.constantFrom(...'ab ,;\t"\r\n'), maxLength: 5 })
      .map((text) => (/^[ab ]*$/.test(text) ? text : `"${text.replaceAll('"', '""')}"`));
    const rows = fc.array(fc.tuple(field, fc.constant('x'), field));
    fc.assert(
      fc.property(rows, fc.constantFrom(...',;\t|'), fc.constantFrom('\n', '\r\n'), (all, delimiter, ending) => {
        const text = [['a', 'b', 'c'], ...all].map((row) => row.join(delimiter)).join(ending);
        const config = delimiter === '\t' ? ({ 'csv.quotes': 'multiline' } as const) : {};
        expect(rowsOf(text, config)).toEqual(parse(text, { delimiter, columns: true, cast: (value) => value || null }));
      }),
    );
  });

  it.each<[string, Partial<CsvConfig>?]>([
    ['\n id ; price \n\n 1 ; 2,5\n;\n'],
    ['sep=:\nid:price\n1:2,5'],
    ['id;price\nid;price\n1;2,5\n\ufeffid;"price"'],
    ['id,price,,\n1, "2,5",,'],
    ['Prices, 2030\nid\tprice\n1\t2,5', { 'csv.skip.lines': 1 }],
    ['1;2,5', { 'csv.columns': ['id', 'price'], 'csv.delimiter': ';' }],
  ])('accepts %j', (text, config = {}) => expect(rowsOf(text, config)).toEqual([{ id: '1', price: '2,5' }]));

  it('takes a quotation mark between tabs for text, unless it encloses a field', () => {
    const rows = rowsOf('a\tb\n1\t"x\n2\t"y" z\n3\t5"\n4\t"q""r"') as { b: string }[];
    expect(rows.map(({ b }) => b)).toEqual(['"x', '"y" z', '5"', 'q"r']);
    expect(rowsOf('a,b\n"1",2', { 'csv.quotes': 'none' })).toEqual([{ a: '"1"', b: '2' }]);
  });

  it.each([
    ['Prices\nid,price', 'csv.skip.lines'],
    ['Prices,\nid,price', 'csv.skip.lines'],
    ['a,b;c', "set 'csv.delimiter'"],
    ['a,b\nb,a', 'a header with other columns'],
    ['a,a', 'the same name'],
    ['a,b,c\n1,2', '2 fields instead of 3'],
    ['a,b\n"1"2,3', 'text follows a quoted field'],
    [`a\n"${'\n'.repeat(2_000)}`, 'line.max.bytes'],
  ])('refuses ambiguous or invalid text (%#)', (text, message) => expect(() => rowsOf(text)).toThrow(message));
});

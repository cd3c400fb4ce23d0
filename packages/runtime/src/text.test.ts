import fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeText, TextError } from './text.ts';

const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

test('a text is the same in UTF-8, and after each byte-order mark whatever is declared', () => {
  const texts = fc.string({ unit: 'binary' }).map((text) => `a${text.replaceAll('\0', '')}é\r\n`);
  const declared = fc.constantFrom({}, { encoding: 'UTF-8' }, { encoding: 'windows-1252' }, { encoding: 'UTF-16BE' });
  fc.assert(
    fc.property(texts, declared, (text, decoding) => {
      const marked = `\ufeff${text}`;
      expect(decodeText(Buffer.from(text))).toBe(text);
      for (const bytes of [Buffer.from(marked), utf16(marked), utf16(marked).swap16()])
        expect(decodeText(bytes, decoding)).toBe(text);
      for (const bytes of [utf16(text), utf16(text).swap16()])
        expect(() => decodeText(bytes)).toThrow('UTF-16 without a byte-order mark');
    }),
    { seed: 1 },
  );
});

test.for([
  ['ISO-8859-1', '4dfc', 'not valid UTF-8'],
  ['ISO-8859-1 after the mark of UTF-8', 'efbbbf4dfc', 'not valid UTF-8'],
  ['UTF-8 that ends inside a character', '4dc3', 'not valid UTF-8'],
  ['UTF-16 that ends inside a character', 'fffe4d00fc', 'not valid UTF-16LE'],
  ['half of a surrogate pair', 'feffd800004d', 'not valid UTF-16BE'],
  ['UTF-32', 'fffe00004d000000', 'zero bytes'],
] as const)('%s is an error that names the cause', ([, hex, cause]) => {
  const decode = (): string => decodeText(Buffer.from(hex, 'hex'));
  expect(decode).toThrow(TextError);
  expect(decode).toThrow(cause);
});

test('declared text may have zeros, and only lossy decoding replaces bytes', () => {
  expect(decodeText(Buffer.of(0x61, 0, 0x80), { encoding: 'windows-1252' })).toBe('a\0€');
  expect(decodeText(Buffer.of(0x61, 0xfc), { isLossy: true })).toBe('a\ufffd');
});

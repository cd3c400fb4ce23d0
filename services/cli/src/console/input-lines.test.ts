import { Readable } from 'node:stream';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { inputLines } from './input-lines.ts';

const linesOf = (...chunks: (string | Uint8Array)[]): Promise<string[]> =>
  Array.fromAsync(inputLines(Readable.from(chunks.map((chunk) => Buffer.from(chunk as string)))), String);

test('lines end at LF, CR and CRLF only', async () => {
  expect(await linesOf('a\nb\r\nc\rd')).toEqual(['a', 'b', 'c', 'd']);
  expect(await linesOf('a\n\n\r\n\r')).toEqual(['a', '', '', '']);
  expect(await linesOf('{"a":"x\u2028y\u2029z\u0085\v\f"}\n')).toEqual(['{"a":"x\u2028y\u2029z\u0085\v\f"}']);
  expect(await linesOf()).toEqual([]);
});

test('byte-order marks are skipped, and UTF-16 is decoded', async () => {
  const text = 'ä\r\n日本\r\n';
  expect(await linesOf(`\ufeff${text}`)).toEqual(['ä', '日本']);
  const littleEndian = Buffer.from(`\ufeff${text}`, 'utf16le');
  expect(await linesOf(littleEndian)).toEqual(['ä', '日本']);
  expect(await linesOf(Buffer.from(littleEndian).swap16())).toEqual(['ä', '日本']);
  for (const bytes of [littleEndian, Buffer.from(`\ufeff${text}`)])
    expect(await linesOf(...Array.from(bytes, (byte) => Buffer.of(byte)))).toEqual(['ä', '日本']);
  await expect(linesOf(Buffer.from('\ufeffa\ud800\n', 'utf16le'))).rejects.toThrow('not valid UTF-16');
});

test('the lines do not depend on the chunks of the input', async () => {
  const texts = fc.array(fc.constantFrom('a', 'é', '😀', '\r', '\n', '\r\n', '\u2028'), { maxLength: 40 });
  await fc.assert(
    fc.asyncProperty(texts, fc.array(fc.nat(7), { minLength: 1 }), async (pieces, sizes) => {
      const bytes = Buffer.from(`#${pieces.join('')}`);
      const chunks = [bytes.subarray(0, 2)];
      for (let at = 2, i = 0; at < bytes.length; i++) {
        const end = at + 1 + (sizes[i % sizes.length] as number);
        chunks.push(bytes.subarray(at, end));
        at = end;
      }
      expect(await linesOf(...chunks)).toEqual(await linesOf(bytes));
    }),
  );
});

test('when the input is destroyed, complete lines are returned and an incomplete one is dropped', async () => {
  const input = new Readable({ read() {} });
  input.push('one\ntw');
  const lines = inputLines(input);
  expect(await lines.next()).toEqual({ done: false, value: Buffer.from('one') });
  const next = lines.next();
  input.destroy();
  expect(await next).toEqual({ done: true, value: undefined });
});

test.each([[['Müller', 'Möller']], [['ï']]])('lines keep bytes that are not UTF-8: %j', async (lines) => {
  const read = await Array.fromAsync(inputLines(Readable.from([Buffer.from(lines.join('\r\n'), 'latin1')])));
  expect(read).toEqual(lines.map((line) => Buffer.from(line, 'latin1')));
});

import fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeHeaders, HeaderDecoder } from './hpack.ts';

const decode = (hex: string, decoder = new HeaderDecoder()) => ({ ...decoder.decode(Buffer.from(hex, 'hex')) });

test('decodes the requests of RFC 7541, C.4, which use Huffman codes and the dynamic table', () => {
  const decoder = new HeaderDecoder();
  const first = { ':method': 'GET', ':scheme': 'http', ':path': '/', ':authority': 'www.example.com' };
  expect(decode('828684418cf1e3c2e5f23a6ba0ab90f4ff', decoder)).toEqual(first);
  expect(decode('828684be5886a8eb10649cbf', decoder)).toEqual({ ...first, 'cache-control': 'no-cache' });
  expect(decode('828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf', decoder)).toEqual({
    ...first,
    ':scheme': 'https',
    ':path': '/index.html',
    'custom-key': 'custom-value',
  });
});

test('encoded headers of any length are decoded unchanged', () => {
  const value = fc.nat(1_500).map((length) => 'é'.repeat(length));
  const headers = fc.dictionary(fc.stringMatching(/^[a-z-]{1,20}$/), value, { maxKeys: 8 });
  fc.assert(
    fc.property(headers, (sent) => {
      expect({ ...new HeaderDecoder().decode(encodeHeaders(sent)) }).toEqual({ ...sent });
    }),
  );
});

test.each([
  ['80', 'no entry 0'],
  ['be', 'no entry 62'],
  ['400161016220be', 'no entry 62'],
  ['3fe21f', 'table is too large'],
  ['ffffffffffff', 'integer is too large'],
  ['0005', 'inside a string'],
  ['000161', 'inside a field'],
  ['008100', 'padding'],
  ['0081ff', 'padding'],
  ['0084ffffffff', 'end-of-string'],
  [`4001617f00${'62'.repeat(127)}${'be'.repeat(200)}`, 'headers are too large'],
])('malformed block %# is rejected', (hex, reason) => {
  expect(() => decode(hex)).toThrow(reason);
});

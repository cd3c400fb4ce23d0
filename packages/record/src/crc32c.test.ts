import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { crc32c, crc32cInJavaScript, nativeCrc32c } from './crc32c.ts';

test("RFC 3720's test vectors", () => {
  const ascending = Uint8Array.from({ length: 32 }, (_, i) => i);
  for (const sum of [crc32c, crc32cInJavaScript]) {
    expect(sum(new Uint8Array(32))).toBe(0x8a9136aa);
    expect(sum(new Uint8Array(32).fill(0xff))).toBe(0x62a8ab43);
    expect(sum(ascending)).toBe(0x46dd794e);
    expect(sum(ascending.toReversed())).toBe(0x113fdb5c);
    expect(sum(Buffer.from('123456789'))).toBe(0xe3069283);
    expect(sum(new Uint8Array(0))).toBe(0);
  }
});

test('both implementations agree, also if the sum is computed in pieces', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), fc.nat(300), (bytes, at) => {
      const split = Math.min(at, bytes.length);
      const whole = crc32c(bytes);
      expect(crc32cInJavaScript(bytes)).toBe(whole);
      expect(crc32c(bytes.subarray(split), crc32c(bytes.subarray(0, split)))).toBe(whole);
      expect(crc32cInJavaScript(bytes.subarray(split), crc32c(bytes.subarray(0, split)))).toBe(whole);
    }),
  );
});

test('both implementations agree on the sizes of batches, at any alignment', () => {
  // The native module has separate code for long inputs.
  const content = Uint8Array.from({ length: 100_000 }, (_, i) => Math.imul(i * i, 0x9e3779b1) >>> 24);
  fc.assert(
    fc.property(fc.nat(15), fc.nat(content.length), fc.nat(0xffffffff), (start, end, seed) => {
      const bytes = content.subarray(start, end);
      expect(crc32c(bytes, seed)).toBe(crc32cInJavaScript(bytes, seed));
    }),
  );
});

test.each([
  ['an x64 processor without SSE4.2', false, 'processor\t: 0\nflags\t\t: fpu sse2 sse4_1 sse4a\nbugs\t\t:\n'],
  ['an x64 processor with SSE4.2', true, 'processor\t: 0\nflags\t\t: fpu sse2 sse4_1 sse4_2\nvmx flags\t: ept\n'],
  ['an arm64 processor', true, 'processor\t: 0\nFeatures\t: fp asimd crc32\n'],
  ['a processor whose flags exceed one read', true, `flags\t\t: ${'fpu '.repeat(2_000)}sse4_2\n`],
  ['a system that does not describe its processor', true, undefined],
])('%s loads the native module: %s', (_, isLoaded, cpuInfo) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-cpuinfo-'));
  const path = join(directory.path, 'cpuinfo');
  if (cpuInfo !== undefined) writeFileSync(path, cpuInfo);
  expect(nativeCrc32c(path) !== undefined).toBe(isLoaded);
});

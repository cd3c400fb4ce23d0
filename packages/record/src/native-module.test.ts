import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { hasAtomics } from './native-module.ts';

const features = 'processor\t: 0\nFeatures\t: fp asimd crc32';

test.each([
  ['a Cortex-A72 that is emulated on a newer host', false, 0x8fbn, `${features} atomics\n`],
  ['a Neoverse N1 that is emulated on x64', true, 0x119ffbn, 'flags\t\t: fpu sse4_2\n'],
  ['ARMv8.0 without a readable vector', false, undefined, `${features} cpuid\n`],
  ['ARMv8.1 without a readable vector', true, undefined, `${features} atomics cpuid\n`],
  ['a system without /proc', false, undefined, undefined],
])('%s has atomics: %s', (_, expected, capabilities, cpuInfo) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-proc-'));
  const [vectorPath, cpuInfoPath] = [join(directory.path, 'auxv'), join(directory.path, 'cpuinfo')];
  if (capabilities !== undefined) writeFileSync(vectorPath, BigUint64Array.of(11n, 16n, 16n, capabilities, 0n, 0n));
  if (cpuInfo !== undefined) writeFileSync(cpuInfoPath, cpuInfo);
  expect(hasAtomics(vectorPath, cpuInfoPath)).toBe(expected);
});

import fc from 'fast-check';
import { describe, test } from 'vitest';
import { runsOf } from '../../../streams/golden-file.ts';
import { randomRuns } from '../../../streams/random-runs.ts';
import { topologyNamed, topologyNames } from '../../../streams/topologies.ts';
import { compareReleases, comparisonTimeoutMs, hasOracles, runProbe, seed, size } from '../probe.ts';
import type { SerdeInputs } from './serdes.probe.ts';

describe.skipIf(!hasOracles)('earlier releases have the same', { timeout: comparisonTimeoutMs }, () => {
  test('results, stores and internal topics in Streams', async () => {
    // The generator needs the names of the input topics.
    const names = topologyNames.filter((name) => name !== 'pattern');
    const runs = names.flatMap((name, i) => runsOf(randomRuns(name, topologyNamed(name), 3 * size, 1_000 * seed + i)));
    await compareReleases('streams', (code) => runProbe(new URL('streams.probe.ts', import.meta.url), code, runs));
  });

  test('bytes and values in the serdes of the SDK and of Streams', async () => {
    const sample = <T>(...kinds: fc.Arbitrary<T>[]): T[] =>
      kinds.flatMap((kind) => fc.sample(kind, { seed, numRuns: 20 * size }));
    const unusual = { withBigInt: true, withDate: true, withMap: true, withSet: true, withTypedArray: true };
    const limits = [15n, 31n, 53n, 63n].flatMap((bits) => [2n ** bits - 1n, 2n ** bits, -(2n ** bits) - 1n]);
    const values = sample<unknown>(
      fc.string({ unit: 'binary' }),
      fc.mixedCase(fc.uuid()),
      fc.integer({ min: -40_000, max: 40_000 }),
      fc.double(),
      fc.bigInt({ min: -(2n ** 64n), max: 2n ** 64n }),
      fc.uint8Array(),
      fc.jsonValue({ maxDepth: 2 }),
      fc.record({ id: fc.oneof(fc.integer().map(BigInt), fc.date(), fc.anything({ maxDepth: 1, ...unusual })) }),
      fc.record({ key: fc.string(), window: fc.nat().map((start) => ({ start, end: start + 10 })) }),
    );
    const texts = sample(fc.json({ maxDepth: 2 }), fc.stringMatching(/^\{"id": ?-?\d{1,22}(\.\d{1,20})?(e\d)?\}$/));
    const lengths = fc.constantFrom(0, 1, 2, 4, 8, 16, 20);
    const bytes = sample(lengths.chain((length) => fc.uint8Array({ minLength: length, maxLength: length })));
    const inputs: SerdeInputs = {
      values: [...values, ...limits, ...limits.map(Number), true, -0, Number.NaN, '', '\ud800'],
      bytes: [...bytes, ...texts].map((each) => Buffer.from(each)),
    };
    await compareReleases('sdk-serdes', (code) => runProbe(new URL('serdes.probe.ts', import.meta.url), code, inputs));
  });
});

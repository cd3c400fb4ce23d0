import { describe, test } from 'vitest';
import { Dice } from '../../../schema-registry/oracle/dice.ts';
import {
  compareReleases,
  comparisonTimeoutMs,
  current,
  expectListed,
  hasOracles,
  releasedCode,
  runProbe,
  seed,
  size,
} from '../probe.ts';
import { converterCases } from './converter-cases.ts';
import { serdeCases } from './serde-cases.ts';

const serdes = new URL('serdes.probe.ts', import.meta.url);
const converters = new URL('converters.probe.ts', import.meta.url);

describe.skipIf(!hasOracles)('values and bytes', { timeout: comparisonTimeoutMs }, () => {
  test('serdes', () => {
    const cases = serdeCases(new Dice(String(seed)), size);
    return compareReleases('serdes', (code) => runProbe(serdes, code, { cases }));
  });

  test('a variable gives programs the well-known types of Protobuf as 0.3.0 did', async () => {
    const cases = serdeCases(new Dice(String(seed)), size).filter(({ name }) => /^PROTOBUF \w+ with/.test(name));
    const input = { cases, env: { NARU_PROTOBUF_WELL_KNOWN_NAMES: 'camelCase' } };
    const before = await runProbe(serdes, releasedCode()[0]!, input);
    expectListed('well-known-names', [{ version: '0.3.0', before, after: await runProbe(serdes, current, input) }]);
  });

  test('converters', () => {
    const cases = converterCases(new Dice(String(seed)), size);
    return compareReleases('converters', (code) => runProbe(converters, code, cases));
  });
});

import fc from 'fast-check';
import { describe, test } from 'vitest';
import type { Observations, Pair } from '../compare.ts';
import {
  type Code,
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
import { choicesOf, type Input } from './admin-calls.probe.ts';
import { cases } from './admin-cases.ts';

const protocols = ['naru', 'kafka'] as const;

/** Each call without options, with each value of each option, and with random combinations. */
function inputsOf(call: string, index: number): Input[] {
  const labels = [...choicesOf(call).keys()];
  // A call with both an aborted signal and an invalid option may report either.
  const combinable = labels.filter((label) => !label.includes('aborted: true'));
  const combination = fc.uniqueArray(fc.constantFrom(...combinable), {
    minLength: 2,
    maxLength: 3,
    selector: (label) => label.split('=')[0],
  });
  const lists = [
    [],
    ...labels.map((label) => [label]),
    ...fc.sample(combination, { seed: seed * 1_000 + index, numRuns: size }),
  ];
  // The client handles these values before it chooses a protocol, so only a larger run repeats them.
  const isRepeated = ([label = '', other]: string[]): boolean =>
    size > 1 || other !== undefined || !/^(timeoutMs|signal|comment)=|^validateOnly=false/.test(label);
  return lists.flatMap((choices) =>
    (isRepeated(choices) ? protocols : protocols.slice(0, 1)).map((protocol) => ({ protocol, call, choices })),
  );
}

/** A new field of a result breaks no program. */
function withoutAddedFields(after: unknown, before: unknown): unknown {
  if (!(after instanceof Object && before instanceof Object)) return after;
  if (Array.isArray(after)) return after.map((item, i) => withoutAddedFields(item, Reflect.get(before, i)));
  return Object.fromEntries(
    Object.entries(before).map(([name, field]) => [name, withoutAddedFields(Reflect.get(after, name), field)]),
  );
}

/** Leaves out the calls and the fields that the release lacks. */
function pairOf(version: string, before: Observations, all: Observations): Pair {
  const after = Object.entries(before).map(([key, text]) => [
    key,
    JSON.stringify(withoutAddedFields(JSON.parse(all[key]!), JSON.parse(text))),
  ]);
  return { version, before, after: Object.fromEntries(after) };
}

describe.skipIf(!hasOracles)('options of earlier releases', { timeout: comparisonTimeoutMs * 2 }, () => {
  test('every option of the admin client has the same result and makes the same changes', async () => {
    const inputs = Object.keys(cases).flatMap(inputsOf);
    const observe = (code: Code): Promise<Observations> =>
      runProbe(new URL('admin-calls.probe.ts', import.meta.url), code, inputs);
    const after = await observe(current);
    const pairs: Pair[] = [];
    for (const code of releasedCode()) pairs.push(pairOf(code.version, await observe(code), after));
    expectListed('admin-calls', pairs);
  });

  test('send accepts the same options', () =>
    compareReleases('send', (code) => runProbe(new URL('send.probe.ts', import.meta.url), code, undefined)));
});

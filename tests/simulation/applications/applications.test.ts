import { serdes } from '@naru/client';
import { beforeAll, describe, expect, test } from 'vitest';
import { connect } from './cells/connect.ts';
import { sdk } from './cells/sdk.ts';
import { streams } from './cells/streams.ts';
import { keysBySerde } from './model/inputs.ts';
import { plain, plainChoices } from './plain/choices.ts';
import { type Component, cellsOf } from './rules.ts';
import { kindOf, kinds, loadSdk, runProgram } from './run.ts';
import { surfaceOf } from './surface.ts';

const programsPerKind = 3;
/** Until this number, a kind continues only if it has used a relative of something that is missing. */
const selectiveProgramsMax = 60;
const programsPerKindMax = 150;

/** The entry point of a cell, the method of an option, or the class of a method. */
const familyOf = (name: string): string => name.replace(name.includes('(') ? /\(.*/ : /[:.].*/, '');

const ofStreams = ['write', 'close', 'abort'].map((name) => `StreamWriter.${name}`);
const sdkCalls = [...surfaceOf(['Client', 'Producer', 'Transaction', 'Consumer', 'Worker']), ...ofStreams];
const components: { name: string; component: Component; calls: readonly string[] }[] = [
  { name: 'the SDK', component: sdk, calls: sdkCalls },
  { name: 'Streams', component: streams, calls: [] },
  { name: 'Connect', component: connect, calls: [] },
  { name: 'default settings', component: plain, calls: plainChoices },
];

describe.each(components)('careless applications of $name', ({ component, calls }) => {
  const cells = cellsOf(component);
  const seen = { used: new Set<string>(), exercised: new Set<string>(), violations: [] as string[] };

  beforeAll(async () => {
    const code = await loadSdk();
    const kindsByFamily = new Map<string, Set<string>>();
    const missing = () => [...calls, ...cells].filter((name) => !seen.used.has(name) && !seen.exercised.has(name));
    // A change of the product changes the programs, so the sample grows until it is complete.
    for (let seed = 1; seed <= kinds.length * (missing().length > 0 ? programsPerKindMax : programsPerKind); seed++) {
      const [kind, round] = [kindOf(seed), seed / kinds.length];
      const isSelective = round > programsPerKind && round <= selectiveProgramsMax;
      const mayHelp = (name: string): boolean => kindsByFamily.get(familyOf(name))?.has(kind) ?? true;
      if (!component.kinds.includes(kind) || (isSelective && !missing().some(mayHelp))) continue;
      const { violations, used, exercised } = await runProgram(seed, code);
      for (const family of [...used, ...exercised].map(familyOf))
        kindsByFamily.set(family, (kindsByFamily.get(family) ?? new Set<string>()).add(kind));
      for (const name of used) seen.used.add(name);
      for (const cell of exercised) seen.exercised.add(cell);
      for (const [rule, details] of violations)
        seen.violations.push(`npm run sim:applications -- --seed ${seed}: ${rule}: ${details}`);
    }
  }, 300_000);

  test('find no broken rule', () => expect(seen.violations).toEqual([]));

  test.each(cells)('exercise %s', (cell) => expect([...seen.exercised]).toContain(cell));

  test('exercise no cell that is exempt or unknown', () =>
    expect(
      [...seen.exercised].filter((cell) => !components.some((one) => cellsOf(one.component).includes(cell))),
    ).toEqual([]));

  test('have an entry point for each member that runs their code', () => {
    const members = Object.values(component.entryPoints).flatMap((entryPoint) => entryPoint.members);
    expect(new Set(members), 'add it to tests/simulation/applications/cells').toEqual(new Set(component.surface()));
  });

  if (calls.length === 0) return;
  test('use every method, option and choice', () => {
    const unused = calls.filter((name) => !seen.used.has(name));
    expect(unused, 'add a case to tests/simulation/applications/programs').toEqual([]);
  });
});

test('the surface of the SDK has its methods and their options', () => {
  expect(sdkCalls).toEqual(
    expect.arrayContaining(['Consumer.run(attempts)', 'Producer.flush(signal)', 'Worker.asyncDispose']),
  );
});

test('every kind of program belongs to a component', () => {
  expect(components.flatMap(({ component }) => component.kinds).sort()).toEqual(kinds.toSorted());
});

test('keys have the type of every deserializer', () => {
  expect(Object.keys(keysBySerde).sort()).toEqual(Object.keys(serdes).sort());
});

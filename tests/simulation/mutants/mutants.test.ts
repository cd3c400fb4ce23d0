import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { mutants } from './mutants.ts';
import { withWrongLine } from './wrong-line.ts';

describe('mutants', () => {
  test.each(mutants)('the line of $name is exactly once in $file', (mutant) => {
    const text = readFileSync(new URL(`../../../${mutant.file}`, import.meta.url), 'utf8');
    expect(withWrongLine(mutant, text)).not.toBe(text);
  });

  test('there are at least 20, each with either an invariant and a workload, or a test file', () => {
    expect(mutants.length).toBeGreaterThanOrEqual(20);
    expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length);
    for (const { guard, test } of mutants) expect(guard).toMatch(test === undefined ? /[LRCZGSTQBD]\d/ : /\w/);
    expect(mutants.filter(({ workload, test }) => (workload === undefined) === (test === undefined))).toEqual([]);
    expect(mutants.filter(({ test }) => test && !existsSync(new URL(`../../../${test}`, import.meta.url)))).toEqual([]);
  });
});

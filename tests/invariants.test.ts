import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { invariants } from './invariants.ts';

const root = join(import.meta.dirname, '..');

/** Folders of the checkers, by the names that docs/reference/invariants.md gives them. */
const checkers: Readonly<Record<string, readonly string[]>> = {
  simulation: [
    'tests/simulation/checkers',
    'tests/simulation/swarm',
    'tests/simulation/queues',
    'tests/simulation/backup',
  ],
  chaos: ['tests/chaos/checker', 'tests/chaos/run'],
  raft: ['packages/raft/testing'],
};

/** The invariants that a checker can report as broken. */
function reportedBy(folders: readonly string[]): ReadonlySet<string> {
  const names = new Set<string>();
  for (const folder of folders) {
    const directory = join(root, folder);
    for (const file of readdirSync(directory).filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts'))) {
      const text = readFileSync(join(directory, file), 'utf8');
      for (const [, name] of text.matchAll(/'([LRCGZSTAQB]\d+)'/g)) names.add(name as string);
      for (const [, name] of text.matchAll(/#violate\(\s*'(\w+)'/g)) names.add(name as string);
    }
  }
  return names;
}

const reported = Object.entries(checkers).map(([place, folders]) => ({ place, names: reportedBy(folders) }));

test('every invariant that a checker can report has a sentence', () => {
  const names = new Set(reported.flatMap((checker) => [...checker.names]));
  expect(names.size).toBeGreaterThan(40);
  expect([...names].filter((name) => invariants[name] === undefined)).toEqual([]);
});

test('docs/reference/invariants.md has every invariant with its sentence and its checkers', () => {
  const expected = Object.entries(invariants)
    .filter(([name]) => /^[LRCGZSTAQB]\d+$/.test(name))
    .map(([name, sentence]) => {
      const places = reported.filter(({ names }) => names.has(name)).map(({ place }) => place);
      return `| ${name} | ${sentence} | ${places.join(', ') || 'tests'} |`;
    });
  const page = readFileSync(join(root, 'docs/reference/invariants.md'), 'utf8');
  expect(page.split('\n').filter((line) => /^\| [LRCGZSTAQB]\d+ \|/.test(line))).toEqual(expected);
});

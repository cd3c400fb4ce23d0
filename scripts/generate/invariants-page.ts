import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { invariants } from '../../tests/invariants.ts';

const path = 'docs/internals/invariants.md';

/** Folders of the checkers, by the names that the page gives them. */
const checkers: Readonly<Record<string, readonly string[]>> = {
  simulation: [
    'tests/simulation/checkers',
    'tests/simulation/swarm',
    'tests/simulation/queues',
    'tests/simulation/backup',
    'tests/harness/schedules',
  ],
  chaos: ['tests/chaos/checker', 'tests/chaos/run', 'tests/harness/schedules'],
  raft: ['packages/raft/testing'],
};

/** The invariants that a checker can report as broken. */
function reportedBy(root: string, folders: readonly string[]): ReadonlySet<string> {
  const names = new Set<string>();
  for (const folder of folders) {
    const directory = join(root, folder);
    for (const file of readdirSync(directory).filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts'))) {
      const text = readFileSync(join(directory, file), 'utf8');
      for (const [, name] of text.matchAll(/'([LRCGZSTAQBD]\d+)'/g)) names.add(name as string);
      for (const [, name] of text.matchAll(/#violate\(\s*'(\w+)'/g)) names.add(name as string);
    }
  }
  return names;
}

/** Renders the rows of the page's tables, each of which has the labels with one letter. */
export function invariantsPage(root: string): [path: string, content: string] {
  const reported = Object.entries(checkers).map(([place, folders]) => ({ place, names: reportedBy(root, folders) }));
  const rowOf = (name: string): string => {
    const places = reported.filter(({ names }) => names.has(name)).map(({ place }) => place);
    return `| ${name} | ${invariants[name]} | ${places.join(', ') || 'tests'} |\n`;
  };
  const labels = Object.keys(invariants).filter((name) => /^[A-Z]\d+$/.test(name));
  const page = readFileSync(join(root, path), 'utf8').replace(/(?:^\| ([A-Z])\d+ \|.*\n)+/gm, (_, letter) =>
    labels
      .filter((name) => name.startsWith(letter))
      .map(rowOf)
      .join(''),
  );
  const missing = [
    ...reported.flatMap(({ names }) => [...names]).filter((name) => invariants[name] === undefined),
    ...labels.filter((name) => !page.includes(rowOf(name))),
  ];
  if (missing.length > 0) throw new Error(`${missing} needs a statement in tests/invariants.ts and a table in ${path}`);
  return [path, page];
}

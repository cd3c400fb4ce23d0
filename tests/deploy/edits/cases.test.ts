import { globSync } from 'node:fs';
import { expect, test } from 'vitest';
import { read, root } from '../../manual/pages.ts';
import { edits } from './cases.ts';

const namesIn = (text: string, pattern: RegExp): string[] => text.match(pattern) ?? [];

/** The defaults of the roles, the examples of group_vars, and the first column of the manual's tables of variables. */
function variables(): Set<string> {
  const files = globSync('deploy/ansible/{roles/*/defaults/main,group_vars/all}.yml', { cwd: root });
  const pages = [...globSync('docs/operations/{ansible*,aws}.md', { cwd: root }), 'docs/connect/deployment.md'];
  const tables = pages.flatMap((page) => namesIn(read(page), /^\| Variable \|.*\n(\|.*\n)+/gm));
  const cells = tables.flatMap((table) => namesIn(table, /^\|[^|]*/gm));
  return new Set([
    ...files.flatMap((file) => namesIn(read(file), /(?<=^(# )?)[a-z][a-z0-9_]*(?=:( |$))/gm)),
    ...cells.flatMap((cell) => namesIn(cell, /(?<=`)\w+(?=`)/g)),
  ]);
}

test('the edits in cases.ts change exactly the variables of the playbooks', () => {
  const edited = new Set(Object.values(edits).flatMap((list) => list.flatMap(({ set }) => Object.keys(set))));
  expect([...variables().difference(edited)], 'variables without an edit').toEqual([]);
  expect([...edited.difference(variables())], 'edits of unknown variables').toEqual([]);
});

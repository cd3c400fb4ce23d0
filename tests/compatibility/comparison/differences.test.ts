import { globSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { type Difference, isBefore, isNarrow } from './compare.ts';
import { differences } from './differences.ts';

const headings: Readonly<Record<Difference['kind'], string>> = {
  addition: 'Additions',
  'corrected result': 'Corrected results',
  'closed security hole': 'Closed security holes',
};
const claims = differences.flatMap((entry) => entry.claims ?? []);

/** Returns the release, the heading and the first cell of each table row in the notes of the releases after 0.3.0. */
function documented(): string[] {
  const page = readFileSync(new URL('../../../docs/operations/upgrading.md', import.meta.url), 'utf8');
  return page.split(/^## /m).flatMap((notes) => {
    const version = /^Upgrading to (\S+)/.exec(notes)?.[1];
    if (version === undefined || !isBefore('0.3.0', version)) return [];
    return notes.split(/^### /m).flatMap((section) => {
      const rows = section.replace(/^.*\n\|---.*/gm, '').replace(/\[([^[\]]*)\]\([^)]*\)/g, '$1');
      return Array.from(
        rows.matchAll(/^\| (.*?) \|/gm),
        ([, cell]) => `${version}: ${section.split('\n')[0]}: ${cell}`,
      );
    });
  });
}

test('the upgrade notes and the list name the same differences', () => {
  const listed = differences.map(({ since, kind, summary }) => `${since}: ${headings[kind]}: ${summary}`);
  expect(documented().toSorted()).toEqual(listed.toSorted());
});

test('every claim names a probe that a test runs', () => {
  const tests = globSync(`${import.meta.dirname}/*/*.test.ts`).map((path) => readFileSync(path, 'utf8'));
  expect(claims.filter(({ probe }) => !tests.some((text) => text.includes(`'${probe}'`)))).toEqual([]);
});

test('no claim accepts arbitrary changes', () => {
  expect(claims.filter((claim) => !isNarrow(claim))).toEqual([]);
});

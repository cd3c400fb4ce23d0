import { globSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { releases } from '../releases.ts';
import { type Difference, isBefore, isNarrow } from './compare.ts';
import { deploymentDifferences } from './deployment-differences.ts';
import { differences } from './differences.ts';

type Note = Record<'since' | 'summary' | 'kind', string>;

const claims = differences.flatMap((entry) => entry.claims);
const textOf = ({ since, kind, summary }: Note): string => `${since}: ${kind}: ${summary}`;
const ofDeployments = deploymentDifferences.map((entry) => textOf({ ...entry, kind: 'corrected result' }));
const needsCases = ({ since }: Note): boolean => !isBefore(since, '0.6.0');

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
const versions = new Set<string>([...Object.keys(releases), JSON.parse(read('package.json')).version]);
/** The rows of all tables in the release notes. Every version must have a note. */
const notes = [...versions].flatMap((since): Note[] => {
  const rows = read(`docs/releases/${since}.md`)
    .replace(/^.*\n\|---.*/gm, '')
    .replace(/\[([^[\]]*)\]\([^)]*\)/g, '$1');
  return Array.from(rows.matchAll(/^\| (.*?) \|(.*?)\|/gm), ([, summary = '', kind = '']) => ({
    since,
    summary,
    kind: kind.trim().toLowerCase(),
  }));
});

test.each(['CHANGELOG.md', 'docs/operations/upgrading.md'])('%s links to every release note', (page) => {
  expect([...versions].filter((version) => !read(page).includes(`/releases/${version}.md)`))).toEqual([]);
});

test('every claim has a row in the note of its release', () => {
  const documented = notes.map(textOf);
  expect([...differences.map(textOf), ...ofDeployments].filter((text) => !documented.includes(text))).toEqual([]);
});

// The comparison fails for a claim that it does not observe, so a claim is an executed case.
test('since 0.6.0, a note is an addition, a closed security hole, or has a case in which the earlier release is wrong', () => {
  const isShown = (entry: Difference): boolean => !!entry.wrongBecause && entry.claims.some(({ isRare }) => !isRare);
  const shown = [...differences.filter(isShown).map(textOf), ...ofDeployments];
  const corrections = notes
    .filter(needsCases)
    .filter(({ kind }) => !['addition', 'closed security hole'].includes(kind));
  expect(corrections.map(textOf).filter((text) => !shown.includes(text))).toEqual([]);
});

test('every claim names a probe that a test runs', () => {
  const tests = globSync(`${import.meta.dirname}/*/*.test.ts`).map((path) => readFileSync(path, 'utf8'));
  expect(claims.filter(({ probe }) => !tests.some((text) => text.includes(`'${probe}'`)))).toEqual([]);
});

test('every corrected result of a deployment names a case that exists', () => {
  expect(deploymentDifferences.filter(({ shownBy: [file, text] }) => !read(file).includes(text))).toEqual([]);
});

test('no claim accepts arbitrary changes', () => {
  expect(claims.filter((claim) => !isNarrow(claim))).toEqual([]);
});

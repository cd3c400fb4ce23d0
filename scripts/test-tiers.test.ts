import { join, matchesGlob } from 'node:path';
import { expect, test } from 'vitest';
import { repositoryFiles } from './repository-files.ts';
import { tiers } from './test-tiers.ts';

const files = repositoryFiles(join(import.meta.dirname, '..'), ['*.test.ts']);

test('every test file belongs to exactly one tier', () => {
  const matches = (file: string, patterns: readonly string[]) => patterns.some((pattern) => matchesGlob(file, pattern));
  const tiersOf = (file: string): string[] =>
    Object.entries(tiers).flatMap(([name, { include, exclude }]) =>
      matches(file, include) && !matches(file, exclude) ? [name] : [],
    );
  expect(files).toContain('scripts/test-tiers.test.ts');
  expect(files.map((file) => [file, tiersOf(file)] as const).filter(([, found]) => found.length !== 1)).toEqual([]);
});

test('every pattern of a tier matches a file, so that a renamed file does not change its tier unnoticed', () => {
  const patterns = Object.values(tiers).flatMap(({ include }) => include);
  expect(patterns.filter((pattern) => !files.some((file) => matchesGlob(file, pattern)))).toEqual([]);
});

import { readFileSync } from 'node:fs';
import { join, matchesGlob } from 'node:path';
import { expect, test } from 'vitest';
import { repositoryFiles } from './repository-files.ts';
import { tiers, tiersOf } from './test-tiers.ts';

const root = join(import.meta.dirname, '..');
const files = repositoryFiles(root).filter((file) => file.endsWith('.test.ts'));

test('every test file belongs to exactly one tier', () => {
  expect(files).toContain('scripts/test-tiers.test.ts');
  expect(files.map((file) => [file, tiersOf(file)] as const).filter(([, found]) => found.length !== 1)).toEqual([]);
});

test('every pattern of a tier matches a file, so that a renamed file does not change its tier unnoticed', () => {
  const patterns = Object.values(tiers).flatMap(({ include }) => include);
  expect(patterns.filter((pattern) => !files.some((file) => matchesGlob(file, pattern)))).toEqual([]);
});

/** The uses of the system that the PATH of the quick tier cannot prevent: devices, absolute paths, shells and root. */
const systemUse =
  /['"`]\/(?:dev|proc|sys)\/|(?:spawn|execFile|run|Program)\w*\(\s*['"`]\/(?:usr|s?bin)\/|\bexecSync\(|\bshell: |\b(?:l?chown|sete?[ug]id)(?:Sync)?\(/;

test('a test that needs a device, a shell or root is named *.system.test.ts, and is not part of npm test', () => {
  const users = files.filter((file) => systemUse.test(readFileSync(join(root, file), 'utf8')));
  expect(users).toEqual(
    expect.arrayContaining(['packages/runtime/src/node/disk.system.test.ts', 'tests/package/release.test.ts']),
  );
  expect(users.filter((file) => tiersOf(file).includes('quick'))).toEqual([]);
});

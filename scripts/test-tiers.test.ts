import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testFiles as files, matches, rules, tierOf } from './test-tiers.ts';

const root = join(import.meta.dirname, '..');

test('every pattern of a tier matches a file, so that a renamed file does not change its tier unnoticed', () => {
  const patterns = rules.flatMap(([, some]) => some);
  expect(patterns.filter((pattern) => !files.some((file) => matches(file, pattern)))).toEqual([]);
});

/** The uses of the system that the PATH of the quick tier cannot prevent: devices, absolute paths, shells and root. */
const systemUse =
  /['"`]\/(?:dev|proc|sys)\/|(?:spawn|execFile|run|Program)\w*\(\s*['"`]\/(?:usr|s?bin)\/|\bexecSync\(|\bshell: |\b(?:l?chown|sete?[ug]id)(?:Sync)?\(/;

test('a test that needs a device, a shell or root is named *.system.test.ts, and is not part of npm test', () => {
  const users = files.filter((file) => systemUse.test(readFileSync(join(root, file), 'utf8')));
  expect(users).toEqual(
    expect.arrayContaining(['packages/runtime/src/node/disk.system.test.ts', 'tests/package/release.test.ts']),
  );
  expect(users.filter((file) => tierOf(file) === 'quick')).toEqual([]);
});

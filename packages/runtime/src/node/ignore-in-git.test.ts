import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ignoreInGit, ignoreNodeDirectory } from './ignore-in-git.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'naru-ignore-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function rulesIn(directory: string): string[] {
  return readFileSync(join(directory, '.gitignore'), 'utf8').match(/^[^#\n].*/gm) ?? [];
}

test('a directory with only generated files is ignored as a whole', () => {
  writeFileSync(join(folder, 'a.pem'), '');
  ignoreInGit(folder, ['*.pem']);
  ignoreInGit(folder, ['*.pem', 'ca.key']);
  expect(rulesIn(folder)).toEqual(['*']);
});

test("in a directory with the user's files, only the generated names are added to the user's rules", () => {
  writeFileSync(join(folder, 'app.ts'), '');
  writeFileSync(join(folder, '.gitignore'), 'dist');
  ignoreInGit(folder, ['*.pem']);
  ignoreInGit(folder, ['*.pem', 'ca.key']);
  expect(rulesIn(folder)).toEqual(['dist', '/*.pem', '/ca.key']);
});

test('the directory of a node is ignored only inside a working tree', () => {
  const directory = join(folder, 'data', 'broker');
  ignoreNodeDirectory(directory);
  expect(existsSync(directory)).toBe(false);
  mkdirSync(join(folder, '.git'));
  ignoreNodeDirectory(directory);
  expect(rulesIn(directory)).toEqual(['*']);
});

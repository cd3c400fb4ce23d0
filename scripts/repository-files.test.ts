import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { repositoryFiles } from './repository-files.ts';

test('the files of a source archive without git history are listed, except ignored files', () => {
  const root = mkdtempSync(join(tmpdir(), 'naru-archive-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'src'));
  for (const file of ['.gitignore', 'src/a.ts', 'src/a.log']) writeFileSync(join(root, file), '*.log\n');
  expect(repositoryFiles(root)).toEqual(['.gitignore', 'src/a.ts']);
  expect(repositoryFiles(root, ['src'])).toEqual(['src/a.ts']);
});

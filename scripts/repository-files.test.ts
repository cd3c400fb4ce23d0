import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { repositoryFiles } from './repository-files.ts';

test('the files of a source archive without git history are listed, except ignored files', () => {
  const root = mkdtempSync(join(tmpdir(), 'naru-archive-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const listed = ['.gitignore', 'dist', 'src/a.ts', 'src/release/a.ts'];
  const ignored = ['src/a.log', 'src/dist/a.js', 'release/a', 'src/x/docs/a.md', 'data/a'];
  for (const file of [...listed, ...ignored]) {
    mkdirSync(join(root, file, '..'), { recursive: true });
    writeFileSync(join(root, file), '# a.ts\n*.log\ndist/\n/release/\nsrc/*/docs/\n');
  }
  writeFileSync(join(root, 'data/.gitignore'), '*\n');
  expect(repositoryFiles(root)).toEqual(listed);
  expect(repositoryFiles(root, ['src'])).toEqual(['src/a.ts', 'src/release/a.ts']);
});

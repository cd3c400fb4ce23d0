import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * Lists the files below `paths` that are tracked or not ignored, relative to `root`. A source archive has no `.git`, so
 * an empty temporary repository is used to apply its `.gitignore`.
 */
export function repositoryFiles(root: string, paths: readonly string[] = []): string[] {
  const git = (...argv: string[]): string => execFileSync('git', argv, { cwd: root, encoding: 'utf8' });
  const list = (...options: string[]): string[] =>
    git(...options, 'ls-files', '--cached', '--others', '--exclude-standard', '-z', '--', ...paths)
      .split('\0')
      .filter((file) => file !== '' && existsSync(join(root, file)));
  if (existsSync(join(root, '.git'))) return list();
  const empty = mkdtempSync(join(tmpdir(), 'naru-git-'));
  try {
    git('-c', 'init.defaultBranch=main', 'init', '--quiet', '--bare', empty);
    return list('--git-dir', empty, '--work-tree', root);
  } finally {
    rmSync(empty, { recursive: true });
  }
}

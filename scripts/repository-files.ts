import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Lists the files below `paths` that git does not ignore, relative to `root`. It does not run git, which a user of a
 * source archive may not have, and which refuses a clone that belongs to another user.
 */
export function repositoryFiles(root: string, paths: readonly string[] = []): string[] {
  const list = (folder: string, isIgnoredAbove: (path: string) => boolean): string[] => {
    const rules = ['.gitignore', '.git/info/exclude'].flatMap((name) => rulesOf(join(root, folder, name)));
    const isIgnored = (path: string): boolean =>
      isIgnoredAbove(path) || rules.some((rule) => rule.test(path.slice(folder.length)));
    return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = `${folder}${entry.name}${entry.isDirectory() ? '/' : ''}`;
      if (entry.name === '.git' || isIgnored(path)) return [];
      if (entry.isDirectory()) return list(path, isIgnored);
      return entry.isFile() ? [path] : [];
    });
  };
  const files = list('', () => false).sort();
  return paths.length === 0 ? files : files.filter((file) => paths.some((path) => `${file}/`.startsWith(`${path}/`)));
}

/** Understands names, `*`, and slashes at any position. Other syntax matches nothing, so more files are checked. */
function rulesOf(file: string): RegExp[] {
  if (!existsSync(file)) return [];
  return (readFileSync(file, 'utf8').match(/^[^#\s].*/gm) ?? []).map((line) => {
    const pattern = line.replace(/^\//, '').split('*').map(RegExp.escape).join('[^/]*');
    return new RegExp(`${/\/./.test(line) ? '^' : '(?:^|/)'}${pattern}/?$`);
  });
}

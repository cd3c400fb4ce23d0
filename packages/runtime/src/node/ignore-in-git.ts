import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

const heading = '# Naru generates secrets and data here.';

/**
 * Keeps generated files out of git with a `.gitignore` in their directory. `generated` has their names, in which `*`
 * stands for any text. A directory that contains nothing else is ignored as a whole. In any other directory only these
 * names are ignored, because it may be the root of the user's project.
 */
export function ignoreInGit(directory: string, generated: readonly string[]): void {
  const file = join(directory, '.gitignore');
  const existing = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const lines = existing.split(/\r?\n/);
  if (lines.includes('*')) return;
  const patterns = generated.map((name) => name.replace(/[^\w*]/g, '\\$&').replaceAll('*', '.*'));
  const isGenerated = new RegExp(`^(${patterns.join('|')})$`);
  const isShared = readdirSync(directory).some((name) => !isGenerated.test(name));
  const added = isShared ? generated.map((name) => `/${name}`).filter((line) => !lines.includes(line)) : ['*'];
  if (added.length === 0) return;
  try {
    appendFileSync(file, `${existing === '' ? '' : '\n'}${[heading, ...added].join('\n')}\n`);
  } catch (error) {
    // A node must be able to start on a full disk. A directory that cannot be written receives no new secrets.
    const { code = '' } = error as NodeJS.ErrnoException;
    if (!['ENOSPC', 'EDQUOT', 'EROFS', 'EACCES'].includes(code)) throw error;
  }
}

/**
 * Keeps the records and the token of a node out of git, if the node runs inside a working tree. Call it before the node
 * writes its data. The node itself reports a directory that it cannot use.
 */
export function ignoreNodeDirectory(directory: string): void {
  if (!isInRepository(directory)) return;
  try {
    mkdirSync(directory, { recursive: true });
    ignoreInGit(directory, ['admin.token', 'audit.log*', 'node.log*', 'node.out', 'node.pid']);
  } catch {}
}

function isInRepository(directory: string): boolean {
  const path = resolve(directory);
  return existsSync(join(path, '.git')) || (dirname(path) !== path && isInRepository(dirname(path)));
}

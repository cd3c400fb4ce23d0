import { posix } from 'node:path';
import { ConfigError } from '@naru/config';

/** The form in which paths of data directories are compared. */
export function normalizedDirectory(path: string): string {
  return posix.normalize(path).replace(/(?<=.)\/$/, '');
}

/** Parses `log.dirs`. Overlaps through symbolic links and mounts are detected when the directories are opened. */
export function dataDirectoriesOf(text: string): readonly string[] {
  const given = text
    .split(',')
    .map((path) => path.trim())
    .filter((path) => path !== '');
  if (given.length === 0) throw new ConfigError('log.dirs', "'log.dirs' must name at least one directory");
  const paths = given.map(normalizedDirectory);
  for (const [i, path] of paths.entries()) {
    const outer = paths.find((other, j) => j !== i && `${path}/`.startsWith(`${other}/`));
    if (outer === undefined) continue;
    const problem = outer === path ? `${path} twice` : `${path}, which is inside ${outer}`;
    throw new ConfigError('log.dirs', `'log.dirs' lists ${problem}; specify one separate directory for each disk`);
  }
  return given.length === 1 ? given : paths;
}

/** The entries of `cordoned.log.dirs` that name no data directory. */
export function unknownCordons(cordoned: readonly string[], directories: readonly string[]): readonly string[] {
  const known = directories.map(normalizedDirectory);
  return cordoned.filter((path) => path !== '*' && !known.includes(normalizedDirectory(path)));
}

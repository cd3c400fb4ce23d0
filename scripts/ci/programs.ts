import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

export const root = join(import.meta.dirname, '../..');

/** The ignored folder into which programs from conda-forge are installed. */
export const condaPrefix = join(root, '.cache/conda');

/** The `PATH` of the stages. It starts with the pinned Node. */
export const searchPath = [join(root, 'node_modules/.bin'), process.env.PATH, join(condaPrefix, 'bin')].join(delimiter);

export function isInstalled(program: string): boolean {
  return searchPath.split(delimiter).some((folder) => existsSync(join(folder, program)));
}

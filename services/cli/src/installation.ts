import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** The folder that contains `bin/` and `config/`, in a checkout, a package or a release. */
export function installation(): string {
  let folder = dirname(process.argv[1] as string);
  while (!existsSync(join(folder, 'bin', 'naru')) && folder !== dirname(folder)) folder = dirname(folder);
  return folder;
}

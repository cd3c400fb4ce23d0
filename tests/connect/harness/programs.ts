import { globSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { lastingPath } from '../../harness/guardian/run.ts';
import { condaPrograms, Unavailable } from '../../harness/installed.ts';
import { Program, run } from '../../harness/processes.ts';
import { waitUntil } from '../../harness/wait.ts';

/** The packages that contain a program. */
export interface Packages {
  readonly debian?: string;
  readonly conda?: string;
}

/** The time limit for a hook that may install a program. */
export const installTimeoutMs = 900_000;

/** Debian installs servers outside of a user's `PATH`. */
const directories = [...(process.env.PATH ?? '').split(delimiter), '/usr/sbin', '/usr/lib/postgresql/*/bin'];

/**
 * Returns the path of a program. A missing program is installed from Debian if the tests run as root, and otherwise
 * from conda-forge into a temporary directory. Throws `Unavailable` if neither is possible.
 */
export async function obtainProgram(name: string, { debian, conda }: Packages): Promise<string> {
  // Test files run in parallel, and a program can be found before its installation is complete.
  await using lock = new Program('flock', ['--no-fork', lastingPath('naru-install.lock'), 'cat']);
  lock.child.stdin.write('locked');
  await waitUntil(() => lock.stdout !== '' || !lock.isRunning, installTimeoutMs);

  const find = (): string | undefined => directories.flatMap((directory) => globSync(join(directory, name)))[0];
  if (find() === undefined && debian !== undefined && process.getuid?.() === 0) {
    const options = { env: { DEBIAN_FRONTEND: 'noninteractive' }, timeoutMs: installTimeoutMs };
    await run('apt-get', ['update', '-qq'], options);
    await run('apt-get', ['install', '-qq', '-y', '--no-install-recommends', debian], options);
  }
  const found = find();
  if (found !== undefined) return found;
  if (conda === undefined) throw new Unavailable(`${name} is not installed: install the Debian package ${debian}`);
  return join(await condaPrograms(name, [conda]), name);
}

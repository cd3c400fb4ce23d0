import { existsSync, globSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { lastLine, run } from '../../harness/processes.ts';
import { cache } from '../hosts/image.ts';
import { oldestSeries } from './manual.ts';

/** `oldest` is the oldest ansible-core that the manual promises, and `newest` is the newest one that pip serves. */
export type Age = 'oldest' | 'newest';

export interface Ansible {
  readonly version: string;
  /** The paths of `ansible-playbook` and of the Python that has its libraries. */
  readonly playbook: string;
  readonly python: string;
}

/** The newest minor version of Python 3 on which the oldest ansible-core runs. */
const pythonOfOldest = 11;
/** The release of the package ansible that has the oldest ansible-core. Debian 12 has this release. */
const packageOfOldest = 7;
const timeoutMs = 300_000;

/**
 * Installs or updates ansible-core in the cache. For `aws`, it adds boto3 and the release of the package ansible that
 * belongs to that ansible-core, which includes amazon.aws. Throws with the reason if it cannot.
 */
export async function installAnsible(age: Age, use: 'ansible' | 'aws' = 'ansible'): Promise<Ansible> {
  const core = age === 'oldest' ? `ansible-core==${oldestSeries}.*` : 'ansible-core';
  const collections = [age === 'oldest' ? `ansible==${packageOfOldest}.*` : 'ansible', 'boto3'];
  const requirements = use === 'aws' ? [core, ...collections] : [core];
  const python = await installPackages(`${use}-${age}`, requirements, age === 'oldest' ? pythonOfOldest : Infinity);
  const version = await must(python, '-c', 'from ansible.release import __version__; print(__version__)');
  return { version, playbook: join(python, '..', 'ansible-playbook'), python };
}

/** Installs or updates packages in the virtual environment `name` in the cache, and returns its Python. */
export async function installPackages(name: string, packages: readonly string[], minorMax = Infinity): Promise<string> {
  const folder = join(cache, name);
  const python = join(folder, 'bin', 'python');
  // pip serves only the releases that support its Python, so the newest release needs the newest Python.
  if (!existsSync(join(folder, 'bin', 'pip')))
    await must(await newestPython(minorMax), '-m', 'venv', '--clear', folder);
  const options = ['--quiet', '--disable-pip-version-check', '--no-compile', '--upgrade'];
  await must(python, '-m', 'pip', 'install', ...options, ...packages);
  return python;
}

/** Searches the `PATH`, pyenv and the tool cache of GitHub's runners. */
async function newestPython(minorMax: number): Promise<string> {
  const { PATH = '', PYENV_ROOT = join(homedir(), '.pyenv'), RUNNER_TOOL_CACHE = '/opt/hostedtoolcache' } = process.env;
  const folders = [...PATH.split(delimiter), `${PYENV_ROOT}/versions/*/bin`, `${RUNNER_TOOL_CACHE}/Python/*/*/bin`];
  const candidates = globSync(folders.map((folder) => `${folder}/python3.[1-9][0-9]`))
    .map((path) => ({ path, minor: Number(path.split('.').at(-1)) }))
    .filter(({ minor }) => minor <= minorMax)
    .sort((a, b) => b.minor - a.minor);
  for (const { path } of candidates) if ((await run(path, ['-c', 'import ensurepip'])).status === 0) return path;
  throw new Error(`no Python ${minorMax === Infinity ? '3.10 or later' : `3.10 to 3.${minorMax}`} with venv was found`);
}

async function must(program: string, ...argv: string[]): Promise<string> {
  const { status, stdout, stderr } = await run(program, argv, { timeoutMs });
  if (status !== 0) throw new Error(`${program} ${argv.join(' ')}: ${lastLine(stderr || stdout)}`);
  return stdout.trim();
}

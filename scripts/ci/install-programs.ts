/**
 * Installs the missing programs of the selected stages. It takes the arguments of `.ci/run`.
 * Debian packages are installed only when this runs as root. A program that cannot be installed is not an error,
 * because the tests that need the program report that they were skipped.
 */
import { spawnSync } from 'node:child_process';
import { runCommand } from '../../tests/harness/command-line.ts';
import { planOf } from './plan.ts';
import { debianPackages } from './profiles.ts';
import { condaPrefix, isInstalled } from './programs.ts';

await runCommand(() => {
  const { action, stages } = planOf(process.argv.slice(2));
  if (action === 'run') installMissing(new Set(stages.flatMap(({ programs = [] }) => programs)));
  return 0;
});

function succeeds(program: string, ...argv: string[]): boolean {
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
  return spawnSync(program, argv, { env, stdio: ['ignore', 'ignore', 'inherit'], timeout: 600_000 }).status === 0;
}

function installMissing(needed: ReadonlySet<string>): void {
  const missing = (): string[] => [...needed].filter((program) => !isInstalled(program));
  // Debian has no package of actionlint.
  if (missing().includes('actionlint')) {
    succeeds('micromamba', 'create', '--yes', '--quiet', '--prefix', condaPrefix, '-c', 'conda-forge', 'actionlint');
  }

  const packages = missing()
    .filter((program) => program !== 'actionlint')
    .map((program) => debianPackages[program] ?? program);
  if (packages.length > 0 && process.getuid?.() === 0 && isInstalled('apt-get')) {
    console.log(`installing ${packages.join(' ')}`);
    const install = (...names: string[]) =>
      succeeds('apt-get', 'install', '-qq', '-y', '--no-install-recommends', ...names);
    succeeds('apt-get', 'update', '-qq');
    // One unavailable package makes the whole installation fail.
    if (!install(...packages)) for (const name of packages) install(name);
  }

  for (const program of missing()) console.log(`${program} is not installed; the tests that need it will be skipped`);
}

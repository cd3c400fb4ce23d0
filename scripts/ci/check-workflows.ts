/** Checks the GitHub workflows with actionlint. The check is reported as skipped if actionlint is not installed. */
import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { writeReport } from '../../tests/harness/report.ts';
import { isInstalled, root, searchPath } from './programs.ts';

if (isInstalled('actionlint')) {
  const files = globSync('.github/workflows/*.yml', { cwd: root });
  const env = { ...process.env, PATH: searchPath };
  process.exitCode = spawnSync('actionlint', files, { cwd: root, env, stdio: 'inherit' }).status ?? 1;
} else {
  const detail = 'it is not installed; .ci/run installs it from conda-forge if micromamba is available';
  console.log(`skipped actionlint: ${detail}`);
  writeReport('workflows', [{ name: 'actionlint', outcome: 'skipped', detail }]);
}

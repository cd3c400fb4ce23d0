/**
 * Static checks of playbooks, shell scripts and systemd units with their standard linters. Any output of
 * `systemd-analyze verify` is a failure, because that command exits with status 0 when it reports an unknown setting.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isInstalled, type Output, run } from '../../harness/processes.ts';
import type { Part, Results } from '../part.ts';
import { verifyUnits } from './units.ts';

const root = join(import.meta.dirname, '..', '..', '..');
const ansible = join(root, 'deploy', 'ansible');
const timeoutMs = 180_000;
const linesMax = 12;

export const part: Part = {
  name: 'checks',
  async run(results) {
    const files = ['bin', 'deploy'].flatMap((folder) => filesBelow(root, folder));
    await checkPlaybooks(results);
    const documents = files.filter((file) => /\.ya?ml$/.test(file) && file.startsWith(ansible));
    await judge(
      results,
      'yamllint',
      ['--strict', '--config-file', join(ansible, '.yamllint'), ...documents],
      documents,
    );
    const scripts = [...files, ...filesBelow(import.meta.dirname, '..')].filter(isShellScript);
    await judge(results, 'shellcheck', ['--external-sources', '--check-sourced', ...scripts], scripts);
    const units = files.filter((file) => /\.(service|socket|target|timer|slice)$/.test(file));
    if (units.length === 0) results.check('there are units', false, 'none below deploy/');
    else if (!(await isInstalled('systemd-analyze'))) results.skip('systemd-analyze verify', 'it is not installed');
    else
      for (const [unit, output] of await verifyUnits(units)) results.check(`${unit} is valid`, output === '', output);
  },
};

async function checkPlaybooks(results: Results): Promise<void> {
  const playbooks = filesOf(ansible).filter((name) => name.endsWith('.yml') && isPlaybook(join(ansible, name)));
  const options = { cwd: ansible, timeoutMs };
  if (await isInstalled('ansible-playbook')) {
    const checked = await run('ansible-playbook', ['--syntax-check', '-i', 'hosts', ...playbooks], options);
    report(results, 'ansible-playbook --syntax-check', playbooks, checked);
  } else {
    results.skip('ansible-playbook --syntax-check', 'it is not installed');
  }
  if (await isInstalled('ansible-lint')) {
    // The playbooks import one another, so one process for all of them is faster than one process for each.
    const linted = await run('ansible-lint', ['--offline', '--nocolor', '-q', ...playbooks], options);
    report(results, 'ansible-lint', playbooks, linted);
  } else {
    results.skip('ansible-lint', 'it is not installed');
  }
}

async function judge(results: Results, tool: string, argv: string[], files: readonly string[]): Promise<void> {
  if (await isInstalled(tool)) report(results, tool, files, await run(tool, argv, { cwd: root, timeoutMs }));
  else results.skip(tool, 'it is not installed');
}

function report(results: Results, tool: string, files: readonly string[], { status, stdout, stderr }: Output): void {
  const output = `${stdout}${stderr}`.trim().split('\n').slice(0, linesMax).join('\n');
  const isGood = status === 0 && files.length > 0;
  results.check(`${tool} accepts ${files.length} files`, isGood, files.length === 0 ? 'there are none' : output);
}

function isPlaybook(path: string): boolean {
  return /^ *(- )?(hosts|import_playbook|ansible\.builtin\.import_playbook):/m.test(readFileSync(path, 'utf8'));
}

function isShellScript(path: string): boolean {
  return path.endsWith('.sh') || /^#!.*\b(ba|da)?sh\b/.test(readFileSync(path, 'latin1').split('\n', 1)[0] ?? '');
}

function filesOf(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}

function filesBelow(...path: string[]): string[] {
  const folder = join(...path);
  const entries = filesOf(folder).length === 0 ? [] : readdirSync(folder, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
}
